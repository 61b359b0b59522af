"""Runs a check in one of three engines: interpreted, compiled, or auto, which starts interpreted and may switch.

The package also holds checkpoints, and the steps of a check that all engines share.
"""

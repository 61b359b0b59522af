"""Runs a check in one of the three engines: interpreted, compiled, or auto, which starts as one and becomes the other.

The package also holds the steps that all engines share, and checkpoints.
"""

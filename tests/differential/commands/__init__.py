"""Generates whole commands, and compares their results with those of TLC and of other search strategies."""

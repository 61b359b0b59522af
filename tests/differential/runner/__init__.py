"""Runs generated specs in both engines and in TLC, compares the results, and shrinks differences."""

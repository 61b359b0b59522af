"""Explains why a trace does not conform."""

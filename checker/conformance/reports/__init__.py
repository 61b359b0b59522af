"""Formats validation results for terminals and CI servers."""

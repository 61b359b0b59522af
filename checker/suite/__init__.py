"""Runs the entries of suites for `comitia test`, records their results, and creates new projects."""

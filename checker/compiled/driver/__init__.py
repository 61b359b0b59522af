"""Runs a compiled search as a child process and turns its output into a result."""

"""Generates test scenarios from a specification, and plays them on an implementation."""

"""Compiles generated C++ and caches the results."""

"""Binds the names and values of a trace to the actions, variables and constants of a specification."""

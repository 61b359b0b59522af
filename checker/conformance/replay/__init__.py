"""Searches for a behaviour of the specification that matches a trace."""

"""Runs a plain class as a service: its calls, its versions, and the checks of its code."""

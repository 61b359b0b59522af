"""Analyses that select the optimisations of the compiled engine."""

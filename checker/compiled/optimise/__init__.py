"""Analyses that select the optimisations of the compiled engine. docs/architecture.md says when each one is sound."""

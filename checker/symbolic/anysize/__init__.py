"""Proves invariants for constant sets of any size, by translating the specification to first-order logic."""

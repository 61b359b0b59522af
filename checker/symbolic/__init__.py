"""Proofs with z3 that hold for all cluster sizes. z3 is imported only when a proof runs."""

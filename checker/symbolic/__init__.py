"""Checks and proofs that use the solver z3, which is imported only when one of them runs.

finite/     encodes a model, with the constants that it has, as a circuit
anysize/    translates a specification to first-order logic, for constants of any size
inference/  searches for the lemmas that make an invariant inductive
checks/     is what the commands call. It combines the provers, and confirms their counterexamples
"""

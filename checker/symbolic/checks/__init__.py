"""Runs the symbolic checks on a model, and confirms their counterexamples with the interpreter.

bounded: the symbolic engine of `comitia check`.
induction: `comitia prove inductive`.
inference: `comitia prove infer`.
generators, annotations: Apalache's operator `Gen`, and the type annotations that it needs.
"""

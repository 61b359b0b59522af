"""Infers lemmas that make an invariant inductive for the constants of a model.

A lemma is a universally quantified clause over *atoms*: formulas with parameters that range over constant sets, the
*sorts*. An atom may contain quantifiers of its own. The solver finds a counterexample to induction, and the simplest
clause that excludes its first state and holds in a sample of reachable states becomes a candidate lemma.

The search is only a heuristic. Its result is printed, parsed again and checked by `induction.prove_inductive`.
"""

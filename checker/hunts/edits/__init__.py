"""Aims the check of a protocol's copy at its edits, and says what it has shown of each.

The bundled protocol is safe. So harm in a copy can only follow a *new step*: one that the original does not allow. The
hunts of a copy evaluate the original on their steps, and start most walks from the states after new ones. Once a lemma
has failed, they prefer the states after a broken lemma. `compiled/runtime/hunt/suspicion.hpp` does both. A new step is
no finding, since a safe variant has some too.

1. Before the search, a survey finds the models and proofs that use each edit.
2. The hunts that use an edit run first. One whose formulas, configuration, entry and options are unchanged takes a
   tenth of its steps.
3. The proofs are repeated for the actions that have changed.
4. The saved steps go to further hunts, which repeat with other seeds those that have met a new step, or else all that
   use an edit. Raft and PBFT get some more, and so do the edits in a failed proof. If that proof's constants have
   larger numbers than the model, one hunt takes those. An edit that may add steps gets more nodes.
   The search for harm has longer further hunts.

An edit of the steps is *tested* if a walk has taken a new step that needs it, or if it only removes steps. If the walks
meet no such step, a proof for any size suffices only for a definition that has become stricter.

origins: finds the original, also that of an earlier release.
differences: recognises a copy, and lists the definitions that differ.
uses: finds the edits that a model uses.
shapes: compares formulas by their structure.
original: adds the original's Init and Next to a model of the copy.
probes: tells which edit a new step needs.
growth: adds nodes to a hunt.
new_steps: describes a new step for the report.
changes, proofs: decide which part of a proof must be repeated, and run it.
evidence: decides whether each edit is tested.
aiming: decides which hunts get how many steps, and summarises them. `hunts/sampling.py` calls it.
"""

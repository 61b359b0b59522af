"""Aims the check of a protocol's copy at its edits.

The bundled protocol is safe. So harm in a copy can only follow a *new step*: one that the original does not allow. The
hunts of a copy evaluate the original on their steps, and start most walks from the states after new ones. Once a lemma
has failed, they prefer the states after a broken lemma. `compiled/runtime/hunt/suspicion.hpp` does both. A new step is
no finding, since a safe variant has some too.

A hunt whose modules, configuration, entry and options are unchanged takes a tenth of its steps. The saved steps go to
further hunts, which repeat with other seeds those that have met a new step, or else all that read an edit. Raft and
PBFT get some more. If a failed proof's constants have larger numbers than the model, one hunt takes those. The search
for harm has longer further hunts.

differences: recognises a copy, and lists the definitions that differ.
original: adds the original's Init and Next to a model of the copy.
new_steps: describes a new step for the report.
proofs: runs the quick proofs that read an edited module.
aiming: decides which hunts get how many steps, and gathers what they have met. `hunts/sampling.py` calls it.
"""

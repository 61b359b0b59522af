"""Tests the choice of the hunts that follow a failed proof. A wrong choice changes no verdict of a quick check."""

from comitia.checker.common.results.signs import Signs
from comitia.checker.common.targets.entries import CatalogHunt
from comitia.checker.design.copies.differences import Edit
from comitia.checker.design.copies.evidence import Evidence, Visit
from comitia.checker.design.copies.further import for_failed_proof
from comitia.checker.design.copies.uses import Uses

CULPRIT, OTHER = Edit("Tank.tla", "Fill"), Edit("Tank.tla", "Drain")
STEPS = 1000


def planned_steps(**visits):
    """Plan for hunts that are each given by the edit that it uses, and by the level of its first new step."""
    evidence = Evidence()
    for name, (edit, level) in visits.items():
        hunt = CatalogHunt((), STEPS, name)
        evidence.uses[hunt] = Uses(frozenset({edit}), frozenset({edit}))
        evidence.note(hunt, Visit(name, signs=Signs(level=level)))
    return [(hunt.model, steps) for hunt, steps in for_failed_proof(evidence, {CULPRIT})]


def test_only_a_hunt_that_has_met_a_new_step_of_the_culprit_is_repeated():
    assert planned_steps(met=(CULPRIT, 4), missed=(CULPRIT, 0), unrelated=(OTHER, 9)) == [("met", 6 * STEPS)]
    assert planned_steps(missed=(CULPRIT, 0)) == []


def test_the_hunts_with_the_deepest_new_steps_share_the_work():
    planned = planned_steps(a=(CULPRIT, 2), b=(CULPRIT, 9), c=(CULPRIT, 5), d=(CULPRIT, 7))
    assert planned == [("b", 2 * STEPS), ("d", 2 * STEPS), ("c", 2 * STEPS)]

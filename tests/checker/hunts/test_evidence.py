"""Tests the decision whether an edit is tested, from prepared results of hunts and proofs."""

from types import SimpleNamespace

import pytest
from comitia.checker.hunts.edits import quorums, removals
from comitia.checker.hunts.edits.alignment import Change
from comitia.checker.hunts.edits.differences import Edit
from comitia.checker.hunts.edits.evidence import Evidence, Visit
from comitia.checker.hunts.edits.proofs import Proofs
from comitia.checker.hunts.edits.uses import Uses
from comitia.checker.results.check_result import EditReport, Exercise, ProofReport

pytestmark = pytest.mark.slow

EDIT, OTHER = Edit("M.tla", "Vote"), Edit("M.tla", "Commit")
WHOLE, A, B, COUNT = Change(EDIT), Change(EDIT, "a"), Change(EDIT, "b"), Change(EDIT, "count", counts=True)
EXERCISED, NOT_REACHED, NARROWS = Exercise.EXERCISED, Exercise.NOT_REACHED, Exercise.NARROWS
REMOVES, EQUIVALENT, NOT_COMPARED = Exercise.REMOVES_STEPS, Exercise.EQUIVALENT, Exercise.NOT_COMPARED


def visit(results, **fields):
    return Visit("", exercises=tuple(results.items()), **fields)


def proof(answer=ProofReport.PROVED, *, any_size=True, edit=EDIT, is_lemma=False, name="M/proof"):
    report = ProofReport(name, answer, (), "")
    edits = frozenset({edit})
    return SimpleNamespace(
        answer=answer,
        proof=SimpleNamespace(name=name, any_size=any_size),
        edits=edits,
        in_steps=frozenset() if is_lemma else edits,
        report=lambda: report,
        warning=lambda: "failed",
        omission=lambda: "omitted",
    )


def progress_with(*kinds):
    """Return progress models that have passed and use each edit. True stands for a liveness model."""
    return SimpleNamespace(using=lambda edit, is_liveness: ("model",) * (is_liveness in kinds))


def decide(*visits, proofs=(), models=(), **fields):
    """Return the result for EDIT, and its untested changes or None if it is tested."""
    evidence = Evidence()
    evidence.reports[EDIT] = EditReport(EDIT.name, EDIT.file, (), ())
    evidence.uses[None] = Uses()
    evidence.visits = [("hunt", each) for each in visits]
    vars(evidence).update(fields)
    report = evidence.report_of(EDIT, SimpleNamespace(outcomes=proofs, using=lambda edit: ()), progress_with(*models))
    return report.exercise, None if report.is_tested else report.untested


@pytest.mark.parametrize("result", [NOT_COMPARED, NOT_REACHED, NARROWS])
@pytest.mark.parametrize("harmless", [EXERCISED, REMOVES, EQUIVALENT])
def test_an_untested_change_outweighs_a_tested_one(result, harmless):
    assert decide(visit({A: harmless})) == (harmless, None)
    assert decide(visit({A: harmless, B: result})) == (result, ("b",))
    assert decide(visit({B: result, Change(OTHER): harmless})) == (result, ("b",))


@pytest.mark.parametrize("result", [NOT_COMPARED, NOT_REACHED, NARROWS])
def test_only_a_new_step_outweighs_the_doubt_of_another_hunt(result):
    assert decide(visit({A: result}), visit({A: EXERCISED})) == (EXERCISED, None)
    assert decide(visit({A: result}), visit({A: REMOVES})) == (result, ("a",))
    assert decide(visit({WHOLE: result}), visit({A: EQUIVALENT})) == (result, ("a",))


def test_a_liveness_model_counts_only_if_no_other_hunt_has_the_edit():
    timed = visit({A: EXERCISED}, is_timed=True)
    assert decide(timed, visit({A: NOT_REACHED})) == (NOT_REACHED, ("a",))
    assert decide(timed, visit({Change(OTHER): NOT_REACHED})) == (EXERCISED, None)


@pytest.mark.parametrize(
    ("result", "is_settled", "is_confirmed"),
    [(NARROWS, False, True), (NOT_REACHED, True, True), (NOT_REACHED, False, False), (NOT_COMPARED, True, False)],
)
def test_a_proof_for_any_size_confirms_only_an_edit_that_looks_harmless(result, is_settled, is_confirmed):
    def is_tested(*proofs):
        return decide(visit({A: result}), proofs=proofs, settled={EDIT} if is_settled else set())[1] is None

    assert is_tested(proof()) == is_confirmed
    assert not is_tested(proof(any_size=False), proof(edit=OTHER))
    assert not is_tested(proof(ProofReport.NOT_PROVED), proof(ProofReport.NOT_RUN))


def test_a_count_of_nodes_needs_evidence_for_all_sizes():
    counted = visit({A: EXERCISED, COUNT: EXERCISED})
    assert decide(counted, proofs=[proof(any_size=False)]) == (Exercise.COUNTS_NODES, ("count",))
    assert decide(counted, proofs=[proof()]) == decide(counted, settled={EDIT}) == (EXERCISED, None)
    assert decide(visit({COUNT: REMOVES})) == (REMOVES, None)


def test_no_proof_excuses_a_change_that_may_block():
    removing = visit({A: REMOVES, B: REMOVES})
    assert decide(removing, proofs=[proof()], blocking={B}) == (Exercise.MAY_BLOCK, ("b",))
    assert decide(removing, blocking={Change(OTHER)}) == (REMOVES, None)


IN_STEPS, IN_FORMULAS = Uses(frozenset({EDIT}), frozenset({EDIT})), Uses(anywhere=frozenset({EDIT}))


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, (Exercise.UNUSED, ())),
        ({"settled": {EDIT}}, (NOT_REACHED, ())),
        ({"uses": {None: IN_FORMULAS, "hunt": IN_STEPS}}, (Exercise.NOT_HUNTED, ())),
        ({"uses": {None: IN_FORMULAS}, "_in_properties": {EDIT}}, (Exercise.IN_PROPERTY, ())),
        ({"uses": {None: IN_FORMULAS}}, (Exercise.AS_WRITTEN, None)),
        ({"uses": {None: Uses(), "hunt": IN_FORMULAS}}, (Exercise.AS_WRITTEN, None)),
        ({"uses": {None: Uses(), "skipped": IN_FORMULAS}}, (Exercise.NOT_HUNTED, ())),
        ({"proofs": [proof()]}, (Exercise.UNUSED, ())),
        ({"proofs": [proof(is_lemma=True)]}, (Exercise.AS_WRITTEN, None)),
        ({"proofs": [proof(ProofReport.NOT_RUN, is_lemma=True)]}, (Exercise.UNUSED, ())),
        ({"proofs": [proof(is_lemma=True)], "uses": {None: IN_STEPS}}, (Exercise.NOT_HUNTED, ())),
        ({"models": [True]}, (Exercise.NOT_HUNTED, ())),
        ({"models": [False]}, (Exercise.NOT_HUNTED, ())),
        ({"models": [True], "uses": {None: IN_FORMULAS}}, (Exercise.AS_WRITTEN, None)),
    ],
)
def test_an_edit_that_no_hunt_has_compared_is_tested_only_as_a_checked_formula(fields, expected):
    assert decide(visit({}), **fields) == expected


def test_quorums_that_meet_need_a_hunt_all_the_same():
    assert decide(proofs=[proof()], settled={EDIT}, uses={None: IN_STEPS}) == (Exercise.NOT_HUNTED, ())


@pytest.mark.parametrize(
    ("outcomes", "removing", "expected"),
    [
        ([proof(), proof(ProofReport.NOT_PROVED)], {EDIT}, ["failed"]),
        ([proof(ProofReport.NOT_RUN)], set(), ["omitted"]),
        ([proof(ProofReport.NOT_RUN)], {EDIT}, []),
        ([proof(), proof(ProofReport.NOT_RUN)], set(), []),
        ([proof(ProofReport.NOT_RUN), proof()], set(), ["omitted"]),
        ([proof(edit=OTHER), proof(ProofReport.NOT_RUN)], {OTHER}, ["omitted"]),
    ],
)
def test_a_proof_may_be_left_out_only_if_a_stronger_one_covers_its_edits(outcomes, removing, expected):
    proofs = Proofs(None, None, None)
    proofs.outcomes = outcomes
    assert proofs.warnings(removing) == expected


@pytest.mark.parametrize(
    ("result", "outcome", "has_liveness_model", "is_blocking"),
    [
        (REMOVES, proof(name="M/progress"), False, True),
        (EXERCISED, proof(), False, False),
        (EXERCISED, proof(), True, True),
        (EXERCISED, proof(name="M/progress"), True, False),
        (EXERCISED, proof(name="M/progress", edit=OTHER), True, True),
        (EXERCISED, proof(ProofReport.NOT_RUN, name="M/progress"), True, True),
    ],
)
def test_only_a_proof_of_progress_excuses_a_changed_effect(result, outcome, has_liveness_model, is_blocking):
    evidence = Evidence()
    evidence.visits = [(SimpleNamespace(steps=1), visit({A: result}, removing=(A,)))]
    progress = progress_with(has_liveness_model)
    progress.passed = []
    search = removals.Removals(None, None, None, None)
    search._met_in = lambda *_, **__: None  # The walks cannot tell, which excuses nothing.
    proofs = SimpleNamespace(outcomes=[outcome])
    blocking = search.blocking_changes(evidence, progress, proofs, lambda _: SimpleNamespace(target=None))
    assert blocking == ({A} if is_blocking else set())


def threshold_quorums(rules, size, thresholds):
    """Return the quorums of each kind that have at least its threshold, or else all nodes."""
    sets = [frozenset(str(node) for node in range(size) if bits >> node & 1) for bits in range(2**size)]
    least = dict.fromkeys([*rules.kinds, quorums.ALL], size) | {"": 0} | thresholds
    return {kind: {nodes for nodes in sets if len(nodes) >= count} for kind, count in least.items()}


@pytest.mark.parametrize(
    ("protocol", "size", "safe", "lowered"),
    [
        *((name, 4, {quorums.ELECTION: 3, quorums.COMMIT: 2}, quorums.COMMIT) for name in ("raft", "zab")),
        *((name, 4, {quorums.ELECTION: 3}, quorums.ELECTION) for name in ("raft", "zab")),
        *((name, 4, {quorums.ELECTION: 2, quorums.COMMIT: 3}, quorums.COMMIT) for name in ("paxos", "multipaxos")),
        ("pbft", 5, {"prepare quorum": 4}, "prepare quorum"),
        ("pbft", 5, {"checkpoint quorum": 4}, "checkpoint quorum"),
        ("pbft", 5, {quorums.COMMIT: 3, "view-change quorum": 4}, quorums.COMMIT),
        *((name, 4, {"weak quorum": 2}, "weak quorum") for name in ("pbft", "tendermint")),
        *((name, 5, {"quorum": 4}, "quorum") for name in ("hotstuff", "tendermint")),
        ("hotstuff", 3, {"quorum": 2}, "quorum"),
    ],
)
def test_a_quorum_just_below_the_safe_size_does_not_meet(protocol, size, safe, lowered):
    rules = quorums.RULES[protocol]
    assert quorums._disjoint(rules, threshold_quorums(rules, size, safe), size) is None
    unsafe = safe | {lowered: safe[lowered] - 1}
    assert lowered in quorums._disjoint(rules, threshold_quorums(rules, size, unsafe), size)


@pytest.mark.parametrize(("protocol", "size", "most"), [("raft", 2, 2), ("raft", 3, 2), ("raft", 5, 4), ("pbft", 7, 5)])
def test_each_quorum_must_survive_the_tolerated_faults(protocol, size, most):
    rules = quorums.RULES[protocol]
    available = dict.fromkeys(rules.kinds, most)
    assert quorums._unavailable(rules, threshold_quorums(rules, size, available), size) is None
    for kind in rules.kinds:
        assert kind in quorums._unavailable(rules, threshold_quorums(rules, size, available | {kind: most + 1}), size)

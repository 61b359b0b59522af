"""Tests that PBFT runs under attack conform to PBFT.tla."""

from __future__ import annotations

import json
from collections import Counter

import pytest
from comitia.impl.simulator.pbft import simulate
from comitia.impl.simulator.pbft.scenarios import SCENARIOS
from comitia.model.diagnostics import TraceError

from .attacks import assert_all_conform, assert_changes_are_refused, split_seeds
from .runs import unexpected_warnings
from .support import pbft_validator, replay

pytestmark = [pytest.mark.slow, pytest.mark.protocol("pbft")]

RUNS = 100
ACTIONS = {
    *("SendRequest", "AcceptReply", "AcceptRequest", "SendPrePrepare", "AcceptPrePrepare", "SendCommit", "Execute"),
    *("TakeCheckpoint", "CollectGarbage", "TransferState", "Restart"),
    *("Timeout", "SendViewChange", "SendNewView", "AcceptNewView"),
}


@pytest.mark.parametrize("seeds", split_seeds("pbft", RUNS))
@pytest.mark.sampled(2)
def test_under_every_attack_correct_replicas_agree_progress_and_conform(seeds: range) -> None:
    counts, _ = assert_all_conform("pbft", seeds)
    assert counts["views"] > len(seeds), "views do change"
    assert counts["refusals"] > len(seeds)


@pytest.mark.full
def test_every_step_is_in_the_traces_and_every_event_is_explained() -> None:
    validator = pbft_validator()
    actions: set[str] = set()
    for name in SCENARIOS:
        run = simulate(11, name)
        result = replay(validator, run.trace_lines, name)
        assert sum(result.actions.values()) > 0
        assert not unexpected_warnings(Counter(event.action for event in run.recorder.events), result)
        actions |= {event.action for event in run.recorder.events}
    assert actions == ACTIONS


@pytest.mark.full
def test_a_changed_observation_is_refused_where_it_is_made() -> None:
    assert_changes_are_refused(pbft_validator(), simulate(2, "mixed").trace_lines, 15)


def test_a_trace_cannot_choose_the_guards_it_is_checked_against() -> None:
    header, *events = simulate(0, "calm").trace_lines
    data = json.loads(header)
    data["constants"]["DroppedGuards"] = {"#set": ["CheckpointQuorum"]}
    with pytest.raises(TraceError, match="the mapping fixes the constant `DroppedGuards`"):
        replay(pbft_validator(), [json.dumps(data), *events])


@pytest.mark.full(but=["20084-transfer"])
@pytest.mark.parametrize(("seed", "oracle"), [(20084, "transfer"), (1012, "progress")])
def test_states_that_view_changes_overtake_exceed_only_a_budget(seed: int, oracle: str) -> None:
    findings = simulate(seed, "random", judge="without budgets").findings
    assert {(finding.oracle, finding.is_budget) for finding in findings} == {(oracle, True)}

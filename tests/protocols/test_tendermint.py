"""Tests that Tendermint runs under attack conform to Tendermint.tla, and that the seeded bugs are detected."""

from __future__ import annotations

import pytest
from comitia.impl.simulator.registry import SIMULATORS
from comitia.impl.simulator.tendermint import simulate

from ..impl.tendermint.seeded import SEEDED_BUGS
from .attacks import assert_all_conform, assert_changes_are_refused, assert_published_seeds_expose, split_seeds
from .runs import run_seed
from .support import tendermint_validator

pytestmark = [pytest.mark.slow, pytest.mark.protocol("tendermint")]

RUNS = 100
ACTIONS = {"StartRound", "SendProposal", "SendPrevote", "SendPrecommit", "LearnPolka", "Decide", "Restart"}


@pytest.mark.parametrize("seeds", split_seeds("tendermint", RUNS))
@pytest.mark.sampled(2)
def test_under_every_attack_correct_replicas_agree_progress_and_conform(seeds: range) -> None:
    counts, actions = assert_all_conform("tendermint", seeds)
    assert counts["decided"] > 3 * len(seeds)
    assert actions == ACTIONS


@pytest.mark.full(but=["CheckProof"])
@pytest.mark.parametrize("guard", SEEDED_BUGS)
def test_the_seeds_of_the_published_table_show_the_bug(guard: str) -> None:
    assert_published_seeds_expose("tendermint", guard)


def test_the_trace_of_a_single_replica_has_its_votes() -> None:
    assert SIMULATORS["tendermint"].draw(52).replicas == 1
    outcome = run_seed("tendermint", 52)
    assert outcome.conforms, outcome.detail


@pytest.mark.full
def test_a_changed_observation_is_refused_where_it_is_made() -> None:
    assert_changes_are_refused(tendermint_validator(), simulate(2, "mixed").trace_lines, 12)


def test_a_replayed_status_does_not_keep_an_idle_cluster_sending_decisions(monkeypatch):
    assert run_seed("tendermint", 1204, validate=False).failure is None
    monkeypatch.setattr("comitia.impl.tendermint.TendermintCore._answers_old_status", lambda *_: True)
    assert run_seed("tendermint", 1204, validate=False).failure == "transfer"

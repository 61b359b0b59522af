"""Tests that HotStuff runs under attack conform to HotStuff.tla, and that the seeded bugs are detected."""

from __future__ import annotations

import pytest
from comitia.impl.simulator.hotstuff import simulate

from ..impl.hotstuff.seeded import SEEDED_BUGS
from .attacks import assert_all_conform, assert_changes_are_refused, assert_published_seeds_expose, split_seeds
from .runs import run_seed
from .support import hotstuff_validator

pytestmark = [pytest.mark.slow, pytest.mark.protocol("hotstuff")]

RUNS, BASIC_RUNS = 78, 22
ACTIONS = {"EnterView", "Propose", "SendVote", "SendTimeout", "Learn", "Commit", "Restart"}


@pytest.mark.parametrize("seeds", split_seeds("hotstuff", RUNS))
@pytest.mark.sampled(2)
def test_under_every_attack_correct_replicas_agree_progress_and_conform(seeds: range) -> None:
    counts, actions = assert_all_conform("hotstuff", seeds)
    assert counts["decided"] > 3 * len(seeds)
    assert actions == ACTIONS


@pytest.mark.full
def test_basic_hotstuff_conforms_under_every_attack_too() -> None:
    assert assert_all_conform("basic-hotstuff", range(BASIC_RUNS))[1] == ACTIONS | {"Confirm"}


@pytest.mark.full(but=["CheckCertificates"])
@pytest.mark.parametrize("guard", SEEDED_BUGS)
def test_the_seeds_of_the_published_table_show_the_bug(guard: str) -> None:
    assert_published_seeds_expose("hotstuff", guard)


def test_a_changed_observation_is_refused_where_it_is_made() -> None:
    assert_changes_are_refused(hotstuff_validator(), simulate(2, "mixed").trace_lines, 12)


def test_requests_for_a_small_snapshot_back_off_on_a_slow_link(monkeypatch):
    assert run_seed("hotstuff", 1464, validate=False).failure is None
    monkeypatch.setattr("comitia.impl.agreement.checkpointing.BYTES_PER_BACKOFF", 2**16)
    assert run_seed("hotstuff", 1464, validate=False).failure == "transfer"

"""Tests that arbitrary messages neither crash a core with all extensions enabled nor break its invariants."""

from __future__ import annotations

from typing import Any

import pytest
from comitia.impl.raft import (
    AppendRequest,
    AppendResponse,
    Config,
    DurableState,
    Entry,
    HeartbeatRequest,
    HeartbeatResponse,
    Membership,
    PreVoteRequest,
    PreVoteResponse,
    RaftCore,
    Role,
    SnapshotRequest,
    SnapshotResponse,
    TimeoutNow,
    VoteRequest,
    VoteResponse,
)
from comitia.impl.raft.inputs import Change, CompactionAt, Input, Proposal, Read, Receipt, Tick, Transfer
from hypothesis import given, settings
from hypothesis import strategies as st

from ...sampling import sample_size

pytestmark = pytest.mark.slow

TICKS = 4
CONFIG = Config.service(heartbeat_ticks=1, election_ticks=TICKS, lease_ticks=2)
TERMS = st.integers(0, 5)
INDEXES = st.integers(0, 8)
SERVERS = st.sampled_from(["n1", "n2", "n2", "n3", "n3", "n9"])
US = st.just("n1")
MEMBERSHIPS = st.builds(
    lambda voters, outgoing: Membership(frozenset(voters), outgoing=frozenset(outgoing)),
    st.sets(st.sampled_from(["n1", "n2", "n3", "n4"]), min_size=1),
    st.sets(st.sampled_from(["n1", "n2", "n3"])),
)
VALUES = st.one_of(st.sampled_from([None, b"x", b"y"]), MEMBERSHIPS)
ENTRIES = st.lists(st.builds(Entry, TERMS, VALUES), max_size=4).map(
    lambda entries: tuple(sorted(entries, key=lambda entry: entry.term))
)
MESSAGES = st.one_of(
    st.builds(VoteRequest, SERVERS, US, TERMS, INDEXES, TERMS, st.booleans()),
    st.builds(VoteResponse, SERVERS, US, TERMS, st.booleans()),
    st.builds(AppendRequest, SERVERS, US, TERMS, INDEXES, TERMS, ENTRIES, INDEXES),
    st.builds(AppendResponse, SERVERS, US, TERMS, st.booleans(), INDEXES, INDEXES, TERMS),
    st.builds(PreVoteRequest, SERVERS, US, TERMS, INDEXES, TERMS),
    st.builds(PreVoteResponse, SERVERS, US, TERMS, st.booleans()),
    st.builds(TimeoutNow, SERVERS, US, TERMS),
    st.builds(HeartbeatRequest, SERVERS, US, TERMS, INDEXES),
    st.builds(HeartbeatResponse, SERVERS, US, TERMS, INDEXES),
    st.builds(
        SnapshotRequest, SERVERS, US, TERMS, INDEXES, TERMS, MEMBERSHIPS, st.integers(0, 2), st.just(b"s"), INDEXES
    ),
    st.builds(SnapshotResponse, SERVERS, US, TERMS, INDEXES, INDEXES),
)
INPUTS = st.one_of(
    st.just(Tick()),
    st.builds(Receipt, MESSAGES),
    st.builds(Receipt, MESSAGES),
    st.builds(Proposal, st.sampled_from([b"x", b"y"])),
    st.builds(Read, st.integers()),
    st.builds(Transfer, st.sampled_from(["n2", "n3", "n9"])),
    st.builds(lambda voters: Change(Membership(frozenset(voters))), st.sets(SERVERS, min_size=1)),
)
# A step is a batch of inputs, or the name of another event.
STEPS = st.one_of(
    st.lists(INPUTS, max_size=5), st.sampled_from(["time out", "win", "win", "compact", "restart", "acknowledge"])
)


def inputs_of(step: Any, core: RaftCore) -> list[Input]:
    """Return the inputs that `step` stands for in the current state of `core`."""
    term, last = core.current_term, core.log.last_index
    match step:
        case "time out":
            return [Tick()] * 2 * TICKS
        case "win":
            granted = [PreVoteResponse(peer, "n1", term + 1, True) for peer in core.peers]
            votes = [VoteResponse(peer, "n1", term + 1, True) for peer in core.peers]
            return [*[Tick()] * TICKS, *map(Receipt, granted), *map(Receipt, votes)]
        case "acknowledge":
            return [Receipt(AppendResponse(peer, "n1", max(1, term), True, last)) for peer in core.peers]
        case "compact":
            return [CompactionAt(core.last_applied, b"state")] if core.last_applied else []
        case _:
            return step


@settings(max_examples=sample_size(200), deadline=None)
@given(st.lists(STEPS, max_size=25))
def test_no_message_makes_a_core_raise_or_go_back(steps: list[Any]) -> None:
    durable = DurableState()

    def start() -> RaftCore:
        return RaftCore("n1", ("n2", "n3"), CONFIG, lambda: TICKS, durable)

    core = start()
    votes: dict[int, str] = {}
    for step in steps:
        if step == "restart":
            core = start()
            continue
        term, committed, applied = core.current_term, core.commit_index, core.last_applied
        effects = core.handle(inputs_of(step, core))
        if effects.persist is not None:
            durable = durable.after(effects.persist)
        first = core.log.snapshot_index + 1
        assert (durable.term, durable.entries) == (core.current_term, core.log.slice(first, core.log.last_index))
        assert core.current_term >= term and core.commit_index >= committed
        if effects.restore is not None:
            applied = effects.restore.index
        assert [entry.index for entry in effects.apply] == list(range(applied + 1, core.last_applied + 1))
        assert core.last_applied <= core.commit_index <= core.log.last_index
        if core.voted_for is not None:
            assert votes.setdefault(core.current_term, core.voted_for) == core.voted_for
        if core.role is Role.LEADER:
            assert all(core.match_index[peer] < core.next_index[peer] for peer in core.peers)

"""Bad inputs for a running Raft core: calls that break its contract, and messages that contradict its guarantees."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from typing import Any

from ...raft import DurableState, Effects, Entry, Membership, RaftCore, Refusal, Role
from ...raft.messages import (
    MAX_TERM_JUMP,
    AppendRequest,
    AppendResponse,
    HeartbeatRequest,
    HeartbeatResponse,
    SnapshotRequest,
)
from ..violations import Finding

# A string to pass where bytes or a sequence of names is required. `Any` hides the mistake from the type checker.
_TEXT: Any = "text"


def check_misuse(core: RaftCore) -> Finding | None:
    """Give bad inputs to an idle core. Each must raise or be refused for the right reason, and change nothing."""
    before = core.snapshot()
    for number, (error, call) in enumerate(_wrong_calls(core), 1):
        try:
            call()
        except error:
            continue
        return Finding("refusals", f"{core.node_id} raises no {error.__name__} for wrong call {number}")
    for refusal, message in _impossible_messages(core):
        count = core.refusals[refusal]
        if core.step(message) != Effects(refused=refusal) or core.refusals[refusal] != count + 1:
            return Finding("refusals", f"{core.node_id} does not refuse {message} as {refusal.name}")
    return None if core.snapshot() == before else Finding("refusals", f"refused inputs have changed {core.node_id}")


def _wrong_calls(core: RaftCore) -> Iterator[tuple[type[Exception], Callable[[], object]]]:
    """Yield each wrong call, preceded by the exception that it must raise."""
    name = core.node_id
    config = core.config
    alone = frozenset([core.node_id])
    yield TypeError, lambda: core.propose(_TEXT)
    yield TypeError, lambda: core.compact(core.last_applied, _TEXT)
    yield ValueError, lambda: core.compact(core.last_applied + 1, b"")
    yield ValueError, lambda: core.compact(core.last_applied, bytes(config.max_snapshot_bytes + 1))
    yield ValueError, lambda: core.transfer(name)
    yield ValueError, lambda: core.change(Membership(frozenset()))
    yield ValueError, lambda: core.change(Membership(alone, outgoing=alone))
    yield ValueError, lambda: core.change(Membership(alone, learners=alone))
    if not config.membership_changes:
        yield ValueError, lambda: core.change(Membership(alone))
    # Wrong ways to start the same server again.
    yield TypeError, lambda: RaftCore(name, _TEXT, config, lambda: config.election_ticks)
    yield ValueError, lambda: RaftCore(name, (*core.peers, name), config, lambda: config.election_ticks)
    yield ValueError, lambda: RaftCore(name, core.peers, config, lambda: config.election_ticks - 1)
    yield ValueError, lambda: DurableState(core.current_term, None, (Entry(core.current_term + 1, b""),))
    yield ValueError, lambda: replace(config, max_inflight_messages=0)
    yield ValueError, lambda: replace(config, retained_entries=-1)
    yield ValueError, lambda: replace(config, check_quorum=True, heartbeat_ticks=config.election_ticks)
    yield ValueError, lambda: replace(config, lease_ticks=config.election_ticks - 1)


def _impossible_messages(core: RaftCore) -> Iterator[tuple[Refusal, Any]]:
    """Yield messages that no correct peer sends, each preceded by the refusal that it must get."""
    if not core.peers or not core.current_term:
        return
    term = core.current_term
    log = core.log
    route = (core.peers[0], core.node_id)
    # A term too far ahead, and an entry of a later term than its message.
    yield Refusal.MALFORMED, HeartbeatRequest(*route, term + MAX_TERM_JUMP + 1, 1)
    yield Refusal.MALFORMED, AppendRequest(*route, term, 0, 0, (Entry(term + 1, b""),), 0)
    size = core.config.max_snapshot_bytes + 1
    everybody = Membership(frozenset(route))
    yield Refusal.OVERSIZED, SnapshotRequest(*route, term, log.last_index + 1, term, everybody, 0, b"", size)
    if core.role is Role.LEADER:
        # A second leader of this term, and answers for an entry and for a heartbeat round that do not exist.
        yield Refusal.RIVAL_LEADER, HeartbeatRequest(*route, term, 1)
        yield Refusal.BEYOND_LOG, AppendResponse(*route, term, True, log.last_index + 1)
        yield Refusal.MALFORMED, HeartbeatResponse(*route, term, MAX_TERM_JUMP)
    if core.commit_index >= log.first_index:
        # A later leader that overwrites the last committed entry.
        previous = core.commit_index - 1
        other = (Entry(term + 1, b""),)
        yield Refusal.CONTRADICTS_COMMITTED, AppendRequest(*route, term + 1, previous, log.term_at(previous), other, 0)

"""Variants of the EPaxos* core that each lack one safety rule. The conformance tests must detect them."""

from __future__ import annotations

from dataclasses import replace

from comitia.impl.epaxos import EPaxosCore
from comitia.impl.epaxos.core import with_own
from comitia.impl.epaxos.messages import ACCEPTED, BLANK, COMMITTED
from comitia.impl.epaxos.reads import Reads


class IgnoresAdditions(EPaxosCore):
    """Commits on the fast path although others have added dependencies."""

    def _adds_nothing(self, deps, offer) -> bool:
        return True


class AddsNothing(EPaxosCore):
    def _united(self, id, vectors):
        return with_own(vectors[0], id, id[1] - 1)


class VotesInAnyBallot(EPaxosCore):
    def _may_vote(self, id, ballot) -> bool:
        return True


class VotesByJoining(EPaxosCore):
    """Treats joining a ballot as voting in it, which is the bug in the original EPaxos recovery."""

    def _joined(self, entry, ballot):
        return replace(entry, ballot=ballot, voted=ballot if entry.phase == ACCEPTED else entry.voted)


class GivesUpAnything(EPaxosCore):
    def _cannot_be_committed(self, id, attempt) -> bool:
        return True


class RecoversFromOwner(EPaxosCore):
    """Tries to recover a command even though its owner has answered that it is not committed."""

    def _cannot_be_committed(self, id, attempt) -> bool:
        return attempt.agreeing < len(attempt.joined) - self.fast_faults


class ValidatesNothing(EPaxosCore):
    def _conflicts(self, id, command, deps):
        return {}


class ExecutesAtOnce(EPaxosCore):
    """Ignores dependencies on the commands of other servers."""

    def _committed_deps(self, id):
        deps = super()._committed_deps(id)
        return None if deps is None else with_own((0,) * len(deps), id, id[1] - 1)


class ReadsAtOnce(EPaxosCore):
    def __init__(self, *given, **named) -> None:
        super().__init__(*given, **named)
        self._reads = Reads(self.node_id, 1, self.log.last_round, self._record_answer)


def forgets_commits(node_id, peers, draw_timeout_ticks, durable=None) -> EPaxosCore:
    if durable is not None:
        entries = {id: entry for id, entry in durable.entries.items() if entry.phase != COMMITTED}
        durable = replace(durable, entries=entries)
    return EPaxosCore(node_id, peers, draw_timeout_ticks, durable)


def forgets_ballots(node_id, peers, draw_timeout_ticks, durable=None) -> EPaxosCore:
    if durable is not None:
        entries = {id: replace(entry, ballot=entry.voted) for id, entry in durable.entries.items()}
        durable = replace(durable, entries={id: entry for id, entry in entries.items() if entry != BLANK})
    return EPaxosCore(node_id, peers, draw_timeout_ticks, durable)


SEEDED = {
    "ignores additions": IgnoresAdditions,
    "adds nothing": AddsNothing,
    "votes in any ballot": VotesInAnyBallot,
    "votes by joining": VotesByJoining,
    "gives up anything": GivesUpAnything,
    "recovers from the owner": RecoversFromOwner,
    "validates nothing": ValidatesNothing,
    "executes at once": ExecutesAtOnce,
    "reads at once": ReadsAtOnce,
    "forgets commits": forgets_commits,
    "forgets ballots": forgets_ballots,
}

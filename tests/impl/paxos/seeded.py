"""Variants of the Paxos core that each lack one safety rule. The conformance tests must detect them."""

from __future__ import annotations

from dataclasses import replace

from comitia.impl.paxos import DurableState, PaxosCore
from comitia.impl.paxos.messages import NO_VOTE


class PromisesAnything(PaxosCore):
    def _may_promise(self, ballot: int) -> bool:
        return True


class AcceptsAnything(PaxosCore):
    def _may_accept(self, ballot: int) -> bool:
        return True


class VotesWithoutPromise(PaxosCore):
    def _promise_with(self, vote) -> int:
        return self._durable.promised


class CountsOldAnswers(PaxosCore):
    def _belongs(self, answer) -> bool:
        return True


class IgnoresVotes(PaxosCore):
    def _value_to_propose(self):
        return self._wish or super()._value_to_propose()


class TakesAnyVote(PaxosCore):
    def _value_to_propose(self):
        votes = [vote for vote in self._promises.values() if vote != NO_VOTE]
        return min(votes, key=lambda vote: vote.ballot).value if votes else self._wish


class HalfIsEnough(PaxosCore):
    def __init__(self, *given) -> None:
        super().__init__(*given)
        self._quorum = (len(self.peers) + 1) // 2


def forgets_promise(node_id, peers, draw, durable, slot=0) -> PaxosCore:
    return PaxosCore(node_id, peers, draw, replace(durable, promised=durable.accepted.ballot), slot)


def forgets_vote(node_id, peers, draw, durable, slot=0) -> PaxosCore:
    return PaxosCore(node_id, peers, draw, DurableState(durable.promised), slot)


SEEDED = {
    "promises anything": PromisesAnything,
    "accepts anything": AcceptsAnything,
    "votes without a promise": VotesWithoutPromise,
    "counts old answers": CountsOldAnswers,
    "ignores votes": IgnoresVotes,
    "takes any vote": TakesAnyVote,
    "half is enough": HalfIsEnough,
    "forgets its promise": forgets_promise,
    "forgets its vote": forgets_vote,
}

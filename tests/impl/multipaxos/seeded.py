"""Variants of the Multi-Paxos core that each lack one safety rule. The conformance tests must detect them."""

from __future__ import annotations

from dataclasses import replace

from comitia.impl.multipaxos import MultiPaxosCore


class MovesUp(MultiPaxosCore):
    def _recover(self):
        return [command for command in super()._recover() if command is not None]


class StopsAtGap(MultiPaxosCore):
    def _recover(self):
        commands = super()._recover()
        return commands[: commands.index(None)] if None in commands else commands


class RecoversNothing(MultiPaxosCore):
    def _recover(self):
        return []


class TakesFirstVote(MultiPaxosCore):
    def _is_later(self, vote, other) -> bool:
        return not super()._is_later(vote, other)


class TakesAnyVoteForChosen(MultiPaxosCore):
    def _is_of(self, vote, ballot) -> bool:
        return True


class KeepsQuietAboutChosen(MultiPaxosCore):
    def _report(self, dest, ballot):
        return replace(super()._report(dest, ballot), chosen=0)


class TakesPartInAnything(MultiPaxosCore):
    def _may_take_part(self, ballot) -> bool:
        return True


class VotesWithoutPromise(MultiPaxosCore):
    def _join(self, ballot) -> None:
        pass


class CountsOldAnswers(MultiPaxosCore):
    def _belongs(self, answer) -> bool:
        return True


class LeadsAlone(MultiPaxosCore):
    def __init__(self, *given, **named) -> None:
        super().__init__(*given, **named)
        self._quorum = 1


class CommitsAlone(MultiPaxosCore):
    def _held_by_quorum(self) -> int:
        return self._last


def forgets_promise(node_id, peers, draw, durable=None) -> MultiPaxosCore:
    votes = durable.votes.values() if durable else ()
    promised = max((vote.ballot for vote in votes), default=0)
    return MultiPaxosCore(node_id, peers, draw, durable and replace(durable, promised=promised))


def forgets_votes(node_id, peers, draw, durable=None) -> MultiPaxosCore:
    kept = {slot: vote for slot, vote in durable.votes.items() if slot <= durable.chosen} if durable else {}
    return MultiPaxosCore(node_id, peers, draw, durable and replace(durable, votes=kept))


SEEDED = {
    "moves up what lies behind a gap": MovesUp,
    "recovers nothing behind a gap": StopsAtGap,
    "recovers nothing": RecoversNothing,
    "takes the first vote": TakesFirstVote,
    "takes any vote for what is chosen": TakesAnyVoteForChosen,
    "does not report what is chosen": KeepsQuietAboutChosen,
    "takes part in anything": TakesPartInAnything,
    "votes without a promise": VotesWithoutPromise,
    "counts old answers": CountsOldAnswers,
    "leads alone": LeadsAlone,
    "commits alone": CommitsAlone,
    "forgets its promise": forgets_promise,
    "forgets its votes": forgets_votes,
}

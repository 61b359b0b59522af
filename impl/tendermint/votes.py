"""The votes of one height that a replica has, one of each replica for a round and kind.

What a faulty replica can have stored is bounded: of rounds that have not begun here, those of a replica's votes count
that are for its latest two.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping

from ..encoding import Digest
from ..signing import Signature, Signed
from .messages import Vote

MAX_LATER_ROUNDS = 2


class Ballots:
    """Counts replicas, never messages."""

    def __init__(self) -> None:
        self._votes: defaultdict[tuple[type, int], dict[str, Signed[Vote]]] = defaultdict(dict)

    def __iter__(self) -> Iterator[Signed[Vote]]:
        for votes in self._votes.values():
            yield from votes.values()

    @property
    def are_there(self) -> bool:
        """Whether any replica has voted."""
        return bool(self._votes)

    def known(self, vote: Signed[Vote]) -> Signed[Vote] | None:
        """The vote of the same replica in the same place."""
        return self._votes.get((type(vote.content), vote.content.round), {}).get(vote.sender)

    def add(self, vote: Signed[Vote], current_round: int) -> None:
        """Keep `vote`, the first of its replica in its place."""
        place = (type(vote.content), vote.content.round)
        self._votes[place][vote.sender] = vote
        later = sorted({round_ for (_, round_), votes in self._votes.items() if vote.sender in votes} - {current_round})
        for round_ in [round_ for round_ in later if round_ > current_round][:-MAX_LATER_ROUNDS]:
            for place in [place for place in self._votes if place[1] == round_]:
                self._votes[place].pop(vote.sender, None)
                if not self._votes[place]:
                    del self._votes[place]

    def votes(self, kind: type, round_: int) -> tuple[Signed[Vote], ...]:
        """Return the votes of that kind and round."""
        return tuple(self._votes.get((kind, round_), {}).values())

    def voters(self, kind: type, round_: int) -> set[str]:
        """Who has voted, for whatever."""
        return set(self._votes.get((kind, round_), ()))

    def votes_for(self, kind: type, round_: int, digest: Digest | None) -> Mapping[str, bytes]:
        """The signatures of those who have voted for `digest`, by name."""
        found: dict[str, bytes] = {}
        for sender, vote in self._votes.get((kind, round_), {}).items():
            if vote.content.digest == digest and isinstance(vote.proof, Signature):
                found[sender] = vote.proof.value
        return found

    def digests(self, kind: type, round_: int) -> set[Digest]:
        """The values that were voted for."""
        votes = self._votes.get((kind, round_), {}).values()
        return {vote.content.digest for vote in votes if vote.content.digest is not None}

    def heard(self, round_: int) -> set[str]:
        """Who has voted at all in that round."""
        return {sender for (_, of), votes in self._votes.items() if of == round_ for sender in votes}

    def rounds(self) -> list[int]:
        """The rounds that there are votes of, latest first."""
        return sorted({round_ for _, round_ in self._votes}, reverse=True)

    def forget_before(self, round_: int) -> None:
        """Drop the votes of earlier rounds."""
        for place in [place for place in self._votes if place[1] < round_]:
            del self._votes[place]

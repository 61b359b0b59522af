"""Threshold arithmetic: how many members make a quorum, and what index a quorum has reached.

With crash faults, a quorum is a majority, so any two quorums share a member (Ongaro's thesis, section 3.1). With f
Byzantine members among n >= 3f + 1, any two quorums must share f + 1 members, and so a correct one (Castro and Liskov
1999, section 4).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TypeAlias

QuorumRule: TypeAlias = Callable[[frozenset[str], frozenset[str]], bool]
"""A function of one group of voters and a subset of it, which returns True if the subset is a quorum."""


def distinct_peers(member: str, peers: Sequence[str]) -> tuple[str, ...]:
    """Return `peers` as a tuple. Raises ValueError if a server is named twice, because it would count twice."""
    if member in peers or len(set(peers)) < len(peers):
        raise ValueError(f"{member!r} and {peers} are no set of servers")
    return tuple(peers)


def _require_members(members: int) -> None:
    if members < 1:
        raise ValueError(f"a quorum needs at least one member, not {members}")


def majority(members: int) -> int:
    """Return the smallest size at which any two groups share a member."""
    _require_members(members)
    return members // 2 + 1


def is_majority(voters: frozenset[str], servers: frozenset[str]) -> bool:
    """Return True if `servers`, a subset of `voters`, are more than half of them."""
    return 2 * len(servers) > len(voters)


def index_held_by_quorum(voters: frozenset[str], indexes: Mapping[str, int], rule: QuorumRule) -> int:
    """Return the highest index that a quorum of one group of voters has reached, or 0 if the group has no quorum."""
    holders: frozenset[str] = frozenset()
    for index, voter in sorted([(indexes.get(voter, 0), voter) for voter in voters], reverse=True):
        holders |= {voter}
        if rule(voters, holders):
            return index
    return 0


def index_held_by_majority(indexes: Iterable[int]) -> int:
    """Return the highest index that a majority has reached, given the index of each member."""
    descending = sorted(indexes, reverse=True)
    return descending[majority(len(descending)) - 1]


def tolerated_byzantine_faults(members: int) -> int:
    """Return f, the most Byzantine members that a cluster of this size tolerates (members >= 3f + 1)."""
    _require_members(members)
    return (members - 1) // 3


def byzantine_quorum(members: int) -> int:
    """Return the smallest size at which any two groups share a correct member: 2f + 1 of 3f + 1."""
    # Two groups of q among n members share at least 2q - n. This is the least q for which that exceeds f.
    return (members + tolerated_byzantine_faults(members)) // 2 + 1


def byzantine_witness(members: int) -> int:
    """Return f + 1, the smallest size at which a group must include a correct member."""
    return tolerated_byzantine_faults(members) + 1

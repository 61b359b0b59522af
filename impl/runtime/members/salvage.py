"""The commands that a stopped core has stored but does not know to be decided, for recovery from a lost majority.

Any of them may have been acknowledged by a member that is lost. They are applied in the order that the log suggests.
"""

from __future__ import annotations

from typing import TypeAlias

from ...epaxos import EPaxosCore
from ...epaxos.interference import BARRIER
from ...multipaxos import MultiPaxosCore
from ...paxos.log import PaxosLog, commands_in
from ...replication import Core, Decided
from ...zab import ZabCore

Tail: TypeAlias = tuple[tuple[int, int], list[Decided]]


def undecided_commands(core: Core, is_commuting: bool) -> Tail:
    """Return the position for `Member.salvage`, and the commands after those that `core` has applied.

    The log of a protocol from outside this package is opaque, so it yields no commands.
    """
    match core:
        case MultiPaxosCore():
            return _multipaxos(core)
        case ZabCore():
            history = core.history
            numbered = enumerate(history.slice(core.applied, history.last), core.applied + 1)
            return (history.current_epoch, history.last), [Decided(place, one.command) for place, one in numbered]
        case PaxosLog():
            return _paxos(core)
        case EPaxosCore():
            return _epaxos(core, is_commuting)
        case _:
            return (0, _count(core, "applied")), []


def _multipaxos(core: MultiPaxosCore) -> Tail:
    votes = core.log.open_votes()
    commands = [Decided(slot, vote.command) for slot, vote in votes.items() if vote.command is not None]
    # A ballot says nothing about the slots before it, because a follower fetches those later.
    last = core.applied
    while last + 1 in votes:
        last += 1
    return (0, last), [one for one in commands if one.number <= last]


def _paxos(core: PaxosLog) -> Tail:
    durable, slot, applied = core.durable_state(), _count(core, "decided"), _count(core, "applied")
    values = {at: one.accepted.value for at, one in durable.acceptors.items() if one.accepted.ballot} | durable.chosen
    commands: list[bytes] = []
    while slot + 1 in values:
        slot += 1
        commands += commands_in(values[slot])
    return (0, slot), [Decided(number, command) for number, command in enumerate(commands, applied + 1)]


def _epaxos(core: EPaxosCore, is_commuting: bool) -> Tail:
    executed, commands = core.executed, list[Decided]()
    # A command has more dependencies than any command that was complete before it began.
    entries = sorted(core.durable_state().entries.items(), key=lambda item: (sum(item[1].deps), item[0]))
    for (owner, instance), entry in entries:
        if instance > executed[owner] and entry.value not in (None, BARRIER):
            number = (instance - 1) * len(executed) + owner + 1 if is_commuting else core.applied + len(commands) + 1
            commands.append(Decided(number, entry.value))
    return (0, core.applied + len(commands)), commands


def _count(core: Core, name: str) -> int:
    value = core.status()[name]
    assert isinstance(value, int)
    return value

"""Client sessions: a command that is sent again, to whichever leader, is applied once (Ongaro's thesis, section 6.3).

Every command is replicated in an envelope, which says of which session it is, its number there, and up to which number
the client has the results. The state machine keeps the result of each command until the client has it; for a number
that it has applied it gives that result again. A session begins with an envelope of session 0, and its name is the
index of that entry. When there are more than MAX_SESSIONS, the one that was used longest ago ends, on all replicas at
the same entry, since that depends on the log alone.
"""

from __future__ import annotations

import logging
import struct
from collections import OrderedDict
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import IntEnum
from typing import NamedTuple

import msgspec  # pyright: ignore[reportMissingImports]

from .machine import Readable, StateMachine
from .requests import Status

MAX_COMMAND_BYTES = 2**20
MAX_SESSIONS = 10_000
MAX_UNANSWERED = 1024
"""How many results a session may have stored; a client has no more commands under way."""
ENVELOPE = struct.Struct(">QQQ")
ENVELOPE_BYTES = ENVELOPE.size
NEW_SESSION = ENVELOPE.pack(0, 0, 0)
_LOGGER = logging.getLogger("comitia.runtime")


class Verdict(IntEnum):
    """What became of an envelope that was applied."""

    APPLIED = 0
    FAILED = 1
    """The state machine raised; the result names the exception."""
    EXPIRED = 2
    """There is no such session any more: whether the command was applied before cannot be told."""
    TOO_MANY = 3
    """The session has MAX_UNANSWERED results already; the command was not applied."""


STATUS_OF = (Status.DONE, Status.FAILED, Status.EXPIRED, Status.BUSY)
"""What a client is told, by verdict."""

_APPLIED = Verdict.APPLIED
"""Read for every command, and from the enumeration it would take longer."""


class Applied(msgspec.Struct, frozen=True, gc=False):
    """The verdict on an envelope, and the result if there is one."""

    verdict: Verdict
    result: bytes = b""


def envelope(session: int, number: int, answered: int, command: bytes) -> bytes:
    """`command` as number `number` of the session, whose client has all results up to `answered`."""
    return ENVELOPE.pack(session, number, answered) + command


def check_envelope(body: bytes) -> None:
    """Raise ValueError if the envelope is none, or its command is too long."""
    if not ENVELOPE_BYTES <= len(body) <= MAX_COMMAND_BYTES + ENVELOPE_BYTES:
        raise ValueError(f"a command has at most {MAX_COMMAND_BYTES} bytes")


@dataclass(slots=True)
class _Session:
    answered: int = 0
    results: dict[int, Applied] = field(default_factory=dict)

    def forget(self, answered: int) -> None:
        """The client has all results up to `answered`."""
        if answered == self.answered + 1:
            self.results.pop(answered, None)
        elif answered - self.answered > len(self.results):
            self.results = {number: result for number, result in self.results.items() if number > answered}
        else:
            for number in range(self.answered + 1, answered + 1):
                self.results.pop(number, None)
        self.answered = answered


class _SavedSession(NamedTuple):
    name: int
    answered: int
    results: list[tuple[int, int, bytes]]


class _Saved(NamedTuple):
    sessions: list[_SavedSession]
    machine: bytes


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(_Saved).decode


class Sessions:
    """The state machine `machine` behind the sessions of its clients."""

    def __init__(self, machine: StateMachine, max_sessions: int = MAX_SESSIONS) -> None:
        self.machine = machine
        self._max_sessions = max_sessions
        # The one used longest ago comes first.
        self._sessions: OrderedDict[int, _Session] = OrderedDict()

    def __len__(self) -> int:
        return len(self._sessions)

    def apply(self, index: int, enveloped: bytes) -> Applied:
        """Apply the entry at `index` of the log."""
        name, number, answered = ENVELOPE.unpack_from(enveloped)
        session = self._sessions.get(name)
        if session is None:
            return self._begin(index) if name == 0 else Applied(Verdict.EXPIRED)
        self._sessions.move_to_end(name)
        if answered > session.answered:
            session.forget(answered)
        known = session.results.get(number)
        if known is not None:
            return known
        if number <= session.answered:
            # A copy that was on its way for long: the client has the result, or has given up.
            return Applied(Verdict.EXPIRED)
        if len(session.results) >= MAX_UNANSWERED:
            return Applied(Verdict.TOO_MANY)
        result = session.results[number] = _attempt(self.machine.apply, enveloped[ENVELOPE_BYTES:])
        return result

    def save(self) -> bytes:
        """The state of sessions and machine."""
        sessions = [
            _SavedSession(name, one.answered, [(n, past.verdict, past.result) for n, past in one.results.items()])
            for name, one in self._sessions.items()
        ]
        return _encode(_Saved(sessions, self.machine.save()))

    def load(self, state: bytes) -> None:
        """Replace the state by what `save` returned."""
        saved = _decode(state)
        self._sessions.clear()
        for one in saved.sessions:
            results = {number: Applied(Verdict(verdict), result) for number, verdict, result in one.results}
            self._sessions[one.name] = _Session(one.answered, results)
        self.machine.load(saved.machine)

    def _begin(self, index: int) -> Applied:
        self._sessions[index] = _Session()
        if len(self._sessions) > self._max_sessions:
            self._expire()
        return Applied(Verdict.APPLIED, b"%d" % index)

    def _expire(self) -> None:
        """End the session that was used longest ago."""
        self._sessions.popitem(last=False)


def apply_command(machine: StateMachine, command: bytes) -> Applied:
    """The outcome of `command`, also where the machine raises: one client must not stop every replica."""
    return _attempt(machine.apply, command)


def read_machine(machine: StateMachine, query: bytes) -> Applied:
    """The answer to `query`, also where the machine raises."""
    assert isinstance(machine, Readable)
    return _attempt(machine.read, query)


def _attempt(operation: Callable[[bytes], bytes], argument: bytes) -> Applied:
    """Of an exception only the kind is kept, because its text may differ from replica to replica."""
    try:
        result = operation(argument)
        if not isinstance(result, bytes):
            raise TypeError(f"the state machine returned {type(result).__name__}, not bytes")
    except Exception as error:
        _LOGGER.exception("the state machine raised")
        return Applied(Verdict.FAILED, type(error).__name__.encode())
    return Applied(_APPLIED, result)

"""The operations in the signed requests of Byzantine protocols, and their results.

An operation is one byte for its kind, then a command or a query. Both are ordered alike, so that a client can compare
the replicas' answers. A result is one byte for the verdict, then the state machine's result.

A bundle is an operation that holds many others, so that they share the signatures of one request and its replies. It
may also hold clock readings that members have signed. The agreed time moves to the highest time that f + 1 of them have
reached, so no faulty member or client can push it past a correct clock. A client collects 2f + 1 readings, so faulty
members cannot hold it back either.

Release 2dbf04e knows no bundles. A correct member signs readings only once every member has been upgraded. Until a
bundle with f + 1 readings has been executed, all bundles fail exactly as they do in that release.

The text of an exception may differ between replicas, so it is not part of the result. Clients ask for it separately.
"""

from __future__ import annotations

import struct
from collections.abc import Sequence
from typing import Annotated, NamedTuple

import msgspec  # pyright: ignore[reportMissingImports]

from ...pbft import Config
from ...pbft.messages import Request
from ...signing import MAX_NUMBER, Authentication
from ..clock import AgreedClock, LocalClock, Need
from ..limits import Limit
from ..logs import Log
from ..machine import CheckedMachine, Readable, StateMachine
from .sessions import Verdict, apply_command, read_machine, split_failure

COMMAND, QUERY, BUNDLE = b"\x00", b"\x01", b"\x02"
MARKER = b"\x7f"
"""The kind of an operation that only marks a position in the log, at which members capture their state."""
APPLIED, FAILED = bytes([Verdict.APPLIED]), bytes([Verdict.FAILED])
MAX_BUNDLE_OPERATIONS = 256
READING_MICROSECONDS = 50_000
"""Readings are rounded down to a multiple of this, so that few need to be signed and verified."""
MAX_OPERATION_BYTES = 2**16
MAX_STATE_BYTES = 2**28
"""The largest state that PBFT transfers, in one frame."""
TOO_LARGE = b"a result that is too large"
NO_SUCH_OPERATION = b"no such operation"
_RESULT_LIMIT = Limit("result bytes", MAX_OPERATION_BYTES - 1, Log())
_CLOCK_MARK = b"\xc1comitia:clock:1\xc1"
"""The beginning of a saved state that includes the agreed time."""
_CLOCK = struct.Struct(f">{len(_CLOCK_MARK)}sQQ")


class Reading(NamedTuple):
    """The time of a member's clock, with its signature."""

    microseconds: Annotated[int, msgspec.Meta(gt=0, le=MAX_NUMBER)]
    member: str
    signature: bytes


class ClockAnswer(NamedTuple):
    """A member's `reading`, if it may give one yet, and its state machine's `need` for the time."""

    reading: Reading | None
    need: Need


class Bundle(NamedTuple):
    """The content of a bundle. Its result is a list with the results of the first operations, at least one.

    Execution stops once the results fill a reply. The client then sends the remaining operations again.
    """

    readings: list[Reading]
    operations: Annotated[list[bytes], msgspec.Meta(max_length=MAX_BUNDLE_OPERATIONS)]


class Failures(NamedTuple):
    """The `texts` of the exceptions in a client's last request, by position, with a member's signature."""

    texts: dict[int, bytes]
    signature: bytes


_encode = msgspec.msgpack.Encoder().encode
_decode_bundle = msgspec.msgpack.Decoder(Bundle).decode


def service_config(nodes: Sequence[str], clients: Sequence[str]) -> Config:
    """Return the configuration of a cluster that serves `clients`. The order of the names does not matter.

    Clients use PBFT's client protocol, whichever protocol the replicas run.
    """
    return Config(
        tuple(sorted(nodes)),
        tuple(sorted(clients)),
        checkpoint_interval=64,
        window=256,
        max_batch=64,
        # Later requests are collected into one batch, because signatures cost more than the wait.
        max_in_flight=2,
        max_operation_bytes=MAX_OPERATION_BYTES,
        max_state_bytes=MAX_STATE_BYTES,
        # The last result in a bundle may begin just below the limit.
        max_result_bytes=2 * MAX_OPERATION_BYTES + 4 * MAX_BUNDLE_OPERATIONS,
    )


def signed_failures(cluster: str, client: str, timestamp: int, texts: dict[int, bytes]) -> bytes:
    """Return the bytes that the signature in `Failures` covers. No message of a protocol has their prefix."""
    return b"failures:" + _encode((cluster, client, timestamp, texts))


def signed_reading(cluster: str, microseconds: int) -> bytes:
    """Return the bytes that the signature in a `Reading` covers. No message of a protocol has their prefix."""
    return b"clock:" + _encode((cluster, microseconds))


class Executor:
    """Executes requests on `machine`, and keeps the agreed time, for the member that owns `signer`."""

    def __init__(self, machine: StateMachine, config: Config, signer: Authentication) -> None:
        self.clock = AgreedClock(machine)
        self.local_clock = LocalClock()
        self._machine = machine
        self._is_readable = isinstance(machine, Readable)
        self._config = config
        self._signer = signer
        self._reading: Reading | None = None
        # For each client, the timestamp of its last request and the texts of that request's exceptions.
        self._failures: dict[str, tuple[int, dict[int, bytes]]] = {}

    def execute(self, request: Request) -> bytes:
        """Return the result of a request, even of a malformed one."""
        texts: dict[int, bytes] = {}
        self._failures[request.client] = request.timestamp, texts
        bundle = self._open(request.operation) if request.operation.startswith(BUNDLE) else None
        if bundle is None:
            return self._execute(request.operation, 0, texts)
        results: list[bytes] = []
        size = 0
        for position, operation in enumerate(bundle.operations):
            results.append(self._execute(operation, position, texts))
            size += len(results[-1])
            if size >= MAX_OPERATION_BYTES:
                break
        return APPLIED + _encode(results)

    def _execute(self, operation: bytes, position: int, texts: dict[int, bytes]) -> bytes:
        kind, argument = operation[:1], operation[1:]
        if kind == COMMAND:
            applied = apply_command(self.clock.apply, argument)
        elif kind == QUERY and self._is_readable:
            applied = read_machine(self._machine, argument)
        else:
            if kind == MARKER and isinstance(self._machine, CheckedMachine):
                self._machine.marker_reached(operation)
            return FAILED + NO_SUCH_OPERATION
        if applied.verdict:
            name, texts[position] = split_failure(applied.result)
            return FAILED + name
        return APPLIED + applied.result if _RESULT_LIMIT.admits(len(applied.result)) else FAILED + TOO_LARGE

    def _open(self, operation: bytes) -> Bundle | None:
        """Return a bundle, and take the time from it. Return None if it is malformed or bundles are not valid yet."""
        try:
            bundle = _decode_bundle(operation[1:])
        except (ValueError, RecursionError):
            return None
        if len(bundle.readings) > len(self._config.replicas):
            return None
        later = [reading for reading in bundle.readings if reading.microseconds > self.clock.microseconds]
        witnesses: set[str] = set()
        for reading in sorted(later, reverse=True) if len(later) >= self._config.witness else ():
            if reading.member in self._config.replicas and self._is_signed(reading):
                witnesses.add(reading.member)
            if len(witnesses) == self._config.witness:
                self.clock.advance(reading.microseconds)
                break
        return bundle if self.clock.microseconds else None

    def _is_signed(self, reading: Reading) -> bool:
        content = signed_reading(self._signer.cluster, reading.microseconds)
        return self._signer.keyring.verifies(reading.member, content, reading.signature)

    # Answers that are not replicated ---------------------------------------------------------------------------------

    def clock_answer(self) -> bytes:
        """Return an encoded `ClockAnswer`."""
        if self.local_clock.is_ready or self.clock.microseconds:
            now = self.local_clock.now() // READING_MICROSECONDS * READING_MICROSECONDS
            if self._reading is None or self._reading.microseconds != now:
                keyring = self._signer.keyring
                self._reading = Reading(now, keyring.member, keyring.sign(signed_reading(self._signer.cluster, now)))
        return _encode(ClockAnswer(self._reading, self.clock.need))

    def failures_of(self, client: str) -> bytes:
        """Return the encoded `Failures` of a client's last request."""
        timestamp, texts = self._failures.get(client, (0, {}))
        content = signed_failures(self._signer.cluster, client, timestamp, texts)
        return _encode(Failures(texts, self._signer.keyring.sign(content)))

    # Saved state -----------------------------------------------------------------------------------------------------

    def save(self) -> bytes:
        """Return the state. Before the first bundle it is just the machine's, as old members must have the same."""
        state = self._machine.save()
        if not self.clock.microseconds and not state.startswith(_CLOCK_MARK):
            return state
        return _CLOCK.pack(_CLOCK_MARK, self.clock.microseconds, self.clock.index) + state

    def load(self, state: bytes) -> None:
        """Replace the state by one that `save` returned."""
        self.clock.microseconds = self.clock.index = 0
        if state.startswith(_CLOCK_MARK):
            _, self.clock.microseconds, self.clock.index = _CLOCK.unpack_from(state)
            state = state[_CLOCK.size :]
        self._machine.load(state)

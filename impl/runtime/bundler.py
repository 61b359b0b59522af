"""The queue of a signing client, which puts the operations that wait into one request (see `members.operations`)."""

from __future__ import annotations

import asyncio
import math
import time
from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import islice

import msgspec  # pyright: ignore[reportMissingImports]

from ..pbft import Config
from .clock import Need
from .members.operations import (
    APPLIED,
    BUNDLE,
    COMMAND,
    MAX_BUNDLE_OPERATIONS,
    MAX_OPERATION_BYTES,
    Bundle,
    ClockAnswer,
    Reading,
)

READING_SECONDS = 0.1
"""The age at which clock readings are fetched again."""
_ITEM_BYTES = 5
"""The most that MessagePack adds to an operation or to the list of them."""

_encode = msgspec.msgpack.Encoder().encode
_decode_results = msgspec.msgpack.Decoder(list[bytes]).decode


@dataclass(frozen=True, slots=True, eq=False)
class Call:
    """An operation, and the future for its result. The future is also done if its caller has given up."""

    operation: bytes
    result: asyncio.Future[bytes]


class Bundler:
    """The calls that have not been sent, and the client's knowledge of the members' clocks."""

    def __init__(self, config: Config) -> None:
        self.queue: deque[Call] = deque()
        self._config = config
        # The state machine's need for the time, once f + 1 members have answered.
        self.need: Need | None = None
        self._readings: list[Reading] = []
        self._read_at = -math.inf
        # True once the replicas have executed a bundle. They then accept all later ones.
        self._is_accepted = False
        # True from the first request with readings until the replicas answer it.
        self._is_offered = False

    @property
    def bundles(self) -> bool:
        """True if the replicas are expected to accept a bundle."""
        return self._is_accepted or self._is_offered or bool(self._readings)

    @property
    def wants_readings(self) -> bool:
        """True if the members should be asked for their clocks before the next request."""
        is_useful = self.need is not Need.NONE or not self._is_accepted
        return is_useful and time.monotonic() - self._read_at > READING_SECONDS

    def lacks_time(self, call: Call) -> bool:
        """Return True if a call must wait, because the state machine may require a time that is not there yet."""
        return call.operation.startswith(COMMAND) and self.need in (None, Need.REQUIRED) and not self.bundles

    @property
    def overflows(self) -> bool:
        """True if the queue is too long for one request."""
        return not self.bundles or self._fitting() < len(self.queue)

    def has_calls(self) -> bool:
        """Drop the leading calls whose callers have given up, and return True if any call is left."""
        while self.queue and self.queue[0].result.done():
            self.queue.popleft()
        return bool(self.queue)

    def has_enough(self, answers: Sequence[ClockAnswer]) -> bool:
        """Return True if further answers to a request for readings are not worth the wait."""
        given = sum(answer.reading is not None for answer in answers)
        return given >= self._config.quorum or len(answers) - given >= self._config.witness

    def note_clocks(self, answers: Sequence[ClockAnswer]) -> None:
        """Keep the members' readings for the next request. The replicas verify them."""
        witness = self._config.witness
        readings = [answer.reading for answer in answers if answer.reading is not None]
        self._readings, self._read_at = readings if len(readings) >= witness else [], time.monotonic()
        if len(answers) >= witness:
            self.need = sorted(answer.need for answer in answers)[-witness]

    def take(self) -> tuple[bytes, list[Call]]:
        """Return the next request's operation, and the calls in it.

        A call that is too large to share a request with the readings follows them in a request of its own.
        """
        count = self._fitting() if self.bundles else 0
        if count <= 1 and not self._readings:
            call = self.queue.popleft()
            return call.operation, [call]
        calls = [call for call in [self.queue.popleft() for _ in range(count)] if not call.result.done()]
        readings, self._readings, self._is_offered = self._readings, [], True
        return BUNDLE + _encode(Bundle(readings, [call.operation for call in calls])), calls

    def results_of(self, operation: bytes, calls: list[Call], answer: bytes) -> list[bytes]:
        """Return the results of the first `calls` of a request. The others were not executed, and are queued again."""
        if not operation.startswith(BUNDLE):
            return [answer]
        results = _decode_results(answer[1:]) if answer.startswith(APPLIED) else []
        self._is_accepted, self._is_offered = self._is_accepted or answer.startswith(APPLIED), False
        self.queue.extendleft(reversed(calls[len(results) :]))
        return results

    def _fitting(self) -> int:
        """Return the number of leading calls that fit into one bundle."""
        size, count = len(BUNDLE + _encode(Bundle(self._readings, []))) + _ITEM_BYTES, 0
        for call in islice(self.queue, MAX_BUNDLE_OPERATIONS):
            size += len(call.operation) + _ITEM_BYTES
            if size > MAX_OPERATION_BYTES:
                break
            count += 1
        return count

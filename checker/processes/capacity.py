"""Finds out whether a run has failed only because the store is full.

Closing writes multiply the keys and the writes of a run, and a correct store may have room for only a few. But a fault
can also leave a store unable to write, or end a node. So a new cluster gets the same writes without any fault. The
store counts as full only if that cluster then fails at the same point, and in the same way.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from typing import NamedTuple, TypeVar

from ...model.diagnostics import quantity
from ..hosts.failures import HISTORY, TOO_LITTLE
from .calls import Call, Write, certain_writes, contents_after, read_calls
from .nodes import Ending
from .probe import Probe
from .run import MAX_OUTAGES, Abandoned, Run
from .schedule import Round

T = TypeVar("T")


class _Stall(NamedTuple):
    """The state of a stalled cluster. The probes write `value`, which is as long as the clients' latest one."""

    calls: Sequence[Call]
    contents: dict[int, str]
    value: str
    refused_keys: Sequence[int]
    """A key that the cluster has not taken, and an unused one."""
    takes_update: bool
    """True if the cluster has then taken an update of its oldest key."""


class _ProbedRun(Run):
    @property
    def _retry_seconds(self) -> float:
        return MAX_OUTAGES * self._settings.outage

    def _perform(self, work: Callable[[Probe], T]) -> T:
        """Run `work` in a thread that reaches the nodes, and watch the nodes meanwhile."""
        probe = Probe(self._settings.call, self._nodes, self._settings.interval)
        result = self.clients.start_task("probe", partial(work, probe))
        try:
            while not result.done():
                self._await_call(probe, result.done)
        finally:
            probe.cancelled.set()
        return result.result()

    def _await_call(self, probe: Probe, is_done: Callable[[], bool]) -> None:
        count = probe.call_count
        if not self._wait(lambda: is_done() or probe.call_count > count, self._settings.patience):
            raise Abandoned(TOO_LITTLE, "the probe is stuck in a call")


class ExaminedRun(_ProbedRun):
    """A run that examines a stalled cluster before it ends the nodes."""

    _stall: _Stall | None = None
    _calls_before_exit: Sequence[Call] = ()

    def play(self, schedule: Sequence[Round]) -> None:
        super().play(schedule)
        if self.ending is not None and self.clients.closed_count and not self.has_write_stall:
            self._calls_before_exit = read_calls(self.folder / HISTORY)

    def find_key_limit(self) -> str | None:
        """Describe the store's limit, if that explains why this finished run has failed."""
        stall, calls = self._stall, self._calls_before_exit
        with ExitStack() as resources:
            if stall and _Replay(self._settings, self.seed, resources).stalls_like(stall):
                size = quantity(len(stall.contents), "key")
                return f"seed {self.seed} has stalled with {size}, and without faults the store stops there too"
            if calls and _Replay(self._settings, self.seed, resources).ends_like(calls, self.ending):
                size = f"{quantity(len(contents_after(calls)), 'key')}, up to k{max(call.key for call in calls)}"
                return f"a node has ended in seed {self.seed} with {size}, and without faults one ends there too"
        return None

    def _follow(self, schedule: Sequence[Round]) -> None:
        try:
            super()._follow(schedule)
        except Abandoned:
            if self.has_write_stall and self.clients.closed_count:
                with suppress(Abandoned):  # Such a cluster is not merely full, so the run reports its stall.
                    self._examine()
            raise

    def _examine(self) -> None:
        self._read_all_keys()
        if not self.clients.stop(self._settings.patience):
            self._history.close()
            self._mark("writes have stalled, and further calls test whether the store is full")
            self._stall = self._perform(self._fill_gaps)

    def _fill_gaps(self, probe: Probe) -> _Stall | None:
        """Insert the absent keys from the lowest on, since a table by index still takes these when it has stalled."""
        calls = read_calls(self.folder / HISTORY)
        contents = contents_after(calls)
        value = str(max(int(call.value or 0) for call in calls if not call.is_read) + 1)
        unused_key = max(call.key for call in calls) + 1
        for key in sorted({call.key for call in calls if call.outcome == "info"} - contents.keys()):
            if isinstance(found := probe.read(key, 0), str):
                contents[key] = found
        for key in sorted(set(range(unused_key)) - contents.keys()):
            if not probe.write(key, value, self._retry_seconds):
                takes_update = probe.write(next(iter(contents)), value, self._retry_seconds)
                return _Stall(calls, contents, value, [key, unused_key], takes_update)
            contents[key] = value
        return None


class _Replay(_ProbedRun):
    """A cluster without faults, for one comparison."""

    _is_alike = False
    _work: Callable[[Probe], None]

    def stalls_like(self, stall: _Stall) -> bool:
        self._play(partial(self._compare_stall, stall))
        return self._is_alike and self.finding is None

    def ends_like(self, calls: Sequence[Call], ending: Ending | None) -> bool:
        self._play(partial(self._repeat_calls, calls))
        return self._is_alike and self.ending == ending

    def _play(self, work: Callable[[Probe], None]) -> None:
        self._work = work
        self.play([])

    def _follow(self, schedule: Sequence[Round]) -> None:
        self._start_nodes()
        self._perform(self._work)
        self._sleep(self._settings.outage)

    def _compare_stall(self, stall: _Stall, probe: Probe) -> None:
        certain = certain_writes(stall.calls, stall.contents)
        update = next(iter(stall.contents)), stall.value
        doubtful = _doubtful_updates(stall)
        inserts = [(key, stall.value) for key in stall.refused_keys]
        writes = certain + doubtful + inserts
        count = self._write_in_order(probe, writes)
        # Whether the last write fits under a quota depends on the order of the writes. A quota also stops updates.
        if max(1, len(certain) - 1) <= count < len(writes) and self._returns(probe, dict(writes[:count])):
            is_exact = stall.takes_update and count == len(certain + doubtful)
            self._is_alike = is_exact or not probe.write(*update, self._retry_seconds)

    def _repeat_calls(self, calls: Sequence[Call], probe: Probe) -> None:
        """Repeat each write that may have had an effect, since the ended node cannot tell which ones it has taken."""
        since = calls[-1].ended - self._settings.outage
        earlier_calls = [call for call in calls if call.ended < since]
        earlier = certain_writes(earlier_calls, contents_after(earlier_calls))
        if self._write_in_order(probe, earlier) < len(earlier) or not self._returns(probe, dict(earlier)):
            return
        self._is_alike = True  # An earlier end would be no consequence of the size.
        last_calls = [call for call in calls if call.ended >= since]
        possible = [call for call in earlier_calls if call.is_doubtful]
        possible += [call for call in last_calls if call.outcome != "fail"]
        for key, value in dict.fromkeys((call.key, call.value) for call in possible):
            if value is not None and (key, value) not in earlier:
                probe.write(key, value, 0)
        for key in {call.key for call in last_calls if call.is_read and call.outcome == "fail"}:
            probe.read(key, 0)

    def _write_in_order(self, probe: Probe, writes: Sequence[Write]) -> int:
        """Make these writes until one fails. Return the number that has succeeded."""
        for count, (key, value) in enumerate(writes):
            seconds = self._retry_seconds if count else self._settings.patience  # The first may await an election.
            if not probe.write(key, value, seconds):
                return count
        return len(writes)

    def _returns(self, probe: Probe, contents: dict[int, str]) -> bool:
        return all(probe.read(key, self._retry_seconds) == value for key, value in contents.items())


def _doubtful_updates(stall: _Stall) -> list[Write]:
    """Stand in for the unanswered writes that later ones may have replaced. These updates take room only in a log."""
    certain = set(certain_writes(stall.calls, stall.contents))
    last_end = max(call.ended for call in stall.calls if call.outcome == "ok" and not call.is_read)
    calls = [call for call in stall.calls if call.is_doubtful and call.ended < last_end and call.key in stall.contents]
    return [(call.key, stall.contents[call.key]) for call in calls if (call.key, call.value) not in certain]

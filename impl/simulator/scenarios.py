"""The parameters that the scenarios of all protocols share: phases, timing and faults."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from random import Random
from typing import TypeAlias, TypeVar

from .randomness import Randomness

Range: TypeAlias = tuple[int, int]
"""The bounds of a uniform distribution, both included."""


@dataclass(frozen=True, slots=True)
class LinkConditions:
    """The faults and the speed of each link. Shares are probabilities for a single message.

    A late message takes `late_delay_ms`, so that others overtake it. A link transmits `bytes_per_ms` in each direction,
    one message after the other; 0 means no limit. In each period of `selective_ms`, a type of message is singled
    out with probability `selective_share`: on many links, all such messages are lost or late. That stops a protocol at
    the same step again and again.

    With `reports_progress` a link works like a service's connection: both ends learn with each tick that a slow message
    is advancing, and no second copy of it is queued meanwhile.
    """

    lost_share: float = 0.0
    duplicated_share: float = 0.0
    delay_ms: Range = (1, 8)
    late_share: float = 0.0
    late_delay_ms: Range = (20, 250)
    bytes_per_ms: int = 0
    selective_share: float = 0.0
    selective_ms: int = 500
    reports_progress: bool = False

    def healed(self) -> LinkConditions:
        """Return the conditions of a link that is as fast as this one, and has no faults."""
        return replace(self, lost_share=0.0, duplicated_share=0.0, late_share=0.0, selective_share=0.0)


LARGEST_COMMAND_BYTES = 2**15


def slow_link(timeout_ms: int, size: int = LARGEST_COMMAND_BYTES) -> LinkConditions:
    """Return a link without faults on which `size` bytes need three timeouts."""
    return LinkConditions(bytes_per_ms=size // (3 * timeout_ms), reports_progress=True)


@dataclass(frozen=True, slots=True)
class TimedFaults:
    """Faults that strike at the moments when they do the most harm, which random timing rarely hits.

    With probability `isolation_share`, a server is cut off just as it acknowledges a write. With `stops_clock`, it then
    gets no ticks, so it does not notice. With `bounces`, a crash is often followed by a quick restart and a second
    crash. With `echoes`, a restarted server gets duplicates of the first messages of its previous life. With
    `has_straggler`, one server is cut off for most of the safety phase.

    With `has_fast_clock`, one server's clock runs three times as fast during the whole run. That server misses the
    safety phase, at whose end the others restart. So they need an election, in which it always times out first.
    """

    isolation_share: float = 0.0
    stops_clock: bool = False
    bounces: bool = False
    echoes: bool = False
    has_straggler: bool = False
    has_fast_clock: bool = False


def draw_timed_faults(random: Random) -> TimedFaults:
    return TimedFaults(
        isolation_share=random.choice((0.0, 0.1, 0.5)),
        stops_clock=random.random() < 0.7,
        bounces=random.random() < 0.5,
        echoes=random.random() < 0.5,
    )


@dataclass(frozen=True, slots=True)
class Scenario:
    """The parameters of a run: a safety phase with random faults, then a liveness phase that must make progress.

    Crashes and partitions begin at intervals drawn from `crash_interval_ms` and `partition_interval_ms`, or never if
    that is None. Of the steps that persist and send, `crash_before_sending_share` crash after only some of their
    messages. With `has_lasting_faults` the liveness phase heals only one quorum; see `FaultInjector.end_chaos`.

    With `has_bad_timing`, delays or clocks never fit the servers' first timeouts. The bundled cores cope with that, but
    a safe change need not: it may limit its back-off, or assume similar clocks. So a stall only exceeds a budget.

    The `down_servers` crash at the start, and never return. If the others cannot serve, the run exceeds the budget
    `tolerance`. After `max_actions` ticks, deliveries, writes and faults, it exceeds `overload`. Either ends the run.
    """

    name: str
    safety_phase_ms: int = 2500
    liveness_phase_ms: int = 5000
    tick_ms: int = 10
    disk_write_ms: Range = (1, 4)
    link: LinkConditions = LinkConditions()
    crash_interval_ms: Range | None = None
    down_ms: Range = (30, 400)
    crash_before_sending_share: float = 0.0
    partition_interval_ms: Range | None = None
    partition_ms: Range = (100, 500)
    has_lasting_faults: bool = field(default=False, kw_only=True)
    timed_faults: TimedFaults = field(default=TimedFaults(), kw_only=True)
    has_bad_timing: bool = field(default=False, kw_only=True)
    down_servers: tuple[str, ...] = field(default=(), kw_only=True)
    max_actions: int | None = field(default=None, kw_only=True)


AnyScenario = TypeVar("AnyScenario", bound=Scenario)


def with_fast_clock(calm: AnyScenario, name: str = "fast-clock") -> AnyScenario:
    """Return `calm` with a server that lags, and whose clock is fast."""
    faults = TimedFaults(has_fast_clock=True)
    return replace(calm, name=name, safety_phase_ms=500, timed_faults=faults, has_bad_timing=True)


def parameters_of(seed: int) -> Random:
    """Return the random stream from which the parameters of a seed's scenario are drawn."""
    return Randomness(seed).stream("parameters")


def vary_faults(scenario: AnyScenario, random: Random, *, can_crash: bool = True) -> AnyScenario:
    """Return `scenario` under the name `random`, with each kind of fault off, mild or severe.

    Some bugs show only when other faults are absent (Groce et al., "Swarm Testing", ISSTA 2012).
    """
    link = replace(
        scenario.link,
        lost_share=random.choice((0.0, 0.02, 0.1, 0.2)),
        duplicated_share=random.choice((0.0, 0.05, 0.2)),
        late_share=random.choice((0.0, 0.05, 0.25)),
        late_delay_ms=random.choice(((10, 60), (20, 250), (100, 800))),
    )
    return replace(
        scenario,
        name="random",
        link=link,
        disk_write_ms=random.choice(((0, 0), (0, 1), (1, 4))),
        crash_interval_ms=random.choice((None, (250, 700), (60, 250))) if can_crash else None,
        down_ms=random.choice(((1, 20), (20, 200), (100, 600))),
        crash_before_sending_share=random.choice((0.0, 0.01, 0.05)) if can_crash else 0.0,
        partition_interval_ms=random.choice((None, (250, 700), (80, 300))),
        partition_ms=random.choice(((40, 200), (100, 500))),
        has_lasting_faults=random.random() < 0.8,
    )

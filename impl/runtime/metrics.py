"""A replica's counters, and their Prometheus endpoint."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Protocol

from .errors import ServiceError, reason_of
from .network.handshake import parse_address


@dataclass(slots=True)
class Counters:
    """Totals since the replica started."""

    rounds: int = 0
    writes: int = 0
    written_bytes: int = 0
    write_seconds: float = 0.0
    sent: int = 0
    dropped: int = 0


class Measured(Protocol):
    """The parts of a started replica that the metrics read."""

    name: str
    counters: Counters

    @property
    def leader(self) -> str | None: ...
    def status(self) -> Mapping[str, object]: ...


_GAUGES = {
    "term": "The current term",
    "committed": "The last index that is committed",
    "applied": "The last index that the state machine has applied",
    "sessions": "Client sessions that are open",
}


def serve_metrics(address: str, replica: Measured) -> None:
    """Serve Prometheus metrics at `address` from now on. Raises ServiceError."""
    from prometheus_client import CollectorRegistry, start_http_server  # pyright: ignore[reportMissingImports]
    from prometheus_client.core import (  # pyright: ignore[reportMissingImports]
        CounterMetricFamily,
        GaugeMetricFamily,
        Metric,
        SummaryMetricFamily,
    )

    class Collector:
        """Reads the values at each scrape."""

        def collect(self) -> Iterator[Metric]:
            now, counters = replica.status(), replica.counters
            for name, text in _GAUGES.items():
                value = now.get(name)
                if isinstance(value, int):
                    yield GaugeMetricFamily(f"comitia_{name}", text, value)
            yield GaugeMetricFamily("comitia_is_leader", "1 while this member leads", replica.leader == replica.name)
            seconds = "Writes to the disk, and how long they took"
            yield SummaryMetricFamily("comitia_write_seconds", seconds, counters.writes, counters.write_seconds)
            yield CounterMetricFamily("comitia_written_bytes", "Bytes written to the log", counters.written_bytes)
            yield CounterMetricFamily("comitia_rounds", "Rounds of inputs that were handled together", counters.rounds)
            yield CounterMetricFamily("comitia_messages_sent", "Messages to other members", counters.sent)
            yield CounterMetricFamily("comitia_messages_dropped", "Messages that could not be sent", counters.dropped)

    registry = CollectorRegistry()
    registry.register(Collector())  # pyright: ignore[reportArgumentType]
    try:
        host, port = parse_address(address)
        start_http_server(port, host, registry)
    except (OSError, ValueError) as error:
        raise ServiceError(f"cannot serve metrics at {address}: {reason_of(error)}") from error

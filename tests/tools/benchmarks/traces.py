"""Measures the speed of validating long traces.

    python -m tests.tools.benchmarks.traces [PROTOCOL [LENGTH…]]

Simulated runs are truncated to each length, and each is validated in a separate process. The table shows CPU time,
including start-up, and peak memory.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

from comitia.impl.simulator.pbft.run import simulate as simulate_pbft
from comitia.impl.simulator.pbft.scenarios import SCENARIOS as PBFT
from comitia.impl.simulator.raft.run import simulate as simulate_raft
from comitia.impl.simulator.raft.scenarios import SCENARIOS as RAFT
from comitia.impl.simulator.replication.run import simulate as simulate_replication
from comitia.impl.simulator.replication.scenarios import SCENARIOS as REPLICATION
from comitia.impl.simulator.simulation import Run
from comitia.impl.simulator.tendermint.run import simulate as simulate_tendermint
from comitia.impl.simulator.tendermint.scenarios import SCENARIOS as TENDERMINT

LENGTHS = (1_000, 5_000, 20_000)


def _raft(events: int) -> Run:
    """Simulate a Raft run that consists mostly of heartbeats, with a few commands."""
    scenario = replace(RAFT["calm"], commands=max(1, events // 800), safety_phase_ms=10 * events)
    return simulate_raft(1, scenario, judge=False)


def _pbft(events: int) -> Run:
    scenario = replace(PBFT["calm"], commands=max(1, 11 * events // 400), safety_phase_ms=3 * events)
    return simulate_pbft(1, scenario, judge=False)


def _tendermint(events: int) -> Run:
    return simulate_tendermint(1, replace(TENDERMINT["calm"], safety_phase_ms=4 * events), judge=False)


def _service(protocol: str) -> Callable[[int], Run]:
    """Return a function that simulates a replicated service whose clients are never idle."""

    def run(events: int) -> Run:
        scenario = replace(REPLICATION["quiet"], operations=events // 10 + 10, safety_phase_ms=5 * events)
        return simulate_replication(protocol, 1, scenario, judge=False)

    return run


RUNS: dict[str, Callable[[int], Run]] = {
    "raft": _raft,
    "pbft": _pbft,
    "tendermint": _tendermint,
    **{protocol: _service(protocol) for protocol in ("zab", "multipaxos", "epaxos")},
}
"""For each protocol, a function that simulates a run with at least the given number of events."""


class Row(NamedTuple):
    """The CPU time and peak memory for validating one trace."""

    protocol: str
    events: int
    seconds: float
    megabytes: float

    def __str__(self) -> str:
        rate = self.events / self.seconds
        return f"| {self.protocol} | {self.events:,} | {self.seconds:.1f} s | {rate:,.0f} | {self.megabytes:,.0f} MB |"


def lines(protocol: str, events: int) -> list[str]:
    """Return the JSON lines of a trace of a fault-free simulated run: the header, then the first `events` events."""
    header, *recorded = RUNS[protocol](events).recorder.lines()[: events + 1]
    return [json.dumps({**json.loads(header), "events": len(recorded)}), *recorded]


def measured(protocol: str, events: int, folder: Path) -> Row:
    """Validate one trace in a separate process. Raise CalledProcessError if it does not conform."""
    path = folder / f"{protocol}-{events}.ndjson"
    recorded = lines(protocol, events)
    path.write_text("\n".join(recorded) + "\n", encoding="utf-8")
    command = [
        sys.executable,
        "-c",
        "from comitia.checker.start import main; main()",
        "validate",
        str(path),
        "--spec",
        protocol,
    ]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode:
        raise subprocess.CalledProcessError(process.returncode, command)
    return Row(protocol, len(recorded) - 1, usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024)


def main(protocols: Iterable[str] = RUNS, lengths: Iterable[int] = LENGTHS) -> None:
    print("| protocol | events | time | events/s | memory |\n|---|---|---|---|---|")
    with tempfile.TemporaryDirectory() as folder:
        for protocol in protocols:
            for events in lengths:
                print(measured(protocol, events, Path(folder)), flush=True)


if __name__ == "__main__":
    main(sys.argv[1:2] or RUNS, [int(length) for length in sys.argv[2:]] or LENGTHS)

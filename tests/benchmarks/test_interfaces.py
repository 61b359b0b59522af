"""Tests of the benchmark of all interfaces."""

from __future__ import annotations

import shlex
import sys
from pathlib import Path

import pytest
from comitia.checker.commands.cli import SUBCOMMANDS

from .interface_jobs import JOBS, Inputs, Job, Step
from .interfaces import OURS, PEER, RELEASE, Programs, Row, Sample, against_peers, rows_of

pytestmark = pytest.mark.slow

STEP = Step("job", "comitia check", peer="tlc Model")
SAMPLE = Sample(code=0, seconds=2.0, cpu_seconds=2.0, megabytes=200.0, figures={"distinct": "5"})


def _programs(limit_seconds: float = 60) -> dict[str, Programs]:
    return {OURS: Programs(Path(sys.executable).parent, None, None, limit_seconds)}


def test_every_command_is_timed(tmp_path: Path) -> None:
    commands = {"node"}  # `cluster` runs it
    for job in JOBS.values():
        for step in job.prepare(Inputs(tmp_path, size=min(job.size, 100), seed=1)):
            commands |= {shlex.split(one.command)[1] for one in (step, *step.clients)}
    assert commands >= SUBCOMMANDS.keys()


@pytest.mark.full
def test_a_job_runs_at_two_sizes() -> None:
    small, large = rows_of(JOBS["validate-table"], scale=0.01, seed=1, rounds=1, programs=_programs())
    assert [row.of(OURS).figures for row in (small, large)] == [{"events": "10"}, {"events": "100"}]
    assert large.smaller == small.of(OURS)
    assert large.smaller.code == 0
    assert 5 < large.smaller.megabytes < 500


def test_a_server_ends_after_its_clients() -> None:
    client = Step("client", "python -c 'print(\"3 keys\")'")
    code = "import sys, time\ntry: print('ready', flush=True); time.sleep(60)\nexcept KeyboardInterrupt: sys.exit(7)"
    server = Step("server", shlex.join(["python", "-c", code]), 7, ready="ready", clients=(client,))
    rows = list(rows_of(Job(lambda _: [server]), scale=1, seed=1, rounds=2, programs=_programs()))
    assert [(row.step, len(row.samples[OURS]), list(row.marks())) for row in rows] == [(server, 2, []), (client, 2, [])]


def test_a_program_that_reaches_the_time_limit_is_not_run_again() -> None:
    job = Job(lambda _: [Step("sleep", "python -c 'import time; time.sleep(60)'")])
    (row,) = rows_of(job, scale=1, seed=1, rounds=3, programs=_programs(limit_seconds=0.2))
    assert row.samples == {OURS: [None]}
    assert "time limit" in str(row)
    assert list(row.marks()) == ["no result"]


@pytest.mark.parametrize(
    ("other", "change", "mark"),
    [
        ("smaller", {"cpu_seconds": 0.21, "megabytes": 21}, ""),
        ("smaller", {"cpu_seconds": 0.19}, "time grows"),
        ("smaller", {"megabytes": 19}, "memory grows"),
        (RELEASE, {"cpu_seconds": 1.75}, ""),
        (RELEASE, {"cpu_seconds": 1.73}, "slower than the release"),
        (RELEASE, {"figures": {"distinct": "6"}}, "the result"),
        (RELEASE, {"code": 3}, "the result"),
        (PEER, {"code": 12}, "the peer exits with 12"),
    ],
)
def test_marks(other: str, change: dict[str, object], mark: str) -> None:
    sample = SAMPLE._replace(**change)
    row = Row(STEP, "", {OURS: [SAMPLE], other: [sample]}, sample if other == "smaller" else None)
    assert [text[: len(mark)] for text in row.marks()] == ([mark] if mark else [])


def test_an_unexpected_exit_code_in_any_round_is_marked() -> None:
    row = Row(STEP, "", {OURS: [SAMPLE, SAMPLE._replace(code=2, output="usage\nno such option\n")]})
    assert list(row.marks()) == ["exit code 2, not 0: no such option"]


def test_a_peer_counts_with_its_median_where_it_ends() -> None:
    runs = [SAMPLE._replace(seconds=seconds) for seconds in (60.0, 6.0, 1.0)]
    rows = [Row(STEP, "", {OURS: [SAMPLE], PEER: samples}) for samples in (runs, [None])]
    assert list(against_peers(rows)) == ["tlc ends in 1 rows, and takes 3.00 times as long there, 1.00 in CPU time."]

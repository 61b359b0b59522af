"""Records which lines of the trusted code each test executes in its own process.

`sys.monitoring` reports a line once for each test, so it costs almost nothing. It needs Python 3.12.
"""

import json
import os
import sys
import time
from collections import defaultdict
from dataclasses import asdict, dataclass
from functools import partial
from itertools import groupby, pairwise

from ...imports import ROOT
from ...plugins.inputs import digest_of, file_digest
from ...plugins.time_limit import SECONDS
from ...protocols.mutants import code_objects
from ...tools.runner import run_jobs
from .forked import Child, ChildLost, passes


@dataclass(frozen=True)
class Covered:
    """One run of a test on the real code. `lines` has a bit set for each file."""

    test: str
    key: str
    has_passed: bool
    seconds: float
    cpu_seconds: float
    lines: dict[str, int]

    def reaches(self, file, lines):
        return self.lines.get(file, 0) >> lines.start & ((1 << len(lines)) - 1) != 0


def _watch(functions, modules, executed):
    """Add the lines of the modules' functions to `executed`, when they first run after a restart of the events."""
    monitoring = sys.monitoring
    names = {path: path.relative_to(ROOT).as_posix() for path in modules}
    files = {}

    def note(code, line):
        executed[files[code.co_filename]] |= 1 << line
        return monitoring.DISABLE

    tool = monitoring.PROFILER_ID  # some tests measure coverage themselves
    monitoring.use_tool_id(tool, __name__)
    monitoring.register_callback(tool, monitoring.events.LINE, note)
    for (path, _, _), (function, *_) in functions.items():
        if path in names:
            files[function.__code__.co_filename] = names[path]
            for code in (function.__code__, *code_objects(function.__code__)):
                monitoring.set_local_events(tool, code, monitoring.events.LINE)


def _cpu_seconds():
    return sum(os.times()[:4])


def _measure(items, key, functions, modules):
    executed = defaultdict(int)
    _watch(functions, modules, executed)
    for item, next_item in pairwise([*items, None]):
        executed.clear()
        sys.monitoring.restart_events()
        began, cpu_before = time.monotonic(), _cpu_seconds()
        has_passed = passes(item, next_item)
        seconds, cpu_seconds = time.monotonic() - began, _cpu_seconds() - cpu_before
        yield Covered(item.nodeid, key, has_passed, seconds, cpu_seconds, dict(executed))


def _measure_in_child(items, key, functions, modules):
    """Measure the cases of one test file. A case that ends the child counts as failed."""
    records = []
    while rest := items[len(records) :]:
        with Child(rest[0].config, _measure(rest, key, functions, modules)) as child:
            try:
                for _ in rest:
                    records.append(child.receive(SECONDS))
            except ChildLost:
                records.append(Covered(items[len(records)].nodeid, key, False, 0, 0, {}))
    return records


def covered_tests(items, functions, modules, path, workers):
    """Return the records of the cases that pass. Measure those that the file at `path` lacks for today's code."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.touch()
    stored = (Covered(**json.loads(line)) for line in path.read_text(encoding="utf-8").splitlines())
    records = {record.test: record for record in stored}

    sources = [file_digest(module) for module in modules]
    jobs = []
    for file, cases in groupby(sorted(items.values(), key=lambda item: item.path), lambda item: item.path):
        key = digest_of(sources, file_digest(file))
        if missing := [case for case in cases if case.nodeid not in records or records[case.nodeid].key != key]:
            jobs.append(partial(_measure_in_child, missing, key, functions, modules))
    print(f"measuring the coverage of {len(jobs)} test files", flush=True)
    for measured in run_jobs(jobs, workers):
        with path.open("a", encoding="utf-8") as file:
            file.writelines(json.dumps(asdict(record)) + "\n" for record in measured)
        records |= {record.test: record for record in measured}

    for test in items:
        if not records[test].has_passed:
            print(f"left out, since it fails without a mutation: {test}")
    return [records[test] for test in items if records[test].has_passed]

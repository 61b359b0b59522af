"""Reads and updates the table of measured times, from which the tiers follow.

    python -m tests.plugins.times build/gate.jsonl
    python -m tests.plugins.times build/full/passed.jsonl

The table lists only the cases that are too slow for the quick tier. So a new test is quick until it is measured.
An entry is a number of seconds, or null for a costly case that awaits its measurement. Null keeps the case out of the
gate until a log has its time.
"""

import argparse
import json
import math
import zlib
from pathlib import Path

from ..tools.runner import ROOT

TABLE = "tests/times.json"
QUICK_SECONDS = 0.1
GATE_SECONDS = 1.0
"""A case that takes longer than this runs in the gate only if it is pinned, or would be its test's only one there."""
ONLY_CASE_SECONDS = 1.5
"""The gate has a case of every test whose cheapest case takes at most this long."""
TEST_SECONDS = 1.0
"""The gate has this much time for all slow cases of one test that are not pinned."""
MAX_NAME_LENGTH = 120
KEPT_RATIO = 1.5
"""A new measurement replaces an entry only if it differs by more than this factor, so that noise changes no tier."""


def entry_name(test):
    """Return the file of a case, and its name in the table. A long name ends in a checksum."""
    file, _, name = test.partition("::")
    if len(name) > MAX_NAME_LENGTH:
        name = f"{name[:MAX_NAME_LENGTH]}~{zlib.crc32(name.encode()):08x}"
    return file, name


class Times:
    """The seconds that each case has taken, with its set-up and tear-down."""

    def __init__(self, root):
        self._root = root
        self._path = root / TABLE
        self._files = json.loads(self._path.read_text(encoding="utf-8")) if self._path.exists() else {}

    def seconds(self, test):
        """Return the recorded time of a case: 0 if it is quick or new, and infinity if the entry is null."""
        file, name = entry_name(test)
        entry = self._files.get(file, {}).get(name, 0)
        return math.inf if entry is None else entry

    def record(self, test, seconds):
        recorded = self.seconds(test)
        if recorded / KEPT_RATIO <= seconds <= recorded * KEPT_RATIO:
            return
        file, name = entry_name(test)
        cases = self._files.setdefault(file, {})
        if seconds > QUICK_SECONDS:
            cases[name] = seconds
        else:
            cases.pop(name, None)

    def save(self):
        """Write the table, without the tests that have been deleted."""
        files = {file: self._existing(file) for file in self._files}
        table = {file: cases for file, cases in files.items() if cases}
        self._path.write_text(json.dumps(table, indent=0, sort_keys=True) + "\n", encoding="utf-8")

    def _existing(self, file):
        path = self._root / file
        source = path.read_text(encoding="utf-8") if path.exists() else ""
        return {name: seconds for name, seconds in self._files[file].items() if f"def {function_of(name)}" in source}


def function_of(name):
    return name.partition("[")[0].rpartition("::")[2].partition("~")[0]


def update_table(root, log):
    """Record the cases that have passed in a log of `pytest --out`. A failed or skipped case may have ended early."""
    times = Times(root)
    for line in log.read_text(encoding="utf-8").splitlines():
        record = json.loads(line)
        if record["key"] and not record.get("is_enlarged"):
            times.record(record["test"], record["seconds"])
    times.save()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("log", type=Path, help="a file that `pytest --out` has written")
    update_table(ROOT, parser.parse_args().log)

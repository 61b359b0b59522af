"""Counts the outcomes of a long comparison, and logs them so that it can be resumed."""

import json
from collections import Counter


class Tally:
    """`accepted` lists the outcomes that are not differences. Text after a colon in an outcome is a detail."""

    def __init__(self, accepted, log=None):
        self._accepted, self._log, self._counts = set(accepted), log, Counter()
        lines = log.read_text(encoding="utf-8").splitlines() if log and log.exists() else []
        self._logged = dict(map(json.loads, lines))

    def add(self, case, compare):
        """Count the outcome of `compare()`. Skip the call if the log has an accepted outcome for `case`."""
        outcome = self._logged.get(case, "")
        if _kind(outcome) not in self._accepted:
            outcome = compare()
            if self._log:
                with self._log.open("a", encoding="utf-8") as log:
                    print(json.dumps([case, outcome]), file=log)
        self._counts[_kind(outcome)] += 1
        if outcome not in self._accepted:
            print(f"{case}: {outcome}", flush=True)

    def finish(self):
        """Print the counts, and return the exit code: 1 if there was a difference."""
        print(dict(self._counts))
        return int(not self._counts.keys() <= self._accepted)


def _kind(outcome):
    return outcome.partition(":")[0]

"""The loop that the campaigns of this folder share: run each case once, log its outcome, and print a summary."""

from __future__ import annotations

import argparse
import gc
import json
import signal
import time
from collections import Counter
from collections.abc import Callable, Mapping
from pathlib import Path

from comitia.checker.engine.interrupts import Stopped
from comitia.model.gc_pause import gc_paused

AGREES, REFUSED, UNDECIDED, TIMEOUT, WRONG, CRASHED = "agrees", "refused", "undecided", "timeout", "wrong", "crashed"
Outcome = tuple[str, str]
"""A class of result, such as AGREES, and its details."""


def parser_of(description: str | None, seconds: float) -> argparse.ArgumentParser:
    """Return a parser with the options that `run_cases` reads."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--log", type=Path, required=True, help="the results so far; their cases are not run again")
    parser.add_argument("--again", nargs="*", default=[], metavar="CLASS", help="repeat the cases with these results")
    parser.add_argument("--seconds", type=float, default=seconds, help="the processor time for one case")
    return parser


def run_cases(cases: Mapping[str, Callable[[], Outcome]], options: argparse.Namespace) -> int:
    """Run the cases that the log lacks, and print the totals. Return 1 if a result is wrong or a case crashed."""
    lines = options.log.read_text(encoding="utf-8").splitlines() if options.log.exists() else []
    records = {record["case"]: record for record in map(json.loads, lines)}
    for name, case in cases.items():
        if name not in records or records[name]["result"] in options.again:
            started = time.process_time()
            with gc_paused():  # one collection for each case is much cheaper than one for each check within it
                result, details = _limited(case, options.seconds)
                gc.collect()
                gc.freeze()
            seconds = round(time.process_time() - started, 2)
            records[name] = {"case": name, "result": result, "details": details, "seconds": seconds}
            with options.log.open("a", encoding="utf-8") as log:
                log.write(json.dumps(records[name]) + "\n")
            if result != AGREES:
                print(f"{name}: {result}: {details}", flush=True)
    totals = Counter(records[name]["result"] for name in cases)
    seconds = sum(records[name]["seconds"] for name in cases)
    print(f"{len(cases)} cases in {seconds:.0f} CPU seconds: {dict(totals.most_common())}")
    return int(bool(totals[WRONG] or totals[CRASHED]))


def _limited(case: Callable[[], Outcome], seconds: float) -> Outcome:
    has_expired = False

    def stop(_number: int, _frame: object) -> None:
        nonlocal has_expired
        has_expired = True
        raise Stopped(3)

    signal.signal(signal.SIGPROF, stop)
    try:
        signal.setitimer(signal.ITIMER_PROF, seconds)
        return case()
    except KeyboardInterrupt:
        if not has_expired:
            raise  # the user's Ctrl-C
        return TIMEOUT, ""
    except Exception as error:
        return CRASHED, repr(error)[:300]
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)

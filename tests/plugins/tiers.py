"""Selects the cases of the quick tier, the slow tier and the complete run.

- `slow` moves a test to the slow tier. `slow(quick=N)` keeps N of its cases in the quick tier.
- `sampled(N)` runs one in N of a test's cases, and `full` none. `--all-cases` runs them all.

Only the names of the cases decide which are taken, so equal trees run equal tests.
"""

import hashlib
import math
import re
from collections import Counter, defaultdict
from statistics import fmean

import pytest


def pytest_addoption(parser):
    parser.addoption("--tier", choices=("quick", "slow", "all"), help="default: quick, or all if test files are named")
    parser.addoption("--all-cases", action="store_true", help="also run the cases that `sampled` and `full` leave out")


def name_hash(item):
    return int.from_bytes(hashlib.sha256(item.nodeid.encode()).digest())


def cases_by_test(items, marker):
    """For each test function that has `marker`, yield the marker and the test's parametrised cases."""
    cases = defaultdict(list)
    for item in items:
        if item.get_closest_marker(marker):
            cases[item.nodeid.partition("[")[0]].append(item)
    for group in cases.values():
        yield group[0].get_closest_marker(marker), group


def outside_sample(cases, count):
    """Take `count` cases, each with the parameters that have been taken least so far, and return the others.

    Every second case, by contrast, might always be that of the same engine.
    """
    left = {item: re.split("[-/]", item.name.partition("[")[2][:-1]) for item in sorted(cases, key=name_hash)}
    taken = Counter()
    for _ in range(min(count, len(cases))):
        taken.update(left.pop(min(left, key=lambda item: fmean([taken[word] for word in left[item]]))))
    return set(left)


def outside_gate(items):
    """Return the cases that only the complete run takes."""
    omitted = {item for item in items if item.get_closest_marker("full")}
    for marker, cases in cases_by_test([item for item in items if item not in omitted], "sampled"):
        omitted |= outside_sample(cases, math.ceil(len(cases) / marker.args[0]))
    return omitted


def deselect(config, items, omitted):
    config.hook.pytest_deselected(items=[item for item in items if item in omitted])
    items[:] = [item for item in items if item not in omitted]


@pytest.hookimpl(trylast=True)  # run after -k and -m have selected their tests
def pytest_collection_modifyitems(config, items):
    if not config.getoption("--all-cases"):
        deselect(config, items, outside_gate(items))
    slow = set()
    for marker, cases in cases_by_test(items, "slow"):
        slow |= outside_sample(cases, marker.kwargs.get("quick", 0))
    tier = config.getoption("--tier") or ("all" if config.args_source == config.ArgsSource.ARGS else "quick")
    deselect(config, items, {"quick": slow, "slow": set(items) - slow, "all": set()}[tier])
    # Start the longest tests first, so that the run does not end with one worker on a long test while the others idle.
    items.sort(key=lambda item: not item.get_closest_marker("long"))

"""A pytest plugin that splits the tests into a quick and a slow tier, and rotates sampled cases by commit.

- `slow` moves a test to the slow tier. `slow(quick=N)` keeps N of its cases in the quick tier.
- `sampled(N)` runs every Nth case of a test. `--all-cases` runs them all.

The commit decides which cases are taken, so no case is left out for ever. `--rotation` repeats another run's choice.
"""

import subprocess
from collections import defaultdict

import pytest


def pytest_addoption(parser):
    parser.addoption("--tier", choices=("quick", "slow", "all"), help="default: quick, or all if test files are named")
    parser.addoption("--all-cases", action="store_true", help="run every case of the tests that are marked `sampled`")
    parser.addoption("--rotation", type=int, metavar="N", help="selects the sampled cases (default: from the commit)")


def rotation(config):
    """Return the number that selects which cases run for the tests marked `sampled`.

    The number is the value of `--rotation`, or else is taken from the hash of the current commit.
    """
    if config.getoption("--rotation") is not None:
        return config.getoption("--rotation")
    try:
        command = ["git", "rev-parse", "--short=6", "HEAD"]
        return int(subprocess.run(command, cwd=config.rootpath, capture_output=True, check=True).stdout, 16)
    except (OSError, subprocess.CalledProcessError):  # not a git checkout
        return 0


def pytest_terminal_summary(terminalreporter, config):
    if terminalreporter.stats.get("failed"):
        terminalreporter.write_line(f"To select the same cases again, pass --rotation {rotation(config)}")


def cases_by_test(items, marker):
    """For each test function that has the pytest marker `marker`, yield the marker and the test's parametrised
    cases.
    """
    cases = defaultdict(list)
    for item in items:
        if item.get_closest_marker(marker):
            cases[item.nodeid.partition("[")[0]].append(item)
    for group in cases.values():
        yield group[0].get_closest_marker(marker), group


def outside_sample(items, offset):
    """Return the cases of sampled tests that do not run this time."""
    omitted = set()
    for marker, cases in cases_by_test(items, "sampled"):
        step = min(marker.args[0], len(cases))
        omitted |= set(cases) - set(cases[offset % step :: step])
    return omitted


def slow_cases(items, offset):
    """Return the cases that belong to the slow tier."""
    slow = set()
    for marker, cases in cases_by_test(items, "slow"):
        count = marker.kwargs.get("quick", 0)
        slow |= set(cases) - {cases[(offset + number * len(cases) // count) % len(cases)] for number in range(count)}
    return slow


@pytest.hookimpl(trylast=True)  # run after -k and -m have selected their tests
def pytest_collection_modifyitems(config, items):
    offset = rotation(config)
    omitted = set() if config.getoption("--all-cases") else outside_sample(items, offset)
    if not config.getoption("--all-cases"):
        omitted |= {item for item in items if item.get_closest_marker("full")}
    sample = [item for item in items if item not in omitted]
    slow = slow_cases(sample, offset)
    tier = config.getoption("--tier") or ("all" if config.args_source == config.ArgsSource.ARGS else "quick")
    omitted |= {"quick": slow, "slow": set(sample) - slow, "all": set()}[tier]
    config.hook.pytest_deselected(items=[item for item in items if item in omitted])
    # Start the longest tests first, so that the run does not end with one worker on a long test while the others idle.
    items[:] = sorted(
        (item for item in items if item not in omitted), key=lambda item: not item.get_closest_marker("long")
    )

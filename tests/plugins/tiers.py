"""Reads the tier of each case from its markers, and selects the tiers that run.

A test without a marker is in the quick tier. `slow` moves it to the rest of the gate, and `full` out of the gate.

- `full(only=IDS)`, `full(but=IDS)` and `full(after=N)` take some cases of a test out of the gate. The others are slow.
- `sampled(N)` leaves the first Nth of a test's seeds in the gate, for each combination of its other parameters. So it
  never drops a case that somebody wrote. The full tier has a few more, and `--all-seeds` adds the rest.

A test that is named on the command line, as `FILE::NAME` or `FILE::NAME[ID]`, runs whatever its tier is.
"""

import math
import re
from collections import defaultdict

import pytest

TIER = pytest.StashKey[str]()
OMITTED_COUNT = pytest.StashKey[int]()
MODULE_MARKER = re.compile(r"^pytestmark = \[?\s*pytest\.mark\.(slow|full)\b", re.MULTILINE)
SEED_PARAMETERS = {"seed", "seeds"}
FULL_SEEDS_FACTOR = 3
MIN_FULL_SEEDS = 10
"""`--all-cases` runs so many times the gate's seeds, and at least so many seeds."""


def pytest_addoption(parser):
    parser.addoption("--tier", choices=("quick", "slow", "all"), help="default: quick, or all if test files are named")
    parser.addoption("--all-cases", action="store_true", help="also run the full tier")
    parser.addoption("--all-seeds", action="store_true", help="run every seed of the tests marked `sampled`")


def case_id(case):
    return case.name.partition("[")[2].removesuffix("]")


def find_unsampled_cases(cases):
    """Return the cases of one test that `sampled` takes out of the gate, each with its tier."""
    groups = defaultdict(list)
    for case in cases:
        if not case.get_closest_marker("sampled"):
            continue
        parameters = case.callspec.params if hasattr(case, "callspec") else {}
        if SEED_PARAMETERS.isdisjoint(parameters):
            pytest.fail(f"{case.originalname}: `sampled` needs a parameter `seed` or `seeds`", pytrace=False)
        other_values = [value for name, value in parameters.items() if name not in SEED_PARAMETERS]
        groups[repr(other_values)].append(case)

    unsampled = {}
    for group in groups.values():
        (divisor,) = group[0].get_closest_marker("sampled").args
        sample_size = math.ceil(len(group) / divisor)
        full_size = max(FULL_SEEDS_FACTOR * sample_size, MIN_FULL_SEEDS)
        unsampled |= dict.fromkeys(group[sample_size:full_size], "full")
        unsampled |= dict.fromkeys(group[full_size:], "campaign")
    return unsampled


def is_full(position, ids, *, only=None, but=(), after=0):
    """Test whether a marker `full` with these keywords covers the case at a position of `ids`."""
    if unknown := {*(only or ()), *but}.difference(ids):
        pytest.fail(f"the marker `full` names unknown cases: {sorted(unknown)}", pytrace=False)
    return position >= after and ids[position] not in but and (only is None or ids[position] in only)


def assign_tiers(cases):
    """Store the tier of each case of one test."""
    unsampled = find_unsampled_cases(cases)
    ids = list(map(case_id, cases))
    for position, case in enumerate(cases):
        markers = list(case.iter_markers("full"))
        if case in unsampled:
            case.stash[TIER] = unsampled[case]
        elif any(is_full(position, ids, *marker.args, **marker.kwargs) for marker in markers):
            case.stash[TIER] = "full"
        else:
            case.stash[TIER] = "slow" if markers or case.get_closest_marker("slow") else "quick"


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem():
    """Assign the tiers while all cases of a test are present, so that no selection changes them."""
    collected = yield
    if isinstance(collected, list):
        assign_tiers(collected)
    return collected


def find_named_cases(config, items):
    """Return the cases that an argument of the form `FILE::NAME` selects."""
    named = set()
    for argument in config.args:
        file, _, name = argument.partition("::")
        if not name:
            continue
        path = config.invocation_params.dir / file
        for item in items:
            item_name = item.nodeid.partition("::")[2]
            has_name = item_name == name or item_name.startswith((f"{name}[", f"{name}::"))
            if has_name and item.path.resolve() == path.resolve():
                named.add(item)
    return named


def select_tiers(config):
    """Return the tiers that the command line asks for."""
    has_paths = config.args_source == config.ArgsSource.ARGS
    all_cases = config.getoption("--all-cases")
    default = "all" if has_paths or all_cases or config.getoption("--all-seeds") else "quick"
    tier = config.getoption("--tier") or default
    tiers = {"quick", "slow"} if tier == "all" else {tier}
    if all_cases:
        tiers.add("full")
    return tiers


def pytest_ignore_collect(collection_path, config):
    """Keep the quick tier from importing a module that is slow as a whole. Those imports would take longer than it."""
    if collection_path.match("test_*.py") and select_tiers(config) == {"quick"}:
        return bool(MODULE_MARKER.search(collection_path.read_text(encoding="utf-8"))) or None
    return None


def deselect(config, items, omitted):
    config.hook.pytest_deselected(items=[item for item in items if item in omitted])
    items[:] = [item for item in items if item not in omitted]


@pytest.hookimpl(trylast=True)  # count only the cases that -k and -m have selected
def pytest_collection_modifyitems(config, items):
    tiers = select_tiers(config)
    omitted = {item for item in items if item.stash.get(TIER, "quick") not in tiers}
    omitted -= find_named_cases(config, items)
    if config.getoption("--all-seeds"):
        omitted = {item for item in omitted if not item.get_closest_marker("sampled")}
    deselect(config, items, omitted)
    config.stash[OMITTED_COUNT] = len(omitted)
    # Start the longest tests first, so that the run does not end with one worker on a long test while the others idle.
    items.sort(key=lambda item: not item.get_closest_marker("long"))


def pytest_terminal_summary(terminalreporter, config):
    if config.stash.get(OMITTED_COUNT, 0):
        terminalreporter.write_line("Other tiers have more cases. To run them, add `--all-cases --all-seeds`.")

"""`decisions.toml` covers each source file that reads a clock, the machine or the cache, and names only what exists."""

import re
from collections import defaultdict

import pytest

from .commands import COMMANDS
from .decisions import DECISIONS, MEASURING
from .models import MODELS
from .readers import ROOT, cpp_readings, python_readings, readers
from .walk import Walk

pytestmark = pytest.mark.slow
REQUIRED = {"decides", "files", "changes"}
OPTIONAL = {"model", "taken", "avoided", "command", "events", "notice", "tests"}


def test_each_reader_is_listed():
    found = readers()
    deciding = {file for decision in DECISIONS.values() for file in decision["files"]}
    unlisted = {file: names for file, names in found.items() if file not in deciding and file not in MEASURING}
    assert not unlisted, "add each file to a decision in decisions.toml, or to `measuring` if it decides nothing"
    assert not [file for file in MEASURING if file not in found or file in deciding], "these entries are stale"
    assert not [file for file in deciding if not (ROOT / file).is_file()], "these files are gone"
    assert not [key for key, decision in DECISIONS.items() if found.keys().isdisjoint(decision["files"])]


def test_each_decision_is_forced(tmp_path, monkeypatch):
    monkeypatch.setattr(Walk, "_run", lambda *_: None)
    paths = defaultdict(set)
    for name, model in MODELS.items():
        walk = Walk(tmp_path, [], tmp_path / "runtime")
        walk.take_users_paths()
        walk.take_forced_paths()
        if model.suite is None:
            walk.take_paths_without_compiler()
        paths[name] = set(walk.results)

    for key, decision in DECISIONS.items():
        assert REQUIRED <= decision.keys() <= REQUIRED | OPTIONAL, key
        assert decision.get("tests") or "model" in decision or "command" in decision, key
        if decision.keys() & {"model", "taken", "avoided"}:
            assert len({decision["taken"], decision["avoided"]} & paths[decision["model"]]) == 2, key
        if "command" in decision:
            assert decision["command"] in COMMANDS and decision.keys() & {"events", "notice"}, key
        else:
            assert "notice" not in decision and ("model" in decision or "events" not in decision), key
        for test in decision.get("tests", ()):
            file, name = test.split("::")
            assert re.search(rf"^def {name}\(", (ROOT / "tests" / file).read_text(encoding="utf-8"), re.M), test


@pytest.mark.parametrize(
    "text",
    [
        "import time\ntime.time()",
        "from time import monotonic as now",
        "import time as clock\nclock.process_time()",
        "from ..values.steps import Budget",
        "child.wait(timeout=1)",
        "if stats.seconds > 1: pass",
        "os.cpu_count()",
        "from ..driver.budget import resident_bytes",
        "from ...model import caching",
        "from ..toolchain.cache import find_in",
    ],
)
def test_a_reading_is_noticed(text):
    assert python_readings(text)
    assert not python_readings(repr(text))


def test_a_reading_in_the_runtime_is_noticed():
    assert cpp_readings("auto now = std::chrono::steady_clock::now();")
    assert not cpp_readings("int ticks;  // not from std::chrono")

"""Tests the log and the workers that the campaigns share."""

import pytest

from .runner import Log, read_log

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("workers", [0, 2])
def test_only_the_missing_cases_run_after_an_interruption(tmp_path, workers):
    path = tmp_path / "log"
    Log(path, {}, tmp_path).add("b", "earlier")
    path.write_text(path.read_text() + '["c", "cut sh')
    found = list(Log(path, {}, tmp_path).run({name: name.upper for name in "abc"}, workers))
    assert found == [("a", "A"), ("b", "earlier"), ("c", "C")] == sorted(read_log(path)[1].items())


@pytest.mark.parametrize(
    ("file", "revert", "message"),
    [("impl/new.py", "", "results for tree"), ("notes", "fix", "results for revert"), ("log", "", "is not a log")],
)
def test_a_foreign_log_is_refused_and_left_as_it_is(tmp_path, capsys, file, revert, message):
    path = tmp_path / "log"
    (tmp_path / "impl").mkdir()
    Log(path, {"revert": ""}, tmp_path).add("a", 1)
    (tmp_path / file).write_text('{"seed": 0}\n{"se')
    before = path.read_bytes()
    with pytest.raises(SystemExit, match="2"):
        Log(path, {"revert": revert}, tmp_path)
    assert message in capsys.readouterr().err
    assert path.read_bytes() == before

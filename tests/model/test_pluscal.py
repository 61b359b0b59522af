"""Tests the detection of untranslated PlusCal algorithms and outdated translations."""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.checker.catalog import Target
from comitia.checker.loading import load_problem
from comitia.model.diagnostics import ConfigError, SemanticError

ALGORITHM = """(* --algorithm Counter
variables n = 0; note = "none";
define
  Small == n <= 3
end define;
macro Add(amount, unused) begin
  n := n + amount;
end macro;
begin
  Up: while n < 3 do \\* until 7
    Add(1, 8);
  end while;
end algorithm; and no more than 9 *)
"""
TRANSLATION = """\\* BEGIN TRANSLATION (chksum(pcal) = "f6bd4ba0" /\\ chksum(tla) = "52614fa0")
VARIABLES pc, n, note
(* define statement *)
Small == n <= 3
vars == << pc, n, note >>
Init == /\\ n = 0
        /\\ note = "none"
        /\\ pc = "Up"
Up == /\\ pc = "Up"
      /\\ IF n < 3 THEN n' = n + 1 /\\ pc' = "Up" ELSE pc' = "Done" /\\ n' = n
      /\\ note' = note
Spec == Init /\\ [][Up]_vars
\\* END TRANSLATION
"""


def warnings(folder: Path, algorithm: str, translation: str, after: str = "") -> list[str]:
    module = folder / "Counter.tla"
    module.write_text(
        f"---- MODULE Counter ----\nEXTENDS Integers\n{algorithm}{translation}{after}====\n", encoding="utf-8"
    )
    module.with_suffix(".cfg").write_text("SPECIFICATION Spec INVARIANT Small", encoding="utf-8")
    problem = load_problem(Target("Counter", module, module.with_suffix(".cfg")))
    return [warning.removeprefix(f"{folder}/") for warning in problem.warnings]


def test_an_up_to_date_translation_gives_no_warning(tmp_path: Path) -> None:
    assert warnings(tmp_path, ALGORITHM, TRANSLATION) == []


@pytest.mark.parametrize(
    ("old", "new", "place", "word"),
    [
        ("while n < 3", "while n < 5", "12:17", "5"),
        ('"none"', '"no"', "4:25", '"no"'),
        ("Add(1, 8);", "Add(1, 8); total := n;", "13:16", "total"),
    ],
)
def test_a_changed_algorithm_gives_a_warning(old: str, new: str, place: str, word: str, tmp_path: Path) -> None:
    changed = ALGORITHM.replace(old, new)
    assert warnings(tmp_path, changed, TRANSLATION) == [
        f"Counter.tla:{place}: the PlusCal algorithm has changed since it was translated: "
        f"the translation has no `{word}`"
    ]
    unmarked = TRANSLATION.replace('= "f6bd4ba0"', r"\in STRING")
    assert warnings(tmp_path, changed, unmarked) == []


def test_an_edited_translation_gives_a_warning(tmp_path: Path) -> None:
    (warning,) = warnings(tmp_path, ALGORITHM, TRANSLATION.replace("n + 1", "n + 2 - 1"))
    assert warning == "Counter.tla:16:1: the translation of the PlusCal algorithm has been changed by hand"


def test_errors_mention_a_missing_translation(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="`Spec` is not defined") as missing:
        warnings(tmp_path, ALGORITHM, "")
    with pytest.raises(SemanticError, match="unknown name `pc`") as unknown:
        warnings(tmp_path, ALGORITHM, "", 'Ended == pc = "Done"\n')
    for caught in (missing, unknown):
        assert "algorithm of this module is not translated" in str(caught.value)

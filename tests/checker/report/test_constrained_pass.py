"""A property that passes under a constraint is reported as holding only within it."""

from pathlib import Path

import comitia

from ...support import run

LATE = r"""---- MODULE M ----
EXTENDS Naturals
VARIABLES epoch, waits
vars == <<epoch, waits>>
Ask == ~waits /\ waits' = TRUE /\ UNCHANGED epoch
Serve == waits /\ waits' = (epoch >= 4) /\ UNCHANGED epoch
Advance == ~waits /\ epoch' = epoch + 1 /\ UNCHANGED waits
Spec == epoch = 0 /\ waits = FALSE /\ [][Ask \/ Serve \/ Advance]_vars /\ WF_vars(Serve)
Answered == waits ~> ~waits
Early == epoch < 3
Later == epoch < 5
====
"""


def test_a_pass_whose_cut_comes_while_nothing_is_owed_names_its_limit(tmp_path):
    def check(constraint):
        Path(tmp_path, "M.cfg").write_text(f"SPECIFICATION Spec PROPERTY Answered CONSTRAINT {constraint}")
        return comitia.check(tmp_path / "M.tla", engine="interpreted")

    Path(tmp_path, "M.tla").write_text(LATE)
    assert check("Later").violated == "Answered"
    result = check("Early")
    assert result and "only within Early: a violation beyond that would not be found" in result.report
    Path(tmp_path, "models.toml").write_text('module = "M.tla"\n[[model]]\nname = "m"\n')
    assert "pass (1 property, no deadlock) only within Early" in run("test", str(tmp_path)).output

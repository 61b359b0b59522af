"""Tests the doubts about the log that a trace specification reads."""

import json

import comitia
import pytest

pytestmark = pytest.mark.slow

SPEC = r"""---- MODULE Till ----
EXTENDS Json, Naturals, Sequences, TLC
VARIABLES sum, l
Log == %s("log.json")
Init == sum = 0 /\ l = 1
Pay == l <= Len(Log) /\ sum' = sum + Log[l].amount /\ sum' = Log[l].total /\ l' = l + 1
Spec == Init /\ [][Pay]_<<sum, l>> /\ WF_l(Pay)
Small == sum < 100
Accepted == TLCGet("stats").diameter - 1 = Len(Log)
Ends == <>(l > Len(Log))
====
"""


@pytest.mark.parametrize("reader", ["ndJsonDeserialize", "JsonDeserialize"])
@pytest.mark.parametrize(
    ("statement", "last", "doubts"),
    [
        ("INVARIANT Small", {"amount": 4, "total": 12}, ("left_out log",)),
        ("POSTCONDITION Accepted", {"amount": 4.0, "total": 9, "ts": 0.5}, ()),
        ("PROPERTY Ends", {"amount": 4, "total": 9}, ()),
        ("POSTCONDITION Accepted", {"amount": 4.25, "total": 9.99}, ("left_out fractions",)),
    ],
)
def test_a_log_that_may_be_unread_or_has_lost_a_fraction_casts_a_doubt(tmp_path, reader, statement, last, doubts):
    entries = [{"amount": 5, "total": 5}, last]
    log = json.dumps(entries) if reader == "JsonDeserialize" else "\n".join(map(json.dumps, entries))
    (tmp_path / "log.json").write_text(log)
    (tmp_path / "Till.tla").write_text(SPEC % reader)
    (tmp_path / "Till.cfg").write_text(f"SPECIFICATION Spec\nCHECK_DEADLOCK FALSE\n{statement}")
    result = comitia.check(tmp_path / "Till.tla", engine="interpreted")
    assert (result.exit_code, result.doubts) == (3 if doubts else 0, doubts)

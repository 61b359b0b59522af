"""Tests which definitions of a copy count as edited, and which copies have a known original."""

import pytest
from comitia.checker.hunts.edits.differences import ORIGIN, differences, origin_text, stems_from
from comitia.checker.targets.catalog import specs_folder
from comitia.checker.targets.protocol_folders import FOLLOWED_MODULES

from ...support import run

BODY = r"""EXTENDS Naturals
CONSTANT Top
VARIABLE x
ASSUME Top > 0
Init == x = 0
Next == x < Top /\ x' = x + 1
"""


@pytest.mark.parametrize("protocol", FOLLOWED_MODULES)
def test_the_origin_of_each_protocol_is_current(protocol, regenerate):
    folder = specs_folder() / protocol
    if regenerate:
        (folder / ORIGIN).write_text(origin_text(folder), encoding="utf-8")
    assert (folder / ORIGIN).read_text(encoding="utf-8") == origin_text(folder), "run this test with --regenerate"


@pytest.mark.pinned
def test_only_a_copy_with_the_same_origin_is_compared(tmp_path):
    original = specs_folder() / "zab"
    assert run("new", str(tmp_path), "--from", "zab").exit_code == 0
    assert stems_from(tmp_path, original)
    assert differences(tmp_path, original) == {}
    (tmp_path / ORIGIN).write_text('digest = "0"')
    assert not stems_from(tmp_path, original)
    (tmp_path / ORIGIN).unlink()  # as in the copies of 0.7.0
    assert not stems_from(tmp_path, original)


@pytest.mark.parametrize(
    ("old", "new", "names"),
    [
        (r"x < Top /\ x'", "\\* Count.\n  /\\ (x < Top) (* so far *)\n  /\\ x'", ()),
        ("x = 0", r"/\ x = 0", ()),
        ("x < Top", "x <= Top", ("Next",)),
        ("x = 0", 'x = "0"', ("Init",)),
        ("Init ==", "Start ==", ("Start", "Init")),
        ("Top > 0", "Top > 1", ("ASSUME",)),
        ("VARIABLE x", "VARIABLE x, y", ("VARIABLES",)),
        ("Naturals", "Integers", ("EXTENDS",)),
        ("Init ==", "Init ===", ("the whole module",)),
    ],
)
def test_definitions_are_compared_as_parsed(old, new, names, tmp_path):
    for name, body in {"original": BODY, "copy": BODY.replace(old, new)}.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "M.tla").write_text(f"---- MODULE M ----\n{body}====")
    assert differences(tmp_path / "copy", tmp_path / "original") == ({"M.tla": names} if names else {})

"""Tests that strings are ordered as TLC first interns them. The expected orders come from TLC 2.15."""

from __future__ import annotations

from pathlib import Path

from comitia.model.modules.interning import tokens
from comitia.model.modules.loader import load_module

from .test_loader import write

ROOT = """EXTENDS Middle, Sequences, TLC
VARIABLES x, zz
R == [k2 |-> 1, k1 |-> 2]
Strings == {"zz", "root1", "aa", "s", "Seq", "k1", "k2", "other", "T1", "cc", "elt", "Append", "7", "SelectSeq", "t"}
(* "comment" (* "nested" *) "comment" *)
Init == x = 1 /\\ zz = 7 + 2 \\* "comment"
cc == 3"""


def test_order(tmp_path: Path) -> None:
    root = write(tmp_path, Root=ROOT, Middle='EXTENDS Naturals\nCONSTANT C\nt2 == {"T1", "other"}')
    strings = load_module(root).strings
    assert len(strings) == len(set(strings))
    wanted = {"zz", "root1", "aa", "s", "Seq", "k1", "k2", "other", "T1", "cc", "elt", "Append", "7", "SelectSeq", "t"}
    assert [s for s in strings if s in wanted | {"t2", "comment", "nested"}] == [
        *("zz", "k2", "k1", "7", "cc"),  # tokens of the root module
        "t2",  # then the tokens of the module it extends
        *("Seq", "s", "t", "Append", "SelectSeq"),  # then the tokens of Sequences
        *("T1", "other"),  # then string literals, a module's dependencies before the module
        *("root1", "aa", "elt"),
    ]


def test_a_bundled_module_contributes_the_names_of_the_original(tmp_path: Path) -> None:
    root = write(tmp_path, Root="EXTENDS SequencesExt, Other", Other='S == {"request", "result", "longest"}')
    wanted = ["longest", "request", "result"]
    assert [s for s in load_module(root).strings if s in wanted] == wanted


def test_tokens() -> None:
    text = 'x \\* gone\n== "a\\"b" (* gone (* gone *) *) /\\ WF_v(A)'
    assert list(tokens(text)) == [
        ("token", "x"),
        ("token", "=="),
        ("string", 'a"b'),
        ("token", "/\\"),
        ("token", "WF_"),
        ("token", "v"),
        ("token", "("),
        ("token", "A"),
        ("token", ")"),
    ]

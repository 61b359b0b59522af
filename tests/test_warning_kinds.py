"""Every warning has a kind, and takes one route to the user.

The type checker requires a `Notice` wherever a warning can reach a decision. These tests close the ways around it.
"""

import ast
from pathlib import Path

import pytest
from comitia.model.warning_kinds import WarningKind

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[1]


@pytest.fixture(scope="module")
def calls():
    """Return the calls of the files that mention warnings, each with its file."""
    pairs = []
    for path in (*ROOT.glob("model/**/*.py"), *ROOT.glob("checker/**/*.py")):
        text = path.read_text(encoding="utf-8")
        if "warning" in text:
            file = path.relative_to(ROOT).as_posix()
            pairs += [(file, node) for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Call)]
    return pairs


def name_of(node):
    return node.attr if isinstance(node, ast.Attribute) else getattr(node, "id", "")


def called_name(node):
    return name_of(node.func) if isinstance(node, ast.Call) else ""


def test_every_doubt_has_a_subject_by_which_it_can_be_accepted(calls):
    doubts = {kind.name for kind in WarningKind if kind.doubt}
    lacking = [
        f"{file}:{node.lineno}"
        for file, node in calls
        if called_name(node) == "Notice" and name_of(node.args[0]) in doubts and len(node.args) < 3
    ]
    assert lacking == []


def test_only_one_function_prints_a_warning(calls):
    printing = {
        file
        for file, node in calls
        if called_name(node) == "echo" and node.args and "warning: " in ast.unparse(node.args[0])
    }
    assert printing == {"checker/commands/cli.py"}

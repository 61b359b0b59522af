"""A new warning cannot count as an old one, which would fail unchanged suites under `--strict`.

The type checker requires a `Notice` wherever a warning can reach a suite. These tests close the ways around it.
"""

import ast
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[1]
OLD_WARNINGS = 163
"""The number of calls of `old_warning`. Lower it when one is removed."""
DEFINE_OTHER = {"model/warning_kinds.py", "checker/targets/expected_warnings.py"}
REPLACE_OTHER_WARNINGS = {
    "checker/histories/checking.py",  # No suite runs `linearize`.
    "checker/runs/checkpoints/originals.py",  # It replaces the topics that an entry expects.
    "checker/runs/checkpoints/sources.py",  # It drops the warnings in order to compare two configurations.
}


@pytest.fixture(scope="module")
def nodes():
    """Return the calls and attributes of the files that mention warnings, each with its file."""
    pairs = []
    for path in (*ROOT.glob("model/**/*.py"), *ROOT.glob("checker/**/*.py")):
        text = path.read_text(encoding="utf-8")
        if "warning" in text:
            file = path.relative_to(ROOT).as_posix()
            pairs += [(file, node) for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Call | ast.Attribute)]
    return pairs


def name_of(node):
    return node.attr if isinstance(node, ast.Attribute) else getattr(node, "id", "")


def called_name(node):
    return name_of(node.func) if isinstance(node, ast.Call) else ""


@pytest.mark.pinned
def test_no_old_warning_is_added(nodes):
    count = sum(called_name(node) == "old_warning" for _, node in nodes)
    assert count == OLD_WARNINGS, "a new warning needs a new kind; see `Add a warning` in CONTRIBUTING.md"


def test_only_old_warnings_have_the_kind_other(nodes):
    files = {file for file, node in nodes if name_of(node) == "OTHER" and name_of(node.value) == "WarningKind"}
    assert files == DEFINE_OTHER


def test_replace_hides_no_warning_from_the_type_checker(nodes):
    files = {
        file
        for file, node in nodes
        if called_name(node).startswith("replace")
        for keyword in node.keywords
        if keyword.arg == "warnings" and called_name(keyword.value) != "warning_tuple"
    }
    assert files == REPLACE_OTHER_WARNINGS, "write `replace(result, warnings=warning_tuple(...))`"

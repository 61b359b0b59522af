"""The key of a protocol's job covers all that its tests read."""

import ast
import re

import pytest
from comitia.checker.targets.catalog import bundled_protocols

from ..imports import ROOT, import_statements, python_files
from .inputs import CODE, is_input


@pytest.mark.parametrize(
    ("name", "counts"),
    [
        ("specs/multipaxos/README.md", True),
        ("specs/paxos/Paxos.tla", True),
        ("model/modules/standard/Bags.tla", True),
        ("checker/compiled/runtime/main.cpp", True),
        ("impl/quorum.py", True),
        ("tests/differential/support.py", True),
        ("pyproject.toml", True),
        ("specs/raft/Raft.tla", False),
        ("impl/runtime/replica.py", False),
        ("checker/processes/run.py", False),
        ("tests/times.json", False),
        ("tests/test_manual.py", False),
        ("CHANGELOG.md", False),
    ],
)
def test_the_inputs_of_a_job(name, counts):
    assert is_input(name, "multipaxos") == counts
    assert is_input(name, CODE)


def imported_helpers(path):
    for node in import_statements(path):
        if isinstance(node, ast.ImportFrom) and node.level:
            base = path.parents[node.level - 1].joinpath(*(node.module or "").split("."))
            modules = (base, base / "__init__", *(base / alias.name for alias in node.names))
            yield from (file for module in modules if (file := module.with_suffix(".py")).exists())


def test_no_job_of_a_protocol_uses_the_services():
    pending = {path for path in python_files("tests") if re.search(r"mark\.protocol\b", path.read_text("utf-8"))}
    assert pending
    seen = set()
    while pending:
        seen |= pending
        pending = {helper for path in pending for helper in imported_helpers(path)} - seen
    imports = [(path, ast.unparse(node)) for path in seen for node in import_statements(path)]
    services = re.compile(r"(impl|\s)\.+runtime|impl import runtime|checker(\.| import )processes")
    assert [(path, text) for path, text in imports if services.search(text)] == []
    assert [path for path in seen if re.search(r"\bProcesses\b", path.read_text("utf-8"))] == []


def test_the_workflow_runs_every_job():
    workflow = (ROOT / ".github" / "workflows" / "full.yml").read_text(encoding="utf-8")
    assert f"job: [{', '.join([CODE, *bundled_protocols()])}]" in workflow

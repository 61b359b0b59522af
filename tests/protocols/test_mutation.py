"""Mutation testing changes exactly one place, and distinguishes harmful, harmless and equivalent mutants."""

import ast
import runpy
from dataclasses import replace

import pytest

pytest.importorskip("coverage")

from ..campaigns.mutation import KILLED, UNCHANGED, drawn_mutants, judge, real_runs
from .mutants import apply, mutants_of

pytestmark = pytest.mark.full

SOURCE = """
class Quorum:
    @staticmethod
    def holds(votes, size):
        assert size > 0
        return 2 * votes > size
"""


def test_each_mutant_changes_the_imported_function(tmp_path):
    path = tmp_path / "quorum.py"
    path.write_text(SOURCE)
    holds = runpy.run_path(str(path))["Quorum"].holds
    tables = {}
    for mutant in mutants_of(path):
        apply(mutant)
        tables[ast.unparse(mutant.replacement)] = [votes for votes in range(7) if holds(votes, 6)]
    assert tables == {"2 * votes >= size": [3, 4, 5, 6], "2 * votes <= size": [0, 1, 2, 3], "3": [3, 4, 5, 6]}


def test_a_broken_core_is_killed_and_an_equivalent_one_is_not():
    mutants = drawn_mutants("multipaxos", 10_000, seed=0)
    originals = real_runs("multipaxos", 1)
    broken = next(one for one in mutants if one.path.name == "core.py" and one.original.startswith("`self.node_id ="))
    assert judge(broken, originals)[0] == KILLED
    same = replace(broken, replacement=ast.parse(broken.original.strip("`")).body[0])
    assert judge(same, originals)[0] == UNCHANGED

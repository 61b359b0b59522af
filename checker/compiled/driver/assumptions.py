"""Evaluates slow ASSUME statements in C++.

Only the result TRUE is trusted. After any other outcome, the interpreter evaluates the assumptions again and explains
the failure.
"""

from __future__ import annotations

from ....model.problem import Problem
from ....model.semantics import ir
from ....model.values.core import Value
from ...engine import Limits
from ...interpreted.program import Program
from ..generate.cpp import Cpp
from ..generate.memo import has_loop
from ..generate.unit import NotCompilable, Unit
from ..toolchain import build
from . import process

ARENA_BYTES = 1 << 30
"""The memory limit for evaluating assumptions in C++.

Compiled code frees nothing during an evaluation, so assumptions that need more memory are left to the interpreter.
"""


class _LooplessProgram(Program):
    """A `Program` that leaves constant expressions with loops or recursion to C++, and evaluates only the others."""

    def is_left_to_cpp(self, node: ir.Node) -> bool:
        return self.analysis.is_closed(node) and has_loop(self, node)

    def constant_value(self, node: ir.Node, *, may_create_strings: bool = False) -> Value | None:
        if self.is_left_to_cpp(node):
            return None
        return super().constant_value(node, may_create_strings=may_create_strings)


class _AssumptionUnit(Unit):
    def constant(self, node: ir.Expr) -> Cpp | None:
        assert isinstance(self.program, _LooplessProgram)
        return self._evaluated_once(node) if self.program.is_left_to_cpp(node) else super().constant(node)


def _as_search(problem: Problem) -> Problem:
    """Return a model whose Init evaluates the assumptions, so that a compiled search can check them.

    If they all hold, the model has no initial state. Otherwise, evaluating Init raises an error.
    """
    span = problem.module.assumptions[0].span
    every = ir.Junction(span, True, tuple(one.expr for one in problem.module.assumptions))
    never = ir.Literal(span, False)
    init = ir.If(span, every, never, ir.Literal(span, "not a boolean"))
    return Problem(
        problem.module,
        problem.constants,
        problem.overrides,
        init,
        never,
        levels=problem.levels,
        strings=problem.strings,
    )


def are_confirmed(problem: Problem) -> bool:
    """Return True if compiled code finds all assumptions TRUE. The assumptions must have no side effects, and use only
    operators that are implemented in C++.
    """
    unit = _AssumptionUnit(_LooplessProgram(_as_search(problem)))
    unit.define(f"[[maybe_unused]] static const u64 limited = arena_limit = {ARENA_BYTES};")
    try:
        answer = process.run(build.build(unit.translation()), 1, Limits(), False, lambda *_: None)
    except (NotCompilable, build.CompilerMissing, build.CompilationFailed, process.SearchFailed, OSError):
        return False
    return answer.verdict == "pass" and answer.generated == 0

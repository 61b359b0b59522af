"""Estimates how long a function takes to compile, so that parallel compilers get similar shares of the work."""

from __future__ import annotations

from ...codegen.tree import Func, If, Loop, Prim, Statement, statements_in, subexpressions
from .printer import Closure, Path, When

FUNCTION_COST, LOOP_COST = 12, 10
"""The rough compile times of a function and a loop, relative to one call or branch."""
TEMPLATE_COST = 2 * FUNCTION_COST
"""The extra compile time of a lambda that is passed to a function template of the runtime."""


def compile_cost(function: Func) -> int:
    """Return the rough compile time of a function, relative to one call or branch."""
    return sum(_own_cost(statement) + _call_count(statement) for statement in statements_in([function]))


def _own_cost(statement: Statement) -> int:
    match statement:
        case Closure(is_argument=True):
            return FUNCTION_COST + TEMPLATE_COST
        case Func():
            return FUNCTION_COST
        case Loop():
            return LOOP_COST
        case If() | When() | Path():
            return 1
        case _:
            return 0


def _call_count(statement: Statement) -> int:
    """Count the calls in a statement's expressions, leaving out nested statements and comma-separated lists."""
    nodes = (node for expression in statement.reads for node in subexpressions(expression))
    return sum(isinstance(node, Prim) and node.op not in ("", ",") for node in nodes)

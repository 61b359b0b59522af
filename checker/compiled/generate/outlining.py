"""Moves long paths of Init and Next into top-level functions, whose parameters are the free names of the path.

A compiler takes longer for one huge function than for its parts, and the parts can be compiled in parallel.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...codegen.scopes import free_names
from ...codegen.tree import Expr, Name, Prim, Statement, call, statements_in, subexpressions
from ..optimise.layouts import MAX_BIT_SET_WORDS
from .printer import line_count
from .unit_base import UnitBase
from .writer import Writer

SHORTEST_LINES = 25
"""A path with fewer lines is not outlined."""
COPYABLE = frozenset({"V", "i64", "u64", "u32", "bool", "const V*", "V*", "Op*", "Thunk*"}) | {
    f"Bits<{words}>" for words in range(2, MAX_BIT_SET_WORDS + 1)
}
"""The types that can be passed by value. A path may fill its copy of a slot: the caller then evaluates it again."""
INITIAL_STATE_CALLS = frozenset({"skips", "holds_on_stack"})
"""The primitives by which Init enumerates and filters its candidates. A path that has one stays in Init."""


def outline(unit: UnitBase, hint: str, path: Statement, *, is_init: bool) -> Expr | None:
    """Move a finished path into a new function, and return the call. Return None if the path stays where it is."""
    if not unit.optimisations.outlining or (is_init and _enumerates_initial_states(path)):
        return None
    parameters = parameters_of([path])
    if parameters is None:
        return None
    name, writer = unit.function_name(hint), Writer()
    with writer.func(name, "NOINLINE void", parameters):
        writer.add(path)
    unit.add_function(writer)
    return call(name, *parameters)


def parameters_of(statements: Sequence[Statement]) -> list[Name] | None:
    """Return the parameters of a function with this body, or None if it is short or a free name is not copyable."""
    if line_count(statements) < SHORTEST_LINES:
        return None
    names = free_names(statements)
    return names if all(name.type in COPYABLE for name in names) else None


def _enumerates_initial_states(path: Statement) -> bool:
    nodes = (node for statement in statements_in([path]) for read in statement.reads for node in subexpressions(read))
    return any(isinstance(node, Prim) and node.op in INITIAL_STATE_CALLS for node in nodes)

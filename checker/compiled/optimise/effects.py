"""Which operators have no C++, and how far evaluations look beyond the state.

Most of these operators are functions of their arguments. Where the specification has another one, evaluations depend on
the level of the state, which the search knows, or on what was evaluated before: then one worker takes states in the
order of the interpreter, evaluates what the interpreter does, and nothing twice.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from enum import IntEnum
from typing import Final

from ....model.semantics import ir
from ....model.semantics.operators import Operator
from ....model.source import Span
from ....model.structs import Struct
from ...analysis.reachable import searched
from ...interpreted.program import Program
from ...operators import Effect, Key, effect_of, row_of

Args = Sequence[ir.Argument]

GET: Final = ("TLC", "TLCGet")
LEVEL: Final = "level"
STEADY: Final = frozenset({"config", "revision", "spec"})
"""Figures that are the same throughout a run."""


class Dependence(IntEnum):
    """What evaluations depend on, as in `runtime/search.hpp`."""

    STATE = 0
    LEVEL = 1
    ORDER = 2


class CallbackUse(Struct, eq=True):
    """A place that looks beyond the state, or has no C++."""

    dependence: Dependence
    name: str
    span: Span | None


def is_foreign(operator: Operator) -> bool:
    """Whether an operator of the table has a meaning in Python alone."""
    row = row_of(operator)
    return row is not None and row.cpp is None


def register_name(key: Key, args: Args) -> str | None:
    """The figure that a TLCGet is about, where its argument tells."""
    is_literal = key == GET and len(args) == 1 and isinstance(args[0], ir.Literal)
    figure = args[0].value if is_literal else None  # type: ignore[union-attr]
    return figure if isinstance(figure, str) else None


def dependence_of(operator: Operator, args: Args) -> Dependence:
    key = (operator.module, operator.name)
    figure = register_name(key, args)
    if figure == LEVEL:
        return Dependence.LEVEL
    if figure in STEADY or effect_of(operator) is Effect.NONE:
        return Dependence.STATE
    return Dependence.ORDER


# --- what a specification has ----------------------------------------------------------------------------------------


def callback_uses(program: Program, roots: Iterable[ir.Node], *, in_constants: bool = False) -> Iterator[CallbackUse]:
    """The places within expressions, and the definitions they refer to, that have no C++.

    Constants are evaluated before the search, so they count only with `in_constants`.
    """
    seen: set[ir.Definition] = set()
    stack = list(roots)
    while stack:
        node = stack.pop()
        if not in_constants and program.analysis.is_closed(node):
            continue
        stack += ir.children(node)
        target: object = node.operator if isinstance(node, ir.Builtin) else None
        if isinstance(node, (ir.Call, ir.OperatorRef)):
            target = node.target
        args = node.args if isinstance(node, (ir.Builtin, ir.Call)) else ()
        if isinstance(target, Operator) and is_foreign(target):
            yield CallbackUse(dependence_of(target, args), target.name, node.span)
        if isinstance(target, (ir.Definition, ir.Constant)):
            target = program.resolve(target)
        if isinstance(target, ir.Definition) and target not in seen:
            seen.add(target)
            stack.append(target.body)


def furthest(program: Program) -> CallbackUse:
    """The place that looks furthest beyond the state, of all that a search evaluates."""
    nothing = CallbackUse(Dependence.STATE, "", None)
    found = callback_uses(program, searched(program.problem))
    return max(found, key=lambda place: place.dependence, default=nothing)

"""Definitions that stand in for what a configuration replaces, where that is no definition of a module.

A configuration may replace an operator of a standard module (`Nat <- Small`). Its uses are then resolved as calls of a
definition. So a `Builtin` node always has its standard meaning, and analyses need not ask.

An INSTANCE in a LET gives the LET its own copies of definitions. The copy of a replaced one calls a stand-in too.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from ..source import Span
from ..syntax import tree
from . import ir
from .operators import BUILT_IN_MODULES, Operator

Key = tuple[str, str]
"""The module of an operator, or the one module in which it is replaced, and its name."""
BROUGHT = "!"
"""Precedes the name in the key of a definition that an INSTANCE in a LET brings, as opposed to uses within itself."""


def as_definition(row: Operator, span: Span) -> ir.Definition:
    """Wrap a built-in operator in a definition."""
    arities = dict(row.operator_params)
    params = tuple(ir.Local(f"a{i + 1}", arities.get(i, 0), span) for i in range(row.arity))
    return ir.Definition(row.name, params, span, row.module or "", ir.Builtin(span, row, as_arguments(params, span)))


def as_arguments(params: Sequence[ir.Local], span: Span) -> tuple[ir.Argument, ...]:
    """Pass parameters on as arguments."""
    return tuple(ir.OperatorRef(span, p) if p.arity else ir.LocalRef(span, p) for p in params)


def make_stand_in(key: Key, declared: Sequence[tree.Parameter] | None, span: Span) -> ir.Definition:
    """Make the stand-in for a definition with the `declared` parameters, or else for a built-in operator."""
    if declared is None:
        return as_definition(_row_of(key), span)
    params = tuple(ir.Local(p.name, p.arity, p.span) for p in declared)
    return ir.Definition(
        key[1].removeprefix(BROUGHT), params, span, key[0], ir.Literal(span, True)
    )  # the body is always replaced


def _row_of(key: Key) -> Operator:
    """Return the operator behind a key."""
    homes = [key[0]] if key[0] in BUILT_IN_MODULES else list(BUILT_IN_MODULES)
    return next(row for home in homes for row in BUILT_IN_MODULES[home] if row.name == key[1])


def stand_in(stand_ins: Mapping[Key, ir.Definition], row: Operator, span: Span) -> ir.Definition | None:
    """Return the definition to call for the use of an operator at `span`; None if it is not replaced there."""
    if not stand_ins or row.module is None:
        return None
    path = span.source.path
    return stand_ins.get((row.module, row.name)) or (None if path is None else stand_ins.get((path.stem, row.name)))

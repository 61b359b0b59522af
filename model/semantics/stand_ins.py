"""Definitions that stand in for built-in operators.

A configuration may replace an operator of a standard module (`Nat <- Small`). Its uses are then resolved as calls of a
definition. So a `Builtin` node always has its standard meaning, and analyses need not ask.
"""

from __future__ import annotations

from collections.abc import Mapping

from ..source import Span
from . import ir
from .operators import BUILT_IN_MODULES, Operator

Key = tuple[str, str]
"""The module of an operator, or the one module in which it is replaced, and its name."""


def as_definition(row: Operator, span: Span) -> ir.Definition:
    """Wrap a built-in operator in a definition."""
    arities = dict(row.operator_params)
    params = tuple(ir.Local(f"a{i + 1}", arities.get(i, 0), span) for i in range(row.arity))
    args = tuple(ir.OperatorRef(span, p) if p.arity else ir.LocalRef(span, p) for p in params)
    return ir.Definition(row.name, params, span, row.module or "", ir.Builtin(span, row, args))


def row_of(key: Key) -> Operator:
    """Return the operator behind a key."""
    homes = [key[0]] if key[0] in BUILT_IN_MODULES else list(BUILT_IN_MODULES)
    return next(row for home in homes for row in BUILT_IN_MODULES[home] if row.name == key[1])


def stand_in(stand_ins: Mapping[Key, ir.Definition], row: Operator, span: Span) -> ir.Definition | None:
    """Return the definition to call for the use of an operator at `span`; None if it is not replaced there."""
    if not stand_ins or row.module is None:
        return None
    path = span.source.path
    return stand_ins.get((row.module, row.name)) or (None if path is None else stand_ins.get((path.stem, row.name)))

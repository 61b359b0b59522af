"""Removes the rules that a mapping waives from the guards of actions.

A rule is a formula without primes that a definition or a label names. A waiver replaces it by TRUE, but only where it
is a guard: there, a TRUE can only add steps.

In a condition, in a value and in an invariant, the predicate keeps its meaning.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from ....model.problem import Problem
from ....model.properties import called_definition
from ....model.semantics import ir
from ....model.semantics.substitute import unfold
from ....model.structs import replace
from ..trace import Event
from .labels import Labels


@dataclass(slots=True)
class Use:
    """The number of steps that needed a waiver, and the event of the first."""

    count: int
    first: Event


def add_uses(uses: dict[str, Use], later: Iterable[tuple[str, Use]]) -> None:
    """Add later uses to `uses`."""
    for rule, use in later:
        earlier = uses.get(rule)
        uses[rule] = use if earlier is None else Use(earlier.count + use.count, earlier.first)


def is_predicate(definition: ir.Definition) -> bool:
    return definition.level <= ir.Level.STATE


class Waiver:
    """Rewrites formulas without the given rules. `guard_names` collects all predicates that are guards in them."""

    def __init__(self, problem: Problem, labels: Labels, rules: frozenset[str]) -> None:
        self._problem = problem
        self._labels = labels
        self._rules = rules
        self.guard_names: set[str] = set()
        self._copies: dict[ir.Definition, ir.Definition] = {}

    def __call__(self, expr: ir.Expr) -> ir.Expr:
        """Return a copy of `expr` without the rules, or `expr` itself if it has none."""
        label = self._labels.get(expr.span) if self._labels else None
        if label is not None and label.can_be_waived:
            self.guard_names.add(label.name)
            if label.name in self._rules:
                return ir.Literal(expr.span, True)

        match expr:
            case ir.Junction():
                return _with_parts(expr, items=tuple(map(self, expr.items)))
            case ir.Quantifier():
                label = self._labels.get(expr.bounds[0].span)
                if label is not None and label.covers_quantifier and label.name in self._rules:
                    return ir.Literal(expr.span, True)
                return _with_parts(expr, body=self(expr.body))
            case ir.Let():
                return _with_parts(expr, body=self(expr.body))
            case ir.If():
                return _with_parts(expr, then=self(expr.then), otherwise=self(expr.otherwise))
            case ir.Case():
                arms = tuple((condition, self(body)) for condition, body in expr.arms)
                return _with_parts(expr, arms=arms, other=expr.other and self(expr.other))
            case ir.ActionSubscript():
                return _with_parts(expr, action=self(expr.action))
            case ir.Builtin(args=(condition, consequence)) if expr.operator.name == "=>":
                assert isinstance(consequence, ir.Expr)
                return _with_parts(expr, args=(condition, self(consequence)))
            case ir.Call() if (definition := called_definition(self._problem, expr)) is not None:
                return self._rewrite_call(expr, definition)
            case _:
                return expr

    def _rewrite_call(self, call: ir.Call, definition: ir.Definition) -> ir.Expr:
        """Return TRUE for a call of a waived rule, and otherwise a call of the definition without the waived rules."""
        if definition.is_let_bound:
            if definition.is_recursive:
                return call
            # A copy of the definition would lose the names in its scope, so the call is inlined.
            body = unfold(call, definition)
            rewritten = self(body)
            return call if rewritten is body else rewritten

        if is_predicate(definition):
            self.guard_names.add(definition.name)
            if definition.name in self._rules:
                return ir.Literal(call.span, True)
        if definition not in self._copies:
            self._copies[definition] = definition  # A recursive call keeps its guards.
            self._copies[definition] = _with_parts(definition, body=self(definition.body))
        copy = self._copies[definition]
        return call if copy is definition else replace(call, target=copy)


def _with_parts(node: Any, **parts: object) -> Any:
    """Replace parts of a node, unless they are the same. Nodes compare by identity."""
    return node if all(getattr(node, name) == part for name, part in parts.items()) else replace(node, **parts)

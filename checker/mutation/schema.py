"""Builds a mutant schema: one model that contains many mutants, and so is compiled once.

An additional state variable, which never changes, holds the number of the active mutant, or 0 for the original. Each
optimisation therefore sees which expressions depend on the mutant. Next and the fairness conditions use copies of the
definitions. Init, the properties and the constraints keep the originals.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from ...model.problem import MutantSchema, Problem
from ...model.semantics import ir
from ...model.semantics.levels import Levels
from ...model.semantics.names import bound_by
from ...model.semantics.operators import LANGUAGE_OPERATORS, STANDARD
from ...model.semantics.substitute import substitute
from ...model.structs import replace
from ..operators import native_of
from .assertions import asserted_children
from .mutants import COMPARISONS, DROP, PLUS, UNCHANGED, Mutant, Site, reached, site_of

OPERATORS = {**LANGUAGE_OPERATORS, **{one.name: one for one in STANDARD["Naturals"]}}


class Schema:
    """The model `problem` with mutants, which are numbered from 1. `used` has those that it can evaluate."""

    def __init__(self, original: Problem, mutants: Sequence[Mutant]) -> None:
        assert original.next is not None
        module = original.module
        self._original = original
        self._selector = ir.Variable("mutant number", len(module.variables))
        self._real_path = cache(lambda path: path and Path(path).resolve())
        self._path = self._real_path(mutants[0].span.source.path)
        self._by_site: dict[Site, list[tuple[int, Mutant]]] = {}
        for number, mutant in enumerate(mutants, 1):
            self._by_site.setdefault(mutant.site, []).append((number, mutant))
        self._mutants_at = cache(self._find_mutants)
        self._asserted: set[ir.Node] = set()
        self._tests: dict[object, int] = {}
        self._copies: dict[ir.Definition, ir.Definition] = {}
        self._made: list[ir.Definition] = []
        self._numbers = cache(self._find_numbers)
        action = self._copy(original.next, {})
        fairness = [self._copy(one, {}) for one in original.fairness] if original.temporal_properties else []
        levels = Levels({**original.constants, **original.overrides})
        for definition in self._made:
            if self._numbers(definition.body):
                definition.level = max(definition.level, ir.Level.STATE)
        self.in_fairness = self._numbers_of(fairness)
        self.used = self._numbers(action) | self.in_fairness
        self.selection = MutantSchema(self._selector, len(mutants), self._relevant(action))
        order = [*module.comparison_order, self._selector.index]
        self.problem = replace(
            original,
            module=replace(module, variables=[*module.variables, self._selector], comparison_order=order),
            next=action,
            fairness=fairness,
            levels=levels,
            postconditions=[],
            possible=[],
            schema=self.selection,
        )

    def properties_with_enabled(self) -> list[str]:
        """Name the properties that ask whether a mutated action is enabled, and get the answer for the original."""
        problem = self._original

        def asks(expr: ir.Expr) -> bool:
            tests = [one for one in reached([expr], problem.resolve) if isinstance(one, ir.Enabled | ir.Fairness)]
            return any(map(self._mutants_at, reached(tests, problem.resolve)))

        properties = *problem.invariants, *problem.action_properties, *problem.temporal_properties
        return sorted({one.name for one in properties if asks(one.expr)})

    # --- copying ------------------------------------------------------------------------------------------------------

    def _find_mutants(self, node: ir.Node | ir.Definition) -> list[tuple[int, Mutant]]:
        if not isinstance(node, ir.Junction | ir.Builtin | ir.Literal):
            return []
        return self._by_site.get(site_of(node), []) if self._real_path(node.span.source.path) == self._path else []

    def _definition(self, target: ir.Definition | ir.Constant) -> ir.Definition | ir.Constant:
        """Return the copy of a top-level definition, or `target` if no mutant affects it."""
        resolve = self._original.resolve
        found = resolve(target)
        if not isinstance(found, ir.Definition) or native_of(found) is not None:
            return target
        if found not in self._copies:
            self._copies[found] = found
            if any(map(self._mutants_at, reached([found.body], resolve))):
                params = {one: replace(one) for one in found.params}
                copy = self._copies[found] = replace(found, params=tuple(params.values()))
                copy.body = self._copy(found.body, params)
                self._made.append(copy)
        return target if self._copies[found] is found else self._copies[found]

    def _copy(self, value: Any, renamed: dict[Any, Any]) -> Any:
        match value:
            case ir.Node():
                return self._node(value, renamed)
            case ir.Local():
                return renamed[value]
            case ir.Definition() | ir.Constant():
                return renamed.get(value) or self._definition(value)
            case tuple():
                return tuple([self._copy(item, renamed) for item in value])
            case _:
                return value

    def _node(self, node: Any, renamed: dict[Any, Any]) -> ir.Node:
        if node in self._asserted:
            return substitute(node, {}, renamed)
        self._asserted.update(asserted_children(node))
        if names := bound_by(node):
            renamed = renamed | {name: replace(name) for name in names}
        for definition in node.definitions if isinstance(node, ir.Let) else ():
            inner = renamed[definition]
            inner.params, inner.body = self._copy((definition.params, definition.body), renamed)
            self._made.append(inner)
        fields = {name: self._copy(getattr(node, name), renamed) for name in node.__match_args__[1:]}
        if isinstance(node, ir.Quantifier) and self._original.levels.level_of(node) is ir.Level.TEMPORAL:
            # The set in `\A p \in S : WF_v(A(p))` must stay constant.
            sets = [substitute(one.set, {}, renamed) for one in node.bounds]
            fields["bounds"] = tuple(replace(one, set=set_) for one, set_ in zip(fields["bounds"], sets, strict=True))
        copy = plain = replace(node, **fields)
        for number, mutant in self._mutants_at(node):
            copy = self._mutated(copy, plain, number, mutant)
        return copy

    def _mutated(self, node: Any, plain: Any, number: int, mutant: Mutant) -> ir.Expr:
        """Add a mutant to `node`, which is `plain` with the earlier mutants of the same expression."""
        span = plain.span
        operands = ir.VariableRef(span, self._selector), ir.Literal(span, number)
        test = ir.Builtin(span, OPERATORS["#" if mutant.kind == DROP else "="], operands)
        self._tests[test] = number
        if mutant.kind == DROP:
            items, index = list(node.items), mutant.conjunct
            items[index] = ir.Builtin(items[index].span, OPERATORS["=>"], (test, items[index]))
            return replace(node, items=tuple(items))
        if mutant.kind == UNCHANGED:
            primed, value = node.args
            same = substitute(primed.expr, {})
            if node.operator.name == "=":
                return replace(node, args=(primed, ir.If(span, test, same, value)))
            return ir.If(span, test, ir.Unchanged(span, same), node)
        if mutant.kind in COMPARISONS:
            operator = OPERATORS[COMPARISONS[mutant.kind][plain.operator.name]]
            return ir.If(span, test, substitute(replace(plain, operator=operator), {}), node)
        return ir.If(span, test, ir.Literal(span, plain.value + (1 if mutant.kind == PLUS else -1)), node)

    # --- the mutants that can affect each disjunct --------------------------------------------------------------------

    def _find_numbers(self, node: ir.Node) -> frozenset[int]:
        return frozenset(self._tests[part] for part in reached([node], children=ir.children) if part in self._tests)

    def _numbers_of(self, nodes: Iterable[ir.Node]) -> frozenset[int]:
        return frozenset[int]().union(*map(self._numbers, nodes))

    def _relevant(self, action: ir.Expr) -> dict[ir.Node, frozenset[int]]:
        """Map disjuncts of Next to the mutants in them, or in anything else that their steps evaluate."""
        relevant: dict[ir.Node, frozenset[int]] = {}
        opaque: list[ir.Node] = []
        resolve = self._original.resolve

        def visit(node: ir.Node, around: frozenset[int]) -> None:
            target = resolve(node.target) if isinstance(node, ir.Call) else None
            if isinstance(node, ir.Junction) and not node.is_and:
                for item in node.items:
                    relevant[item] = relevant.get(item, around) | around | self._numbers(item)
                    visit(item, around)
                return
            if isinstance(node, ir.Let):
                inner, others = node.body, []
            elif isinstance(node, ir.Quantifier) and not node.is_forall:
                inner, others = node.body, node.bounds
            elif isinstance(target, ir.Definition) and not target.is_recursive:
                inner, others = target.body, ir.children(node)
            elif isinstance(node, ir.Junction) and self._numbers(node) - around:
                inner, *others = sorted(node.items, key=lambda item: -len(self._numbers(item)))
            else:
                opaque.append(node)
                return
            opaque.extend(others)
            visit(inner, around | self._numbers_of(others))

        visit(action, frozenset())
        elsewhere = set(reached(opaque, resolve, ir.children))
        return {node: numbers for node, numbers in relevant.items() if node not in elsewhere}

r"""Restricts Next to the steps of one action, with some of the action's parameters supplied by the caller.

Next is traversed as TLC would traverse it, through `\/`, `\E`, conjunction, `=>`, LET, IF, CASE, definitions and their
arguments, down to every call of the action. The conditions along the way are kept. Every resulting step is therefore a
step of Next: the action never runs with arguments that Next would not choose.

If the variable of an `\E` is passed to a supplied parameter, the `\E` becomes a membership test:

    \E i \in Server, m \in messages : Handle(i, m)               becomes, with m supplied,
    \E i \in Server : m \in messages /\ Handle(i, m)
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache
from typing import cast

from ....model.problem import Problem
from ....model.properties import called_definition
from ....model.semantics import ir
from ....model.semantics.operators import LANGUAGE, STANDARD
from ....model.semantics.substitute import unfold
from ....model.source import Span
from ....model.structs import replace
from ...analysis.reachable import definition_of, reachable

ARGUMENTS_REGISTER = 1_000_003
"""Number of the TLCSet register through which a generated step reports its action's arguments to the caller."""
_ROWS = {row.name: row for row in LANGUAGE}
_TLC_SET = next(row for row in STANDARD["TLC"] if row.name == "TLCSet")


def equality(left: ir.Expr, right: ir.Argument) -> ir.Builtin:
    """Build the expression `left = right`."""
    return ir.Builtin(left.span, _ROWS["="], (left, right))


@dataclass(frozen=True, slots=True)
class Occurrence:
    """A copy of Next, reduced to the steps of a single call of an action.

    `expr` is the reduced formula. `inputs` are its free variables. When the formula is evaluated, they hold the action
    arguments that the caller supplies.
    """

    expr: ir.Expr
    inputs: tuple[ir.Local, ...]
    ranges: Mapping[ir.Local, ir.Expr]
    r"""The set of each variable of `\E` that an input has replaced."""


@dataclass(frozen=True, slots=True)
class _Found:
    expr: ir.Expr
    inputs: dict[int, ir.Local]
    """Position of an action parameter whose value is supplied → the local variable that holds that value."""


class CallGraph:
    """Finds the definitions that an expression may call, so that a search for one action can skip most of Next."""

    def __init__(self, problem: Problem) -> None:
        self.problem = problem
        self._callees = cache(lambda definition: set(self._named_in(definition.body)))
        self._bodies: dict[ir.Definition, set[int]] = {}

    def reaches(self, node: ir.Node, action: ir.Definition) -> bool:
        """Return True if `node` refers to `action` outside ENABLED, directly or through other definitions."""
        return any(id(action.body) in self._reachable_bodies(one) for one in self._named_in(node))

    def _reachable_bodies(self, root: ir.Definition) -> set[int]:
        if root not in self._bodies:
            self._bodies[root] = {id(one.body) for one in reachable([root], self._callees)}
        return self._bodies[root]

    def _named_in(self, root: ir.Node) -> Iterator[ir.Definition]:
        pending = [root]
        while pending:
            node = pending.pop()
            if target := definition_of(self.problem, node):
                yield target
            if not isinstance(node, ir.Enabled):
                pending += ir.children(node)


def occurrences(
    calls: CallGraph,
    action: ir.Definition,
    given: tuple[int, ...],
    register: int | None = None,
    restricted: ir.Definition | None = None,
    within: ir.Expr | None = None,
) -> list[Occurrence]:
    """Return one reduced copy of Next for each place where Next calls `action`.

    Each copy allows only the steps of that one call.

    `given` lists, by position, the action parameters whose values the caller supplies when it evaluates a copy. If
    `register` is set, each step stores its arguments in the TLCSet register with that number.

    `restricted` is an optional variant of `action` with an extra guard and extra parameters. If it is set, the copies
    call it in place of `action`, and the caller must also supply values for the extra parameters.

    If `within` is set, that part of Next is searched in place of the whole.
    """
    root = calls.problem.next if within is None else within
    assert root is not None
    finder = _Finder(calls, action, given, register, restricted)
    return [
        Occurrence(found.expr, tuple(found.inputs[position] for position in given), finder.ranges)
        for found in finder.find(root, {}, frozenset())
    ]


def unfollowed_call(calls: CallGraph, action: ir.Definition) -> Span | None:
    """Return the location of a call of the action that is nested in Next in a way `occurrences` does not support.

    Return None if there is no such call.
    """
    assert calls.problem.next is not None
    finder = _Finder(calls, action)
    list(finder.find(calls.problem.next, {}, frozenset()))
    return next((part.span for part in finder.unfollowed if calls.reaches(part, action)), None)


@dataclass(slots=True)
class _Finder:
    r"""Searches Next for calls of one action.

    The search descends into the definitions that Next calls. Its recursive methods take two context arguments. `names`
    maps each parameter of those definitions to the argument passed for it. `chosen` holds the variables bound by the
    enclosing `\E` quantifiers.
    """

    calls: CallGraph
    action: ir.Definition
    given: tuple[int, ...] = ()
    register: int | None = None
    restricted: ir.Definition | None = None
    ranges: dict[ir.Local, ir.Expr] = field(default_factory=dict)
    let_bound: set[ir.Definition] = field(default_factory=set)
    unfollowed: list[ir.Expr] = field(default_factory=list)
    """The subexpressions of Next that may call an action, but that the finder does not look into."""

    def find(
        self, expr: ir.Expr, names: Mapping[ir.Local, ir.Argument], chosen: frozenset[ir.Local]
    ) -> Iterator[_Found]:
        match expr:
            case ir.Junction():
                yield from self._junction(expr, names, chosen)
            case ir.Quantifier(is_forall=False):
                yield from self._quantifier(expr, names, chosen)
            case ir.Builtin() if expr.operator is _ROWS["=>"]:
                condition, consequence = cast("tuple[ir.Expr, ir.Expr]", expr.args)
                for found in self.find(consequence, names, chosen):
                    yield _conjoined(expr, [condition], found)
            case ir.Let():
                self.let_bound.update(expr.definitions)
                for found in self.find(expr.body, names, chosen):
                    yield _Found(ir.Let(expr.span, expr.definitions, found.expr), found.inputs)
            case ir.If():
                for found in self.find(expr.then, names, chosen):
                    yield _conjoined(expr, [expr.condition], found)
                refused = ir.Builtin(expr.condition.span, _ROWS[r"\lnot"], (expr.condition,))
                for found in self.find(expr.otherwise, names, chosen):
                    yield _conjoined(expr, [refused], found)
            case ir.Case():
                yield from self._case(expr, names, chosen)
            case ir.ActionSubscript():
                for found in self.find(expr.action, names, chosen):
                    yield _Found(replace(expr, action=found.expr) if expr.is_angle else found.expr, found.inputs)
            case ir.Call():
                yield from self._call(expr, names, chosen)
            case ir.Quantifier() | ir.FunctionApplication() | ir.TemporalOperator():
                self.unfollowed.append(expr)
            case _:
                return

    def _junction(
        self, expr: ir.Junction, names: Mapping[ir.Local, ir.Argument], chosen: frozenset[ir.Local]
    ) -> Iterator[_Found]:
        for index, item in enumerate(expr.items):
            for found in self.find(item, names, chosen):
                if expr.is_and:
                    items = (*expr.items[:index], found.expr, *expr.items[index + 1 :])
                    yield _Found(ir.Junction(expr.span, True, items), found.inputs)
                else:
                    yield found

    def _quantifier(
        self, expr: ir.Quantifier, names: Mapping[ir.Local, ir.Argument], chosen: frozenset[ir.Local]
    ) -> Iterator[_Found]:
        new = {local for bound in expr.bounds if not bound.is_tuple for local in bound.locals}
        for found in self.find(expr.body, names, chosen | new):
            inputs = set(found.inputs.values())
            self.ranges.update({local: one.set for one in expr.bounds for local in one.locals if local in inputs})
            tests = [
                ir.Builtin(bound.span, _ROWS[r"\in"], (ir.LocalRef(bound.span, local), bound.set))
                for bound in expr.bounds
                for local in bound.locals
                if local in inputs
            ]
            bounds = tuple(_without(bound, inputs) for bound in expr.bounds if not inputs.issuperset(bound.locals))
            inner = replace(expr, bounds=bounds, body=found.expr) if bounds else found.expr
            yield _conjoined(expr, tests, _Found(inner, found.inputs))

    def _case(
        self, expr: ir.Case, names: Mapping[ir.Local, ir.Argument], chosen: frozenset[ir.Local]
    ) -> Iterator[_Found]:
        def refuse(body: ir.Expr) -> ir.Expr:
            return ir.Literal(body.span, False)

        others = None if expr.other is None else refuse(expr.other)
        arms = [(condition, refuse(body)) for condition, body in expr.arms]
        for index, (condition, body) in enumerate(expr.arms):
            for found in self.find(body, names, chosen):
                changed = (*arms[:index], (condition, found.expr), *arms[index + 1 :])
                yield _Found(ir.Case(expr.span, changed, others), found.inputs)
        if expr.other is not None:
            for found in self.find(expr.other, names, chosen):
                yield _Found(ir.Case(expr.span, tuple(arms), found.expr), found.inputs)

    def _call(
        self, expr: ir.Call, names: Mapping[ir.Local, ir.Argument], chosen: frozenset[ir.Local]
    ) -> Iterator[_Found]:
        if not self.calls.reaches(expr, self.action):
            return
        definition = called_definition(self.calls.problem, expr)
        if definition is None or definition.is_recursive:
            self.unfollowed.append(expr)
            return
        # Compare the bodies, because INSTANCE creates a second Definition object for the same action.
        if definition.body is self.action.body:
            yield self._action(expr, names, chosen)
            return
        if definition in self.let_bound or any(map(self._may_be_action, expr.args)):
            # Usually the search continues in a copy of the called definition. Inline the call instead in two cases. A
            # copy of a LET definition would lose the names in its scope. And the search would not find an action that
            # is passed to the definition as an argument.
            yield from self.find(unfold(expr, definition), names, chosen)
            return
        inner = {**names, **dict(zip(definition.params, expr.args, strict=True))}
        for found in self.find(definition.body, inner, chosen):
            # The action's argument values come from outside Next. Add extra parameters to this intermediate definition,
            # so that the values reach the action.
            passed = tuple(local for local in dict.fromkeys(found.inputs.values()) if local not in definition.params)
            narrowed = replace(definition, params=(*definition.params, *passed), body=found.expr)
            args = (*expr.args, *(ir.LocalRef(expr.span, local) for local in passed))
            yield _Found(ir.Call(expr.span, narrowed, args), found.inputs)

    def _may_be_action(self, argument: ir.Argument) -> bool:
        return not isinstance(argument, ir.Expr) or self.calls.problem.levels.level_of(argument) >= ir.Level.ACTION

    def _action(self, expr: ir.Call, names: Mapping[ir.Local, ir.Argument], chosen: frozenset[ir.Local]) -> _Found:
        r"""Rewrite a call of the action, such as `Handle(i, m)`, to allow only argument values given from outside.

        Those values usually come from a trace event. If an argument is a variable bound by `\E`, the given value
        replaces that variable. For any other argument, a conjunct `value = argument` is added.
        """
        inputs: dict[int, ir.Local] = {}
        tests: list[ir.Expr] = []
        if self.restricted is not None:
            for position in range(len(expr.args), len(self.restricted.params)):
                inputs[position] = ir.Local(self.restricted.params[position].name, 0, expr.span)
            fields = (ir.LocalRef(expr.span, local) for local in inputs.values())
            expr = ir.Call(expr.span, self.restricted, (*expr.args, *fields))
        for position in self.given:
            if position in inputs:
                continue
            argument = expr.args[position]
            origin: ir.Argument = argument
            while isinstance(origin, ir.LocalRef) and origin.local in names:
                origin = names[origin.local]
            if isinstance(origin, ir.LocalRef) and origin.local in chosen and origin.local not in inputs.values():
                inputs[position] = origin.local
                continue
            local = inputs[position] = ir.Local(self.action.params[position].name, 0, expr.span)
            tests.append(equality(ir.LocalRef(argument.span, local), argument))
        if self.register is not None:
            number = ir.Literal(expr.span, self.register)
            args = tuple(arg for arg in expr.args if isinstance(arg, ir.Expr))
            tests.append(ir.Builtin(expr.span, _TLC_SET, (number, ir.Tuple(expr.span, args))))
        if any(isinstance(arg, ir.Expr) and self._may_be_action(arg) for arg in expr.args):
            # Put the tests on the action's arguments after the call of the action. An argument may read a primed
            # variable, which has no value until the action assigns it.
            return _Found(ir.Junction(expr.span, True, (expr, *tests)), inputs)
        return _conjoined(expr, tests, _Found(expr, inputs))


def _without(bound: ir.Bound, inputs: set[ir.Local]) -> ir.Bound:
    return bound if bound.is_tuple else replace(bound, locals=tuple(x for x in bound.locals if x not in inputs))


def _conjoined(node: ir.Node, tests: list[ir.Expr] | list[ir.Builtin], found: _Found) -> _Found:
    if not tests:
        return found
    return _Found(ir.Junction(node.span, True, (*tests, found.expr)), found.inputs)

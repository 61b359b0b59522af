"""Compares the formulas of a copy with the original's by their structure, including all definitions that they call.

Equal *shapes* have equal meanings. Different shapes may have equal meanings too, so each test errs towards False.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Set

from ....model.problem import Problem
from ....model.semantics import ir
from ....model.semantics.names import bound_by, referent
from ....model.semantics.operators import Operator
from ....model.semantics.substitute import unfold
from ....model.structs import names_of
from ....model.values import show
from ...analysis.actions import entered_definition
from ...analysis.reachable import nodes_of

NARROWER_RELATIONS = {("<", r"\leq"), ("=", r"\leq"), (">", r"\geq"), ("=", r"\geq"), ("<", "#"), (">", "#")}
"""The first relation of each pair implies the second, for the same operands."""


class Shapes:
    """Numbers the shapes of one model's formulas. Numbers are comparable with those of the model `beside`.

    A call of a definition for which `is_helper` holds has the shape of its body, with the arguments substituted.
    """

    def __init__(
        self,
        problem: Problem,
        beside: Shapes | None = None,
        is_helper: Callable[[ir.Definition], bool] = lambda _definition: False,
    ) -> None:
        self._problem = problem
        self._is_helper = is_helper
        self._numbers: dict[object, int] = {} if beside is None else beside._numbers
        self._known: dict[ir.Node | ir.Definition, int] = {}
        self._recursing: set[ir.Definition] = set()
        self._implications: dict[tuple[ir.Argument, ir.Argument], bool] = {}

    def of(self, value: object) -> int:
        """Return the shape of a node, a definition, or any of their fields."""
        if not isinstance(value, ir.Node | ir.Definition):
            return self._number(value)
        if value not in self._known:
            body = self._unfolded(value)
            shape = self._number(value) if body is None else self.of(body)
            self._known[value] = shape
        return self._known[value]

    def _unfolded(self, call: object) -> ir.Expr | None:
        """Return the body of a helper's call, or None for any other value."""
        if not isinstance(call, ir.Call) or call.stands_for:
            return None
        helper = entered_definition(self._problem, call)
        if helper is None or helper.is_let_bound or not self._is_helper(helper):
            return None
        # A shape knows a local by its name alone. So a name that the helper binds would capture that of an argument.
        bound = {name.name for node in _nodes_in(helper.body) for name in bound_by(node)}
        passed = (referent(node) for node in nodes_of(self._problem, *call.args) if isinstance(node, ir.Node))
        if any(isinstance(name, ir.Local) and name.name in bound for name in passed):
            return None
        return unfold(call, helper)

    def _number(self, value: object) -> int:
        return self._numbers.setdefault(self._parts(value), len(self._numbers))

    def _parts(self, value: object) -> object:
        match value:
            case ir.Node():
                return type(value), *(self.of(getattr(value, name)) for name in names_of(value) if name != "span")
            case ir.Definition() | ir.Constant():
                return value.name, self._meaning(self._problem.resolve(value))
            case ir.Variable() | ir.Local():
                return type(value), value.name
            case tuple():
                return tuple(map(self.of, value))
            case Set():
                return frozenset(map(self.of, value))
            case Operator():
                return value
            case _:
                return repr(value)

    def _meaning(self, target: object) -> object:
        """Describe what a name stands for under the configuration."""
        if isinstance(target, ir.Constant):
            return target.name
        if not isinstance(target, ir.Definition):
            return show(target)
        head = (target.module, target.name, self.of(target.params))
        if target in self._recursing:
            return head
        if not target.is_recursive:
            return head, self.of(target.body)

        # A shape inside a recursion lacks the bodies that are open, so it must not be used outside.
        outside = self._known
        if not self._recursing:
            self._known = {}
        self._recursing.add(target)
        body = self.of(target.body)
        self._recursing.remove(target)
        self._known = outside
        return head, body

    def implies(self, stronger: ir.Argument, weaker: ir.Argument) -> bool:
        """Test whether a formula differs from another only by more conjuncts, fewer disjuncts or stricter bounds."""
        pair = (stronger, weaker)
        if pair not in self._implications:
            self._implications[pair] = self.of(stronger) == self.of(weaker) or self._is_narrower(stronger, weaker)
        return self._implications[pair]

    def _is_narrower(self, stronger: ir.Argument, weaker: ir.Argument) -> bool:
        if (body := self._unfolded(stronger)) is not None and self.implies(body, weaker):
            return True
        match stronger, weaker:
            case _, ir.Junction(is_and=True):
                return all(self.implies(stronger, conjunct) for conjunct in weaker.items)
            case ir.Junction(is_and=False), _:
                return all(self.implies(disjunct, weaker) for disjunct in stronger.items)
            case ir.Junction(), _ if any(self.implies(conjunct, weaker) for conjunct in stronger.items):
                return True
            case _, ir.Junction():
                return any(self.implies(stronger, disjunct) for disjunct in weaker.items)
            case ir.Quantifier(), ir.Quantifier():
                heads = [self.of((node.is_forall, node.bounds)) for node in (stronger, weaker)]
                return heads[0] == heads[1] and self.implies(stronger.body, weaker.body)
            case ir.If(), ir.If() if self.of(stronger.condition) == self.of(weaker.condition):
                return self.implies(stronger.then, weaker.then) and self.implies(stronger.otherwise, weaker.otherwise)
            case ir.Let(), _:
                return self.implies(stronger.body, weaker)
            case _, ir.Let():
                return self.implies(stronger, weaker.body)
            case ir.Call(), ir.Call():
                return self._is_narrower_call(stronger, weaker)
            case ir.Builtin(), ir.Builtin() if stronger.operator is weaker.operator:
                return self._is_narrower_operation(stronger, weaker)
            case ir.Builtin(), ir.Builtin() if (stronger.operator.name, weaker.operator.name) in NARROWER_RELATIONS:
                return self.of(stronger.args) == self.of(weaker.args)
            case _:
                return False

    def _is_narrower_call(self, stronger: ir.Call, weaker: ir.Call) -> bool:
        first = entered_definition(self._problem, stronger)
        second = entered_definition(self._problem, weaker)
        if first is None or second is None:
            return False
        has_same_bindings = self.of((first.params, stronger.args)) == self.of((second.params, weaker.args))
        return has_same_bindings and self.implies(first.body, second.body)

    def _is_narrower_operation(self, stronger: ir.Builtin, weaker: ir.Builtin) -> bool:
        match stronger.operator.name, stronger.args, weaker.args:
            case "=>", (premise, conclusion), (old_premise, old_conclusion):
                return self.implies(old_premise, premise) and self.implies(conclusion, old_conclusion)
            case "=", (formula, ir.Literal(value=True)), (old_formula, ir.Literal(value=True)):
                return self.implies(formula, old_formula)
            case _:
                return False


def _nodes_in(node: ir.Node) -> Iterator[ir.Node]:
    yield node
    for child in ir.children(node):
        yield from _nodes_in(child)

r"""Splits Next into branches, so that each step belongs to a named action and to no action that merely contains it.

The split follows disjunctions, `\E`, LET and calls, and stops at a definition that calls no action in those ways. In a
definition that does, and in Next itself, it also passes guards, IF and CASE. A disjunct without a call of an action
belongs to the definition in which it stands.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from ...model.problem import Problem
from ...model.properties import called_definition
from ...model.semantics import ir
from ...model.semantics.substitute import unfold
from ...model.structs import replace


class Branch(NamedTuple):
    """A copy of Next, `expr`, that allows only the steps of one call of `action`.

    `action` is None until the split has reached the definition that holds the branch. `aliases` names the definitions
    that are nothing but this call, as `Reset` is in `Reset == Set(0)`.
    """

    expr: ir.Expr
    action: ir.Definition | None = None
    aliases: tuple[str, ...] = ()

    @property
    def names(self) -> tuple[str, ...]:
        return () if self.action is None else (self.action.name, *self.aliases)


def split_next(problem: Problem, whole: Collection[str]) -> list[Branch]:
    """Return the branches of Next. The guards of the definitions named in `whole` are not passed."""
    root = problem.next
    assert root is not None
    if not isinstance(root, ir.Call):
        root = ir.Call(root.span, ir.Definition("Next", (), root.span, problem.module.name, root, ir.Level.ACTION))
    splitter = _Splitter(problem, whole, set(), set())
    first = branches = list(splitter.split(root, is_guarded=False))
    # A model with a single action would have a single event. Look for several actions behind the guards of that one.
    while len(names := {branch.names[:1] for branch in branches}) == 1 and not splitter.opened >= set(*names):
        splitter.opened.update(*names)
        branches = list(splitter.split(root, is_guarded=False))
    return branches if len({branch.names for branch in branches}) > 1 else first


@dataclass(slots=True)
class _Splitter:
    problem: Problem
    whole: Collection[str]
    opened: set[str]
    """The definitions whose guards are passed even if they call no action directly."""
    let_bound: set[ir.Definition]

    def split(self, expr: ir.Expr, *, is_guarded: bool) -> Iterator[Branch]:
        """Yield the branches of `expr`. With `is_guarded`, look for actions behind guards too."""
        match expr:
            case ir.Junction(is_and=False):
                for item in expr.items:
                    yield from self.split(item, is_guarded=is_guarded)
            case ir.Quantifier(is_forall=False) | ir.Let():
                self.let_bound.update(expr.definitions if isinstance(expr, ir.Let) else ())
                for one in self.split(expr.body, is_guarded=is_guarded):
                    yield one._replace(expr=replace(expr, body=one.expr))
            case ir.Literal(value=False):
                return
            case ir.Call() if self._is_action(expr):
                yield from self._call(expr)
            case _:
                found = list(self._behind_guards(expr)) if is_guarded else []
                yield from found if _actions(found) else [Branch(expr)]

    def _behind_guards(self, expr: ir.Expr) -> Iterator[Branch]:
        def parts(part: ir.Expr) -> list[Branch]:
            return list(self.split(part, is_guarded=True))

        false = ir.Literal(expr.span, False)
        match expr:
            case ir.Junction():
                # Of several conjuncts that call actions, the first one with the most actions names the steps.
                at, found = max(enumerate(map(parts, expr.items)), key=lambda pair: len(_actions(pair[1])))
                for one in found:
                    yield one._replace(expr=replace(expr, items=(*expr.items[:at], one.expr, *expr.items[at + 1 :])))
            case ir.If():
                for one in parts(expr.then):
                    yield one._replace(expr=replace(expr, then=one.expr, otherwise=false))
                for one in parts(expr.otherwise):
                    yield one._replace(expr=replace(expr, then=false, otherwise=one.expr))
            case ir.Case():
                refused = tuple((condition, false) for condition, _ in expr.arms)
                for at, (condition, body) in enumerate(expr.arms):
                    for one in parts(body):
                        arms = (*refused[:at], (condition, one.expr), *refused[at + 1 :])
                        yield one._replace(expr=ir.Case(expr.span, arms, None if expr.other is None else false))
                for one in [] if expr.other is None else parts(expr.other):
                    yield one._replace(expr=ir.Case(expr.span, refused, one.expr))
            case ir.ActionSubscript():
                for one in parts(expr.action):
                    yield one._replace(expr=replace(expr, action=one.expr) if expr.is_angle else one.expr)
            case _:
                return

    def _call(self, call: ir.Call) -> Iterator[Branch]:
        definition = called_definition(self.problem, call)
        if definition is None or definition.is_recursive:
            yield Branch(call)
            return
        is_open = definition.name not in self.whole
        # A call is inlined if it passes an action, and if a copy of its LET definition would lose the names in scope.
        passes_action = any(not isinstance(arg, ir.Expr) or self._is_action(arg) for arg in call.args)
        if passes_action or definition in self.let_bound:
            found = list(self.split(unfold(call, definition), is_guarded=is_open and passes_action))
            yield from found if _actions(found) else [Branch(call, definition)]
            return
        found = list(self.split(definition.body, is_guarded=False))
        if is_open and (_actions(found) or definition.name in self.opened):
            found = list(self.split(definition.body, is_guarded=True))
        if not _actions(found):
            yield Branch(call, definition)
            return
        for one in found:
            narrowed = replace(definition, body=one.expr)
            aliases = (*one.aliases, definition.name) if len(found) == 1 else one.aliases
            yield Branch(ir.Call(call.span, narrowed, call.args), one.action or narrowed, aliases)

    def _is_action(self, expr: ir.Expr) -> bool:
        return self.problem.levels.level_of(expr) >= ir.Level.ACTION


def _actions(branches: list[Branch]) -> set[str]:
    return {branch.action.name for branch in branches if branch.action is not None}

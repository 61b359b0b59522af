r"""Explains why an action is disabled in a state, or why it does not allow a given step.

The formula is split into actions at its `\/` and `\E`, as the search does. For example,
`\E p \in {a, b} : Send(p) \/ Stop(p)` gives four `Action`s. The module `guards` then finds the first FALSE conjunct (a
`Guard`) of each path through an action. The more conjuncts a path has passed, the closer it came, and the closest are
shown first.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from ...model.semantics import ir
from ...model.source import Span
from ...model.structs import replace
from ..analysis.actions import entered_definition, with_anonymous_operators
from ..results.check_result import UNNAMED_ACTION
from ..results.explanation import ActionStatus, Binding, Reason
from .evaluator import Evaluator, Scope
from .guards import Guard, Names, bound_values, closest_guard, false_guards, join_refusals
from .labels import TERMINATING, label_test
from .operands import binding
from .predicates import NOT_ALL_COMPARED, empty_choice, explain
from .quoting import formula_text, guard_keyword

MAX_GUARDS = 4
"""The most FALSE conjuncts that are shown for one action, one for each of its branches."""
GUARD_SIZE = 6
"""The number of formulas that are expanded below one guard."""


class Action(NamedTuple):
    r"""One action for one choice of its arguments. `expr` is its formula, which is evaluated in `scope`.

    `is_empty` marks a placeholder for the actions below an `\E` over an empty set. `expr` is then that quantifier.
    """

    name: str
    span: Span
    names: Names
    expr: ir.Expr
    scope: Scope
    is_empty: bool = False
    waits: str | None = None
    """For the action of a PlusCal label, the process that stands at this label."""
    arguments: Names = ()
    """Those of `names` that are parameters of the action's definition."""


def split(evaluator: Evaluator, expr: ir.Expr, scope: Scope) -> Iterator[Action]:
    """Yield the actions that `analysis.actions` names, once for each choice of their arguments."""
    return _split(evaluator, Action(UNNAMED_ACTION, expr.span, (), expr, scope))


def _split(evaluator: Evaluator, action: Action) -> Iterator[Action]:
    expr = action.expr
    scope = action.scope
    evaluator.spend()
    if isinstance(expr, ir.Junction) and not expr.is_and:
        for disjunct in expr.items:
            yield from _split(evaluator, action._replace(expr=disjunct))
    elif isinstance(expr, ir.Let):
        yield from _split(evaluator, action._replace(expr=expr.body, scope=scope.inside(expr)))
    elif isinstance(expr, ir.ActionSubscript):
        yield from _split_subscripted(evaluator, action, expr)
    elif isinstance(expr, ir.Call) and entered_definition(evaluator.problem, expr):
        yield from _split_call(evaluator, action, expr)
    elif isinstance(expr, ir.Quantifier) and not expr.is_forall:
        yield from _split_choice(evaluator, action, expr)
    else:
        yield action


def _split_subscripted(evaluator: Evaluator, action: Action, expr: ir.ActionSubscript) -> Iterator[Action]:
    """Split `<<A>>_v` into a `<<B>>_v` for each action B of A. Split `[A]_v` into those actions and `UNCHANGED v`."""
    for part in _split(evaluator, action._replace(expr=expr.action)):
        if expr.is_angle and not part.is_empty:
            yield part._replace(expr=evaluator.build(_with_action, expr, part.expr))
        else:
            yield part
    if not expr.is_angle:
        yield action._replace(expr=evaluator.build(ir.Unchanged, expr.subscript.span, expr.subscript))


def _split_call(evaluator: Evaluator, action: Action, call: ir.Call) -> Iterator[Action]:
    """Split the body of a definition. The action takes its name, unless a LET defines it."""
    entered = evaluator.enter(with_anonymous_operators(evaluator.problem, call), action.scope)
    if entered is None:
        yield action
        return

    definition = entered.definition
    names = tuple((local, entered.scope.values[local]) for local, _ in entered.arguments)
    if any(definition in let.definitions for let in action.scope.lets):
        named = action._replace(names=action.names + names)
    else:
        named = action._replace(name=definition.name, span=definition.span or call.span, names=names, arguments=names)
    yield from _split(evaluator, named._replace(expr=entered.body, scope=entered.scope))


def _split_choice(evaluator: Evaluator, action: Action, expr: ir.Quantifier) -> Iterator[Action]:
    instances = evaluator.instances(expr.bounds, action.scope)
    if instances is None:
        yield action
        return

    is_empty = True
    for inner in instances:
        is_empty = False
        names = action.names + bound_values(expr, inner)
        yield from _split(evaluator, action._replace(names=names, expr=expr.body, scope=inner))
    if is_empty:
        # One entry stands for all actions below the quantifier.
        if inner_names := ", ".join(dict.fromkeys(_action_names(expr.body))):
            action = action._replace(name=inner_names, span=expr.span)
        yield action._replace(is_empty=True)


def _with_action(subscripted: ir.ActionSubscript, action: ir.Expr) -> ir.Expr:
    return replace(subscripted, action=action)


def _action_names(expr: ir.Expr) -> Iterator[str]:
    if isinstance(expr, ir.Call):
        yield expr.target.name
    elif isinstance(expr, ir.Junction) and not expr.is_and:
        for disjunct in expr.items:
            yield from _action_names(disjunct)
    elif isinstance(expr, ir.Quantifier) and not expr.is_forall:
        yield from _action_names(expr.body)


def waiting(evaluator: Evaluator, actions: Sequence[Action]) -> list[Action]:
    """Drop the actions of PlusCal labels at which no process is, and name the process that is at each other label.

    Return the actions unchanged if no process is at a label.
    """
    relevant: list[Action] = []
    for action in actions:
        test = None if action.is_empty else label_test(evaluator.problem, action.expr)
        # This is None for an action that is no label's, and if the guard has no value.
        is_there = evaluator.truth(test.guard, action.scope) if test else None
        if test and is_there:
            process = evaluator.value(test.process, action.scope) if test.process else None
            who = "the algorithm" if process is None else f"process {binding('', process).text}"
            relevant.append(action._replace(waits=who))
        elif is_there is None and action.name != TERMINATING:
            relevant.append(action)
    return relevant if any(action.waits for action in relevant) else list(actions)


def statuses(evaluator: Evaluator, actions: Iterable[Action], most: int | None = None) -> Iterator[ActionStatus]:
    """Yield the status of each action, for each choice of arguments.

    With `most`, list only that many refused choices for each action: those that pass the most conjuncts.
    """
    # Group by the action, and then by its arguments. Each disjunct within an action is a branch of its own.
    groups: dict[tuple[str, Span], dict[object, list[Action]]] = {}
    for action in actions:
        arguments = tuple((local.name, value) for local, value in action.names)
        choices = groups.setdefault((action.name, action.span), {})
        choices.setdefault(arguments, []).append(action)
    for choices in groups.values():
        yield from _statuses_of_action(evaluator, choices.values(), most)


class Refused(NamedTuple):
    """An action with one choice of arguments, and the FALSE guards of all its branches."""

    action: Action
    guards: list[Guard]

    def progress(self) -> int:
        return max(guard.passed for guard in self.guards)


def _statuses_of_action(
    evaluator: Evaluator, choices: Iterable[list[Action]], most: int | None
) -> Iterator[ActionStatus]:
    possible: list[list[Action]] = []
    refused: list[Refused] = []
    for branches in choices:
        guards = join_refusals(_refusal(evaluator, branch) for branch in branches)
        if guards is None:
            possible.append(branches)
        else:
            refused.append(Refused(branches[0], guards))

    for branches in possible:
        action = branches[0]
        yield ActionStatus(action.name, action.span, _bindings(action.names), _is_enabled(evaluator, branches))

    shown = _closest_first(evaluator, refused)[:most] if most else refused
    for number, choice in enumerate(shown, 1):
        # The last entry that is shown says how many were left out.
        others = len(refused) - len(shown) if number == len(shown) else 0
        yield replace(refused_status(evaluator, choice), others=others)


def _closest_first(evaluator: Evaluator, choices: Sequence[Refused]) -> list[Refused]:
    """Sort the choices of one action by the conjuncts that they pass. The closest guard decides the first place."""
    ranked = sorted(choices, key=Refused.progress, reverse=True)
    if len(ranked) < 2:
        return ranked
    best = closest_guard(evaluator, [guard for choice in ranked for guard in choice.guards])
    ranked.sort(key=lambda choice: not any(guard.scope is best.scope for guard in choice.guards))
    if best.is_cut_short:
        ranked[0] = Refused(ranked[0].action, [best])
    return ranked


def closest_refusals(evaluator: Evaluator, actions: Iterable[Action]) -> list[Refused]:
    """Return the closest choice of each refused action, closest first."""
    groups: dict[tuple[str, Span], list[Refused]] = {}
    for action in actions:
        if guards := _refusal(evaluator, action):
            groups.setdefault((action.name, action.span), []).append(Refused(action, guards))
    closest = [_closest_first(evaluator, group)[0] for group in groups.values()]
    return sorted(closest, key=Refused.progress, reverse=True)


def refused_status(evaluator: Evaluator, refused: Refused) -> ActionStatus:
    action = refused.action
    reasons = _reasons(evaluator, refused.guards)
    return ActionStatus(action.name, action.span, _bindings(action.names), False, reasons, waits=action.waits)


def why_refused(evaluator: Evaluator, expr: ir.Expr, scope: Scope) -> tuple[Reason, ...]:
    """Return the conjuncts that refuse an action, or nothing if it is not known to be disabled."""
    guards = false_guards(evaluator, expr, scope) or []
    # A PlusCal process is at one label at most, so the tests for its other labels explain nothing.
    informative = [guard for guard in guards if not label_test(evaluator.problem, guard.expr)]
    return _reasons(evaluator, informative or guards[:1])


def _is_enabled(evaluator: Evaluator, branches: Sequence[Action]) -> bool | None:
    """Test whether some branch allows the step, or any step if the scope has no next state. None means unknown."""
    truths: list[bool | None] = []
    for branch in branches:
        formula = branch.expr if branch.scope.next else evaluator.build(ir.Enabled, branch.span, branch.expr)
        truths.append(evaluator.truth(formula, branch.scope))
    if any(truths):
        return True
    return None if None in truths else False


def _bindings(names: Names) -> tuple[Binding, ...]:
    return tuple(binding(local.name, value) for local, value in names)


def _reasons(evaluator: Evaluator, guards: Sequence[Guard]) -> tuple[Reason, ...]:
    """Explain the guards that come latest in their branches. A guard that failed repeatedly is explained once."""
    latest: dict[Span, list[Guard]] = {}
    for guard in sorted(guards, key=lambda guard: -guard.passed):
        latest.setdefault(guard.expr.span, []).append(guard)

    explained: list[Reason] = []
    for failures in list(latest.values())[:MAX_GUARDS]:
        guard = closest_guard(evaluator, failures)
        expr = guard.expr
        scope = guard.scope
        # A guard without a value reads a next value that is still unassigned. It can only have failed for lack of a
        # choice: it is `\E x \in S : …` or `x' \in S`, and S is empty.
        if isinstance(expr, ir.Quantifier) and evaluator.truth(expr, scope) is None:
            reasons = [empty_choice(evaluator, expr, scope)]
        elif evaluator.truth(expr, scope) is None:
            reasons = [Reason(expr.span, formula_text(expr), False, note="the set is empty")]
        else:
            reasons = explain(evaluator, expr, scope, False, GUARD_SIZE)
        if guard.is_cut_short:
            reasons = [Reason(expr.span, formula_text(expr), False, because=tuple(reasons), note=NOT_ALL_COMPARED)]

        used = evaluator.facts(expr, scope).free
        names = _bindings(tuple((local, value) for local, value in guard.names if local in used))
        for reason in reasons:
            text = reason.text if reason.holds else guard_keyword(reason.span) + reason.text
            explained.append(replace(reason, text=text, values=(*names, *reason.values)))
    return tuple(explained)


def _refusal(evaluator: Evaluator, action: Action) -> list[Guard] | None:
    """Return the first FALSE conjunct of each path through an action, or None if some path may succeed."""
    if action.is_empty:
        return [Guard(0, action.expr, action.scope, ())]
    return false_guards(evaluator, action.expr, action.scope)

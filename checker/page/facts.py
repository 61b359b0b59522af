"""Flattens a tree of reasons into facts: the comparisons that decide it, each with its context and its values."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from ...model.source import Span
from ..results.explanation import (
    IN_NEXT_STATE,
    ActionStatus,
    Binding,
    Reason,
)

STRING_OR_PATH = re.compile(r'"(?:[^"\\]|\\.)*"|(?P<path>[A-Za-z]\w*\'?(?:\["?\w+"?\]|\.\w+)*)')
"""Matches a string literal, or a path such as `log[i][1].term`."""
NAMED_INDEX = re.compile(r"\[(\w+)\]")
CALL = re.compile(r"\w+\(.*\)")
NAMED = re.compile(r"([\w!]+)(\(.*\))?")
"""Matches the use of a definition, with or without arguments."""
SHORT_ATOM = re.compile(r'"?\w{1,20}"?')
SHORT_VALUE = 24


@dataclass(frozen=True, slots=True)
class NamedValue:
    """An expression and its value, both as text. `since` is the number of the step that gave it this value."""

    name: str
    text: str
    since: str | None = None


@dataclass(frozen=True, slots=True)
class Fact:
    """A formula, its truth value, and the values that it reads."""

    formula: str
    holds: bool = False
    values: Sequence[NamedValue] = ()
    note: str | None = None
    context: str = ""
    """Where the formula is evaluated, such as "in state 4", or the action that it disables."""
    bindings: Sequence[NamedValue] = ()
    """The variables that the enclosing quantifiers and calls bind."""
    paths: Sequence[str] = ()
    """The parts of the state that the formula names, such as `log[s1]`. Summaries lead with their changes."""
    place: str = ""
    state: str = ""
    """The states that the formula reads, such as "in state 4", unless the context names them."""
    is_premise: bool = False
    """True if the formula only selects the one that matters, as the condition of an IF does."""

    @property
    def is_cause(self) -> bool:
        return not (self.holds or self.is_premise)


@dataclass(frozen=True, slots=True)
class FactScope:
    """The context of a formula in the tree of reasons."""

    context: str = ""
    bound: Mapping[str, Binding] = field(default_factory=dict)
    """All variables that were bound on the way from the root."""
    visible: Mapping[str, Binding] = field(default_factory=dict)
    """Those that the formula's text can refer to. Those of a caller are not among them."""
    paths: Sequence[str] = ()
    """The paths in the sets over which the enclosing quantifiers range."""
    state: int | None = None
    """The index of the state in which the formula is evaluated, unless the context names it."""
    is_premise: bool = False
    is_alternative: bool = False
    """True within one of several FALSE formulas, any of which would do."""


def guard_facts(action: ActionStatus, state: int | None) -> Iterator[Fact]:
    name = action.name if action.waits is None else f"{action.waits} waits at {action.name}"
    bound = {binding.name: binding for binding in action.bindings if not (action.waits and binding.name == "self")}
    for reason in action.reasons:
        visible = {} if reason.within else by_name(action.bindings)
        scope = FactScope(_nested(name, *reason.within), bound, visible, state=state, is_alternative=True)
        yield from facts_of([reason], scope)


def facts_of(reasons: Sequence[Reason], outer: FactScope) -> Iterator[Fact]:
    """Yield the leaves of a tree of reasons, and those inner formulas without which the leaves would mislead."""
    are_alternatives = sum(not (reason.holds or reason.is_premise) for reason in reasons) > 1
    for reason in reasons:
        scope = _entered(outer, reason, is_alternative=are_alternatives)
        if reason.note == IN_NEXT_STATE and scope.state is not None:
            yield from facts_of(reason.because, replace(scope, state=scope.state + 1))
            continue
        is_call = reason.bindings and CALL.fullmatch(reason.text)
        if reason.holds and (is_call or not any(part.holds for part in reason.because)):
            # A TRUE call, such as `IsLeader(p)`, says enough without its body, and so does a TRUE negation.
            yield _fact(reason, scope)
            continue

        # A FALSE `~P` has only a TRUE part. That alone would not show what is wrong, so the negation is a fact too.
        is_explained_below = any(part.holds == reason.holds for part in reason.because)
        # The bindings name the closest choice of an action's arguments, so its quantifier would add nothing.
        # A guard such as `votes \in Quorum` says more than the definition of its set.
        says_more = reason.note or (reason.values and scope.is_alternative and not NAMED.fullmatch(reason.text))
        if (says_more and not reason.is_action) or not is_explained_below:
            yield _fact(reason, scope)

        bindings = by_name(reason.bindings)
        paths = [*scope.paths, *_quantified_paths(reason, scope)]
        # A part that lies outside the text of its parent is the body of a called definition, with its own names.
        inherited = scope.visible if all(_contains(reason.span, part.span) for part in reason.because) else {}
        # Beside the name of an action, a name that hides one of its arguments would pass for that argument.
        hidden = _hidden(scope.bound, bindings) if outer.context else {}
        bound = {**hidden, **scope.bound, **bindings}
        inner = replace(scope, bound=bound, visible={**inherited, **bindings}, paths=paths)
        yield from facts_of(reason.because, inner)


def _hidden(outer: Mapping[str, Binding], inner: Mapping[str, Binding]) -> dict[str, Binding]:
    """Return the outer bindings whose names get other values, under names such as `outer p`."""
    hidden = [old for name, old in outer.items() if name in inner and inner[name].text != old.text]
    return by_name(Binding(f"outer {old.name}", old.value, old.text, old.since) for old in hidden)


def _entered(outer: FactScope, reason: Reason, *, is_alternative: bool) -> FactScope:
    """Return the scope of a formula. Among alternatives, the context names the action or the definition."""
    is_premise = outer.is_premise or reason.is_premise
    scope = replace(outer, is_premise=is_premise, is_alternative=outer.is_alternative or is_alternative)
    if reason.state is not None:
        return replace(scope, context=f"in state {reason.state + 1}", state=None)
    named = NAMED.fullmatch(reason.text)
    if not (named and reason.because and scope.is_alternative) or is_premise or scope.state is None:
        return scope
    if reason.is_action or reason.is_conjunct or (is_alternative and not scope.context):
        return replace(scope, context=_nested(scope.context, named[1]))
    return scope


def _nested(context: str, *calls: str) -> str:
    """Add called actions to a context, as in `Receive > HandleVote`. Of a long chain, keep both ends."""
    names = list(dict.fromkeys([*filter(None, context.split(" > ")), *calls]))
    return " > ".join([names[0], *names[1:][-2:]])


def _quantified_paths(reason: Reason, scope: FactScope) -> list[str]:
    if not reason.text.startswith(("\\A ", "\\E ")):
        return []
    bounds, _, _ = reason.text.partition(":")
    return paths_in(_fill_indices(bounds, scope.visible))


def _fact(reason: Reason, scope: FactScope) -> Fact:
    values: list[NamedValue] = []
    for operand in reason.values:
        value = _named_value(operand)
        # An operand that the formula does not spell out is a caller's argument, whose names mean something else.
        if operand.name in reason.text:
            value = replace(value, name=_fill_indices(operand.name, scope.visible))
        values.append(value)

    # If the note says where a wrong effect differs, the whole values would only bury that.
    if reason.note and reason.reads_next:
        values = [value for value in values if len(value.text) <= SHORT_VALUE]

    # In `log[k] = entry`, the bound `entry` is one side of the comparison, so it belongs with the values.
    words = reason.text.split()
    if len(words) == 3 and not reason.holds:
        values += [_named_value(scope.visible[word]) for word in words if word in scope.visible]

    return Fact(
        reason.text,
        reason.holds,
        values,
        note=reason.note,
        context=scope.context,
        bindings=[_named_value(binding) for binding in scope.bound.values()],
        paths=[*paths_in(_fill_indices(reason.text, scope.visible)), *scope.paths],
        place=reason.span.short_place,
        state=_state_text(reason, scope.state),
        is_premise=scope.is_premise,
    )


def _state_text(reason: Reason, state: int | None) -> str:
    if state is None:
        return ""
    return f"from state {state + 1} to {state + 2}" if reason.reads_next else f"in state {state + 1}"


def paths_in(formula: str) -> list[str]:
    """Return the paths that a formula names. An index may be a variable too, as in `log[leader]`."""
    paths = [path for path in STRING_OR_PATH.findall(formula) if path]
    return paths + NAMED_INDEX.findall(" ".join(paths))


def _fill_indices(formula: str, bindings: Mapping[str, Binding]) -> str:
    """Replace bound indices by their values, so that `log[i][k]` becomes `log[s1][2]`."""

    def fill_index(index: re.Match[str]) -> str:
        binding = bindings.get(index[1])
        return f"[{binding.text}]" if binding and SHORT_ATOM.fullmatch(binding.text) else index[0]

    def fill_path(token: re.Match[str]) -> str:
        return NAMED_INDEX.sub(fill_index, token[0]) if token["path"] else token[0]

    return STRING_OR_PATH.sub(fill_path, formula)


def _named_value(binding: Binding) -> NamedValue:
    since = None if binding.since is None else str(binding.since + 1)
    return NamedValue(binding.name, binding.text, since)


def by_name(bindings: Iterable[Binding]) -> dict[str, Binding]:
    return {binding.name: binding for binding in bindings}


def _contains(outer: Span, inner: Span) -> bool:
    start = inner.line, inner.column
    return outer.source is inner.source and (outer.line, outer.column) <= start <= (outer.end_line, outer.end_column)

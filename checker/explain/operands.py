"""Finds the values that a formula reads, and the part of a value that makes a relation FALSE."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

from ...model.semantics import ir
from ...model.semantics.names import free_names
from ...model.source import Span
from ...model.values import Value, expanded, is_function, is_member, is_sequence, is_set
from ...model.values.persistent_sets import written_out
from ..results.difference import Change, changes, nearest_element, step
from ..results.explanation import Binding
from .evaluator import Evaluator, Scope, attempt, elements_of, operands_of
from .quoting import source_text, truncated, value_text

MAX_VALUES = 8
"""The most values that are shown with one formula."""
MAX_LOOK_BACK = 200
"""The most states that are searched for the step that produced a value."""
MAX_DIFFERENCES = 4
SHORT = 80
"""The length up to which a constant, or a value within a note, is shown."""
NAMING = (ir.VariableRef, ir.FunctionApplication, ir.Call, ir.Prime, ir.SetFilter, ir.SetMap, ir.Choose)
"""The kinds of subexpression whose values are shown, besides the operands of the formula itself."""


def binding(name: str, value: Value, since: int | None = None) -> Binding:
    return Binding(name, value, attempt(lambda: value_text(value)) or "…", since)


def observed(evaluator: Evaluator, name: str, expr: ir.Expr, scope: Scope) -> Binding | None:
    """Evaluate an expression and find the state in which it took its value. Return None if the value is unknown."""
    value = evaluator.value(expr, scope)
    if value is None:
        return None
    return binding(name, value, _since(evaluator, expr, scope, lambda earlier: earlier == value))


def chosen(evaluator: Evaluator, bounds: Sequence[ir.Bound], scope: Scope) -> tuple[Binding, ...]:
    """Return the values that `scope` gives to a quantifier's variables."""

    def one(bound: ir.Bound, local: ir.Local) -> Binding:
        value = scope.values[local]
        since = None if bound.is_tuple else _since(evaluator, bound.set, scope, lambda old: is_member(value, old))
        return binding(local.name, value, since)

    return tuple(one(bound, local) for bound in bounds for local in bound.locals)


def _since(evaluator: Evaluator, expr: ir.Expr, scope: Scope, test: Callable[[Value], bool]) -> int | None:
    """Return the first state from which on the value of `expr` has passed `test`, unless that is the initial state."""
    facts = evaluator.facts(expr, scope)
    if facts.primed or not facts.reads:
        return None
    for index in range(len(scope.history) - 1, -1, -1)[:MAX_LOOK_BACK]:
        earlier = evaluator.value(expr, scope.earlier(index))
        if earlier is None or not attempt(lambda: test(earlier)):  # noqa: B023
            return index + 1
    return None


def values_read(
    evaluator: Evaluator, exprs: Sequence[ir.Expr], scope: Scope, place: Span | None = None
) -> tuple[Binding, ...]:
    """Return the values of `exprs`, and then of the variables, function entries and calls within them.

    Bound variables and parameters are left out, because they are shown where they are bound. An argument that
    comes from another module than the formula at `place` is marked, because its names may mean something else there.
    """
    found: dict[str, Binding] = {}
    for expr in (*exprs, *(part for one in exprs for part in named_parts(one))):
        name = source_text(expr.span)
        if place is not None and expr.span.source.name != place.source.name:
            name = f"the argument {name}"
        if len(found) == MAX_VALUES:
            break
        if name in found or isinstance(expr, ir.Literal | ir.LocalRef) or len(name) > SHORT:
            continue
        one = observed(evaluator, name, expr, scope)
        if one is None or one.text == source_text(expr.span):
            continue
        facts = evaluator.facts(expr, scope)
        # A value that does not depend on the state is shown only if it is short, and not written out in the formula.
        if facts.reads or (len(one.text) <= SHORT and (facts.free or not isinstance(expr, ir.SetEnumeration))):
            found[name] = one
    return tuple(found.values())


def named_parts(node: ir.Node) -> Iterator[ir.Expr]:
    """Yield the outermost subexpressions that name a value. For `log[i].term`, that is only the whole path."""
    if isinstance(node, NAMING):
        yield node
    if isinstance(node, ir.VariableRef | ir.FunctionApplication | ir.Prime | ir.Enabled):
        return
    for child in ir.children(node):
        for part in named_parts(child):
            if not isinstance(node, ir.Let) or set(node.definitions).isdisjoint(free_names(part)):
                yield part


# --- relations --------------------------------------------------------------------------------------------------------


def broken_part(evaluator: Evaluator, expr: ir.Expr, scope: Scope) -> str | None:
    r"""Describe the part of a value that makes `=`, `\in` or `\subseteq` FALSE, if the operands do not show it."""
    operands = operands_of(expr, "=", r"\in", r"\subseteq")
    left = None if operands is None else evaluator.value(operands[0], scope)
    if operands is None or left is None:
        return None
    name = source_text(operands[0].span)
    if not isinstance(operands[0], NAMING) and not isinstance(operands[0], ir.LocalRef):
        name = f"({name})"
    if operands_of(expr, r"\in"):
        return attempt(lambda: _outside(evaluator, name, left, operands[1], scope, is_whole=True))
    if operands_of(expr, r"\subseteq"):
        return attempt(lambda: _stray_element(evaluator, name, left, operands[1], scope))
    right = evaluator.value(operands[1], scope)
    return None if right is None else attempt(lambda: _differences(name, left, right))


def _brief(value: Value) -> str:
    return truncated(value_text(value), 2 * SHORT)


def _differences(name: str, left: Value, right: Value) -> str | None:
    found = list(changes(name, left, right))
    if not found or (found[0].path == name and not found[0].is_element):
        return None
    more = len(found) - MAX_DIFFERENCES
    return "; ".join(map(_difference, found[:MAX_DIFFERENCES])) + (f"; and {more} more" if more > 0 else "")


def _difference(change: Change) -> str:
    if change.before is None:
        return f"{change.path} lacks {_brief(change.after)}" if change.is_element else f"{change.path} is missing"
    if change.after is None:
        return f"{change.path} {'has the extra element' if change.is_element else 'is extra:'} {_brief(change.before)}"
    return f"{change.path} is {_brief(change.before)}, not {_brief(change.after)}"


def _excludes(evaluator: Evaluator, elements: ir.Expr, scope: Scope, value: Value) -> bool:
    allowed = evaluator.value(elements, scope)
    return allowed is not None and attempt(lambda: is_member(value, allowed)) is False


def _stray_element(evaluator: Evaluator, name: str, value: Value, elements: ir.Expr, scope: Scope) -> str | None:
    for element in elements_of(value) or ():
        if _excludes(evaluator, elements, scope, element):
            found = f"{name} contains {_brief(element)}, which is not in {source_text(elements.span)}"
            detail = _outside(evaluator, "e", element, elements, scope, is_whole=True)
            return found if detail is None else f"{found}; for this element e, {detail}"
    return None


def _outside(
    evaluator: Evaluator, name: str, value: Value, elements: ir.Expr, scope: Scope, *, is_whole: bool = False
) -> str | None:
    """Describe the innermost part of `value` that keeps it out of a set. With `is_whole`, say only what is new."""
    value = written_out(expanded(value))
    form, inner = evaluator.unfold(elements, scope)
    for key, part, allowed in _components(value, form):
        if _excludes(evaluator, allowed, inner, part):
            return _outside(evaluator, name + step(key), part, allowed, inner)
    if (subset := operands_of(form, "SUBSET")) and is_set(value):
        return _stray_element(evaluator, name, value, subset[0], inner)
    if is_function(value):
        domain = evaluator.elements(sets[0], inner) if (sets := operands_of(form, "FunctionSet")) else None
        if sets and domain is not None and frozenset(domain) != value[0].as_set:
            return f"DOMAIN {name} is {_brief(value[0].as_set)}, not {source_text(sets[0].span)}"
        # In a union of record sets, such as the kinds of messages, compare with the one that the value is most like.
        alike = [one for one in _alternatives(evaluator, form, inner) if _has_fields(one[0], value)]
        if alike and not isinstance(form, ir.RecordSet):
            best = min(alike, key=lambda one: _count_wrong_parts(evaluator, value, *one))
            return _outside(evaluator, name, value, *best, is_whole=is_whole)
    if not is_whole:
        return f"{name} is {_brief(value)}, which is not in {source_text(elements.span)}"
    candidates = written_out(evaluator.value(elements, scope))
    near = nearest_element(value, candidates) if is_function(value) and type(candidates) is frozenset else None
    differences = None if near is None else _differences(name, value, near)
    return differences and f"compared with the nearest element, {differences}"


def _components(value: Value, form: ir.Expr) -> Iterator[tuple[Value, Value, ir.Expr]]:
    """Yield the key, the value and the required set of each entry of a function that should be in the set `form`."""
    if not is_function(value):
        return
    entries = dict(zip(value[0].keys_in_order, value[1:], strict=True))
    if (sets := operands_of(form, "FunctionSet")) or (is_sequence(value) and (sets := operands_of(form, "Seq"))):
        yield from ((key, part, sets[-1]) for key, part in entries.items())
    elif isinstance(form, ir.RecordSet):
        yield from ((key, entries[key], allowed) for key, allowed in form.fields if key in entries)
    elif isinstance(form, ir.Times):
        yield from ((key, entries[key], allowed) for key, allowed in enumerate(form.factors, 1) if key in entries)


def _alternatives(evaluator: Evaluator, form: ir.Expr, scope: Scope) -> Iterator[tuple[ir.Expr, Scope]]:
    """Yield the operands of a union."""
    operands = operands_of(form, r"\cup")
    if operands is None:
        yield form, scope
    for operand in operands or ():
        yield from _alternatives(evaluator, *evaluator.unfold(operand, scope))


def _has_fields(form: ir.Expr, value: Value) -> bool:
    return isinstance(form, ir.RecordSet) and {name for name, _ in form.fields} == value[0].as_set


def _count_wrong_parts(evaluator: Evaluator, value: Value, form: ir.Expr, scope: Scope) -> int:
    return sum(_excludes(evaluator, allowed, scope, part) for _, part, allowed in _components(value, form))

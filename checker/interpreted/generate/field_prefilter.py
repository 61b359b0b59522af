"""Which elements a loop may leave out, because a test of a field is certain to fail: `{m \\in messages : m.term = t}`.

Where the sets and sequences of a state have their elements by the values of their fields (`values.groups`), such a loop
looks at few of them.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from ....model.semantics import ir
from ....model.semantics.operators import LANGUAGE_OPERATORS
from ....model.structs import replace
from ...codegen.bindings import Context, Deferred, Evaluated, is_lazy
from .expressions import Emitter
from .membership import loop_domain

NEGATIONS = {"#": "=", r"\notin": r"\in", r"\geq": "<", r"\leq": ">", ">": r"\leq", "<": r"\geq"}
"""Relations, each with the one that holds where it does not, if a test can have that."""


class _Condition(NamedTuple):
    """`item.field relation value`: where that is FALSE, the item does not matter."""

    item: ir.Expr
    field: str
    relation: str
    value: ir.Argument


def filter_tests(emitter: Emitter, node: ir.SetFilter, context: Context) -> str:
    """Python text of the first conjuncts of a filter that compare a field of the element.

    Each is the field, a value, and the relation between them: see `values.groups`.
    """
    return _filter_tests(emitter, node, _conditions(node.predicate, is_negated=False), context)


def refusal_tests(emitter: Emitter, node: ir.SetFilter, context: Context) -> str:
    """The same of its negation, for a filter that leaves out what has a certain value: `{e \\in log : e.id # id}`."""
    conditions = _conditions(node.predicate, is_negated=True)
    return _filter_tests(emitter, node, [one for one in conditions if one.relation == "="], context)


def _filter_tests(emitter: Emitter, node: ir.SetFilter, conditions: Sequence[_Condition], context: Context) -> str:
    return "()" if node.bound.is_tuple else _tests(emitter, conditions, node.bound.locals[0], None, context)


def quantifier_domain(emitter: Emitter, node: ir.Quantifier, context: Context) -> str:
    """Python text of an iterable of what a quantifier with one variable has to look at, in any order.

    The variable is an element, or the index of an entry: `\\A k \\in 1..Len(log) : log[k].term # t`.
    """
    local = node.bounds[0].locals[0]
    conditions = _conditions(node.body, is_negated=node.is_forall)
    tests = _tests(emitter, conditions, local, None, context)
    domain = loop_domain(emitter, node.bounds[0].set, context, tests, may_stop=True)
    sequence = _sequence(emitter, conditions[0].item, local, context) if conditions else None
    if sequence is None:
        return domain
    return f"places({sequence}, {domain}, {_tests(emitter, conditions, local, sequence, context)})"


def chosen_from(emitter: Emitter, bound: ir.Bound, body: ir.Expr, context: Context) -> ir.Bound:
    """Narrow the set of an `\\E` of an action by its leading conjuncts that compare a field: `o.id = id`.

    The conjuncts keep their order, because one may guard the evaluation of the next.
    """
    if bound.is_tuple or len(bound.locals) != 1 or emitter.is_lazy_set(bound.set, context):
        return bound
    local, narrowed = bound.locals[0], bound.set
    guards: list[ir.Expr] = []
    tests: list[ir.Expr] = []
    source = narrowed
    for conjunct, is_negated in _conjuncts(body, False):
        if is_negated or not isinstance(conjunct, ir.Builtin) or conjunct.operator.name not in ("=", r"\in"):
            break
        facts = emitter.analysis.facts(conjunct)
        if facts.primed or facts.impure or emitter.reads_unassigned([conjunct], context):
            break
        if local not in facts.free:
            guards.append(conjunct)
            continue
        test = _field_test(conjunct, local)
        if test is None:
            break
        if guards:
            source, guards, tests = _guarded(narrowed, guards), [], []
        tests.append(test)
        narrowed = ir.SetFilter(bound.set.span, replace(bound, set=source), ir.Junction(body.span, True, tuple(tests)))
    emitter.program.verify(narrowed, context.env)
    return replace(bound, set=narrowed)


def _field_test(conjunct: ir.Builtin, local: ir.Local) -> ir.Expr | None:
    """Return a relation with the field of `local` on its left; None if it compares no such field."""
    match conjunct.args:
        case [value, ir.FunctionApplication(function=ir.LocalRef(local=item), arg=ir.Literal()) as field] if (
            item is local and conjunct.operator.name == "="
        ):
            return replace(conjunct, args=(field, value))
        case [ir.FunctionApplication(function=ir.LocalRef(local=item), arg=ir.Literal()), _] if item is local:
            return conjunct
        case _:
            return None


def _guarded(elements: ir.Expr, guards: Sequence[ir.Expr]) -> ir.Expr:
    """Build `IF elements # {} /\\ guards THEN elements ELSE {}`: a loop over an empty set evaluates no guard."""
    span = elements.span
    named = ir.Definition("elements", (), span, "", elements)
    value, empty = ir.Call(span, named), ir.SetEnumeration(span, ())
    condition = ir.Junction(span, True, (ir.Builtin(span, LANGUAGE_OPERATORS["#"], (value, empty)), *guards))
    return ir.Let(span, (named,), ir.If(span, condition, value, empty))


def _conditions(node: ir.Expr, *, is_negated: bool) -> list[_Condition]:
    """The first conjuncts of an expression, or of its negation, as far as they compare fields."""
    found: list[_Condition] = []
    for conjunct, is_negation in _conjuncts(node, is_negated):
        if not isinstance(conjunct, ir.Builtin):
            break
        name = conjunct.operator.name
        relation = NEGATIONS.get(name) if is_negation else name
        if relation is None or relation not in NEGATIONS.values():
            break
        match conjunct.args:
            case [ir.FunctionApplication(function=item, arg=ir.Literal(value=str(field))), value]:
                found.append(_Condition(item, field, relation, value))
            case _:
                break
    return found


def _conjuncts(node: ir.Argument, is_negated: bool) -> Iterator[tuple[ir.Argument, bool]]:
    """The conjuncts of an expression, or of its negation; each with whether it is its negation that counts."""
    if isinstance(node, ir.Junction) and node.is_and is not is_negated:
        for item in node.items:
            yield from _conjuncts(item, is_negated)
    elif isinstance(node, ir.Builtin) and node.operator.name == r"\lnot":
        yield from _conjuncts(node.args[0], not is_negated)
    elif isinstance(node, ir.Builtin) and node.operator.name == "=>" and is_negated:
        yield from _conjuncts(node.args[0], False)
        yield from _conjuncts(node.args[1], True)
    else:
        yield node, is_negated


def _tests(
    emitter: Emitter, conditions: Sequence[_Condition], local: ir.Local, sequence: str | None, context: Context
) -> str:
    """Python text of the first conditions on the elements that a variable stands for, or on entries of a sequence."""
    found: list[str] = []
    for item, field, relation, value in conditions:
        is_element = isinstance(item, ir.LocalRef) and item.local is local
        if not (is_element if sequence is None else _sequence(emitter, item, local, context) == sequence):
            break
        wanted = _existing(emitter, value, context) or _wanted(emitter, value, local, context)
        if wanted is None:
            break
        found.append(f"({field!r}, {wanted}, {relation!r}), ")
    return f"({''.join(found)})"


def _sequence(emitter: Emitter, item: ir.Expr, local: ir.Local, context: Context) -> str | None:
    """Python text of the function of which an item is the entry at a variable."""
    match item:
        case ir.FunctionApplication(arg=ir.LocalRef(local=index)) if index is local:
            return _existing(emitter, item.function, context)
    return None


def _existing(emitter: Emitter, node: ir.Argument, context: Context) -> str | None:
    """Python text of a value that needs no evaluation."""
    if isinstance(node, (ir.Lambda, ir.OperatorRef)):
        return None
    constant = emitter.program.constant_value(node)
    if constant is not None:
        return emitter.program.embed(constant).text
    if isinstance(node, ir.VariableRef) and not context.primed and not emitter.is_init:
        return emitter.variable(node.variable.index, primed=False).text
    if isinstance(node, ir.FunctionApplication):
        function, argument = (_existing(emitter, part, context) for part in (node.function, node.arg))
        return None if function is None or argument is None else f"entry({function}, {argument})"
    binding = context.env.get(node.local) if isinstance(node, ir.LocalRef) else None
    if isinstance(binding, Evaluated):
        return binding.value.text
    found = emitter.writer.find((binding, context.primed) if isinstance(binding, Deferred) else binding)
    if found is not None and not is_lazy(found):
        return found
    return _existing(emitter, binding.expr, binding.context) if isinstance(binding, Deferred) else None


def _wanted(emitter: Emitter, node: ir.Argument, local: ir.Local, context: Context) -> str | None:
    """Python text of a value to be evaluated if it is of use: what the loop does once, if it comes to it."""
    if isinstance(node, (ir.Lambda, ir.OperatorRef)):
        return None
    facts = emitter.analysis.facts(node)
    if facts.impure or facts.primed or local in facts.free or emitter.reads_unassigned([node], context):
        return None
    return emitter.thunk(node, context)

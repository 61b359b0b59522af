"""Translates the state and step predicates of temporal properties, which are evaluated on the recorded graph.

Each atom of a property is split into parts, as in the interpreter, and each part becomes a function. A part that cannot
be compiled, or that needs a host callback, is left to the interpreter.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ....model.semantics import ir
from ....model.structs import Struct
from ...analysis.conjuncts import leaves
from ...codegen.tree import Expr, Name, call, join, prim, printed
from ...interpreted.program import Values
from ...liveness.formula import Atom, Kind
from ..notation import NotEncodable
from ..optimise.effects import callback_uses
from .cpp import NULLPTR
from .predicates import emit_general_test, emit_test, state_parameters
from .unit_base import UnitBase
from .writer import Writer, parameter_list

SHARED_FROM = 3
"""A part that is needed with this many sets of values is compiled once, and takes the values as arguments."""
NUMBER = Name("number", "u32")
"""The parameter that tells a function of the tables under which index it was called."""

Key = tuple[object, ...]


def key_of(expr: ir.Expr, values: Values, *, on_steps: bool) -> Key:
    """Return the key under which the driver finds the compiled function of a part."""
    is_unchanged = isinstance(expr, ir.Unchanged)
    return (id(expr.expr if is_unchanged else expr), is_unchanged, on_steps, tuple(values.items()))


class _Question(Struct):
    """A part of an atom, with the values of its bound variables."""

    key: Key
    part: ir.Expr
    values: Values
    title: str


def emit_questions(unit: UnitBase, atoms: Iterable[Atom]) -> dict[Key, int]:
    """Write the functions and the tables `state_tests` and `step_tests`. Return the index of each part in its table."""
    tables: dict[bool, list[Name]] = {False: [], True: []}
    numbers: dict[Key, int] = {}
    for on_steps, questions in _by_part(unit, atoms):
        with unit.attempt(NotEncodable):
            names = _emit(unit, questions, len(tables[on_steps]), on_steps=on_steps)
            numbers.update({question.key: number for number, question in enumerate(questions, len(tables[on_steps]))})
            tables[on_steps] += names
    for on_steps, name in ((False, "state_tests"), (True, "step_tests")):
        states = printed(parameter_list(state_parameters(is_action=on_steps)))
        functions = printed(join(", ", [*tables[on_steps], NULLPTR]))
        unit.define(f"static bool (*const {name}[])({states}, u32) = {{{functions}}};")
    return numbers


def _by_part(unit: UnitBase, atoms: Iterable[Atom]) -> Iterator[tuple[bool, list[_Question]]]:
    """Group the questions that differ only in their values. Yield each group, after True if it is about steps."""
    found: dict[Key, dict[Key, _Question]] = {}
    for atom in atoms:
        for part, on_steps in _leaves(unit, atom):
            key = key_of(part, atom.values, on_steps=on_steps)
            group = found.setdefault((on_steps, *key[:-1], *atom.values), {})
            if key not in group and (group or not any(callback_uses(unit.program, [part]))):
                group[key] = _Question(key, part, atom.values, f"atom{atom.number}")
    for (on_steps, *_), group in found.items():
        if group:
            yield bool(on_steps), list(group.values())


def _emit(unit: UnitBase, questions: list[_Question], start: int, *, on_steps: bool) -> list[Name]:
    """Return the table entries from index `start` on: a function each, or one that finds the values by its index."""
    first, states = questions[0], state_parameters(is_action=on_steps)

    def entry(test: Expr) -> Name:
        name, writer = unit.function_name(first.title), Writer()
        with writer.func(name, "bool", [*states, NUMBER], maybe_unused=[NUMBER]):
            writer.return_(test)
        unit.add_function(writer)
        return name

    if len(questions) < SHARED_FROM:
        tests = [emit_test(unit, one.part, one.title, is_action=on_steps, values=one.values) for one in questions]
        return [entry(call(test, *states)) for test in tests]
    shared = emit_general_test(unit, first.part, first.title, is_action=on_steps, names=list(first.values))
    index = prim("{} - {}", NUMBER, start)
    values = [unit.one_of([one.values[name] for one in questions], index) for name in first.values]
    return [entry(prim("{}({}, {})", shared, join(", ", states), join(", ", values)))] * len(questions)


def _leaves(unit: UnitBase, atom: Atom) -> Iterator[tuple[ir.Expr, bool]]:
    """Yield the parts of an atom, each with True if it is about a step."""
    on_steps = atom.kind is not Kind.STATE
    expr = ir.Unchanged(atom.expr.span, atom.expr) if atom.kind is Kind.CHANGE else atom.expr
    yield from ((leaf, on_steps) for leaf in leaves(unit.program, expr, on_steps=on_steps))

"""The predicates of temporal properties: what is asked about the behaviour graph once the search is over.

Each is taken apart as in `interpreted.behaviours`; its parts become functions of a state or of a step. A part that is
declined, or has an operator without C++, has none and is left to the interpreter.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from ....model.semantics import ir
from ....model.structs import Struct
from ...analysis.conjuncts import leaves
from ...interpreted.program import Values
from ...liveness.formula import Atom, Kind
from ..notation import NotEncodable
from ..optimise.effects import foreign_places
from .predicates import STATE, STEP, emit_general_test, emit_test
from .writer import Writer

if TYPE_CHECKING:
    from .unit import Unit

SHARED_FROM = 3
"""A part that is asked about with so many sets of values is compiled once, and takes them as arguments."""

Key = tuple[object, ...]


def key_of(expr: ir.Expr, values: Values, *, on_steps: bool) -> Key:
    """The same for a part when it is emitted and when it is asked about."""
    is_unchanged = isinstance(expr, ir.Unchanged)
    return (id(expr.expr if is_unchanged else expr), is_unchanged, on_steps, tuple(values.items()))


class _Question(Struct):
    """A part of an atom, with the values of the names that are bound in it."""

    key: Key
    part: ir.Expr
    values: Values
    title: str


def emit_questions(unit: Unit, atoms: Iterable[Atom]) -> dict[Key, int]:
    """Writes the functions, in tables by number; the number of each part, of its table."""
    tables: dict[bool, list[str]] = {False: [], True: []}
    numbers: dict[Key, int] = {}
    for on_steps, questions in _by_part(unit, atoms):
        with unit.attempt(NotEncodable):
            names = _emit(unit, questions, len(tables[on_steps]), on_steps=on_steps)
            numbers.update({question.key: number for number, question in enumerate(questions, len(tables[on_steps]))})
            tables[on_steps] += names
    for on_steps, name in ((False, "state_tests"), (True, "step_tests")):
        functions = ", ".join([*tables[on_steps], "nullptr"])
        unit.define(f"static bool (*const {name}[])({STEP if on_steps else STATE}, u32) = {{{functions}}};")
    return numbers


def _by_part(unit: Unit, atoms: Iterable[Atom]) -> Iterator[tuple[bool, list[_Question]]]:
    """What is asked of steps or of states: in each list the same part with other values."""
    found: dict[Key, dict[Key, _Question]] = {}
    for atom in atoms:
        for part, on_steps in _leaves(unit, atom):
            key = key_of(part, atom.values, on_steps=on_steps)
            asked = found.setdefault((on_steps, *key[:-1], *atom.values), {})
            if key not in asked and (asked or not any(foreign_places(unit.program, [part]))):
                asked[key] = _Question(key, part, atom.values, f"atom{atom.number}")
    for (on_steps, *_), asked in found.items():
        if asked:
            yield bool(on_steps), list(asked.values())


def _emit(unit: Unit, questions: list[_Question], start: int, *, on_steps: bool) -> list[str]:
    """The functions that answer the questions numbered from `start`: one each, or one that looks the values up."""
    first, states = questions[0], "s, t" if on_steps else "s"

    def entry(call: str) -> str:
        name, writer = unit.fresh(first.title), Writer()
        header = f"static bool {name}({STEP if on_steps else STATE}, [[maybe_unused]] u32 number)"
        with writer.function(header, end="}"):
            writer.write(f"return {call};")
        unit.add_function(writer)
        return name

    if len(questions) < SHARED_FROM:
        tests = [emit_test(unit, one.part, one.title, is_action=on_steps, values=one.values) for one in questions]
        return [entry(f"{test}({states})") for test in tests]
    shared = emit_general_test(unit, first.part, first.title, is_action=on_steps, names=list(first.values))
    values = [unit.one_of([one.values[name] for one in questions], f"number - {start}") for name in first.values]
    return [entry(f"{shared}({states}, {', '.join(values)})")] * len(questions)


def _leaves(unit: Unit, atom: Atom) -> Iterator[tuple[ir.Expr, bool]]:
    """The parts of an atom, and whether they are of steps."""
    on_steps = atom.kind is not Kind.STATE
    expr = ir.Unchanged(atom.expr.span, atom.expr) if atom.kind is Kind.CHANGE else atom.expr
    yield from ((leaf, on_steps) for leaf in leaves(unit.program, expr, on_steps=on_steps))

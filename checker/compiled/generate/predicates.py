"""Invariants, constraints and action properties, evaluated as seldom as possible.

Each is split into its conjuncts, as in `interpreted.predicates`. Components of states are interned, so a conjunct is a
function of the addresses of the few variables it reads: what it was for a combination of them is remembered.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import TYPE_CHECKING

from ....model.problem import NamedExpr
from ....model.semantics import ir
from ...codegen.bindings import Context
from ...interpreted.predicates import MAX_KEY, MIN_SIZE, conjuncts
from ...interpreted.program import NO_VALUES, Values
from .cpp import Cpp, atom
from .emitter import Emitter
from .printer import lines_of
from .refinement import emit_mapped_test, mapping_of
from .writer import Writer

if TYPE_CHECKING:
    from .unit import Unit

STATE, STEP = "const V* s", "const V* s, const V* t"
CALLED = re.compile(r"([A-Za-z_]\w*)\(")
CHEAP = frozenset(
    {"if", "for", "code_of", "i64", "u64", "bool", "equal", "place_in_range_or_fault", "count_of", "has_bit"}
    | {"code_or_none", "__builtin_ctzll", "UNLIKELY", "LIKELY"}
)
"""What is called, on codes alone, by tests that take no longer than looking them up."""
CHEAP_LINES = 12
LAST_BIT = 63
"""Of `unchanged_words` in `runtime/search.hpp`."""
HOLDS = "return true;"


def emit_predicates(unit: Unit, name: str, predicates: Sequence[NamedExpr], *, is_action: bool = False) -> None:
    """The function of that name: the index of the first predicate that is FALSE and not to be skipped, or -1."""
    arguments = "s, t" if is_action else "s"
    calls: list[tuple[str, int]] = []
    known: dict[ir.Expr, tuple[str, int]] = {}
    for index, predicate in enumerate(predicates):
        for part in conjuncts(unit.program, predicate.expr):
            if part in known:  # it holds, unless the predicate that had it first is skipped
                call, first = known[part]
                calls.append((f"!skipped[{first}] || {call}", index))
                continue
            call = _conjunct(unit, part, predicate.name, arguments)
            if call is None:
                continue
            calls.append((call if is_action else _unless_unchanged(unit, part, call), index))
            if not (unit.counts_all or unit.program.analysis.facts(part).impure):
                known[part] = calls[-1]
    emitter = Emitter(unit)
    header = f"static int {name}({STEP if is_action else STATE}, const u8* skipped)"
    with emitter.writer.function(header, end="}"):
        emitter.writer.write("(void)s, (void)skipped;")
        if is_action:
            emitter.writer.write("(void)t;")
        for call, index in calls:
            emitter.writer.write(f"if (!skipped[{index}] && !({call})) return {index};")
        emitter.writer.write("return -1;")
    unit.add_function(emitter.writer)


def _unless_unchanged(unit: Unit, conjunct: ir.Expr, call: str) -> str:
    """What a conjunct was in the state before it is still where no component that it reads has changed."""
    facts = unit.program.analysis.facts(conjunct)
    if unit.counts_all or facts.impure or not facts.reads:
        return call
    mask = sum({1 << min(word, LAST_BIT) for word in unit.words(facts.reads)})
    return f"(~unchanged_words & {mask:#x}u) == 0 || {call}"


def _conjunct(unit: Unit, conjunct: ir.Expr, title: str, arguments: str) -> str | None:
    """The text of a call that tells whether a conjunct holds; None where it does in any state that there is."""
    is_action = "t" in arguments
    # [A]_v holds where A does; A alone reads few variables where v is often all of them.
    square = conjunct if isinstance(conjunct, ir.ActionSubscript) and not conjunct.is_angle else None
    mapping = None if square is None else mapping_of(unit, square)
    if mapping is not None:
        square = None  # the mapping also tells whether v is unchanged
    remembered = conjunct if square is None else square.action
    reads = _key(unit, remembered)
    if reads is None and mapping is None:
        return f"{emit_test(unit, conjunct, title, is_action=is_action)}({arguments})"
    known, test = _test(unit, remembered, title, is_action=is_action)
    if square is None and lines_of(test.finished().body) == [HOLDS]:
        return None
    unit.add_function(test)
    if square is None and mapping is None and _is_cheap(test):
        return f"{known}({arguments})"
    if mapping is not None:
        known = emit_mapped_test(unit, mapping, known)
    call = f"{known}({arguments})"
    if reads is not None:
        words = unit.words(reads)
        call = f"holds({unit.memo()}, {unit.table('u32', map(str, [len(words), *words]))}, {known}, {arguments})"
    if square is None:
        return call
    same = ir.Unchanged(square.subscript.span, square.subscript)
    return f"({call} || {emit_test(unit, same, title, is_action=True)}({arguments}))"


def _is_cheap(test: Writer) -> bool:
    """Whether to evaluate a test takes no longer than to look it up."""
    texts = lines_of(test.statements)[1:]
    loops = [line for line in texts if line.lstrip().startswith("for ")]
    called = {name for text in texts for name in CALLED.findall(text)}
    return len(texts) <= CHEAP_LINES and called <= CHEAP and all(line.startswith("    for ") for line in loops)


def emit_test(unit: Unit, node: ir.Expr, title: str, *, is_action: bool, values: Values = NO_VALUES) -> str:
    """The name of a function that evaluates a conjunct, in which bound variables have the given values."""
    name, test = _test(unit, node, title, is_action=is_action, values=values)
    unit.add_function(test)
    return name


def emit_general_test(unit: Unit, node: ir.Expr, title: str, *, is_action: bool, names: Sequence[ir.Local]) -> str:
    """The name of a function that evaluates a conjunct, and takes the values of these bound variables last."""
    unit.program.verify(node, names)
    emitter = Emitter(unit, current="s", following="t" if is_action else None)
    name = unit.fresh(f"holds_{title}")
    bound = {local: unit.fresh(local.name) for local in names}
    context = Context({local: atom(Cpp(text, None, True)) for local, text in bound.items()})
    parameters = ", ".join([STEP if is_action else STATE, *(f"V {text}" for text in bound.values())])
    with emitter.writer.function(f"static bool {name}({parameters})", end="}"):
        emitter.guard(node, context, "return false;")
        emitter.writer.write(HOLDS)
    unit.add_function(emitter.writer)
    return name


def _test(unit: Unit, node: ir.Expr, title: str, *, is_action: bool, values: Values = NO_VALUES) -> tuple[str, Writer]:
    """A function that evaluates a conjunct, and its name."""
    unit.program.verify(node, values)
    emitter = Emitter(unit, current="s", following="t" if is_action else None)
    name = unit.fresh(f"holds_{title}")
    facts = unit.program.analysis.facts(node)
    # A part that depends on less than the whole is cached, unless all of it is arithmetic on codes.
    emitter.recalls = not unit.counts_all and any(unit.layout(index) is None for index in facts.reads)
    emitter.recalling = None if is_action else frozenset(f"s[{word}]" for word in unit.words(facts.reads))
    with emitter.writer.function(f"static bool {name}({STEP if is_action else STATE})", end="}"):
        emitter.guard(node, unit.context(values), "return false;")
        emitter.writer.write(HOLDS)
    return name, emitter.writer


def _key(unit: Unit, conjunct: ir.Expr) -> list[int] | None:
    """The variables that a conjunct reads; None where its value is not worth remembering."""
    facts = unit.program.analysis.facts(conjunct)
    reads = sorted(facts.reads)
    if unit.counts_all or facts.impure or not reads or len(reads) > MAX_KEY or facts.size < MIN_SIZE:
        return None
    if len(reads) == unit.program.variable_count:
        return None  # a state, or a step, is looked at once
    return reads

"""Action properties `[A]_v` that are cached by the values of a refinement mapping.

The specification that is refined sees a step only through the state functions in `v`. Many steps look the same there,
so `A`, which tries all actions of that specification, is evaluated once for all of them.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from ....model.semantics import ir
from ....model.structs import Struct
from ...analysis.conjuncts import innermost
from ...codegen.bindings import Context
from ...interpreted.program import Program
from ..optimise.layouts import Layout
from .bits import words_of
from .emitter import Emitter
from .memo import has_loop, is_known
from .packed import component
from .writer import Writer

if TYPE_CHECKING:
    from .unit import Unit

MOST_MAPPED = 16
"""Words of a mapped state, as in `runtime/recall.hpp`."""


class RefinementMapping(Struct):
    """All that an action reads of a state: state functions, and the variables that it reads outside of them."""

    functions: list[ir.Expr]
    variables: set[int]


def mapping_of(unit: Unit, square: ir.ActionSubscript) -> RefinementMapping | None:
    """The mapping through which `[A]_v` sees states; None if caching by it is wrong or gains nothing."""
    program, facts = unit.program, unit.program.analysis.facts(square)
    if unit.counts_all or facts.impure or facts.free:
        return None
    functions = list(_state_functions(program, square.subscript))
    if not functions or not is_known(unit, square) or not has_loop(program, square.action):
        return None
    mapping = _read_by(program, square, functions)
    hides_variables = mapping.variables < facts.reads
    size = len(mapping.functions) + len(unit.words(mapping.variables))
    return mapping if hides_variables and size <= MOST_MAPPED else None


def _state_functions(program: Program, subscript: ir.Expr) -> Iterator[ir.Expr]:
    """The elements of a nested tuple that are computed from variables."""
    body = innermost(program, subscript)
    facts = program.analysis.facts(body)
    if isinstance(body, ir.Tuple):
        for element in body.elements:
            yield from _state_functions(program, element)
    elif facts.reads and not (facts.free or facts.primed or isinstance(body, ir.VariableRef)):
        yield body


def _read_by(program: Program, action: ir.Expr, functions: list[ir.Expr]) -> RefinementMapping:
    mapping = RefinementMapping([], set())
    known = set(map(id, functions))
    seen: set[int] = set()
    stack: list[ir.Node] = [action]
    while stack:
        node = stack.pop()
        if id(node) in seen:
            continue
        seen.add(id(node))
        if isinstance(node, ir.VariableRef):
            mapping.variables.add(node.variable.index)
        elif isinstance(node, ir.Expr) and id(node) in known:
            mapping.functions.append(node)
        else:
            stack += ir.children(node)
            if isinstance(node, (ir.Call, ir.OperatorRef)) and isinstance(node.target, (ir.Definition, ir.Constant)):
                target = program.resolve(node.target)
                stack += [target.body] if isinstance(target, ir.Definition) else []
    return mapping


def emit_mapped_test(unit: Unit, mapping: RefinementMapping, test: str) -> str:
    """The name of a function that is `test`, a function of a step, cached by the mapping."""
    emitter, mapped = Emitter(unit, current="s"), unit.fresh("mapping")
    emitter.recalls = True
    with emitter.writer.function(f"static void {mapped}(const V* s, V* key)", end="}"):
        words = [f"s[{word}]" for word in unit.words(mapping.variables)]
        for function in mapping.functions:
            cpp = emitter.keep(emitter.value(function, Context({})))
            kind = cpp.kind
            words.append(component(kind, cpp.text) if isinstance(kind, Layout) and words_of(kind) == 1 else cpp.boxed)
        for index, word in enumerate(words):
            emitter.writer.write(f"key[{index}] = {word};")
    unit.add_function(emitter.writer)
    writer, name = Writer(), unit.fresh("holds_mapped")
    with writer.function(f"static bool {name}(const V* s, const V* t)", end="}"):
        writer.write(f"return holds_mapped({unit.memo()}, {len(words)}, {mapped}, {test}, s, t);")
    unit.add_function(writer)
    return name

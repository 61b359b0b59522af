"""Finds the operators that keep an expression from being evaluated again later with the same result."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from ...model.semantics import ir
from ...model.semantics.operators import Operator
from ..operators import Effect, Row, Trait, native_of, row_of
from .problem import AnalysedProblem
from .reachable import nodes_of, searched

CONSTANT_REGISTERS: Final = frozenset({"config", "revision", "spec"})
"""The arguments of TLCGet whose answers do not change during a run."""


def unrepeatable_uses(program: AnalysedProblem, exprs: Iterable[ir.Node]) -> Iterator[str]:
    """Describe each use of an operator that `Registers.muted` cannot make safe to repeat, with its place.

    Output does not count, and neither does a query whose answer is only output, as in `TLCSet(1, TLCGet(1) + 1)`.
    Nor does a file or a setting that the search cannot change.
    """
    seen: set[tuple[int, bool]] = set()
    stack = [(expr, False) for expr in exprs]
    while stack:
        node, is_output = stack.pop()
        if (id(node), is_output) in seen or not program.analysis.facts(node).impure:
            continue
        seen.add((id(node), is_output))
        target = _target(program, node)
        outputs: tuple[ir.Node, ...] = ()
        if isinstance(target, Operator | ir.Definition) and (row := _row_with_effect(target)):
            if Trait.OUTPUT in row.traits:
                args = tuple(ir.children(node))
                outputs = args if row.kind == "bool" else args[:-1]
            elif not (is_output and Trait.QUERY in row.traits) and not _reads_input(program, node, row):
                yield f"{target.name} ({node.span.place})"
        elif isinstance(target, ir.Definition):
            stack.append((target.body, is_output))
        stack += [(child, is_output or any(child is one for one in outputs)) for child in ir.children(node)]


def changing_uses(program: AnalysedProblem, exprs: Iterable[ir.Node]) -> Iterator[tuple[object, Row]]:
    """Yield the node and the row of each operator in `exprs` that prints, stores, writes, runs or draws something."""
    for node in nodes_of(program, *exprs):
        row = _row_with_effect(_target(program, node))
        if row is not None and not row.traits & (Trait.QUERY | Trait.READS_FILE):
            yield node, row


def _reads_input(program: AnalysedProblem, node: ir.Node, row: Row) -> bool:
    """Test whether an operator reads a file, a Java property or a setting that stays the same during a search."""
    key = _literal_key(node) if Trait.QUERY in row.traits else None
    if key in CONSTANT_REGISTERS:
        return True
    evaluated = (*searched(program.problem), *(one.expr for one in program.problem.postconditions))
    writes = (use for use in changing_uses(program, evaluated) if use[1].effect is Effect.FULL)
    if Trait.READS_FILE in row.traits:
        return all(Trait.OUTPUT in writer.traits for _, writer in writes)  # these change only registers
    return str(key).startswith("-D") and all(_literal_key(write) not in (key, None) for write, _ in writes)


def _literal_key(node: object) -> object:
    """Return the first argument of a built-in operator if it is a literal, or else None."""
    first = node.args[0] if isinstance(node, ir.Builtin) and node.args else None
    return first.value if isinstance(first, ir.Literal) else None


def _target(program: AnalysedProblem, node: object) -> object:
    if isinstance(node, ir.Call | ir.OperatorRef) and not isinstance(node.target, ir.Local):
        return program.resolve(node.target)
    return node.operator if isinstance(node, ir.Builtin) else None


def _row_with_effect(target: object) -> Row | None:
    if not isinstance(target, Operator | ir.Definition):
        return None
    row = row_of(target) if isinstance(target, Operator) else native_of(target)
    return row if row is not None and row.effect else None

"""Finds the operators that keep an expression from being evaluated again later with the same result."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ...model.semantics import ir
from ...model.semantics.operators import Operator
from ..operators import Trait, effect_of, native_of, row_of
from .problem import AnalysedProblem


def unrepeatable_uses(program: AnalysedProblem, exprs: Iterable[ir.Node]) -> Iterator[str]:
    """Describe each use of an operator that `Registers.muted` cannot make safe to repeat, with its place.

    Output does not count, and neither does a query whose answer is only output, as in `TLCSet(1, TLCGet(1) + 1)`.
    """
    seen: set[tuple[int, bool]] = set()
    stack = [(expr, False) for expr in exprs]
    while stack:
        node, is_output = stack.pop()
        if (id(node), is_output) in seen or not program.analysis.facts(node).impure:
            continue
        seen.add((id(node), is_output))
        target = node.operator if isinstance(node, ir.Builtin) else None
        if isinstance(node, ir.Call | ir.OperatorRef) and not isinstance(node.target, ir.Local):
            target = program.resolve(node.target)
        outputs: tuple[ir.Node, ...] = ()
        if isinstance(target, Operator | ir.Definition) and effect_of(target):
            row = row_of(target) if isinstance(target, Operator) else native_of(target)
            assert row is not None
            if Trait.OUTPUT in row.traits:
                args = tuple(ir.children(node))
                outputs = args if row.kind == "bool" else args[:-1]
            elif not (is_output and Trait.QUERY in row.traits):
                yield f"{target.name} ({node.span.place})"
        elif isinstance(target, ir.Definition):
            stack.append((target.body, is_output))
        stack += [(child, is_output or any(child is one for one in outputs)) for child in ir.children(node)]

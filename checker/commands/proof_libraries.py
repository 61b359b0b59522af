"""Stubs for the libraries of the TLA+ proof system, which TLC lacks, and the removal of proofs from a module.

TLC does not evaluate proofs or theorems, but it parses them, and fails on a name that is not defined.
"""

from __future__ import annotations

from collections.abc import Iterator

from ...model.semantics.operators import EXPORTS, FALLBACK, Operator
from ...model.source import Source
from ...model.syntax import tree
from ...model.syntax.lexer import Lexer
from ...model.syntax.parser import parse_module

PROOF_LIBRARIES = ("TLAPS", "FiniteSetTheorems", "SequenceTheorems", "NaturalsInduction", "WellFoundedInduction")
BOUNDARIES = ("BEGIN_MODULE", "END_MODULE", "SEPARATOR")
"""The tokens that end a proof."""
STATEMENTS = ("USE", "HIDE")
"""The keywords of top-level statements that only select facts for proofs. Such statements are removed with proofs."""


def stand_in(library: str) -> str:
    """Return the text of a stub module that replaces a TLAPS library.

    The stub has no theorems, and defines the name of each back-end prover as TRUE.
    """
    extended = [name for name in EXPORTS[library] if name != library]
    lines = [f"---- MODULE {library} ----", "\\* A stand-in: what proofs are made of has no meaning for TLC."]
    if extended:
        lines.append(f"EXTENDS {', '.join(extended)}")
    lines += [f"{_declared(row)} == TRUE" for row in FALLBACK[library]]
    return "\n".join([*lines, "====", ""])


def _declared(row: Operator) -> str:
    if not row.arity:
        return row.name
    names = [f"a{i}({', '.join('_' * arity)})" if arity else f"a{i}" for i, arity in enumerate(row.arities, 1)]
    return f"{row.name}({', '.join(names)})"


def without_proofs(source: Source) -> str:
    """Return the text of a module with its proofs blanked out. Comments and all other text keep their positions."""
    lexer = Lexer(source)
    lexer.module()
    lines = list(source.lines)
    units = list(_units(parse_module(source)))
    begins = {(unit.span.line, unit.span.column) for unit in units}
    after = {(unit.span.end_line, unit.span.end_column) for unit in units if isinstance(unit, tree.Theorem)}
    is_proof = False
    for token in lexer.tokens:
        span = token.span
        if (span.line, span.column) in begins or token.type in BOUNDARIES:
            is_proof = False
        is_proof = is_proof or token.type in STATEMENTS
        if is_proof:
            line = lines[span.line - 1]
            blank = " " * (span.end_column - span.column + 1)
            lines[span.line - 1] = line[: span.column - 1] + blank + line[span.end_column :]
        is_proof = is_proof or (span.end_line, span.end_column) in after
    return "\n".join(line.rstrip() for line in lines)


def _units(module: tree.Module) -> Iterator[tree.Unit]:
    """Yield the top-level statements (definitions, theorems and so on) of a module and of its nested modules."""
    for unit in module.units:
        yield unit
        if isinstance(unit, tree.Module):
            yield from _units(unit)

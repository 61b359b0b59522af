"""The context in which an expression is translated."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from ....model.diagnostics import UnsupportedError
from ....model.semantics import ir
from ....model.semantics.names import Name
from ....model.source import Span
from .terms import TRUE, Term, and_, implies
from .values import Value

State = Mapping[ir.Variable, Value]


@dataclass(frozen=True)
class Argument:
    """An operator's argument, with the names in scope at the call. It is translated at each use, as TLA+ requires."""

    node: ir.Argument
    names: Mapping[Name, Value | Argument | Hook]


@dataclass(frozen=True)
class Hook:
    """A recursive definition or one of its parameters, within its body. `translate` gives the value of a use."""

    state: State
    """The state of the outer call. The name means nothing in another one."""
    translate: Callable[[ir.Expr, Context], Value]
    is_function: bool = False


@dataclass(frozen=True)
class Requirement:
    """A formula that must be valid for the expression at `span` to have a value. `failure` says what could go wrong."""

    formula: Term
    span: Span
    failure: str


@dataclass(frozen=True)
class Context:
    state: State = field(default_factory=dict)
    successor: State = field(default_factory=dict)
    """The primed variables that have a value so far."""
    names: Mapping[Name, Value | Argument | Hook] = field(default_factory=dict)
    path: Term = TRUE
    """The condition under which evaluation gets here, from left to right."""
    requirements: list[Requirement] | None = None
    """The list that collects the requirements, or None if they are not needed."""

    def binding(self, names: Mapping[Any, Value | Argument | Hook]) -> Context:
        return replace(self, names={**self.names, **names})

    def assuming(self, *conditions: Term) -> Context:
        return replace(self, path=and_(self.path, *conditions))

    def require(self, condition: Term, span: Span, failure: str) -> None:
        if self.requirements is not None and condition is not TRUE:
            formula = implies(self.path, condition)
            if formula is not TRUE:
                self.requirements.append(Requirement(formula, span, failure))


def unsupported(construct: str, span: Span) -> UnsupportedError:
    return UnsupportedError(f"{construct} is not supported in a proof for any size", span)

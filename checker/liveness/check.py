"""Finds the behaviours that violate temporal properties. An engine calls this after its search."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

from ...model.diagnostics import SpecError
from ...model.structs import Struct
from .branches import Branch
from .plan import Obligation

if TYPE_CHECKING:
    from .lasso import Lasso


class LivenessViolation(Struct, eq=True):
    """A temporal property and a behaviour that violates it."""

    obligation: Obligation
    lasso: Lasso

    @property
    def name(self) -> str:
        return self.obligation.name


def violations(
    obligations: Sequence[Obligation], find: Callable[[Branch], Lasso | None]
) -> Iterator[LivenessViolation]:
    """Yield the violated properties in order, each name once. Raises SpecError if an evaluation fails.

    `find` returns a behaviour that satisfies a branch, or None.
    """
    found: set[str] = set()
    for obligation in obligations:
        if obligation.name in found:
            continue
        try:
            lasso = next(filter(None, map(find, obligation.violations)), None)
        except SpecError as error:
            raise error.located(obligation.span) from None
        if lasso is not None:
            found.add(obligation.name)
            yield LivenessViolation(obligation, lasso)

"""The record of a server's step, from which the tracer makes an event."""

from __future__ import annotations

from dataclasses import dataclass

from ..common.reads import ReadStep
from .messages import Transaction


@dataclass(frozen=True, slots=True)
class Step:
    """An action of the specification with the arguments that apply to it.

    These are the epoch and its leader, the last place reached, and the transactions added after place `first`.
    """

    action: str
    epoch: int = 0
    leader: str = ""
    last: int = 0
    transactions: tuple[Transaction, ...] = ()
    first: int = 0
    read: ReadStep | None = None

"""Recognises a *paper core*: the class in `impl/PROTOCOL/paper.py`, or a user's copy of it.

It has only the algorithm of the protocol's paper. A copy has no base class in common with the original, so the class
names its protocol in the attribute `PAPER_CORE_OF`.
"""

from __future__ import annotations

MARKER = "PAPER_CORE_OF"


def is_paper_core(core: object) -> bool:
    """Return True for a paper core's class or instance, or for a factory that has the same attribute."""
    return hasattr(core, MARKER)

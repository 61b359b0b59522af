"""`comitia.verify`, and the classes that describe a system."""

from __future__ import annotations

import os
from pathlib import Path

from ...model.values.order import isolated
from ..engine.interface import Limits
from .hosts import Context
from .system import Byzantine, Spec, System
from .verification import Verification, Verified

__all__ = ["Byzantine", "Context", "Spec", "System", "verify"]


def verify(
    target: System | str,
    *,
    replay: str | os.PathLike[str] | None = None,
    max_states: int | None = None,
    max_depth: int | None = None,
) -> Verified:
    """Search all states of a system, as `comitia verify` does. With `replay`, take the steps in that file instead.

    The result is truthy only for a pass. Raise SpecError if the target is unknown, or its code cannot be searched.
    """
    if not isinstance(target, System | str):
        raise TypeError(f"the target must be a comitia.System or the name of one, not {target!r}")
    for name, limit in (("max_states", max_states), ("max_depth", max_depth)):
        if limit is not None and (type(limit) is not int or limit < 1 or replay is not None):
            raise ValueError(f"{name} must be a positive integer, and cannot be used with replay")
    with isolated():
        verification = Verification(target)
        verification.run(Limits(max_states, max_depth), None if replay is None else Path(replay))
        return verification.plain()

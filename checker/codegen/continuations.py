"""The rest of an action, written once where several arms of a disjunction, IF or CASE lead to it."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from .walk import Walk

CURRENT_COMPONENT = re.compile(r"s\[\d+\]")
SHARED_WEIGHT = 60
"""Nodes of a continuation times further arms from which it becomes a function of its own."""
TINY_WEIGHT = 12
"""Nodes of a continuation that is always written out, such as `pc' = …`. Arms that share none compile in parallel."""
ASSIGNED = "N"
"""What the names of next values that an action gives begin with; others are components of the current state."""

Assigned = Mapping[int, str]
"""The text of each next value so far, by variable."""


class Continuation(NamedTuple):
    """What to do once a formula holds; `weight` is its size in nodes."""

    emit: Callable[[], None]
    weight: int


def share(walk: Walk, then: Continuation, arms: int, emit: Callable[[Continuation], None]) -> None:
    """Write several arms that continue with `then`, which becomes a function where writing it out is too long."""
    if then.weight <= TINY_WEIGHT or then.weight * (arms - 1) <= SHARED_WEIGHT:
        emit(then)
        return
    names: dict[tuple[tuple[int, str], ...], str] = {}

    def jump() -> None:
        name = names.setdefault(tuple(sorted(walk.assigned.items())), walk.emitter.fresh("k"))
        _call(walk, name, walk.assigned)

    with walk.emitter.writer.capture() as lines, walk.path():
        emit(Continuation(jump, 1))
    alike: dict[object, dict[str, Assigned]] = {}
    for assigned, name in names.items():
        variables = tuple((index, None if _is_value(text) else text) for index, text in assigned)
        alike.setdefault(variables, {})[name] = dict(assigned)
    for functions in alike.values():
        _write_functions(walk, functions, then)
    walk.emitter.writer.replay(lines)


def _write_functions(walk: Walk, functions: Mapping[str, Assigned], then: Continuation) -> None:
    """Write the functions of arms that have determined the same variables.

    One arm may change a variable that another leaves unchanged. They still share one copy of `then`: otherwise n such
    conditions in a row would make 2^n copies.
    """
    (name, first), *others = functions.items()
    differing = [index for index in first if any(other[index] != first[index] for _, other in others)]
    joined = {**first, **{index: walk.emitter.fresh(f"{ASSIGNED}{index}") for index in differing}}
    common = walk.emitter.fresh("k") if others else name
    with _function(walk, common, joined):
        then.emit()
    if others:
        for name, assigned in functions.items():
            with _function(walk, name, assigned):
                _call(walk, common, joined)


@contextmanager
def _function(walk: Walk, name: str, assigned: Assigned) -> Iterator[None]:
    with walk.path():
        walk.emitter.following = dict(assigned)
        with walk.function(name, [assigned[index] for index in _parameters(assigned)]):
            yield


def _call(walk: Walk, name: str, assigned: Assigned) -> None:
    walk.call(f"{name}({', '.join(map(walk.argument, _parameters(assigned)))})")


def _parameters(assigned: Assigned) -> list[int]:
    """The variables whose next values have names of their own."""
    return sorted(index for index, text in assigned.items() if text.startswith(ASSIGNED))


def _is_value(text: str) -> bool:
    """Whether a text can be passed as an argument. Within a composition, evaluating one may be an error."""
    return text.startswith(ASSIGNED) or CURRENT_COMPONENT.fullmatch(text) is not None

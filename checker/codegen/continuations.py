"""Writes the rest of an action only once where several arms of a disjunction, IF or CASE lead to it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

from .bindings import is_current_word
from .paths import Continuation, PathWriter
from .tree import Expr, Name, NextValue, call

SHARED_WEIGHT = 60
"""A continuation becomes a function if its extra copies would have more IR nodes than this."""
TINY_WEIGHT = 12
"""A continuation up to this size, such as `pc' = …`, is always copied. Arms that share nothing compile in parallel."""

Assigned = Mapping[int, Expr]
"""The next values that a path has assigned, by variable."""


def share(walk: PathWriter, then: Continuation, arms: int, emit: Callable[[Continuation], None]) -> None:
    """Write several arms that continue with `then`. Make `then` a function if copies of it would be too long."""
    is_short = then.weight <= TINY_WEIGHT or then.weight * (arms - 1) <= SHARED_WEIGHT
    if is_short or not walk.emitter.optimisations.shared_continuations:
        emit(then)
        return
    names: dict[tuple[tuple[int, Expr], ...], Name] = {}

    def jump() -> None:
        name = names.setdefault(tuple(sorted(walk.assigned.items())), walk.function_name("k"))
        _call(walk, name, walk.assigned)

    with walk.emitter.writer.capture() as statements, walk.path():
        emit(Continuation(jump, 1))
    groups: dict[object, dict[Name, Assigned]] = {}
    for assigned, name in names.items():
        variables = tuple((index, None if _is_passable(value) else value) for index, value in assigned)
        groups.setdefault(variables, {})[name] = dict(assigned)
    for functions in groups.values():
        _write_functions(walk, functions, then)
    walk.emitter.writer.replay(statements)


def _write_functions(walk: PathWriter, functions: Mapping[Name, Assigned], then: Continuation) -> None:
    """Write the continuation functions of arms that have assigned the same variables.

    One arm may change a variable that another leaves unchanged. They still share one copy of `then`: otherwise n such
    conditions in a row would make 2^n copies.
    """
    (name, first), *others = functions.items()
    differing = [index for index in first if any(other[index] != first[index] for _, other in others)]
    joined = {**first, **{index: walk.fresh_next_value(index) for index in differing}}
    common = walk.function_name("k") if others else name
    with _function(walk, common, joined):
        then.emit()
    if others:
        for name, assigned in functions.items():
            with _function(walk, name, assigned):
                _call(walk, common, joined)


@contextmanager
def _function(walk: PathWriter, name: Name, assigned: Assigned) -> Iterator[None]:
    with walk.path():
        walk.emitter.next_state = dict(assigned)
        with walk.function(name, list(_parameters(assigned).values())):
            yield


def _call(walk: PathWriter, name: Name, assigned: Assigned) -> None:
    walk.call(call(name, *map(walk.argument, _parameters(assigned))))


def _parameters(assigned: Assigned) -> dict[int, NextValue]:
    """Return the next values that have their own names, in the order of the variables."""
    return {index: value for index, value in sorted(assigned.items()) if isinstance(value, NextValue)}


def _is_passable(value: Expr) -> bool:
    """Test whether a next value can be an argument. In a composition, reading an unassigned variable is an error."""
    return isinstance(value, NextValue) or is_current_word(value)

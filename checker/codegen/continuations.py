"""Avoids duplicating the code that follows a disjunction, IF or CASE in an action.

That code, the continuation, can become one function that every branch calls. `(x' = 1 \\/ x' = 2) /\\ Rest` becomes:

    def k(N0): the code of Rest
    N0 = 1; k(N0)
    N0 = 2; k(N0)

N0 is a `NextValue`: the local that holds x'. The code of Rest depends on which variables have a value already, so
branches that assign different variables need different functions.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING

from .bindings import is_current_word
from .paths import Continuation
from .tree import Expr, Name, NextValue, call

if TYPE_CHECKING:
    from .walk import Walk

SHARED_WEIGHT = 60
"""The code after a disjunction becomes a function if copying it to each branch would add more IR nodes than this."""
TINY_WEIGHT = 12
"""The code after a disjunction is always copied into each branch if it has at most this many IR nodes.

A single assignment such as `pc' = …` is that small. Copying keeps the branches independent of each other, so they can
be compiled in parallel.
"""

Assigned = Mapping[int, Expr]
"""The code for each next-state value that one branch of an action has assigned, by the index of the variable."""


def share(walk: Walk, then: Continuation, arms: int, emit: Callable[[Continuation], None]) -> None:
    """Write the branches of a disjunction, IF or CASE, each followed by the rest of the action, `then`.

    `emit` writes the branches, and `arms` is their number. If a copy of `then` in each branch would be too long, `then`
    becomes a function that the branches call.
    """
    is_short = then.weight <= TINY_WEIGHT or then.weight * (arms - 1) <= SHARED_WEIGHT
    if is_short or not walk.emitter.optimisations.shared_continuations:
        emit(then)
        return

    # The functions must be declared before the branches, but only writing the branches shows which are needed: one for
    # each way in which the variables are assigned at a branch's end. So capture the branches, and add them last.
    names: dict[tuple[tuple[int, Expr], ...], Name] = {}

    def jump() -> None:
        assignments = tuple(sorted(walk.assigned.items()))
        name = names.setdefault(assignments, walk.function_name("k"))
        _call(walk, name, walk.assigned)

    with walk.emitter.writer.capture() as statements, walk.path():
        emit(Continuation(jump, 1))

    # Branches can share a function if they differ only in values that can be passed as arguments.
    groups: dict[object, dict[Name, Assigned]] = {}
    for assigned, name in names.items():
        indices = tuple(index for index, _ in assigned)
        fixed_values = tuple((index, value) for index, value in assigned if not _is_passable(value))
        functions = groups.setdefault((indices, fixed_values), {})
        functions[name] = dict(assigned)
    for functions in groups.values():
        _write_functions(walk, functions, then)
    walk.emitter.writer.replay(statements)


def _write_functions(walk: Walk, functions: Mapping[Name, Assigned], then: Continuation) -> None:
    """Write the rest of an action, `then`, as one function for all branches that assign the same state variables.

    UNCHANGED counts as an assignment, so a branch with `x' = 1` and one with `UNCHANGED x` share the function.
    Otherwise n such disjunctions in a row would make 2^n copies of `then`.

    `functions` maps each name that the branches have called to their assignments. A value in which they differ becomes
    a parameter of the common function.
    """
    (name, first), *others = functions.items()
    joined = dict(first)
    for index, value in first.items():
        if any(other[index] != value for _, other in others):
            joined[index] = walk.fresh_next_value(index)

    common = walk.function_name("k") if others else name
    with _open_function(walk, common, joined):
        then.emit()
    if others:  # each branch has already called its own name, which now only forwards to the common function
        for name, assigned in functions.items():
            with _open_function(walk, name, assigned):
                _call(walk, common, joined)


@contextmanager
def _open_function(walk: Walk, name: Name, assigned: Assigned) -> Iterator[None]:
    with walk.path():
        walk.emitter.next_state = dict(assigned)
        with walk.open_function(name, list(_parameters(assigned).values())):
            yield


def _call(walk: Walk, name: Name, assigned: Assigned) -> None:
    arguments = [walk.argument(index) for index in _parameters(assigned)]
    walk.call(call(name, *arguments))


def _parameters(assigned: Assigned) -> dict[int, NextValue]:
    """Return the next-state values that must be passed to the function for the rest of the action, by variable index.

    These are the values that the generated code holds in locals. The value of an UNCHANGED state variable is not
    passed, because the function reads it from the current state.
    """
    return {index: value for index, value in sorted(assigned.items()) if isinstance(value, NextValue)}


def _is_passable(value: Expr) -> bool:
    """Test whether the code for a next-state value can be passed as a function argument, which evaluates it early.

    The code must be unable to fail, so it must be a local of the generated code or a read of the current state. Other
    code can fail: inside an action composition, it may read a state variable that has no value yet.
    """
    return isinstance(value, NextValue) or is_current_word(value)

"""The result that the Python API returns. It holds only plain Python values, so it stays valid after later checks."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ..model.structs import Struct
from ..model.values import Bool, LazyFunction, LazySet, ModelValue, Value, ordered
from .result import CheckResult, Verdict


class TraceStep(Struct, eq=True):
    """One state of a counterexample, with the action that led to it and that action's arguments.

    `action` is None for the initial state.
    """

    action: str | None
    arguments: dict[str, Any]
    state: dict[str, Any]


class Result(Struct, eq=True):
    """The outcome of `check` or `simulate`. docs/python.md describes the fields."""

    verdict: str
    violated: str | None
    generated: int
    distinct: int
    depth: int
    seconds: float
    engine: str
    trace: tuple[TraceStep, ...]
    loop: int | None
    error: str | None
    warnings: tuple[str, ...]
    behaviours: int | None
    seed: int | None
    exit_code: int

    @property
    def passed(self) -> bool:
        """True if the search was complete and found nothing wrong."""
        return self.verdict == Verdict.PASS

    def __bool__(self) -> bool:
        """Return `passed`, so that `assert comitia.check(...)` fails unless the check passed."""
        return self.passed


class _Function(dict[Any, Any]):
    """A dict that can be hashed, because TLA+ records and functions may be elements of sets."""

    def __hash__(self) -> int:  # type: ignore[override]
        return hash(frozenset(self.items()))


def plain_result(result: CheckResult) -> Result:
    """Convert an engine's result to plain Python values.

    Call this before the next check starts. TLA+ values depend on the order in which strings compare, and each check
    resets that order for the whole process.
    """
    stats, counterexample = result.stats, result.counterexample
    steps = () if counterexample is None else counterexample.steps
    return Result(
        verdict=str(result.verdict),
        violated=result.violated,
        generated=stats.generated,
        distinct=stats.distinct,
        depth=stats.depth,
        seconds=stats.seconds,
        engine=result.engine,
        trace=tuple(TraceStep(step.action, _plain_values(step.arguments), _plain_values(step.state)) for step in steps),
        loop=None if counterexample is None else counterexample.loop,
        error=None if result.error is None else str(result.error),
        warnings=result.warnings,
        behaviours=stats.behaviours,
        seed=result.seed,
        exit_code=result.exit_code,
    )


def _plain_values(values: Mapping[str, Value]) -> dict[str, Any]:
    return {name: plain_value(value) for name, value in values.items()}


def plain_value(value: Value, suffix: str = "") -> Any:
    """Convert a TLA+ value to plain Python. A model value becomes its name plus `suffix`, to tell it from a string."""
    if isinstance(value, int | str):
        return value
    if isinstance(value, Bool):
        return value.truth
    if isinstance(value, ModelValue):
        return value.name + suffix
    if isinstance(value, LazyFunction):
        return plain_value(value.expand(), suffix)
    if isinstance(value, tuple):
        domain, items = value[0], [plain_value(item, suffix) for item in value[1:]]
        if domain.is_sequence:
            return tuple(items)
        return _Function(zip(_distinct(domain.keys_in_order, suffix), items, strict=True))
    if isinstance(value, LazySet) and not value.is_finite():
        return value.describe()
    return frozenset(_distinct(ordered(value), suffix))


def _distinct(values: Sequence[Value], suffix: str) -> list[Any]:
    """Convert the elements of a set so that none is lost, even if a model value and a string have the same name."""
    found = [plain_value(value, suffix) for value in values]
    return found if len(set(found)) == len(found) else [plain_value(value, " (model value)") for value in values]

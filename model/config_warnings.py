"""What a configuration says that its author may not have meant."""

from __future__ import annotations

from collections.abc import Iterator

from .config import Assignment, ModelConfig, Replacement
from .problem import Problem
from .semantics.ir import Level
from .values import ModelValue, model_value


def config_warnings(problem: Problem, config: ModelConfig) -> list[str]:
    """One warning for each."""
    return [*_given_twice(config), *_hiding(problem, config), *_weak_properties(problem, config)]


def _given_twice(config: ModelConfig) -> Iterator[str]:
    """What has several values: as in TLC a replacement counts more than a value, and of its kind the last one does."""
    given: dict[tuple[str, str | None], list[Assignment | Replacement]] = {}
    for line in [*config.assignments, *config.replacements]:
        if not (isinstance(line, Assignment) and line.arguments):
            given.setdefault((line.name, line.module), []).append(line)
    for (name, _), lines in given.items():
        if len({line.span.text for line in lines}) > 1:
            used = " ".join(lines[-1].span.text.split())
            yield f"{lines[-1].span.place}: `{name}` is given more than once; `{used}` counts"


def _weak_properties(problem: Problem, config: ModelConfig) -> Iterator[str]:
    """Properties that say less than their authors may think."""
    for name in config.properties:
        definition = problem.module.definitions[name.name]
        parts = [
            part
            for kind in (problem.invariants, problem.action_properties, problem.temporal_properties)
            for part in kind
            if part.span is name.span
        ]
        if problem.levels.definition_level(definition) == Level.STATE:
            yield (
                f"{name.span.place}: the property {name.name} is checked in initial states only; "
                f"write `INVARIANT {name.name}` to check it in all states"
            )
        elif parts and all(any(part.expr is condition for condition in problem.fairness) for part in parts):
            yield f"{name.span.place}: nothing can violate {name.name}, which the specification demands"


def _hiding(problem: Problem, config: ModelConfig) -> Iterator[str]:
    """Model values that have the name of something else in the module, which an author may have wanted instead."""
    told: set[str] = set()
    for line in config.assignments:
        for name in _model_values(line.value):
            meant = _meaning(problem, name)
            if meant is None or name in told:
                continue
            told.add(name)
            place = line.value_span.place if line.value_span else line.span.place
            is_whole = isinstance(line.value, ModelValue) and not line.arguments
            hint = f"; for that, write `{line.name} <- {name}`" if is_whole else ""
            yield f"{place}: `{name}` is a model value here, not {meant}{hint}"


def _model_values(value: object) -> Iterator[str]:
    """The names of the model values in a value that is one, or a set."""
    if isinstance(value, ModelValue):
        yield value.name
    elif isinstance(value, frozenset):
        for element in sorted(value, key=str):
            yield from _model_values(element)


def _meaning(problem: Problem, name: str) -> str | None:
    """What a name stands for in the module; None where it is nothing but the model value."""
    module = problem.module
    if name in module.constants:
        constant = module.constants[name]
        return None if problem.constants.get(constant) == model_value(name) else "the constant of that name"
    definition = module.definitions.get(name)
    if definition is not None:
        if problem.overrides.get(definition) == model_value(name):
            return None
        place = f" ({definition.span.place})" if definition.span else ""
        return f"the definition of that name{place}"
    row = module.operators.get(name)
    return None if row is None else "the set of that name" if not row.arity else "the operator of that name"

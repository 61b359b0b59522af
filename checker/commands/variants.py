"""One model under several values of its constants, as `comitia sweep` and `comitia kills` check it."""

from __future__ import annotations

import itertools
import re
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

import click

from ...model.diagnostics import SpecError
from ...model.structs import Struct
from ..catalog import Settings, Target, assignment
from ..cli import make_engine, run_check, run_simulation
from ..engine import Limits, Options, Simulation
from ..result import CheckResult, Stats, Verdict
from ..workers import workers_option
from .check_options import ENGINES, read_simulation, simulation_options
from .target_options import CONSTANT

RANGE = re.compile(r"\s*(-?[0-9]+)\s*\.\.\s*(-?[0-9]+)\s*")
PART = re.compile(r'"(?:[^"\\]|\\.)*"|<<|>>|.', re.DOTALL)
"""A string, a bracket of two characters, or one character."""
OPENING, CLOSING = ("(", "[", "{", "<<"), (")", "]", "}", ">>")


def values_of(text: str) -> list[str]:
    """The values that a list or range of them stands for: `1..3`, or `{"a"},{"b"}`."""
    numbers = RANGE.fullmatch(text)
    if numbers is not None:
        return [str(number) for number in range(int(numbers[1]), int(numbers[2]) + 1)]
    values, depth = [""], 0
    for part in PART.findall(text):
        depth += (part in OPENING) - (part in CLOSING)
        if part == "," and depth == 0:
            values.append("")
        else:
            values[-1] += part
    return [value.strip() for value in values]


def combinations(constants: Sequence[str]) -> Iterator[dict[str, str]]:
    """Name → value for every combination, the last constant changing fastest. Raises click.BadParameter.

    `C <- Low, High` stands for two definitions, whose values are `<- Low` and `<- High`.
    """
    choices: dict[str, list[str]] = {}
    for text in constants:
        match = CONSTANT.match(text)
        assert match is not None
        replaced = "<- " if match[0].rstrip().endswith("<-") else ""
        values = values_of(text[match.end() :])
        if not all(values):
            raise click.BadParameter(f"`{text}` lacks a value")
        choices[match[1]] = [replaced + value for value in values]
    for values in itertools.product(*choices.values()):
        yield dict(zip(choices, values, strict=True))


def settings_of(values: Mapping[str, str], invariants: tuple[str, ...], properties: tuple[str, ...]) -> Settings:
    """The settings that give constants these values."""
    return Settings(tuple(assignment(name, value) for name, value in values.items()), invariants, properties)


class Checking(Struct, eq=True):
    """How each model of a table is checked."""

    engine: str
    workers: int
    limits: Limits
    no_deadlock: bool
    simulation: Simulation | None

    def result(self, target: Target) -> CheckResult:
        """The result for one model. What is wrong with the model is told here, and is in the result."""
        engine = make_engine(self.engine, self.workers)
        try:
            if self.simulation is not None:
                result = run_simulation(target, engine, self.simulation, None, self.no_deadlock)
            else:
                result = run_check(target, engine, self.limits, None, self.no_deadlock, Options(vacuity=False))
        except SpecError as error:
            result = CheckResult(Verdict.ERROR, Stats(), self.engine, error=error)
        if result.error is not None:
            click.echo(str(result.error), err=True)
        return result


def checking_options(command: Callable[..., Any]) -> Callable[..., Any]:
    """Adds the options that `read_checking` reads."""
    for option in reversed(
        (
            click.option(
                "--engine", type=click.Choice(ENGINES), default="auto", show_default=True, help="The engine to use."
            ),
            workers_option,
            click.option(
                "--max-states", type=click.IntRange(min=1), metavar="N", help="Stop each check after N distinct states."
            ),
            click.option("--no-deadlock", is_flag=True, help="Do not report deadlocks."),
            simulation_options,
        )
    ):
        command = option(command)
    return command


def read_checking(given: dict[str, Any]) -> Checking:
    """What the options ask for. Raises click.UsageError where they make no sense."""
    simulation = read_simulation(given, ("--max-states",))
    limits = Limits(given["max_states"])
    return Checking(given["engine"], given["workers"], limits, given["no_deadlock"], simulation)

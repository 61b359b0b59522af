"""TLC's stateful operators: TLCSet registers, run statistics, random choices and printing.

All code of a run shares one `Registers` object. A search or simulation attaches itself with `searching`, so that TLCGet
can read its statistics and Trace the current behaviour.
"""

from __future__ import annotations

import random
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from math import inf
from pathlib import Path
from typing import TYPE_CHECKING, cast

from ....model.diagnostics import EvaluationError
from ....model.problem import POSSIBLE_REGISTER, Problem
from ....model.values.core import (
    EMPTY_SEQUENCE,
    FALSE,
    TRUE,
    Value,
    function,
    kind_of,
    record,
    sequence,
)
from ....model.values.order import ordered
from ....model.values.sets import FunctionSet, Interval, LazySet, Product, RecordSet, cardinality, is_finite, is_set
from ....model.values.text import brief, show
from ...results.check_result import Counterexample, Step
from ..runtime import as_function, pairs_of, truth
from .journal import Journal
from .queries import Queries, Traversal, described
from .schedule import Schedule

if TYPE_CHECKING:
    from ...analysis.instances import SplitNext
    from ...engine.interface import Simulation
    from .files import Files

NAMED_PREFIX = "s:"
"""The prefix that marks a TLCGet key as a register name, as in "s:count". Other strings, like "level", are queries."""
PROPERTY_PREFIX = "-D"
"""The prefix of Java system properties, which TLC takes from the JVM's command line."""
JVM_PROPERTIES = (
    "java.",
    "sun.",
    "os.name",
    "os.arch",
    "os.version",
    "user.dir",
    "user.home",
    "user.name",
    "file.encoding",
    "file.separator",
    "line.separator",
    "path.separator",
)
"""The beginnings of the properties that Java defines by itself."""
MAX_INT = 2**31 - 1


class Registers:
    """The mutable state behind TLCGet, TLCSet and the random operators during one check.

    The method `describe` sets the attributes `problem` and `split_next`.
    """

    def __init__(self, seed: int = 0) -> None:
        self.values: dict[Value, Value] = {}
        self.properties: dict[str, str] = {"tlc2.tool.impl.Tool.cdot": "true"}
        r"""The emulated Java system properties. The initial entry tells a specification that `\cdot` is supported."""
        self.seed = seed
        self.random = random.Random(seed)
        self.started = time.monotonic()
        self._elapsed: float | None = None
        """The seconds since `started` when the specification last asked for them."""
        self.journal = Journal()
        self.constants: dict[int, tuple[object, Value]] | None = None
        """The values of constant expressions, if the programs of the check share them. See `Program.shared_value`."""
        self.offload: Callable[..., Value] | None = None
        """Runs the evaluation of a constant, and compiles it if it is slow. See `runs.constants`."""
        self.problem: Problem | None = None
        self.split_next: Callable[[], SplitNext | None] = lambda: None
        self.run: Traversal | None = None
        self.will_search = False
        """True in an exhaustive check, whose assumptions already have statistics."""
        self.is_searching = False
        self.simulation: Simulation | None = None
        self.schedule = Schedule()
        self.queries = Queries(self)
        self.worker = 0
        """The one of TLC's workers that `values` belongs to. The workers run one after another."""
        self.workers: list[dict[Value, Value]] = []
        """The registers of each worker, once the initial states are known. The current worker's entry is stale."""
        self.in_step = False
        """True while an action property or action constraint is evaluated.

        TLCGet then describes the state in which the step starts, and not its successor.
        """
        self.shown: Sequence[Step] | None = None
        """Outside a search: the behaviour up to and including the current state. The method `along` sets it."""
        self.is_muted = False
        """True inside the method `muted`."""
        self.found_then: tuple[int, int, int] | None = None
        """The values that TLCGet("distinct"), TLCGet("queue") and TLCGet("level") return inside a temporal property.

        The property is evaluated on a state only after the search has moved on. These are the counts from the moment
        when the search had just expanded that state.
        """
        self.read_late: dict[Value, None] = {}
        """The keys that temporal properties have read, other than those that the same evaluation had set."""
        self.set_late: set[Value] = set()
        """The keys that the current evaluation of a temporal property has set."""
        self.composed = 0
        r"""The number of intermediate states that action composition, `A \cdot B`, has generated.

        The method `take_composed` reads this count and resets it.
        """
        self.is_exiting = False
        """True once the specification has requested the end of the run with TLCSet("exit", TRUE)."""
        self.is_overdue = False
        """True if the problem's deadline has set `is_exiting`."""
        self.counterexample: Counterexample | None = None
        """The violation that was found, which a POSTCONDITION may read."""

    def describe(self, problem: Problem, split_next: Callable[[], SplitNext | None]) -> None:
        """Record the model and its actions, for TLCGet("spec"). Only the first call has an effect."""
        if self.problem is None:
            self.problem, self.split_next = problem, split_next
            self.properties |= problem.properties

    @property
    def is_simulation(self) -> bool:
        return self.simulation is not None

    @property
    def seconds_left(self) -> float:
        """The time until the run must end."""
        if self.is_exiting:
            return 0
        deadline = self.problem and self.problem.deadline
        return inf if deadline is None else max(0, deadline - time.monotonic())

    def must_exit(self) -> bool:
        """Set `is_exiting` if the problem's deadline has passed, and return it."""
        if not (self.is_exiting or self.seconds_left):
            self.is_exiting = self.is_overdue = True
        return self.is_exiting

    def begin_worker(self, number: int) -> None:
        """Switch to a worker's registers. Each starts with what the assumptions and the initial states have set."""
        if not self.workers:
            self.workers = [self.values] * (self.problem.workers if self.problem else 1)
        self.workers[self.worker] = self.values
        self.worker, self.values = number, dict(self.workers[number])

    def of_all_workers(self) -> list[dict[Value, Value]]:
        workers = self.workers or [self.values] * (self.problem.workers if self.problem else 1)
        return [self.values if number == self.worker else values for number, values in enumerate(workers)]

    @cached_property
    def files(self) -> Files:
        """The operators that read and write files. Few specifications use them, so they load on demand."""
        from .files import Files

        if (problem := self.problem) is None:
            return Files(journal=self.journal)
        return Files(root_folder(problem), problem.data_files, self.journal, problem.programs, problem.reads_csv_beside)

    def begin_attempt(self) -> None:
        """Mark the start of a search or evaluation. If another engine has begun it before, undo that one's changes.

        The constants must have been evaluated, because a later attempt does not evaluate them again.
        """
        self.journal.begin_attempt(self._snapshot)

    def _snapshot(self) -> Callable[[], None]:
        values, properties, is_exiting = dict(self.values), dict(self.properties), self.is_exiting
        generator = self.random.getstate()

        def reset() -> None:
            self.values, self.properties, self.is_exiting = dict(values), dict(properties), is_exiting
            self.worker, self.workers, self.schedule.lengths = 0, [], (0, 0, 0)
            self.random.setstate(generator)
            if self._elapsed is not None:  # waiting for the compiler must not use up a specification's time limit
                self.started = time.monotonic() - self._elapsed

        return reset

    @contextmanager
    def searching(self, run: Traversal) -> Iterator[None]:
        """Within a `with` block, make TLCGet report the statistics of `run`, the running search or simulation.

        TLCGet keeps reporting these statistics after the block, because a POSTCONDITION may read them.
        """
        self.run = run
        self.is_searching = True
        try:
            yield
        finally:
            self.is_searching = False

    @contextmanager
    def along(self, steps: Sequence[Step] | None) -> Iterator[None]:
        """Within a `with` block, make TLCGet("level"), TLCGet("action") and Trace describe the last of `steps`."""
        outer, self.shown = self.shown, steps
        try:
            yield
        finally:
            self.shown = outer

    @contextmanager
    def temporal(self) -> Iterator[None]:
        """Mark the enclosed block as the evaluation of temporal properties."""
        try:
            yield
        finally:
            self.found_then = None

    @contextmanager
    def muted(self) -> Iterator[None]:
        """Within a `with` block, print nothing, and undo every TLCSet at its end.

        This makes it safe to evaluate an expression again, if `unrepeatable_uses` finds nothing in it.
        """
        saved = self.is_muted, self.is_exiting, self.values, self.properties
        self.is_muted, self.values, self.properties = True, dict(self.values), dict(self.properties)
        try:
            yield
        finally:
            self.is_muted, self.is_exiting, self.values, self.properties = saved

    @contextmanager
    def aside(self) -> Iterator[None]:
        """Within a `with` block, evaluate in the middle of a search, without output and without disturbing it."""
        saved = self.run, self.is_searching
        try:
            with self.muted(), self.journal.silenced():
                yield
        finally:
            self.run, self.is_searching = saved

    def take_composed(self) -> int:
        r"""Return the number of intermediate states that `A \cdot B` has generated, and reset that count to 0."""
        composed, self.composed = self.composed, 0
        return composed

    # --- TLCGet and TLCSet --------------------------------------------------------------------------------------------

    def get(self, key: Value) -> Value:
        if self.found_then is not None and key not in self.set_late:
            self.read_late[key] = None
        if type(key) is str and not key.startswith((NAMED_PREFIX, PROPERTY_PREFIX)):
            return self.queries.answer(key)
        if type(key) is str and key.startswith(PROPERTY_PREFIX):
            name = key.removeprefix(PROPERTY_PREFIX)
            if name not in self.properties and name.startswith(JVM_PROPERTIES):
                hint = f"`comitia-tlc {key}=VALUE` sets it"
                raise EvaluationError(f"TLCGet({show(key)}) has no value without Java", hint=hint)
            return self.properties.get(name, key)
        if key not in self.values:
            _require_index("TLCGet", key)
            raise EvaluationError(f"TLCGet({show(key)}) has no value", hint="TLCSet gives a register its value")
        return self.values[key]

    def get_primed(self, key: Value) -> Value:
        """Evaluate a primed TLCGet: "level" refers to the next state, and other keys are unaffected."""
        return self.level() + 1 if key == "level" else self.get(key)

    def get_or_default(self, key: Value, default: Value) -> Value:
        return self.get(key) if key in self.values else default

    def set(self, key: Value, value: Value) -> Value:
        if self.found_then is not None:
            self.set_late.add(key)
        if type(key) is str and key.startswith(PROPERTY_PREFIX):
            self.properties[key.removeprefix(PROPERTY_PREFIX)] = show(value)  # a string keeps its quotes, as in TLC
        elif key == "exit":
            self.is_exiting = self.is_exiting or value is TRUE
        elif key != "pause":
            _require_index("TLCSet", key)
            self.values[key] = value
        return TRUE

    def get_and_set(self, key: Value, op: Callable[[Value, Value], Value], value: Value, default: Value) -> Value:
        old = self.get_or_default(key, default)
        self.set(key, op(old, value))
        return old

    def defer(self, effect: Callable[[], Value]) -> Value:
        """Keep the argument of TLCDefer until a simulation chooses the successor. A search never evaluates it."""
        if self.is_simulation and self.run is not None and not self.is_muted:
            self.schedule.deferred = effect, self.run.examining, self.in_step
        return TRUE

    # --- the counts of _POSSIBLE --------------------------------------------------------------------------------------

    def possible_counts(self) -> Value:
        """Return how often each _POSSIBLE predicate of the configuration was TRUE, by name."""
        return self.values.get(POSSIBLE_REGISTER, EMPTY_SEQUENCE)

    def track_possible(self, holds: Value, name: Value) -> Value:
        counts = dict(pairs_of(as_function(self.possible_counts())))
        counts[name] = cast("int", counts.get(name, 0)) + truth(holds)
        return self.set(POSSIBLE_REGISTER, function(counts))

    def check_possible(self, name: Value) -> Value:
        """Return TRUE if the named _POSSIBLE predicate was ever TRUE.

        Otherwise print the counts of all and return FALSE.
        """
        if dict(pairs_of(as_function(self.possible_counts()))).get(name, 0) != 0:
            return TRUE
        self.print_possible()
        return FALSE

    def print_possible(self) -> Value:
        return self.print_value(self.possible_counts())

    # --- run statistics -----------------------------------------------------------------------------------------------

    def level(self) -> int:
        """Return the length of the behaviour up to the current state, or 0 in constants and in Init."""
        if self.shown is not None:
            return len(self.shown)
        if self.found_then is not None:
            return self.found_then[2]
        if self.run is None or not self.is_searching:
            return 0
        return self.run.level + (self.run.examining and not self.in_step)

    def duration(self) -> int:
        elapsed = self._elapsed = time.monotonic() - self.started
        return self.journal.read_clock("duration", int(elapsed))

    def java_time(self) -> Value:
        return self.journal.read_clock("time", int(time.time()) & MAX_INT)

    # --- behaviours ---------------------------------------------------------------------------------------------------

    def steps(self) -> Sequence[Step]:
        """Return the behaviour up to the current state."""
        if self.shown is not None:
            return self.shown
        if self.run is None or not self.is_searching:
            return ()
        found = self.run.so_far()
        steps = () if found is None else found.steps
        return steps[:-1] if self.in_step and self.run.examining else steps

    def trace(self) -> Value:
        """Return the states from the initial one to the current one, as a sequence of records."""
        steps = self.steps()
        if not steps:
            raise EvaluationError("Trace outside of a behaviour: there is no current state")
        return sequence(record(dict(step.state)) for step in steps)

    def counterexample_value(self) -> Value:
        """Return the counterexample as a graph of numbered states and the actions between them."""
        found = self.counterexample or Counterexample(())
        states = [sequence((number, record(dict(step.state)))) for number, step in enumerate(found.steps, 1)]
        targets = list(zip(found.steps, states, strict=True))[1:]
        if found.loop is not None and found.closing_step is not None:
            targets.append((found.closing_step, states[found.loop]))
        actions = [
            sequence((before, described(step.action, step.span, step.arguments), after))
            for before, (step, after) in zip(states, targets, strict=False)
        ]
        return record({"state": frozenset(states), "action": frozenset(actions)})

    # --- output -------------------------------------------------------------------------------------------------------

    def print_lines(self, lines: Sequence[str]) -> None:
        if not self.is_muted:
            self.journal.write(None, lines, lambda new: print("".join(new), end="", file=sys.stderr))

    def print_value(self, value: Value) -> Value:
        if not self.is_muted:
            self.print_lines([f"{show(value)}\n"])
        return TRUE

    def print_and_return(self, out: Value, value: Value) -> Value:
        if not self.is_muted:
            self.print_lines([f"{show(out)}  {show(value)}\n"])
        return value

    # --- randomness ---------------------------------------------------------------------------------------------------

    @property
    def has_drawn(self) -> bool:
        """True once the specification has drawn a random value."""
        return self.random.getstate() != random.Random(self.seed).getstate()

    def random_element(self, values: Value) -> Value:
        """Pick an element uniformly at random, without expanding sets of functions, records or tuples."""
        match values:
            case FunctionSet():
                return function({key: self.random_element(values.range) for key in ordered(values.domain)})
            case RecordSet():
                return (values.domain, *map(self.random_element, values.sets))
            case Product():
                return sequence(map(self.random_element, values.sets))
            case Interval() if values.low <= values.high:
                return self.random.randint(values.low, values.high)
            case _:
                elements = ordered(values)
        if not elements:
            raise EvaluationError("RandomElement of the empty set")
        return self.random.choice(elements)

    def random_subset(self, size: Value, values: Value) -> Value:
        if not is_set(values) or not is_finite(values):
            raise EvaluationError(f"RandomSubset of {brief(values)}", expected="a finite set", got=kind_of(values))
        if type(size) is not int or size < 0:
            raise EvaluationError(f"RandomSubset of {brief(size)} elements", expected="a number, 0 or more")
        size = min(size, cardinality(values))
        if isinstance(values, LazySet) and (size == 0 or cardinality(values) > 2 * size):
            return self._random_elements(size, values)
        return frozenset(self.random.sample(ordered(values), size))

    def _random_elements(self, size: int, values: LazySet) -> Value:
        """Pick `size` distinct random elements of a set that may be too large to expand."""
        found: dict[Value, None] = {}
        while len(found) < size:
            found[self.random_element(values)] = None
        return frozenset(found)

    def random_set_of_subsets(self, picks: Value, size: Value, values: Value) -> Value:
        """Draw `picks` random subsets with `size` elements on average. Duplicates collapse into one."""
        elements = ordered(values)
        if type(picks) is not int or not 0 <= picks <= 2 ** len(elements):
            raise EvaluationError(
                f"RandomSetOfSubsets of {brief(picks)} subsets", expected=f"a number in 0..2^{len(elements)}"
            )
        if type(size) is not int or not 0 <= size <= len(elements):
            raise EvaluationError(
                f"RandomSetOfSubsets of {brief(size)} elements each", expected=f"a number in 0..{len(elements)}"
            )
        chance = size / len(elements) if elements else 0
        return frozenset(
            frozenset(element for element in elements if self.random.random() < chance) for _ in range(picks)
        )

    def test_random_set_of_subsets(self, picks: Value, size: Value, values: Value) -> Value:
        return sequence(len(self.random_set_of_subsets(picks, size, values)) for _ in range(5))


def root_folder(problem: Problem) -> Path | None:
    """Return the folder in which data files are sought after the working directory, if there is one."""
    path = problem.module.sources[0].path if problem.module.sources else None
    return problem.data_folder or (path and path.parent)


def is_register(key: Value) -> bool:
    """Test whether an argument of TLCGet or TLCSet names a register."""
    return (type(key) is int and key >= 0) or (type(key) is str and key.startswith(NAMED_PREFIX))


def _require_index(operator: str, key: Value) -> None:
    if is_register(key):
        return
    raise EvaluationError(
        f"{operator}({show(key)}{', …' if operator == 'TLCSet' else ''}) is not a register",
        expected=f"a natural number, or a string that begins with {NAMED_PREFIX}",
    )

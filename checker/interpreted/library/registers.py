"""TLC's stateful operators: TLCSet registers, run statistics, random choices and printing.

All code of a run shares one `Registers` object. A search or simulation attaches itself with `searching`, so that TLCGet
can read its statistics and Trace the current behaviour.
"""

from __future__ import annotations

import itertools
import os
import random
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Protocol, cast

from ....model.diagnostics import EvaluationError
from ....model.problem import POSSIBLE_REGISTER, NamedExpr, Problem
from ....model.source import Span
from ....model.values.core import (
    EMPTY_SEQUENCE,
    FALSE,
    TRUE,
    Value,
    boolean,
    function,
    kind_of,
    record,
    sequence,
)
from ....model.values.order import ordered
from ....model.values.sets import FunctionSet, Interval, LazySet, Product, RecordSet, cardinality, is_finite, is_set
from ....model.values.text import brief, show
from ...results.check_result import Counterexample, Stats, Step
from ..deadline import allows_handover
from ..runtime import as_function, pairs_of, truth
from .journal import Journal

if TYPE_CHECKING:
    from .files import Files

NAMED_PREFIX = "s:"
"""The prefix that marks a TLCGet key as a register name, as in "s:count". Other strings, like "level", are queries."""
PROPERTY_PREFIX = "-D"
"""The prefix of Java system properties, which TLC takes from the JVM's command line."""
MAX_INT = 2**31 - 1


class Run(Protocol):
    """The properties of a running search or simulation that TLCGet and TLCExt's Trace read."""

    stats: Stats
    examining: bool

    @property
    def level(self) -> int:
        """The length of the behaviour up to the state being expanded, or 0 if no state is being expanded."""
        ...

    @property
    def waiting(self) -> int:
        """The number of states that were found but not yet expanded."""
        ...

    @property
    def is_filling(self) -> bool:
        """True if the search has already found a state of the next breadth-first level."""
        ...

    @property
    def initial_count(self) -> int: ...

    def so_far(self) -> Counterexample | None:
        """Return the behaviour that leads to the state being expanded or checked."""
        ...


@allows_handover(False)
class Registers:
    """The mutable state behind TLCGet, TLCSet and the random operators during one check.

    The attributes `problem` (the model) and `actions` (a function that lists the actions of Next) are set later, by the
    method `describe`.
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
        self.actions: Callable[[], Iterable[tuple[str, Span | None]]] = lambda: ()
        self.run: Run | None = None
        self.is_searching = False
        self.is_simulation = False
        """True in simulation mode.

        This is a separate flag because an ASSUME may read it before the simulation starts.
        """
        self.in_step = False
        """True while an action property or action constraint is evaluated.

        TLCGet then describes the state in which the step starts, and not its successor.
        """
        self.shown: Sequence[Step] | None = None
        """Outside a search: the behaviour up to and including the current state. The method `along` sets it."""
        self.in_temporal = False
        """True while a temporal property is evaluated. TLCGet("level") is undefined then."""
        self.is_muted = False
        """True inside the method `muted`."""
        self.found_then: tuple[int, int] | None = None
        """The values that TLCGet("distinct") and TLCGet("queue") return inside a temporal property.

        The property is evaluated on a state only after the search has moved on. These are the counts from the moment
        when the search had just expanded that state.
        """
        self.composed = 0
        r"""The number of intermediate states that action composition, `A \cdot B`, has generated.

        The method `take_composed` reads this count and resets it.
        """
        self.is_exiting = False
        """True once the specification has requested the end of the run with TLCSet("exit", TRUE)."""
        self.counterexample: Counterexample | None = None
        """The violation that was found, which a POSTCONDITION may read."""

    def describe(self, problem: Problem, actions: Callable[[], Iterable[tuple[str, Span | None]]]) -> None:
        """Record the model and its actions, for TLCGet("spec"). Only the first call has an effect."""
        if self.problem is None:
            self.problem, self.actions = problem, actions

    @cached_property
    def files(self) -> Files:
        """The operators that read and write files. Few specifications use them, so they load on demand."""
        from .files import Files

        if self.problem is None:
            return Files(journal=self.journal)
        return Files(root_folder(self.problem), self.problem.data_files, self.journal)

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
            self.random.setstate(generator)
            if self._elapsed is not None:  # waiting for the compiler must not use up a specification's time limit
                self.started = time.monotonic() - self._elapsed

        return reset

    @contextmanager
    def searching(self, run: Run) -> Iterator[None]:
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
        self.in_temporal = True
        try:
            yield
        finally:
            self.in_temporal = False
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

    def take_composed(self) -> int:
        r"""Return the number of intermediate states that `A \cdot B` has generated, and reset that count to 0."""
        composed, self.composed = self.composed, 0
        return composed

    # --- TLCGet and TLCSet --------------------------------------------------------------------------------------------

    def get(self, key: Value) -> Value:
        if type(key) is str and not key.startswith((NAMED_PREFIX, PROPERTY_PREFIX)):
            query = _QUERIES.get(key)
            if query is None:
                raise EvaluationError(f"TLCGet({show(key)}) is not known", expected=f"one of {', '.join(_QUERIES)}")
            return query(self)
        if type(key) is str and key.startswith(PROPERTY_PREFIX):
            return self.properties.get(key.removeprefix(PROPERTY_PREFIX), key)
        if key not in self.values:
            _require_index("TLCGet", key)
            raise EvaluationError(f"TLCGet({show(key)}) has no value", hint="TLCSet gives a register its value")
        return self.values[key]

    def get_primed(self, key: Value) -> Value:
        """Evaluate a primed TLCGet: "level" refers to the next state, and other keys are unaffected."""
        return self.level() + 1 if key == "level" else self.get(key)

    def get_or_default(self, key: Value, default: Value) -> Value:
        return self.values.get(key, default)

    def set(self, key: Value, value: Value) -> Value:
        if type(key) is str and key.startswith(PROPERTY_PREFIX):
            self.properties[key.removeprefix(PROPERTY_PREFIX)] = value if type(value) is str else show(value)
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
        if self.in_temporal and not self.is_muted:  # when muted, the level is only output, which is discarded
            raise EvaluationError('TLCGet("level") has no value in a temporal property')
        if self.run is None or not self.is_searching:
            return 0
        return self.run.level + (self.run.examining and not self.in_step)

    def _current(self) -> Run:
        if self.run is None:
            raise EvaluationError(
                "TLCGet has no statistics before the search starts", hint="assumptions are evaluated before the search"
            )
        return self.run

    def _distinct(self) -> int:
        return self._current().stats.distinct if self.found_then is None else self.found_then[0]

    def _generated(self) -> int:
        return self._current().stats.generated

    def _queue(self) -> int:
        return self._current().waiting if self.found_then is None else self.found_then[1]

    def _diameter(self) -> int:
        run = self._current()
        return max(1, run.stats.depth + (self.is_searching and run.is_filling))

    def _duration(self) -> int:
        elapsed = self._elapsed = time.monotonic() - self.started
        return self.journal.read_clock("duration", int(elapsed))

    def java_time(self) -> Value:
        return self.journal.read_clock("time", int(time.time()) & MAX_INT)

    def _all(self) -> Value:
        """Return TLCGet("all"), which maps each numbered register to its value in each worker. There is one worker."""
        return function({key: sequence([value]) for key, value in self.values.items() if type(key) is int})

    def _all_named(self) -> Value:
        return function({key: sequence([value]) for key, value in self.values.items() if type(key) is str})

    def _stats(self) -> Value:
        stats = self._current().stats
        fields: dict[str, Value] = {
            "duration": self._duration(),
            "generated": stats.generated,
            "distinct": self._distinct(),
            "worker": 0,
        }
        if stats.behaviours is None:
            fields |= {"queue": self._queue(), "initial": self._current().initial_count, "diameter": self._diameter()}
        else:
            so_far = self._current().so_far()
            names = Counter(step.action for step in (so_far.steps if so_far else ()) if step.action is not None)
            behaviour = record({"id": stats.behaviours, "actions": function(dict(names))})
            fields |= {"traces": stats.behaviours, "behavior": behaviour}
        return record(fields)

    def _config(self) -> Value:
        checks = self.problem is None or self.problem.check_deadlock
        fields: dict[str, Value] = {
            "mode": "simulate" if self.is_simulation else "bfs",
            "deadlock": boolean(checks),
            "worker": 1,
            "seed": str(self.seed),
            "install": os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
        }
        if self.is_simulation:
            fields |= {"depth": -1, "traces": MAX_INT, "aril": "0", "sched": "random"}
        else:
            fields |= {"fingerprint": "0"}
        return record(fields)

    def _revision(self) -> Value:
        from importlib.metadata import PackageNotFoundError, version  # slow to import

        try:
            release = version("comitia")
        except PackageNotFoundError:
            release = "0"
        return record({"count": 0, "timestamp": 0, "date": "1970-01-01T00:00:00.0Z", "tag": release, "calver": release})

    def _action(self) -> Value:
        """Describe the action that led to the current state, or "UnnamedAction" if it is unknown."""
        steps = self.shown if self.shown is not None else self._behaviour()
        if not steps or steps[-1].action is None:
            return _described("UnnamedAction", None)
        return _described(steps[-1].action, steps[-1].span)

    def _spec(self) -> Value:
        """Return TLCGet("spec"): the name and location of each configured action, invariant and property."""
        problem = self.problem
        assert problem is not None

        def named(items: Iterable[NamedExpr]) -> Value:
            return frozenset(_described(item.name, item.expr.span) for item in items)

        init = () if problem.init is None else [_described("Init", problem.init.span)]
        return record(
            {
                "inits": frozenset(init),
                "actions": frozenset(_described(name, span) for name, span in self.actions()),
                "temporals": frozenset(_described("Fairness", expr.span) for expr in problem.fairness),
                "invariants": named(problem.invariants),
                "impliedinits": named(problem.initial_properties),
                "impliedactions": named(problem.action_properties),
                "impliedtemporals": named(problem.temporal_properties),
                "variables": frozenset(_described(item.name, item.span) for item in problem.module.variables),
                "actionconstraints": named(problem.action_constraints),
                "constraints": named(problem.constraints),
            }
        )

    # --- behaviours ---------------------------------------------------------------------------------------------------

    def _behaviour(self) -> Sequence[Step]:
        if self.run is None or not self.is_searching:
            return ()
        found = self.run.so_far()
        steps = () if found is None else found.steps
        return steps[:-1] if self.in_step and self.run.examining else steps

    def trace(self) -> Value:
        """Return the states from the initial one to the current one, as a sequence of records."""
        steps = self.shown if self.shown is not None else self._behaviour()
        if not steps:
            raise EvaluationError("Trace outside of a behaviour: there is no current state")
        return sequence(record(dict(step.state)) for step in steps)

    def counterexample_value(self) -> Value:
        """Return the counterexample as a graph of numbered states and the actions between them."""
        found = self.counterexample
        states = (
            []
            if found is None
            else [sequence((number, record(dict(step.state)))) for number, step in enumerate(found.steps, 1)]
        )
        actions: list[Value] = []
        if found is not None:
            for (before, after), step in zip(itertools.pairwise(states), found.steps[1:], strict=True):
                actions.append(sequence((before, _described(step.action or "UnnamedAction", step.span), after)))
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
    """Return the root module's directory, or None. Take it from the first declaration that has a source file."""
    for item in (*problem.module.variables, *problem.module.constants.values(), *problem.module.assumptions):
        if item.span is not None and item.span.source.path is not None:
            return item.span.source.path.parent
    return None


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


def _described(name: str, span: Span | None) -> Value:
    """Return a record with a name and a location, in TLC's format for actions and properties."""
    if span is None:
        numbers, module = (0, 0, 0, 0), "--unknown--"
    else:
        numbers = (span.line, span.column, span.end_line, span.end_column)
        module = span.source.path.stem if span.source.path is not None else span.source.name
    names = ("beginLine", "beginColumn", "endLine", "endColumn")
    location = record({**dict(zip(names, numbers, strict=True)), "module": module})
    return record({"name": name, "location": location})


_QUERIES: dict[str, Callable[[Registers], Value]] = {
    "level": Registers.level,
    "diameter": Registers._diameter,
    "distinct": Registers._distinct,
    "generated": Registers._generated,
    "queue": Registers._queue,
    "duration": Registers._duration,
    "stats": Registers._stats,
    "config": Registers._config,
    "spec": Registers._spec,
    "revision": Registers._revision,
    "action": Registers._action,
    "all": Registers._all,
    "all:named": Registers._all_named,
}
"""The queries that TLCGet supports (tlc2/module/TLCGetSet.java)."""

"""`Validator`: traces in, verdicts out."""

from __future__ import annotations

import json
import time
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path
from typing import Any

from ...model.diagnostics import InputError, SpecError, TraceError, did_you_mean
from ...model.files import is_file
from ...model.modules.loader import load_module
from ...model.semantics import ir
from ...model.values import Domain, domain_of
from ..interpreted.failures import prepared_interpreter
from ..interpreted.program import State
from .beginning import begun
from .binding import Binder, BoundEvent
from .causes import Causes, find_causes
from .coverage import Recorder
from .explanation import Explainer, Refusal
from .logs.mapped import mapped
from .logs.runs import read_run
from .mapping import SUFFIX, Mapping, mapping_beside, read_mapping
from .search import MadeUp, Overflow, Search, Violation
from .subject import Subject
from .trace import Event, Trace, check_beginning

MAX_STEPS = 1_000_000


class Verdict(StrEnum):
    CONFORMS = "conforms"
    DOES_NOT_CONFORM = "does not conform"
    MALFORMED = "malformed"
    UNCHECKED = "checks too little"
    """It conforms, and a strict judge refuses it for what it does not check."""
    ERROR = "error"
    """The specification has no value where it is evaluated, or a file cannot be read. The error has the exit code."""
    INCONCLUSIVE = "inconclusive"


EXIT_CODES = {
    Verdict.CONFORMS: 0,
    Verdict.DOES_NOT_CONFORM: 1,
    Verdict.MALFORMED: 2,
    Verdict.UNCHECKED: 2,
    Verdict.INCONCLUSIVE: 3,
}


@dataclass(frozen=True, slots=True)
class Result:
    """What replaying one trace has shown.

    `explained` is the number of events of the longest prefix that has a behaviour; where that is not all of them,
    `causes` say why the next one has no place, and `prefixes` how many states those behaviours end in.
    `actions` counts the steps of the behaviour found (of a prefix, where the whole has none).
    """

    verdict: Verdict
    trace: Trace = field(repr=False)
    explained: int
    causes: Causes = field(default_factory=Causes)
    prefixes: int = 0
    violation: Violation | None = None
    actions: Counter[str] = field(default_factory=Counter)
    silent: int = 0
    evaluated: int = 0
    seconds: float = 0.0
    warnings: tuple[str, ...] = ()
    gaps: tuple[str, ...] = ()
    """The warnings that say what is not checked, and that the mapping can answer."""
    error: SpecError | None = None
    """Why the specification has no value at the event that is refused."""
    made_up: tuple[MadeUp, ...] = ()
    """The silent steps of that behaviour, each with the event that it comes before."""
    order: tuple[int, ...] = ()
    """The events of that behaviour by their indices, in the order found; that of the trace, unless it is partial."""
    next_event: int | None = None
    """The index of the first event that may come after the prefix; None: its length, as in a trace in full order."""
    variables: tuple[str, ...] = ()
    """The variables of the specification, in the order of its states."""
    earlier: int = 0
    """How many events came before the trace, which is only the last part of a run."""
    coverage: dict[str, Any] = field(default_factory=dict, repr=False)
    """What the trace covers, if it conforms and that is asked for: see `coverage`."""

    @property
    def exit_code(self) -> int:
        return EXIT_CODES[self.verdict] if self.error is None else self.error.exit_code

    @property
    def refusals(self) -> tuple[Refusal, ...]:
        """Why the next event has no place, nearest first."""
        return self.causes.refusals

    @property
    def refused(self) -> Event | None:
        """The event that has no place in any behaviour."""
        index = self.explained if self.next_event is None else self.next_event
        return self.trace.events[index] if index < len(self.trace.events) else None


class Validator:
    """Replays traces against one specification. What it compiles serves all traces with the same constants."""

    def __init__(self, module: ir.ResolvedModule, mapping: Mapping | None = None, max_steps: int = MAX_STEPS) -> None:
        self.module = module
        self.mapping = mapping or Mapping()
        self.max_steps = max_steps
        self._subject: Subject | None = None
        self._recorder: Recorder | None = None
        self._constants = ""
        self._token: Domain | None = None

    def read(self, path: Path) -> Trace:
        """The trace in a file, or in the logs of a folder, as the mapping says. Raises InputError and TraceError."""
        return read_run(path, self.mapping, self.module.name)

    def prepared(self, trace: Trace, *, is_beginning: bool) -> Trace:
        """The trace with what the mapping takes from its fields. Raises TraceError where it lacks a beginning."""
        if is_beginning and not self.mapping.begins_anywhere:
            check_beginning(trace)
        return mapped(trace, self.mapping, self.module)

    def validate(
        self,
        trace: Trace,
        *,
        initial: list[State] | None = None,
        explained: bool = True,
        hinted: bool = True,
        covering: bool = False,
    ) -> Result:
        """Whether the trace conforms; with `covering`, what it covers.

        If it does not conform, the result says why, if that is to be `explained`, and, if `hinted`, what would mend the
        trace: that takes many times as long.

        A part of a run begins in one of the `initial` states.

        Raises:
            TraceError: it does not fit the specification, or checks nothing; MappingError: the mapping does not.
            SpecError: the specification cannot be evaluated before the first event.
        """
        started = time.perf_counter()
        trace = self.prepared(trace, is_beginning=initial is None)
        with prepared_interpreter():
            subject = self.subject_for(trace)
            binder = Binder(subject, trace)
            events = binder.events()
            refuse_vacuous(trace, events)
            if initial is None and self.mapping.begins_anywhere:
                events = begun(subject, events)
            recorder = self._recorder_of(subject) if covering else None
            observer = None if recorder is None else recorder.observe
            search = Search(subject, events, binder.silent(), self.max_steps, initial=initial, observer=observer)
            causes = Causes()
            error: SpecError | None = None
            try:
                verdict = Verdict.CONFORMS if search.run() else Verdict.DOES_NOT_CONFORM
            except Overflow:
                verdict = Verdict.INCONCLUSIVE
            except SpecError as caught:
                if not search.figures.frontier:
                    raise
                verdict, error = Verdict.ERROR, caught
            if verdict in (Verdict.DOES_NOT_CONFORM, Verdict.INCONCLUSIVE) and explained:
                causes = find_causes(search) if hinted else Causes(tuple(Explainer(search).refusals()))
        figures = search.figures
        violation = figures.violation if verdict is Verdict.CONFORMS else None
        warnings = list(trace_warnings(binder, events))
        return Result(
            verdict if violation is None else Verdict.DOES_NOT_CONFORM,
            trace,
            figures.deepest,
            causes,
            len(figures.frontier),
            violation,
            figures.actions,
            figures.silent,
            figures.evaluated,
            time.perf_counter() - started,
            (*trace.warnings, *(text for text, _ in warnings)),
            tuple(text for text, is_gap in warnings if is_gap),
            error,
            tuple(figures.made_up),
            tuple(figures.order),
            figures.refused,
            tuple(subject.variables),
            coverage=recorder.data() if recorder and verdict is Verdict.CONFORMS and violation is None else {},
        )

    def _recorder_of(self, subject: Subject) -> Recorder:
        if self._recorder is None or self._recorder.subject is not subject:
            self._recorder = Recorder(subject)
        self._recorder.begin()
        return self._recorder

    def subject_for(self, trace: Trace) -> Subject:
        """The specification under the constants of the trace, made anew where it cannot be the last one.

        Making a subject sets the order of strings, on which values rest: one that was made before another model was
        loaded, by whomever, is of no use any more.
        """
        constants = json.dumps([trace.header.spec, trace.header.constants], sort_keys=True)
        if self._subject is None or constants != self._constants or self._token is not _token():
            self._subject = Subject(self.module, self.mapping, trace)
            self._constants, self._token = constants, _token()
        return self._subject


def _token() -> Domain:
    """A domain that is forgotten, and so another object, once another order of strings is set."""
    return domain_of(frozenset(("",)))


def load_validator(
    module: Path, mapping: Path | None = None, max_steps: int = MAX_STEPS, library: Sequence[Path] = ()
) -> Validator:
    """A validator for the module at that path; its mapping is by default `<Module>.trace.toml` beside it, if any.

    Modules are looked for in the folders of `library` too. Raises SpecError where either cannot be read.
    """
    mapping = mapping or mapping_beside(module)
    return Validator(load_module(module, library), read_mapping(mapping) if mapping is not None else None, max_steps)


def names_protocol(target: str, specs: Path) -> bool:
    """Whether a target is a protocol of `specs`, which has several modules."""
    return not target.endswith(".tla") and (specs / target.partition("/")[0]).is_dir()


def find_module(target: str, spec: str, specs: Path) -> Path:
    """The module that a target names: a path, or a protocol of `specs`, of which a trace names the module.

    Raises InputError where there is none.
    """
    protocol = target.partition("/")[0]
    in_catalog = specs / protocol / f"{spec}.tla"
    if not names_protocol(target, specs):
        path = Path(target)
        if path.suffix != ".tla" and path.name:
            path = path.with_name(path.name + ".tla")
        if is_file(path):
            return path
        known = sorted(path.parent.name for path in specs.glob(f"*/*{SUFFIX}"))
        raise InputError(
            f"unknown specification: {target}",
            expected=f"the path of a .tla file, or one of: {', '.join(known)}",
            hint=did_you_mean(target, known),
        )
    if not in_catalog.is_file():
        known = sorted(path.name.removesuffix(SUFFIX) for path in (specs / protocol).glob(f"*{SUFFIX}"))
        raise InputError(
            f"the protocol {protocol} has no module {spec}, which the trace names",
            expected=" or ".join(known) or None,
            got=spec,
        )
    return in_catalog


def refuse_vacuous(trace: Trace, events: list[BoundEvent]) -> None:
    if all(event.checks_nothing for event in events):
        raise TraceError(
            "the trace checks nothing",
            trace.place(),
            expected="events that observe a variable, or name an action that has to be possible",
            hint="what would fit any run proves nothing",
        )


def trace_warnings(binder: Binder, events: list[BoundEvent]) -> Iterator[tuple[str, bool]]:
    """What a reader should know of a trace that conforms; whether a strict judge refuses it for that.

    It does where something is not checked and the mapping has a way to say that this is meant.
    """
    subject = binder.subject
    yield from ((text, False) for text in binder.subject.warnings)
    named = {step.action: None for event in events for steps in event.alternatives for step in steps if step.action}
    yield from ((text, False) for action in named if (text := subject.unfollowed(action.name)))
    yield from ((text, True) for text in binder.warnings)
    for name in subject.variables:
        if name not in binder.observed and name not in subject.mapping.unobserved:
            yield f"no event observes `{name}`", True
    empty = [event for event in events if event.checks_nothing]
    if empty:
        words = "1 event checks" if len(empty) == 1 else f"{len(empty)} events check"
        yield f"{words} nothing, the first in {_line(binder, empty[0].event)}", True
    blind = [event for event in events if not (event.checks_nothing or event.before or event.after)]
    if blind:
        words = "1 event observes nothing, and checks"
        if len(blind) > 1:
            words = f"{len(blind)} events observe nothing, and check"
        yield f"{words} only that an action is possible, the first in {_line(binder, blind[0].event)}", False
    for (action, parameter), event in binder.open.items():
        text = (
            f"`{parameter}` of {action} is not given ({_line(binder, event)}): any value that fits will do;"
            f' say `args = {{ {parameter} = "*" }}` in the mapping if that is meant'
        )
        yield text, True


def _line(binder: Binder, event: Event) -> str:
    """The line of an event, with its file where the trace has several."""
    return f"line {event.line}" if event.source is binder.trace.source else event.where

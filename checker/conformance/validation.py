"""Provides `Validator`, which replays a trace against a specification and returns a verdict."""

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
from ...model.semantics.resolved import ResolvedModule
from ...model.values import Domain, domain_of
from ..interpreted.failures import prepared_interpreter
from ..interpreted.program import State
from .binding.events import Binder, BoundEvent
from .binding.initial_state import start_mid_run
from .binding.subject import Subject
from .diagnosis.causes import Causes, find_causes
from .diagnosis.explanation import Explainer, Refusal
from .logs.mapped import mapped
from .logs.runs import read_run
from .mapping import SUFFIX, Mapping, mapping_beside, read_mapping
from .replay.coverage import Recorder
from .replay.search import Search, SilentStep, StepLimitReached, Violation
from .trace import Event, Trace, check_beginning

MAX_STEPS = 1_000_000


class Verdict(StrEnum):
    CONFORMS = "conforms"
    DOES_NOT_CONFORM = "does not conform"
    MALFORMED = "malformed"
    UNCHECKED = "checks too little"
    """The trace conforms, but `--strict` refuses it because it leaves something unchecked."""
    ERROR = "error"
    """Evaluating the specification failed, or a file cannot be read. The error determines the exit code."""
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
    """The result of replaying one trace.

    `explained` is the number of events in the longest prefix of the trace that matches a behaviour. If an event after
    that prefix is refused, `causes` says why, and `prefixes` is the number of states that the system may be in before
    that event. `actions` counts the steps of each action in the matching behaviour.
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
    """The warnings about things that the trace leaves unchecked, such as a variable that no event observes.

    With `--strict`, any such warning fails the trace. Omissions that the trace mapping file declares as intended are
    not listed.
    """
    error: SpecError | None = None
    """The error, if evaluating the specification failed while an event was being matched."""
    silent_steps: tuple[SilentStep, ...] = ()
    """The steps in the behaviour found that the trace does not log, each with the event that follows it."""
    order: tuple[int, ...] = ()
    """Indices of the events in the order of the behaviour. Only a partially ordered trace can be reordered."""
    next_event: int | None = None
    """Index in the trace of the first event that may follow the matched events.

    If it is None, the index equals `explained`, the number of matched events.
    """
    variables: tuple[str, ...] = ()
    """Names of the specification's variables, in state order."""
    earlier: int = 0
    """With `--follow`, a run is validated in batches. This is the number of events in the batches before this one."""
    coverage: dict[str, Any] = field(default_factory=dict, repr=False)
    """Coverage data (see the `coverage` module). Empty unless it was requested and the trace conforms."""

    @property
    def exit_code(self) -> int:
        return EXIT_CODES[self.verdict] if self.error is None else self.error.exit_code

    @property
    def refusals(self) -> tuple[Refusal, ...]:
        """Return the reasons why the next event fails, closest match first."""
        return self.causes.refusals

    @property
    def refused(self) -> Event | None:
        """Return the event that no behaviour matches, or None if all events match."""
        index = self.explained if self.next_event is None else self.next_event
        return self.trace.events[index] if index < len(self.trace.events) else None


class Validator:
    """Replays traces against one specification. Consecutive traces with the same constants reuse the compiled code."""

    def __init__(self, module: ResolvedModule, mapping: Mapping | None = None, max_steps: int = MAX_STEPS) -> None:
        self.module = module
        self.mapping = mapping or Mapping()
        self.max_steps = max_steps
        self._subject: Subject | None = None
        self._recorder: Recorder | None = None
        self._constants = ""
        self._token: Domain | None = None

    def read(self, path: Path) -> Trace:
        """Read a trace file or log folder, as the trace mapping file specifies. Raises InputError or TraceError."""
        return read_run(path, self.mapping, self.module.name)

    def prepared(self, trace: Trace, *, is_beginning: bool) -> Trace:
        """Derive the events' arguments and observations from their fields, as the trace mapping file specifies.

        Raises TraceError if the trace lacks the first events of the system's run.
        """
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
        """Replay `trace` and return the result.

        If the trace does not conform, the flag `explained` adds the reasons to the result. The flag `hinted` also adds
        suggested fixes, which takes many times longer. The flag `covering` adds coverage data. `initial` gives the
        start states for a trace that is only a part of a run.

        Raises:
            TraceError: the trace does not match the specification's names, or checks nothing.
            MappingError: the mapping does not match the specification.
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
                events = start_mid_run(subject, events)
            recorder = self._recorder_of(subject) if covering else None
            observer = None if recorder is None else recorder.observe
            search = Search(subject, events, binder.silent(), self.max_steps, initial=initial, observer=observer)
            causes = Causes()
            error: SpecError | None = None
            try:
                verdict = Verdict.CONFORMS if search.run() else Verdict.DOES_NOT_CONFORM
            except StepLimitReached:
                verdict = Verdict.INCONCLUSIVE
            except SpecError as caught:
                if not search.findings.frontier:
                    raise
                verdict, error = Verdict.ERROR, caught
            if verdict in (Verdict.DOES_NOT_CONFORM, Verdict.INCONCLUSIVE) and explained:
                causes = find_causes(search) if hinted else Causes(tuple(Explainer(search).refusals()))
        findings = search.findings
        violation = findings.violation if verdict is Verdict.CONFORMS else None
        warnings = list(trace_warnings(binder, events))
        return Result(
            verdict if violation is None else Verdict.DOES_NOT_CONFORM,
            trace,
            findings.deepest,
            causes,
            len(findings.frontier),
            violation,
            findings.actions,
            findings.silent,
            findings.evaluated,
            time.perf_counter() - started,
            (*trace.warnings, *(text for text, _ in warnings)),
            tuple(text for text, is_gap in warnings if is_gap),
            error,
            tuple(findings.silent_steps),
            tuple(findings.order),
            findings.refused,
            tuple(subject.variables),
            coverage=recorder.data() if recorder and verdict is Verdict.CONFORMS and violation is None else {},
        )

    def _recorder_of(self, subject: Subject) -> Recorder:
        if self._recorder is None or self._recorder.subject is not subject:
            self._recorder = Recorder(subject)
        self._recorder.begin()
        return self._recorder

    def subject_for(self, trace: Trace) -> Subject:
        """Return the specification compiled with the trace's constants, reusing the previous compilation if possible.

        Compiled values depend on the sort order of strings. That order is global to the process, and loading any model
        resets it. So the specification is compiled again if another model was loaded since the previous call.
        """
        constants = json.dumps([trace.header.spec, trace.header.constants], sort_keys=True)
        if self._subject is None or constants != self._constants or self._token is not string_order_token():
            self._subject = Subject(self.module, self.mapping, trace)
            self._constants, self._token = constants, string_order_token()
        return self._subject


def string_order_token() -> Domain:
    """Return a marker object that is replaced whenever the process-wide sort order of strings is reset.

    Comparing the results of two calls with `is` shows whether a reset happened between them.
    """
    return domain_of(frozenset(("",)))


def load_validator(
    module: Path, mapping: Path | None = None, max_steps: int = MAX_STEPS, library: Sequence[Path] = ()
) -> Validator:
    """Load a module and its mapping (default: `<Module>.trace.toml` beside it, if present) into a Validator.

    Imported modules are also searched for in the `library` folders. Raises SpecError if a file cannot be read.
    """
    mapping = mapping or mapping_beside(module)
    return Validator(load_module(module, library), read_mapping(mapping) if mapping is not None else None, max_steps)


def names_protocol(target: str, specs: Path) -> bool:
    """Return True if `target` names a protocol folder in `specs` rather than a single module."""
    return not target.endswith(".tla") and (specs / target.partition("/")[0]).is_dir()


def find_module(target: str, spec: str, specs: Path) -> Path:
    """Return the path of the TLA+ module that `target`, from the command line, refers to.

    `target` may name a protocol folder in the directory `specs`. Then `spec` is the name of the module in that folder.
    Raises InputError if there is no such module.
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
            hint="such a trace would match any run",
        )


def trace_warnings(binder: Binder, events: list[BoundEvent]) -> Iterator[tuple[str, bool]]:
    """Yield a (warning, is_gap) pair for each warning about a trace.

    `is_gap` is true if the trace leaves something unchecked, such as a variable that no event observes, and the trace
    mapping file does not declare that as intended. With `--strict`, such a warning fails the trace.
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
            f' set `args = {{ {parameter} = "*" }}` in the mapping if that is intended'
        )
        yield text, True


def _line(binder: Binder, event: Event) -> str:
    """Return `line N` for an event, or `file:N` if the trace spans several files."""
    return f"line {event.line}" if event.source is binder.trace.source else event.where

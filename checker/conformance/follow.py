"""Validates the log of a running system while it is being written, in bounded memory.

Only the set of states that the system may currently be in is stored. If that set grows too large, the verdict is
inconclusive.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace

from ...model.diagnostics import TraceError
from ..interpreted.failures import prepared_interpreter
from ..interpreted.program import State
from .binding.events import Binder, BoundEvent
from .mapping import MappingError
from .replay.invariants import Invariants
from .replay.search import MAX_FRONTIER, BudgetsLeft, Search, StepLimitReached, Taken, Violation
from .trace import Event, Trace
from .validation import Result, Validator, Verdict, refuse_vacuous, trace_warnings


@dataclass(slots=True)
class Follower:
    """Validates one run incrementally, receiving its events in batches."""

    validator: Validator
    events: int = 0
    """Number of events matched so far."""
    _binder: Binder | None = None
    _invariants: Invariants | None = None
    _frontier: dict[tuple[State, BudgetsLeft], None] = field(default_factory=dict)
    _last: Event | None = None
    _checks: bool = False
    """True once some event has checked something, by observing a value or requiring a particular action."""
    _idle: BoundEvent | None = None
    """The first event that would match any step, because it observes no value and requires no particular action."""

    def take(self, trace: Trace) -> Result | None:
        """Replay the next batch of events. Return a result if they decide the verdict, else None. Raises TraceError."""
        trace = self.validator.prepared(trace, is_beginning=self._last is None)
        with prepared_interpreter():
            binder = self._binder_of(trace)
            for index, event in enumerate(binder.events()):
                self._note(event)
                self._check_order(event.event)
                result = self._step(event, binder, replace(trace, events=trace.events[index : index + 1]))
                if result is not None:
                    return result
                self.events += 1
        return None

    def finished(self, seconds: float) -> Result:
        """Return the result at the end of the run. Raises TraceError if no event checked anything."""
        assert self._binder is not None
        trace = self._binder.trace
        if not self._checks and self._idle is not None:
            refuse_vacuous(trace, [self._idle])
        warnings = list(trace_warnings(self._binder, []))
        if self._idle is not None:
            warnings.append((f"some events check nothing, the first in line {self._idle.event.line}", True))
        return Result(
            Verdict.CONFORMS,
            replace(trace, events=[]),
            0,
            seconds=seconds,
            warnings=tuple(text for text, _ in warnings),
            gaps=tuple(text for text, is_gap in warnings if is_gap),
            earlier=self.events,
        )

    def _note(self, event: BoundEvent) -> None:
        if event.checks_nothing:
            self._idle = self._idle or event
        else:
            self._checks = True

    def _binder_of(self, trace: Trace) -> Binder:
        if self._binder is None:
            mapping = self.validator.mapping
            if mapping.begins_anywhere:
                raise MappingError(
                    "--follow needs a trace that starts at the beginning of its run", mapping.place("init")
                )
            subject = self.validator.subject_for(trace)
            self._binder = Binder(subject, trace)
            self._invariants = Invariants(subject)
            search = Search(subject, [], self._binder.silent(), self.validator.max_steps)
            self._frontier = {(state, search.budgets): None for state in subject.initial_states()}
        self._binder.trace = trace
        return self._binder

    def _check_order(self, event: Event) -> None:
        last, self._last = self._last, event
        if last is not None and event.seq != last.seq + 1:
            is_gap = event.seq > last.seq
            raise TraceError(
                "events are missing before this one" if is_gap else "events are out of order",
                event.place(("seq",)),
                expected=f"seq {last.seq + 1}",
                got=str(event.seq),
            )

    def _step(self, event: BoundEvent, binder: Binder, trace: Trace) -> Result | None:
        """Advance every possible current state by one event. Return a result only if validation ends here."""
        if not self.events:
            violations = {state: self._violation(state, 0) for state, _ in self._frontier}
            self._frontier = {key: None for key in self._frontier if violations[key[0]] is None}
            if not self._frontier and violations:
                violation = next(iter(violations.values()))
                return Result(Verdict.DOES_NOT_CONFORM, trace, 0, violation=violation)
        before = [state for state, _ in self._frontier]
        search = Search(binder.subject, [event], binder.silent(), self.validator.max_steps, initial=before)
        successors: dict[tuple[State, BudgetsLeft], None] = {}
        violation: Violation | None = None
        try:
            for candidate in search.outcomes(self._frontier):
                violated = self._violated(candidate.taken)
                violation = violation or violated
                if violated is None:
                    successors[candidate.state, candidate.left] = None
                if len(successors) > MAX_FRONTIER:
                    raise StepLimitReached
        except StepLimitReached:
            return Result(Verdict.INCONCLUSIVE, trace, 0, evaluated=search.findings.evaluated, earlier=self.events)
        if successors:
            self._frontier = successors
            return None
        if violation is not None:
            return Result(Verdict.DOES_NOT_CONFORM, trace, 1, violation=violation, earlier=self.events)
        return self._refusal(trace, before)

    def _refusal(self, trace: Trace, before: list[State]) -> Result:
        """Return the "does not conform" result, with an explanation, for the event in `trace`.

        `before` lists all states that the system may be in before the event. The event is possible in none of them.
        """
        result = replace(self.validator.validate(trace, initial=before), earlier=self.events, warnings=(), gaps=())
        if result.verdict is Verdict.DOES_NOT_CONFORM:
            return result
        # The event was refused as a part of the run, but accepted just now on its own. The two checks differ in one
        # thing: the second starts with a fresh allowance of silent (unlogged) steps. So the run must have used up its
        # total allowance.
        spent = "the total budgets of silent steps are used up"
        return Result(Verdict.DOES_NOT_CONFORM, trace, 0, warnings=(spent,), earlier=self.events)

    def _violated(self, taken: Taken | None) -> Violation | None:
        """Check the invariants in the state after each step of the linked list `taken`. Return a violation or None."""
        while taken is not None:
            violation = self._violation(taken.state, 1)
            if violation is not None:
                return violation
            taken = taken.earlier
        return None

    def _violation(self, state: State, events: int) -> Violation | None:
        assert self._invariants is not None
        name = self._invariants.false_in(state)
        variables = self._invariants.subject.variables
        return None if name is None else Violation(name, events, dict(zip(variables, state, strict=True)))


def follow(validator_of: Callable[[Trace], Validator], traces: Iterable[Trace]) -> Result:
    """Validate a run that arrives in batches of events, stopping at the first event that decides the verdict."""
    started = time.perf_counter()
    follower: Follower | None = None
    for trace in traces:
        follower = follower or Follower(validator_of(trace))
        result = follower.take(trace)
        if result is not None:
            return result
    if follower is None:
        raise TraceError("the trace has no events")
    return follower.finished(time.perf_counter() - started)

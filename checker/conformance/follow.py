"""Validates the log of a running system while it is being written, in bounded memory.

Only the set of states that the system may currently be in is stored. If that set grows too large, the verdict is
inconclusive.
"""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field, replace

from ...model.diagnostics import InputError, SpecError, TraceError
from ..interpreted.failures import prepared_interpreter
from ..interpreted.program import State
from .account import Account
from .binding.bound import BoundEvent
from .binding.events import Binder
from .binding.initial_state import start_mid_run
from .binding.messages import Messages
from .replay.search import MAX_FRONTIER, BudgetsLeft, Search, StepLimitReached, steps_of
from .trace import Trace
from .validation import (
    BUDGETS_USED_UP,
    Result,
    Validator,
    Verdict,
    absent_events,
    evaluation_warning,
    fits_with_full_budgets,
    run_result,
    search_result,
)

Counts = Counter[tuple[str, bool]]
"""(action, True if silent) → the number of such steps in a behaviour."""


@dataclass(slots=True)
class Follower:
    """Validates one run incrementally, receiving its events in batches."""

    validator: Validator
    events: int = 0
    """Number of events matched so far."""
    _binder: Binder | None = None
    _frontier: dict[tuple[State, BudgetsLeft], Counts] = field(default_factory=dict)
    """The possible current states, each with the steps of a behaviour that leads to it with fewest silent steps."""
    _absent: list[str] = field(default_factory=list)
    _error: SpecError | None = None
    """The first evaluation error. It becomes the verdict if no behaviour matches the run."""

    def take(self, trace: Trace) -> Result | None:
        """Replay the next batch of events. Return a result if they decide the verdict, else None. Raises TraceError."""
        validator = self.validator
        trace = validator.prepared(trace, is_beginning=self._binder is None)
        with prepared_interpreter():
            if self._binder is None:
                self._binder = Binder(validator.subject_for(trace), trace, Messages(forgets=True))
                self._absent = list(validator.mapping.events)
            binder = self._binder
            binder.subject.order.select()
            binder.trace = trace
            absent = absent_events(validator.mapping, (event.actions for event in trace.events))
            self._absent = [name for name in self._absent if name in absent]
            for event in binder.events():
                result = self._step(event, binder)
                if result is not None:
                    return run_result(replace(result, earlier=self.events), binder.subject, Account(), [])
                self.events += 1
        return None

    def finished(self, seconds: float, *, is_interrupted: bool = False) -> Result:
        """Return the result for the events matched so far. Raises TraceError if none of them checked anything."""
        assert self._binder is not None
        binder = self._binder
        counts = min(self._frontier.values(), key=_silent, default=Counter())
        result = Result(
            Verdict.INCONCLUSIVE if is_interrupted else Verdict.CONFORMS,
            replace(binder.trace, events=[]),
            0,
            actions=Counter(name for name, _ in counts.elements()),
            silent=_silent(counts),
            seconds=seconds,
            warnings=() if self._error is None else (evaluation_warning(self._error),),
            earlier=self.events,
            is_interrupted=is_interrupted,
        )
        return run_result(result, binder.subject, binder.finish(), self._absent)

    def _step(self, event: BoundEvent, binder: Binder) -> Result | None:
        """Advance every possible current state by one event. Return a result only if validation ends here."""
        subject, validator = binder.subject, self.validator
        if not self.events and validator.mapping.begins_anywhere:
            (event,) = start_mid_run(subject, [event])
        invariants = validator.invariants_of(subject)
        search = Search(subject, [event], binder.silent(), validator.max_steps, invariants=invariants)
        if not self.events:
            self._frontier = {(one.state, one.left): Counter() for one in search.beginnings()}
        successors: dict[tuple[State, BudgetsLeft], Counts] = {}
        verdict = Verdict.DOES_NOT_CONFORM
        try:
            for start, earlier in self._frontier.items():
                for candidate in search.outcomes([start]):
                    counts = earlier.copy()
                    for taken in steps_of(candidate.taken):
                        counts["" if taken.step.action is None else taken.step.action.name, taken.is_silent] += 1
                    key = (candidate.state, candidate.left)
                    known = successors.setdefault(key, counts)
                    if known is not counts and _silent(counts) < _silent(known):
                        successors[key] = counts
                    if len(successors) > MAX_FRONTIER:
                        raise StepLimitReached
        except StepLimitReached:
            verdict, successors = Verdict.INCONCLUSIVE, {}
        self._error = self._error or search.findings.error
        if successors:
            self._frontier = successors
            return None
        return self._failure(search, replace(binder.trace, events=[event.event]), verdict)

    def _failure(self, search: Search, trace: Trace, verdict: Verdict) -> Result:
        """Return the result for a search that could not match the only event of `trace`."""
        if self._error is not None:
            return Result(Verdict.ERROR, trace, 0, error=self._error)
        states = list(dict.fromkeys(state for state, _ in self._frontier))
        search.findings.frontier = states
        result = search_result(search, trace, verdict)
        if result.violation is not None:
            return replace(result, violation=replace(result.violation, events=result.violation.events + self.events))
        if verdict is Verdict.INCONCLUSIVE:
            return result
        # Search again with full budgets of silent steps, to get a diagnosis.
        again = Search(search.subject, search.events, search.silent, search.max_steps, initial=states)
        if fits_with_full_budgets(again):
            return replace(result, warnings=(BUDGETS_USED_UP,))
        causes = self.validator.diagnose(again, 0)
        # Earlier events are not kept, so it is unknown which of them set a value.
        return replace(result, causes=replace(causes, last_writes={}) if self.events else causes)


def _silent(counts: Counts) -> int:
    return sum(count for (_, is_silent), count in counts.items() if is_silent)


def follow(validator_of: Callable[[Trace], Validator], traces: Iterable[Trace]) -> Result:
    """Validate a run that arrives in batches of events, stopping at the first event that decides the verdict.

    If the user interrupts it, the result says how many events matched until then.
    """
    started = time.perf_counter()
    follower: Follower | None = None
    try:
        for trace in traces:
            if follower is None and not trace.events:
                continue
            follower = follower or Follower(validator_of(trace))
            result = follower.take(trace)
            if result is not None:
                return result
    except KeyboardInterrupt:
        if follower is None or not follower.events:
            raise InputError("interrupted before the first event") from None
        return follower.finished(time.perf_counter() - started, is_interrupted=True)
    if follower is None:
        raise TraceError("the trace has no events")
    return follower.finished(time.perf_counter() - started)

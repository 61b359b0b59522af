"""Tests whether a verdict depends on a set that was collected from the log.

The real set may have elements that no event names: a node that never voted, or an initial value. So the run is also
validated with a larger set, and a verdict stands only if it is the same for both.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import count, islice
from typing import Any

from ...model.diagnostics import SpecError
from .account import Account, left_out
from .logs.collecting import HOW_TO_STATE_SET
from .mapping import Mapping
from .result import Result, Verdict
from .trace import Trace

Batches = Iterable[Trace]


@dataclass(frozen=True, slots=True)
class _WithConstants:
    """A run in which some constants have other values."""

    run: Batches
    constants: dict[str, Any]

    def __iter__(self) -> Iterator[Trace]:
        for batch in self.run:
            yield replace(batch, header=replace(batch.header, constants=batch.header.constants | self.constants))


def judge_with_larger_sets(
    run: Batches,
    first: Trace,
    mapping: Mapping,
    validate: Callable[[Batches], Result],
    probe: Callable[[Batches], Result],
) -> tuple[Batches, Result]:
    """Return the result for a run with collected sets, and the run with those sets for which it holds.

    A pass gets a doubt for each set that decides it. Of several failures, the latest is reported. `probe` is like
    `validate`, without a diagnosis. Raises SpecError if no run gets as far as its first event.
    """
    larger = _larger_sets(first, mapping)
    all_larger = _WithConstants(run, larger)
    one_larger = {name: _WithConstants(run, {name: larger[name]}) for name in larger}
    outcome = _attempt(validate, run)
    if _conforms(outcome):
        assert isinstance(outcome, Result)
        if _conforms(_attempt(probe, all_larger)):
            return run, outcome
        names = [name for name in larger if len(larger) > 1 and not _conforms(_attempt(probe, one_larger[name]))]
        return run, _doubted(outcome, names or larger, "only if it has no others")

    if isinstance(outcome, SpecError) or outcome.verdict is not Verdict.INCONCLUSIVE:
        candidates = [([name], variant) for name, variant in one_larger.items() if len(larger) > 1]
        candidates.append((list(larger), all_larger))
        scored = [(_progress(_attempt(probe, variant)), names, variant) for names, variant in candidates]
        progress, names, variant = max(scored, key=lambda candidate: candidate[0])
        if progress > _progress(outcome):
            run = variant
            outcome = _attempt(validate, run)
            if isinstance(outcome, Result) and _conforms(outcome):
                return run, _doubted(outcome, names, "only if it has others")
    if isinstance(outcome, SpecError):
        hint = f"the log has supplied the elements of {', '.join(larger)}; to state them, list them under [constants]"
        outcome.hint = f"{outcome.hint}; {hint}" if outcome.hint else hint
        raise outcome
    return run, outcome


def _larger_sets(trace: Trace, mapping: Mapping) -> dict[str, Any]:
    """Add to each collected set its elements in the `.cfg` file, and new ones that outnumber the logged ones."""
    logged = {name: trace.header.constants[name]["#set"] for name in trace.collected}
    configured = {name: sorted(mapping.logged_sets[name].configured or (), key=repr) for name in logged}
    known = (element for elements in (*logged.values(), *configured.values()) for element in elements)
    numbers = count(1 + max((element for element in known if type(element) is int), default=0))

    larger: dict[str, Any] = {}
    for name, elements in logged.items():
        sample = elements[0] if elements else ""
        if type(sample) is str:
            sample = mapping.values.get(sample, sample)
        kept = [element for element in configured[name] if type(element) is type(sample)]
        size = max(len(elements) + 1, len(configured[name]) - len(kept))
        new = [_new_element(sample, number) for number in islice(numbers, size)]
        larger[name] = {"#set": [*elements, *kept, *new]}
    return larger


def _new_element(sample: Any, number: int) -> Any:
    """Return JSON data that TLA+ can compare with `sample`. For other types than these, the pass stays in doubt."""
    if type(sample) is int:
        return number
    if isinstance(sample, dict) and not any(key.startswith("#") for key in sample):
        return {**sample, "unlogged": number}
    return f"unlogged {number}"


def _attempt(validate: Callable[[Batches], Result], run: Batches) -> Result | SpecError:
    try:
        return validate(run)
    except SpecError as error:
        return error


def _conforms(outcome: Result | SpecError) -> bool:
    return isinstance(outcome, Result) and outcome.verdict is Verdict.CONFORMS


def _progress(outcome: Result | SpecError) -> tuple[bool, int, bool]:
    """Rank an outcome. An error or a false formula before the first event says nothing about the log."""
    if isinstance(outcome, SpecError):
        return False, -1, False
    is_refusal = outcome.violation is None and outcome.error is None
    return _conforms(outcome), outcome.earlier + outcome.explained, is_refusal


def _doubted(result: Result, names: Iterable[str], condition: str) -> Result:
    account = Account()
    for name in names:
        text = f"the elements of `{name}` were collected from the log, and the run conforms {condition}"
        account.expect("fields", f"all of {name}", left_out(f"constant {name}", text, HOW_TO_STATE_SET))
    return result.with_gaps(account)

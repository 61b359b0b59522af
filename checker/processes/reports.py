"""Words the result of a test of real processes."""

from __future__ import annotations

import os
import warnings
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from ...model.diagnostics import quantity
from ...model.values.order import isolated
from ..conformance.batch import Judge
from ..hosts.failures import HISTORY, RunFailed, draw_history, failure_folder
from ..hosts.plan import CRASH
from ..hosts.runs import PAGE
from ..page.document import report_page
from ..page.options import DiagramOptions
from ..results.escaping import printable
from ..results.exercised import Exercised
from .clients import ANSWERS, CAS, FUNCTIONS, READ, SUCCEEDED, UNANSWERED, WRITE
from .evidence import REPORT, save_run
from .nodes import node_names
from .own_schedule import fault_kinds, schedule_text
from .run import Run, Strike
from .schedule import ALL_KINDS, NAMESPACE_KINDS
from .stalls import PRIVATE_NETWORK_HINT
from .verdicts import STORE, RunResult

if TYPE_CHECKING:
    from .api import Processes

OUTCOMES = {"ok": "succeeded", "fail": "failed", "info": "unknown"}
MIN_READS_PER_FAULT = 5
"""With fewer successful reads for each partition or pause, the clients have mostly been idle or waiting."""


def failure(run: Run, result: RunResult, judge: Judge | None) -> RunFailed:
    """Copy the run's files to a lasting folder, and return the exception that reports the run."""
    draw_history(run.folder / HISTORY, STORE)
    if judge is not None and result.refused_log is not None:
        with isolated():
            page = replace(judge, diagram=DiagramOptions())(result.refused_log).page
            if page is not None:
                (run.folder / PAGE).write_text(report_page([page]), encoding="utf-8")

    folder = failure_folder() / f"seed-{run.seed}"
    save_run(run, folder, result.refused_log)
    names = ", ".join(sorted(path.name for path in folder.iterdir() if path.is_file()))
    texts = [finding.text.replace(f"{run.folder}{os.sep}", "") for finding in result.findings]
    if run.rounds:
        texts.append(f"To repeat or shorten its faults, give `Processes` this setting:\n{schedule_text(run.rounds)}")
    ending = f"check([{run.seed}]) repeats the faults, but not their timing.\nThe folder {folder} has {names}."
    report = "\n\n".join([f"seed {run.seed} fails", *texts, ending])
    (folder / REPORT).write_text(f"{report}\n", encoding="utf-8")
    return RunFailed(report, result.findings[0].rule, run.seed, range(1, len(run.strikes) + 1))


def warning_lines(settings: Processes, results: Sequence[RunResult]) -> Iterator[str]:
    yield from _strict_lines(settings, results)
    yield from _advisory_lines(settings, results)
    yield from _thread_lines(results)


def give_warnings(settings: Processes, results: Sequence[RunResult], folder_lines: Sequence[str] = ()) -> None:
    """Give the warnings of a pass to the caller of `check`."""
    strict = list(_strict_lines(settings, results))
    advisory = list(_advisory_lines(settings, results))
    # These lines join another warning if there is one. `pytest.warns` would give a separate one again, as an error.
    last = strict if strict and not advisory else advisory
    last.extend(_thread_lines(results))
    if strict:
        warnings.warn("\n".join([*strict, *folder_lines]), stacklevel=3)
    if advisory:
        text = "\n".join([*advisory, *folder_lines])
        try:
            warnings.warn(text, stacklevel=3)
        except UserWarning:  # Only an error filter is overridden, so an `ignore` filter still works.
            with warnings.catch_warnings(action="always"):
                warnings.warn(text, stacklevel=3)


def _strict_lines(settings: Processes, results: Sequence[RunResult]) -> Iterator[str]:
    """List the warnings that fail a test under `-W error`. A new one would fail an unchanged test, so add none."""
    yield from dict.fromkeys(f"warning: {text}" for result in results for text in result.warnings)
    last_errors = {(error.node, error.function): error.text for result in results for error in result.errors}
    for (node, function), text in sorted(last_errors.items()):
        if not any((node, function) in result.answered for result in results):
            yield printable(f"warning: {node} has never answered a {function}; the last one has raised {text}")
    if all(any(map(_stalls_unexpectedly, result.strikes)) for result in results):
        yield "warning: in each run, a fault of a minority has stopped all writes, so a stale leader may go unnoticed"
        yield _outage_hint(settings)
        yield from _interval_lines(settings)


def _advisory_lines(settings: Processes, results: Sequence[RunResult]) -> Iterator[str]:
    """List the warnings that never fail a test."""
    if key_limit := next((result.key_limit for result in results if result.key_limit), None):
        yield f"warning: {key_limit}; so the test has used fewer keys, and a lost write may go unnoticed"
        yield f"hint: if the store should hold more, see the failed run in {failure_folder()}; otherwise enlarge it"
    lone = next((strike for result in results for strike in result.strikes if strike.has_lone_writes), None)
    if lone is not None:
        yield f"warning: during the {lone.fault}, only that side has completed writes, which a failover could lose"
        yield _outage_hint(settings)
    unhealed = next((strike for result in results for strike in result.strikes if strike.is_unhealed), None)
    if unhealed is not None:
        yield f"warning: after the {unhealed.fault}, fewer nodes have answered than before, so later faults show less"
        yield "hint: a node may not have rejoined, or `call` may be backing off; if recovery is slow, raise `outage`"
        yield from _interval_lines(settings)
    if READ in settings.functions:
        yield from _stale_read_lines(results)


def _thread_lines(results: Sequence[RunResult]) -> Iterator[str]:
    if threads := ", ".join(sorted({name for result in results for name in result.outside_threads})):
        yield printable(f"warning: these threads cannot reach the nodes, and stay in the machine's network: {threads}")
        yield PRIVATE_NETWORK_HINT


def _stale_read_lines(results: Sequence[RunResult]) -> Iterator[str]:
    """Warn if a stale read has had little chance to show. It takes a node that answers, and then falls behind."""
    strikes = [strike for result in results for strike in result.strikes]
    chances = [strike for strike in strikes if strike.fault.awaits_write and strike.fault.kind != CRASH]
    reads = sum(result.outcomes[READ, "ok"] for result in results)
    if chances and not any(strike.answering for strike in chances):
        problem = "no partition or pause has hit a node that was answering"
    elif reads < MIN_READS_PER_FAULT * len(chances):
        problem = f"only {quantity(reads, 'read')} succeeded, with {len(chances):,} partitions and pauses"
    else:
        return
    yield f"warning: {problem}, which is too little to show a stale read"
    yield "hint: lower `interval` or raise `outage`, and let `call` reconnect at once, without backing off"


def _outage_hint(settings: Processes) -> str:
    return f"hint: if it takes more than {settings.outage:g} s to replace a leader, raise `outage`"


def _interval_lines(settings: Processes) -> Iterator[str]:
    if settings.interval >= settings.outage:
        yield "remark: `interval` is not below `outage`, so a client may make no call during a fault; lower `interval`"


def _stalls_unexpectedly(strike: Strike) -> bool:
    """Excuse one-way and partial partitions, in which a correct protocol may be unable to keep a leader."""
    return strike.has_stalled and strike.fault.kind not in NAMESPACE_KINDS


def _node_lines(settings: Processes, results: Sequence[RunResult]) -> Iterator[str]:
    """Say how much the clients have seen of each node."""
    successes = sum((result.successes for result in results), Counter[tuple[str, str]]())
    strikes = [strike for result in results for strike in result.strikes]
    keys = sum(result.final_keys for result in results)
    yield "successful calls at each node:"
    for name in node_names(settings.count):
        reads = quantity(successes[name, READ], "read")
        writes = quantity(successes[name, WRITE] + successes[name, CAS], "write")
        faults = quantity(sum(name in strike.fault.nodes for strike in strikes), "fault")
        hits = f"was answering before {sum(name in strike.answering for strike in strikes):,} of its {faults}"
        if READ in settings.functions:
            final_reads = sum(result.final_reads.get(name, 0) for result in results)
            yield f"  {name}: {reads}, {writes}; {hits}; read {final_reads:,} of {quantity(keys, 'key')} in the end"
        else:
            yield f"  {name}: {writes}; {hits}"
    lapses = [f"remark: {result.lapse}" for result in results if result.lapse]
    yield from lapses
    if lapses:
        yield "  That is normal if only the leader answers. Otherwise such a node has not recovered."


def _error_lines(results: Sequence[RunResult]) -> Iterator[str]:
    """List the exceptions of `call` by type, each with one example."""
    errors = [error for result in results for error in result.errors]
    if errors:
        yield "exceptions of `call`, with the last of each type:"
    for kind, count in Counter(error.kind for error in errors).most_common():
        alike = [error for error in errors if error.kind == kind]
        nodes = ", ".join(sorted({error.node for error in alike}))
        yield printable(f"  {count:,} at {nodes}: {alike[-1].text}")


def success_lines(
    settings: Processes, results: Sequence[RunResult], exercised: Exercised, folder_lines: Sequence[str] = ()
) -> Iterator[str]:
    checks = ["linearizability"] if READ in settings.functions else []
    if settings.spec is not None:
        checks.append(os.fspath(settings.spec))
    struck = Counter(strike.fault.kind for result in results for strike in result.strikes)
    faults = ", ".join(f"{kind} {struck[kind]:,}" for kind in ALL_KINDS if struck[kind])
    outcomes = sum((result.outcomes for result in results), Counter[tuple[str, str]]())
    strikes = [strike for result in results for strike in result.strikes]
    isolations = [strike for strike in strikes if strike.fault.cut_off and strike.fault.awaits_write]
    cut_off_reads = sum((strike.cut_off_reads for strike in isolations), Counter[str]())

    yield f"no error found in {quantity(len(results), 'run')} of {quantity(settings.count, 'node')}"
    yield f"  checked: {' and '.join(checks)}"
    yield f"  faults: {faults or 'none'}"
    for function in FUNCTIONS:
        counts = {word: outcomes[function, outcome] for outcome, word in OUTCOMES.items()}
        if function in settings.functions:
            yield f"  {function}: " + ", ".join(f"{count:,} {word}" for word, count in counts.items())
    yield from _node_lines(settings, results)
    if isolations and READ in settings.functions:
        answers = ", ".join(f"{cut_off_reads[answer]:,} {answer}" for answer in ANSWERS)
        yield f"reads at nodes that were cut off, in {quantity(len(isolations), 'partition')}: {answers}"
    if (strikes or settings.schedule) and READ in settings.functions:
        writes = quantity(sum(result.closed_key_reads for result in results), "write")
        yield f"read back in the end: {writes} from around the faults, each to a key that nobody wrote again"
    yield from _error_lines(results)
    yield from exercised.lines()
    yield from (result.remark for result in results if result.remark)
    warned = list(warning_lines(settings, results))
    yield from warned
    yield from (line for line in _interval_lines(settings) if strikes and line not in warned)
    yield from folder_lines

    yield "These runs cannot show:"
    yield "  a missing fsync or a torn write" if CRASH in fault_kinds(settings) else "  what a crash would lose"
    yield "  clocks that drift, or a Byzantine node"
    # This is no warning, since a read that rightly waits for a quorum looks the same from outside.
    if cut_off_reads[UNANSWERED] and cut_off_reads[SUCCEEDED] < MIN_READS_PER_FAULT * len(isolations):
        yield "  a stale read at a node that is cut off, if `call` lets reads wait behind writes on one connection"
    if settings.spec is None:
        yield "  a broken rule of the protocol that no client has noticed; pass `spec`"
    if READ not in settings.functions:
        yield '  a lost write or a stale read; add "read" to `functions`'

"""Runs one entry of a suite, and compares its verdict with the one that the entry expects.

There is a function for each kind of entry: a model, a proof, a set of traces, or a search of Python code. With
`records`, which is `--record`, new warnings are to be stored in the entry, and so are not reported.
"""

from __future__ import annotations

import dataclasses
import glob
import io
import os
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ...model.diagnostics import InputError, SpecError, quantity
from ...model.files import is_folder
from ...model.platforms import IS_POSIX
from ...model.problem import Problem
from ...model.structs import replace
from ...model.warning_kinds import Notice, WarningKind, kind_of, old_warning, warning_tuple
from ..checking import Request, run_check
from ..control.interface import Interrupted, Limits
from ..report.terminal import print_result
from ..results.check_result import Checked, CheckResult, Verdict
from ..results.exercised import Exercised
from ..results.outcome import Remark
from ..targets.catalog import MODELS, CatalogModel, CatalogProof, CatalogSearch, CatalogTrace
from ..targets.expected_warnings import (
    OF_COPIES,
    UNRECORDABLE,
    count_topics,
    expected_among,
    is_retired_after,
    topics_table,
)

COUNTS = ("generated", "distinct", "depth")


@dataclass(frozen=True)
class Finding:
    """The result of running an entry. `failure` says how the verdict differs from the expected one, with a report."""

    verdict: str
    failure: str = ""
    warnings: tuple[Notice, ...] = ()
    measured: dict[str, Any] = field(default_factory=dict)
    """The values of the entry's fields that can be recorded."""
    place: tuple[str, int] | None = None
    unexpected: tuple[Verdict, str | None] | None = None
    """The verdict of a model and the violated formula, if they are not the expected ones."""
    error: SpecError | None = None
    """The assertion that has failed unexpectedly, if one has."""
    untested: tuple[str, ...] = ()
    """The properties that passed without being tested."""
    exercised: Exercised = field(default_factory=Exercised)
    """The situations that the traces of the entry have reached."""
    remarks: tuple[Remark, ...] = ()


def _describe_verdict(result: CatalogModel | CatalogSearch | CheckResult) -> str:
    # `witnesses` pairs each `reachable` predicate with a path to it, or with None.
    if isinstance(result, CheckResult) and (result.violated, None) in result.witnesses:
        return f"{result.violated} is unreachable"
    if isinstance(result, CheckResult) and result.violates_only_lemmas:
        return f"{result.verdict} {result.violated} violated (only a lemma)"
    return f"{result.verdict} {result.violated} violated" if result.violated else str(result.verdict)


def _describe_difference(expected: CatalogModel | CatalogSearch, result: CheckResult, report: io.StringIO) -> str:
    """Return the text of the failure, or "" if the result is the expected one."""
    # An entry that expects a false assumption or postcondition cannot name it.
    if expected.verdict == result.verdict and expected.violated in (None, result.violated):
        return ""
    return f"{_describe_verdict(result)}; expected: {_describe_verdict(expected)}\n{report.getvalue()}"


def check_model(model: CatalogModel, request: Request, *, records: bool) -> Finding:
    """Check a model, and compare the result with the expected one. Raise SpecError if the check ends in an error."""
    result, has_behaviours = _run_model(model, request)
    report = io.StringIO()
    print_result(report, result, model.name)
    report.writelines(
        f"{warning}\n" for warning in result.warnings if kind_of(warning) is WarningKind.HIDDEN_BY_REDUCTION
    )
    stats = result.stats
    verdict = _describe_verdict(result)
    if failure := _describe_difference(model, result, report):
        return Finding(verdict, failure, unexpected=(result.verdict, result.violated), error=result.error)

    # The expected verdict is not enough: a test must not pass because it has checked less than it claims.
    if result.unchecked:
        return Finding(verdict, "\n".join(result.unchecked))
    if model.verdict is Verdict.PASS and has_behaviours and not stats.distinct:
        return Finding(verdict, "the model has no state, so nothing was checked", result.warnings)
    if model.verdict is Verdict.INCOMPLETE and model.simulate:
        verdict = f"no violation in {stats.behaviours or 0:,} behaviours"
        if (stats.behaviours or 0) < model.simulate["num"]:
            return Finding(verdict, f"{verdict}, but {model.simulate['num']:,} were asked for", result.warnings)

    checked = result.checked
    if checked:
        if not (_count_properties(checked) or checked.deadlock) and has_behaviours:
            result = replace(
                result,
                warnings=warning_tuple(
                    *result.warnings, old_warning("the model checks no invariant, property or deadlock")
                ),
            )
        verdict += _describe_checks(model, checked)
    untested = tuple(name for name, _ in result.untested)
    finding = _compare_warnings(model, result, verdict, records=records)
    return dataclasses.replace(finding, untested=untested)


def _run_model(model: CatalogModel, request: Request) -> tuple[CheckResult, bool]:
    """Return the result of a check, and False if the model has only assumptions, and so rightly has no state."""
    loaded: list[Problem] = []
    try:
        result = run_check(model.target(), request, loaded=loaded.append)
    except Interrupted as interrupt:
        # A stop must not lose a violation. But it cannot confirm an expected one, whose counts may be partial.
        if not interrupt.result.is_violated or model.verdict is not Verdict.PASS:
            raise
        result = interrupt.result
    # A failed Assert comes with an error, but is a verdict that an entry may expect.
    if result.error is not None and result.verdict is not Verdict.ASSERT:
        raise result.error
    if not IS_POSIX:  # Windows never compiles, which must neither fail a strict suite nor be recorded in it
        warnings = tuple(warning for warning in result.warnings if kind_of(warning) is not WarningKind.FALLBACK)
        result = replace(result, warnings=warning_tuple(*warnings))
    return result, loaded[0].next is not None


def _count_properties(checked: Checked) -> int:
    return len(checked.invariants) + len(checked.properties) + len(checked.possible) + len(checked.postconditions)


def _describe_checks(model: CatalogModel, checked: Checked) -> str:
    """Return the text that follows a verdict, such as ` (3 properties, no deadlock), 2 of 2 hunts`."""
    count = _count_properties(checked)
    properties = "1 property" if count == 1 else f"{count} properties"
    text = f" ({properties}, no deadlock)" if checked.deadlock else f" ({properties})"
    if model.hunts:
        finished = len(checked.sampled) + sum(map(len, checked.sampled_modules.values()))
        text += f", {finished} of {quantity(len(model.hunts), 'hunt')}"
    return text


def _compare_warnings(model: CatalogModel, result: CheckResult, verdict: str, *, records: bool) -> Finding:
    """Return the finding of a model that has the expected verdict. Only unexpected warnings are passed on."""
    unrecordable = tuple(warning for warning in result.warnings if kind_of(warning) in UNRECORDABLE)
    topics = count_topics(warning for warning in result.warnings if warning not in unrecordable)
    topics.update({topic: count for topic, count in model.warnings.items() if topic[0] in OF_COPIES})
    # Both sides count warnings by topic, so the difference holds those that the entry does not expect.
    modules = [name for kind, name in topics - model.warnings if kind == WarningKind.UNCHECKED_ALGORITHM.key]
    if modules:
        key = "twin_warnings" if model.twin_of else "warnings"
        line = f"{key}.{WarningKind.UNCHECKED_ALGORITHM.key} = {modules}"
        failure = f"the PlusCal algorithm was not checked; if that is intended, set `{line}` in {MODELS}"
        return Finding(verdict, failure, result.unexpected_warnings)

    expected = expected_among(result.warnings, model.warnings)
    new = [warning for warning in result.warnings if warning not in expected]
    missing = [topic for topic in model.warnings - topics if not is_retired_after(model.warnings_version, topic)]
    gone = [old_warning(f"the expected warning `{' '.join(topic).strip()}` is gone") for topic in missing]
    measured = {name: getattr(result.stats, name) for name in COUNTS} | {"warnings": topics_table(topics)}
    warnings = unrecordable if records else (*new, *gone)
    return Finding(verdict, warnings=warnings, measured=measured)


def check_proof(entry: CatalogProof, workers: int) -> Finding:
    from ..report.proof import headline, print_proof
    from ..symbolic.checks.requests import ProofRequest, run_proof

    proof = run_proof(entry.target(), ProofRequest((), workers=workers))
    report = io.StringIO()
    print_proof(report, proof, entry.name)
    if proof.exit_code:
        failure = f"{entry.invariant} is {proof.answer}; expected: proved\n{report.getvalue()}"
        return Finding(str(proof.answer), failure, proof.warnings)

    claim = headline(dataclasses.replace(proof, bounds=()))
    claim += "".join(f"; bound: {bound}" for bound in proof.bounds)
    return Finding(f"{proof.answer} ({claim})", warnings=proof.warnings)


def check_traces(entry: CatalogTrace) -> Finding:
    from ..conformance.batch import Judge
    from ..conformance.logs.folders import outside_runs
    from ..conformance.result import Verdict as TraceVerdict

    mapping = None if entry.mapping is None else entry.root / entry.mapping
    spec = str(entry.root / entry.spec) if entry.spec.endswith(".tla") else entry.spec
    judge = Judge(spec, mapping, entry.library, is_strict=entry.strict)
    expected = "conforms" if entry.refused_line is None else f"refused at line {entry.refused_line}"
    paths = _trace_paths(entry)
    runs = judge.traces(map(str, paths))
    if not runs:
        raise InputError(f"there is no run in {', '.join(entry.files)}")

    warnings: list[Notice] = []
    if judge.log() is None:  # otherwise the mapping says which files are logs
        skipped = ", ".join(str(file) for folder in filter(is_folder, paths) for file in outside_runs(folder, runs))
        if skipped:
            warnings.append(
                old_warning(f"not named like a trace, so not checked: {skipped}; select the runs by a pattern")
            )

    exercised = Exercised()
    remarks: list[Remark] = []
    for judgement in map(judge, runs):
        is_refused = judgement.verdict is TraceVerdict.DOES_NOT_CONFORM
        verdict = f"refused at line {judgement.place[1]}" if is_refused else str(judgement.verdict)
        if verdict != expected or (judgement.exit_code and not is_refused):
            return Finding(
                verdict, f"{judgement.name}: {verdict}; expected: {expected}\n{judgement.text}", place=judgement.place
            )
        if not is_refused:
            warnings += [*judgement.warnings, *judgement.unread, *judgement.waived]
        remarks += judgement.remarks[:1]
        exercised += judgement.exercised
    if shortfall := exercised.shortfall(entry.require):
        return Finding(str(TraceVerdict.UNCHECKED), f"{TraceVerdict.UNCHECKED}: {shortfall}", exercised=exercised)
    count = "1 run" if len(runs) == 1 else f"{len(runs)} runs"
    if remarks:
        count += f", {len(remarks)} with a note, such as {remarks[0].title}"
    distinct_warnings = tuple(dict.fromkeys(warnings))
    return Finding(f"{expected}, {count}", warnings=distinct_warnings, exercised=exercised, remarks=tuple(remarks))


def _trace_paths(entry: CatalogTrace) -> list[Path]:
    """Expand the patterns of an entry. Raise InputError if one matches nothing."""
    folder = entry.root / entry.name.rpartition("/")[0]
    paths: list[Path] = []
    for pattern in entry.files:
        if os.path.lexists(folder / pattern):  # a file's name may contain `[` or `*`
            names = [pattern]
        else:
            names = sorted(glob.glob(pattern, root_dir=folder, recursive=True))
        if not names:
            raise InputError(f"no trace matches {folder / pattern}")
        paths += [folder / name for name in names]
    return paths


def check_code(entry: CatalogSearch, *, records: bool) -> Finding:
    from ..verify.targets import system_of_entry
    from ..verify.verification import Verification

    verification = Verification(system_of_entry(entry), is_hunt=entry.search is not None)
    report = io.StringIO()
    verification.name = entry.name
    verification.run(Limits(), seconds=entry.timeout)
    verification.print(report)
    result = verification.result

    new = [warning for warning in result.warnings if warning not in entry.warnings]
    gone = [
        old_warning(f"the expected warning `{warning}` is gone")
        for warning in entry.warnings
        if warning not in result.warnings
    ]
    measured = {"distinct": result.stats.distinct, "warnings": list(result.warnings)}
    verdict = _describe_verdict(result)
    failure = _describe_difference(entry, result, report)
    if entry.search is not None:
        del measured["distinct"]  # it depends on the speed of the machine
        if result.verdict is Verdict.INCOMPLETE:
            verdict = f"no violation in {quantity(result.stats.generated, 'step')}"
            if not result.stats.generated:
                failure = "the hunt took no step, so nothing was checked"
    warnings = () if records else (*new, *gone)
    return Finding(verdict, failure, warnings, measured)

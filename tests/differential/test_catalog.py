"""Comitia and TLC agree on the verdict, state counts and depth of every bundled model.

    pytest tests/differential/test_catalog.py --all-cases --tlc-states 0

This command includes the largest models and runs TLC on all of them, which may take minutes each. Without
`--tlc-states`, larger models are compared with their recorded counts.
"""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.checker.api import Request, run_check
from comitia.checker.commands import tlc_runner as tlc
from comitia.checker.commands.export import files_for_tlc
from comitia.checker.common.results.check_result import Verdict
from comitia.checker.common.targets.catalog import catalog
from comitia.checker.common.targets.entries import CatalogModel
from comitia.checker.common.targets.expected_warnings import count_topics
from comitia.checker.common.targets.lookup import find_target
from comitia.checker.engine.compiled.toolchain.compilers import FLAGS_VARIABLE

from ..conftest import JAVA_OPTIONS
from .support import run_in_tlc, verdict_and_counts
from .tlc_answers import assert_tlc_answers

OPTIMISED_STATES = 200_000
"""Models that generate more states than this are compiled with optimisation, and their tests are started first."""
UNCONFIRMED_STATES = 200_000
"""Up to this size, TLC checks each model whose recorded counts are not its own."""
INTERPRETED_STATES = 2_000
"""Models that generate fewer states than this are interpreted, because compiling them would take longer."""
QUICK_STATES = 20_000
"""For models that generate more states than this, TLC runs with Java's optimising compiler."""
REPEATED_STATES = {"pbft/core-without-backups-check": 439}
"""How many more states a current TLC generates, as it repeats elements of a UNION (see tlc-differences.toml)."""

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("tlc_installed")]


def marks_of(model: CatalogModel) -> list[pytest.MarkDecorator]:
    return [pytest.mark.long] if (model.generated or 0) > OPTIMISED_STATES else []


@pytest.mark.full(but=["paxos/without-count-promises-of-ballot", "service/sessions-signed"])
@pytest.mark.protocol
@pytest.mark.entry("model")
@pytest.mark.parametrize("model", [pytest.param(model, id=model.name, marks=marks_of(model)) for model in catalog()])
def test_a_model_matches_tlc(
    model: CatalogModel, tlc_states: int, monkeypatch: pytest.MonkeyPatch, tmp_path: Path, request
) -> None:
    if (model.generated or 0) > QUICK_STATES:
        monkeypatch.delenv(JAVA_OPTIONS, raising=False)
    if (model.generated or 0) > OPTIMISED_STATES:
        monkeypatch.delenv(FLAGS_VARIABLE)
    engine = "interpreted" if (model.generated or 0) < INTERPRETED_STATES else "compiled"
    ours = run_check(find_target(model.name), Request(engine, hunts=False))
    assert verdict_and_counts(ours)[2:] == (model.generated, model.distinct, model.depth), "the catalog is out of date"
    assert (ours.verdict, ours.violated) == (model.verdict, model.violated), "the catalog is out of date"
    assert not ours.unexpected_warnings
    assert not model.warnings - count_topics(ours.warnings, model.warnings), "a recorded warning is not given"
    if model.simulate is not None:
        return  # TLC's simulation picks different behaviours
    limit = tlc_states if (model.source or "").startswith("TLC") else max(tlc_states, UNCONFIRMED_STATES)
    if tlc_states and (model.generated or 0) > limit:
        return
    length = len(ours.counterexample.steps) if ours.counterexample else None
    expected = comparable(*verdict_and_counts(ours), length)

    def ask_tlc():
        theirs = run_in_tlc(model, tmp_path / "run")
        repeated = 0 if tlc.installation().is_old else REPEATED_STATES.get(model.name, 0)
        generated = theirs.generated and theirs.generated - repeated
        return comparable(theirs.verdict, theirs.violated, generated, theirs.distinct, theirs.depth, len(theirs.states))

    target = find_target(model.name)
    module, config = files_for_tlc(target, tmp_path / "key")
    modules = [path for folder in (*target.library, module.parent) for path in sorted(folder.glob("*.tla"))]
    assert_tlc_answers(request, expected, ask_tlc, [module, config, *modules], target.check_deadlock)


def comparable(verdict, violated, generated, distinct, depth, counterexample_length):
    """Return the parts of a result on which Comitia and TLC must agree."""
    # TLC checks liveness during the search and stops at a violation, so its state counts are partial.
    if verdict is Verdict.PROPERTY:
        return [verdict]
    is_shortest = verdict in (Verdict.INVARIANT, Verdict.DEADLOCK)
    return [verdict, violated, generated, distinct, depth, counterexample_length if is_shortest else None]

"""Examines a claim on small instances, with engines that do not share the translation for any size.

This guards a proof against a wrong translation, and finds a counterexample where a proof has failed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain, count, islice, zip_longest

from ....model.diagnostics import EvaluationError, InfiniteSetError, SpecError, UnsupportedError, quantity
from ....model.problem import NamedExpr, Problem
from ....model.values import ModelValue
from ....model.values.sets import TooManyElements
from ....model.values.steps import DeadlineExceeded, deadline
from ..anysize.constants import ANY_SET, mentioned, model_values
from ..assumptions import check_assumptions
from ..finite import Bounds, prepared
from ..induction import model_assumptions
from ..parts import lemmas_of
from ..results import BEHAVIOUR, Answer, Goal, Obligation, ProofResult
from ..solver import SolverOptions
from .induction import Claim, explained, prove
from .walks import Walker

Loader = Callable[[Sequence[str]], tuple[Problem, Claim]]
"""Loads the model and the claim, with further values for `--constant`."""

RESOURCES, VARIATION_RESOURCES = 20_000_000, 1_000_000
"""The finite prover's limit for each query, with the model's constants and with others."""
MAX_NODES = 150_000
"""The largest circuit, except in the search for a counterexample with the model's constants."""
AFTER_PROOF, AFTER_FAILURE = 2, 8
"""The number of instances that are examined besides the model."""
WALK_SECONDS = 10.0
"""The processor time after which the walks in one instance end, as a single evaluation may take very long."""
MIN_CUT, MAX_CUT, LARGEST = 5, 32, 2**31
"""Nat is cut off above the model's numbers, but within these limits. Without a cut, walks stay below LARGEST."""
MODEL = "the model's constants"
CONTRADICTED = "the solver had proved this claim: unless an unchecked ASSUME is FALSE, that is a bug in Comitia"


class _Refuted(Exception):
    """Ends the examination at once, because the values of a counterexample are valid only until the next model."""

    def __init__(self, result: ProofResult) -> None:
        super().__init__(result.answer)
        self.result = result


def cross_checked(
    proof: ProofResult, problem: Problem, claim: Claim, load: Loader, bounds: Bounds, options: SolverOptions
) -> ProofResult:
    """Return a counterexample or an evaluation error of a small instance, or else `proof` with what was examined."""
    assert proof.generality is not None
    examiner = _Examiner(proof, load, bounds, replace(options, recheck=False, smtlib=None))
    try:
        kinds = examiner.examine(problem, claim, ())
        examiner.examine_others(variations(problem, [claim.invariant, *claim.implied], proof.generality.generalised))
    except _Refuted as refuted:
        found = refuted.result
        if examiner.is_proved and found.answer is Answer.REFUTED:
            found = replace(found, warnings=(*found.warnings, CONTRADICTED))
        return replace(found, queries=examiner.queries)
    premises = list(proof.generality.premises)
    if examiner.is_proved:
        premises.append(f"every operand is of the right kind ({kinds})")
    return replace(
        proof,
        generality=replace(proof.generality, premises=premises),
        cross_checks=tuple(examiner.reports),
        warnings=(*proof.warnings, *examiner.warnings),
        queries=examiner.queries,
    )


class _Examiner:
    def __init__(self, proof: ProofResult, load: Loader, bounds: Bounds, options: SolverOptions) -> None:
        self._proof, self._load, self._bounds, self._options = proof, load, bounds, options
        self._needs_cut = False
        self.is_proved, self.queries = proof.answer is Answer.PROVED, proof.queries
        self.reports: list[str] = []
        self.warnings: list[str] = []

    def examine_others(self, assignments: Sequence[str]) -> None:
        """Examine the first few instances that are known to satisfy the ASSUMEs."""
        left = AFTER_PROOF if self.is_proved else AFTER_FAILURE
        for assignment in assignments:
            if not left or self._options.is_expired:
                return
            try:
                problem, claim = self._load([assignment])
                with prepared(problem) as program, deadline(WALK_SECONDS):
                    if any(check_assumptions(program)):
                        continue
            except (SpecError, DeadlineExceeded) as error:
                self.reports.append(f"{assignment}: impossible: {_obstacle(error)}")
                continue
            self.examine(problem, claim, (assignment,))
            left -= 1

    def examine(self, problem: Problem, claim: Claim, changes: tuple[str, ...]) -> str | None:
        """Examine one instance. Return how far the finite prover has got, if it was asked."""
        self._options.progress(1, f"cross-checking with {_label(changes)}")
        checked = None if self.is_proved and changes else self._solve(problem, claim, changes)
        if not self._needs_cut:
            self._needs_cut = not self._walk(problem, claim, changes, LARGEST)
        if self._needs_cut:
            numbers = (abs(value) + 1 for value in problem.constants.values() if type(value) is int)
            limit = min(max([MIN_CUT, *numbers]), MAX_CUT)
            ranges = {"Nat": f"0..{limit}", "Int": f"(0 - {limit})..{limit}"}
            changes += tuple(f"{name} = {text}" for name, text in ranges.items() if name in problem.module.operators)
            self._walk(*self._load(changes), changes, limit)
        return checked

    def _solve(self, problem: Problem, claim: Claim, changes: Sequence[str]) -> str:
        """Look for a counterexample to induction. After a proof, look only for operands of the wrong kind."""
        options = replace(self._options, resources=VARIATION_RESOURCES if changes else RESOURCES)
        bounds = replace(self._bounds, max_nodes=MAX_NODES if changes or self.is_proved else None)
        try:
            finite = prove(
                problem,
                replace(claim, inherited=self._proof.inherited),
                bounds,
                options,
                only_evaluation=self.is_proved,
            )
        except UnsupportedError as error:
            return f"checked only in the states of the cross-check: {error.message}"
        self.queries += finite.queries
        if finite.answer in (Answer.REFUTED, Answer.ERROR):
            raise _Refuted(_found_with(finite, changes))
        if not self.is_proved:
            self.reports.append(f"{_label(changes)}: the solver found no counterexample to induction")
        if finite.failures:
            return f"checked only in the states of the cross-check: {finite.failures[0].reason}"
        return f"checked for {MODEL}{', within bounds' if finite.bounds else ''}"

    def _walk(self, problem: Problem, claim: Claim, changes: Sequence[str], limit: int) -> bool:
        """Test the claim in random behaviours. Return False if Nat and Int must be cut off for that.

        Cutting them changes the specification, so a violation then refutes nothing.
        """
        lemmas, is_exact = lemmas_of(problem, claim.invariant), limit == LARGEST
        failure, obstacle = None, None
        with prepared(problem) as program:
            walker = Walker(program, [*lemmas, *claim.implied], self._options.seed, limit, claim.refined)
            violated = None
            try:
                with deadline(0 if self._options.is_expired else WALK_SECONDS):
                    violated = walker.violated()
            except (SpecError, DeadlineExceeded) as error:
                if is_exact and isinstance(error, InfiniteSetError):
                    return False
                obstacle = _obstacle(error)
                if is_exact and isinstance(error, EvaluationError) and not _is_limit(error):
                    failure = Obligation(
                        Goal.EVALUATION, None, BEHAVIOUR, Answer.ERROR, walker.behaviour(), error=error
                    )
            if violated is not None and is_exact:
                behaviour = walker.behaviour()
                goal = Goal.CONSECUTION if behaviour and behaviour.steps[1:] else Goal.INITIATION
                goal = goal if violated in lemmas else Goal.IMPLICATION
                goal = Goal.REFINEMENT if violated is claim.refined else goal
                failure = Obligation(goal, violated.name, BEHAVIOUR, Answer.REFUTED, behaviour)
            elif violated is not None:
                obstacle = f"a behaviour violates {violated.name}, perhaps only because the numbers are cut off"
                self.warnings.append(f"with {_label(changes)}, {obstacle}")
        if failure is not None:
            assumptions = tuple(model_assumptions(problem))
            found = replace(self._proof, obligations=(failure,), generality=None, assumptions=assumptions)
            raise _Refuted(_found_with(explained(problem, claim, found), changes))
        if count := len(walker.tested):
            text = f"{quantity(count, 'reachable state')} in the interpreter"
            if obstacle:
                text += f", then: {obstacle}"
        else:
            text = f"impossible: {obstacle or 'no small initial state was found'}"
        self.reports.append(f"{_label(changes)}: {text}")
        return True


def _label(changes: Sequence[str]) -> str:
    return ", ".join(changes) or MODEL


def _obstacle(error: SpecError | DeadlineExceeded) -> str:
    return error.message if isinstance(error, SpecError) else "the evaluation takes too long"


def _is_limit(error: EvaluationError) -> bool:
    """Test whether an error comes from a limit of the interpreter, although the expression may have a value."""
    return isinstance(error, TooManyElements) or "recurses too deeply" in error.message


def _found_with(result: ProofResult, changes: Sequence[str]) -> ProofResult:
    notes = (f"this was found with --constant '{change}'" for change in changes)
    return replace(result, warnings=(*result.warnings, *notes))


# --- small instances that the proof covers, as values for `--constant` ------------------------------------------------
#
# The cross-check tries the proved claim on them, so that a mistake of the prover shows as a counterexample.

SIZES = (2, 4, 1, 3, 5)
OFFSETS = (1, -1, 2)


def variations(problem: Problem, claims: Iterable[NamedExpr], generalised: Mapping[str, str]) -> list[str]:
    """List assignments that each change one generalised constant. Some may violate the ASSUMEs."""
    given = {name.name: value for name, value in (*problem.constants.items(), *problem.overrides.items())}
    used = mentioned(problem, filter(None, (problem.init, problem.next, *(one.expr for one in claims))))
    names = [one.name for one in (*problem.constants, *problem.overrides) if one in used and one.name in generalised]
    rows = [[f"{name} = {text}" for text in _values(problem, name, given, generalised)] for name in names]
    # Take the first value of each constant, then the second of each, so that any prefix varies many constants.
    return [text for text in chain(*zip_longest(*rows)) if text]


def _values(problem: Problem, name: str, given: Mapping[str, object], generalised: Mapping[str, str]) -> Iterator[str]:
    """Yield other values for a constant: nearby numbers, or sets of model values of other sizes."""
    value = given[name]
    if type(value) is int:
        yield from (str(value + offset) for offset in OFFSETS)
    if not isinstance(value, frozenset) or not all(isinstance(x, ModelValue) for x in value):
        return
    own = sorted(x.name for x in value)
    if generalised[name] == ANY_SET:
        # An element that another constant mentions must stay, as the proof takes it for a member.
        shared = {x.name for other in given if other != name for x in model_values(given[other])}.intersection(own)
        unused = (text for i in count(1) if (text := f"{own[-1]}{i}") not in problem.strings)
        pool = [*sorted(own, key=lambda x: x not in shared), *islice(unused, max(SIZES))]
        choices = [pool[:size] for size in SIZES if size >= len(shared) and size != len(own)]
    else:  # it is a subset of another constant, so add one or two of that constant's other elements
        wholes = (one for one in given if generalised[name] in (f"any subset of {one}", f"any element of SUBSET {one}"))
        others = sorted(x.name for one in wholes for x in model_values(given[one]) if x not in value)
        choices = [[*own, *others[:size]] for size in (1, 2) if size <= len(others)]
    yield from ("{" + ", ".join(sorted(names)) + "}" for names in choices)

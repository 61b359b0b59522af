"""Decides whether two outcomes differ, and names the documented differences that are tolerated."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, replace

from ..generator.specs import Spec
from .outcome import INTERNAL, TIMEOUT, Outcome

TLC = "TLC"
RELEASE = "release"
"""The interpreter of an earlier release. It runs only to judge a timeout."""
REFERENCES = (TLC, RELEASE)
REFUSED = 150
"""The exit code for a module that is ill-formed."""
ASSUMPTION = 10
"""The exit code for an assumption that is false or cannot be evaluated. TLC does not distinguish the two."""
SAFETY_VIOLATIONS = ("invariant", "action", "deadlock")
PRIME_LEVEL_ERROR = re.compile(
    r"line (?P<line>\d+), col (?P<start>\d+) to line (?P=line), col (?P<end>\d+) of module (?P<module>\w+)\s+"
    r"Level error in applying operator ('|UNCHANGED):"
)
MORE_EVALUATIONS = "more evaluations"
UNNAMED_CALL = "events cannot name the call"
"""The start of the error that trace validation gives if it cannot follow how Next calls an action.

That error is a known limitation, so it does not count as a failure. Reports list it under this same text.
"""


@dataclass(frozen=True, slots=True)
class Difference:
    """Two runs of one spec whose outcomes disagree.

    `kind` describes the disagreement, and must stay the same while the spec is shrunk. If the difference is a
    documented one, `rule` names the rule that tolerates it.
    """

    run: str
    reference: str
    kind: str
    rule: str | None = None


def _violates_both(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    verdicts = {ours.verdict, theirs.verdict}
    is_mixed = "property" in verdicts and not verdicts.isdisjoint(SAFETY_VIOLATIONS)
    config = spec.files["Main.cfg"]
    can_differ = "INVARIANT" in config or "deadlock" in verdicts
    return spec.focus == "liveness" and is_mixed and can_differ


def _fails_in_assert(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    return {ours.verdict, theirs.verdict} == {"assert", "error"} and "Assert" in ours.message + theirs.message


def _has_action_elsewhere(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    return ours.verdict != "error" and "Temporal formulas containing actions must be of forms" in theirs.message


def _hides_temporal_level(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    has_operator_parameter = any("(_" in text for text in spec.files.values())
    is_refused = "TLC encountered a temporal formula" in theirs.message
    return spec.focus in ("liveness", "action") and has_operator_parameter and is_refused and ours.verdict != "error"


def _hides_invariant(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    is_indirect = any("INSTANCE M" in text or "(_" in text for text in spec.files.values())
    is_constrained = theirs.verdict == "pass" and "CONSTRAINT" in spec.files["Main.cfg"]
    is_property = ours.verdict == "invariant" and ours.violated == "Prop"
    return is_property and is_indirect and (theirs.verdict == "property" or is_constrained)


def _evaluates_without_state(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    return ours.verdict != "error" and "TLCEval.tlcEval" in theirs.message and "<-" in spec.files["Main.cfg"]


def _selects_let_definition(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    return "Cannot find label `z1'" in theirs.message and "Whole == LET z1" in spec.files["Main.tla"]


def _stores_infinite_set(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    is_stored = any(re.search(r"TLCSet\(1, [^/]*(Nat|Int|STRING|Seq)", text) for text in spec.files.values())
    return is_stored and ours.message.startswith("a value cannot be passed between the compiled engine")


def _leaves_subscript_open(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    is_instance = any("INSTANCE M" in text for text in spec.files.values())
    return is_instance and ours.verdict != "error" and "does not specify the primed value" in theirs.message


def _primes_let_in_recursion(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    place = PRIME_LEVEL_ERROR.search(theirs.message)
    if place is None or f"{place['module']}.tla" not in spec.files:
        return False
    line = spec.files[f"{place['module']}.tla"].splitlines()[int(place["line"]) - 1]
    primed = re.fullmatch(r"(?:UNCHANGED )?[(<]*(\w+)[)>]*'?", line[int(place["start"]) - 1 : int(place["end"])])
    return primed is not None and re.search(rf"RECURSIVE .*LET {primed[1]} == [^']*? IN ", line) is not None


def _splits_constant_guard(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    record = re.search(r'nonexistent field "\w+" from the record\s+(\[.*\])', theirs.message)
    is_guarded = record is not None and re.search(rf"Prop == .*DOMAIN {re.escape(record[1])}", spec.files["Main.tla"])
    return bool(is_guarded) and theirs.generated is None and ours.verdict != "error"


def _reorders_initial_predicate(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    main = spec.files["Main.tla"]
    is_split = re.search(r"(?m)^Init == .*LET \w+ == INSTANCE", main) and re.search(r"(?m)^Spec == Init /\\ \(", main)
    return bool(is_split) and theirs.generated == 0 and "either undefined" in theirs.message and ours.verdict != "error"


def _also_violated_finitely(spec: Spec, ours: Outcome, theirs: Outcome) -> bool:
    return ours.verdict == theirs.verdict == "property" and (ours.exit_code, theirs.exit_code) == (13, 12)


TOLERANCES: dict[str, Callable[[Spec, Outcome, Outcome], bool]] = {
    "an invariant and a temporal property are both violated": _violates_both,
    "`[A]_v` in a property, where TLC does not take it": _has_action_elsewhere,
    "a temporal formula behind an operator argument, which TLC takes for a predicate": _hides_temporal_level,
    "`[]P` in a property, which TLC does not take for an invariant": _hides_invariant,
    "TLCEval of what reads variables only through a replacement": _evaluates_without_state,
    "a selector of a LET definition": _selects_let_definition,
    "an infinite set in a register, in the compiled engine": _stores_infinite_set,
    "a subscript of fairness in an instance, which the action assigns only in part": _leaves_subscript_open,
    "a primed LET definition in a recursive operator": _primes_let_in_recursion,
    "a guarded constant expression in a temporal property": _splits_constant_guard,
    "an initial predicate with a temporal definition in a LET instance": _reorders_initial_predicate,
    "both a finite and an infinite behaviour violate a property": _also_violated_finitely,
    "the exit code of an Assert that fails outside Next": _fails_in_assert,
}
"""Maps each known difference between Comitia and TLC to a predicate that recognises it, so that it is tolerated.

Each difference is documented in docs/reference/tlc.md or tlc-differences.toml. Generated specs never trigger the
other differences that are listed there.
"""


def _with_eager_except(text: str) -> str:
    """Rewrite `[f EXCEPT …][a]` to `([f EXCEPT …] @@ <<>>)[a]`, because TLC may ignore the EXCEPT in the first form."""
    levels = [""]
    for piece in re.split(r"(\[|\]\[?)", text):
        if piece.startswith("]") and len(levels) > 1:
            inside = levels.pop()
            levels[-1] += f"([{inside}] @@ <<>>)" if piece == "][" and " EXCEPT " in inside else f"[{inside}]"
        elif piece != "[":
            levels[-1] += piece
        if piece in ("[", "]["):
            levels.append("")
    return "[".join(levels)


def _with_unsplit_next(text: str) -> str:
    r"""Rewrite `Next == A` to `Next == TRUE /\ (A)`.

    TLC then does not split Next into actions before the search, and so does not evaluate their arguments early.
    """
    return re.sub(r"(?m)^Next == (.*)$", r"Next == TRUE /\\ (\1)", text)


def _with_expanded_element(text: str) -> str:
    r"""Rewrite `x \in {I!Value(a)}` so that TLC enumerates the set `I!Value(a)` instead of leaving it lazy.

    The grammar rule `rare.partial_loop` generates this pattern. The rewrite adds `TLCEval(I!Value(0))` to the outer
    set, which forces the enumeration. `Value` ignores its argument, so the added element equals the existing one.
    """
    return re.sub(r"\\in \{(\w+)!Value\(", r"\\in {TLCEval(\1!Value(0))} \\cup {\1!Value(", text)


def _without_operator_strings(text: str) -> str:
    """Rename the string "#". TLC knows it as an operator before it reads a spec, and so orders it first."""
    return text.replace('"#"', '"hash"')


WORKAROUNDS: dict[str, tuple[str, Callable[[str], str]]] = {
    "TLC ignores an EXCEPT in a conjunct": ("", _with_eager_except),
    "TLC evaluates a constant disjunction in an argument beforehand": ("other counts", _with_unsplit_next),
    "TLC does not expand a set that is an element of a set": ("error instead of", _with_expanded_element),
    "TLC orders a string that spells an operator first": ("", _without_operator_strings),
}
"""Known quirks of TLC that are confirmed by rewriting the spec to avoid the quirk, and running TLC again.

Each value is (prefix, rewrite function). The rewrite keeps the meaning of the spec. It is tried if the description of
the disagreement between TLC and Comitia (`Difference.kind`) starts with the prefix. See `with_workarounds`.
"""


def with_workarounds(
    spec: Spec, outcomes: dict[str, Outcome], found: list[Difference], run_tlc: Callable[[Spec], Outcome]
) -> list[Difference]:
    """Tolerate a difference if TLC agrees with Comitia once a workaround is applied to TLC's copy of the spec."""

    def explained(one: Difference) -> Difference:
        if one.kind in (TIMEOUT, MORE_EVALUATIONS):
            return one
        for rule, (kind, rewrite) in WORKAROUNDS.items():
            files = {name: rewrite(text) for name, text in spec.files.items()}
            if one.kind.startswith(kind) and files != spec.files:
                theirs = run_tlc(Spec(files, spec.focus))
                if theirs.exit_code != REFUSED and disagreement(outcomes[one.run], theirs) is None:
                    return replace(one, rule=rule)
        return one

    return [explained(one) if one.reference == TLC and one.rule is None else one for one in found]


def disagreement(ours: Outcome, theirs: Outcome) -> str | None:
    """Describe how two outcomes differ, or return None if they agree.

    The description has no details such as state counts, so it stays the same when the spec is shrunk.
    """
    if ours.exit_code == theirs.exit_code == ASSUMPTION:
        return None
    if ours.verdict != theirs.verdict:
        return f"{ours.verdict} instead of {theirs.verdict}"
    if ours.verdict == "error" and theirs.exit_code == REFUSED and ours.exit_code != REFUSED:
        return "an ill-formed module is accepted"
    if ours.verdict == "pass":
        counts = [(one.generated, one.distinct, one.depth) for one in (ours, theirs)]
        return "other counts" if counts[0] != counts[1] else None
    if ours.verdict == "property" and ours.exit_code != theirs.exit_code:
        return f"exit code {ours.exit_code} instead of {theirs.exit_code}"
    if ours.verdict in SAFETY_VIOLATIONS and ours.steps != theirs.steps:
        return "a counterexample of another length"
    return None


def differences(spec: Spec, outcomes: dict[str, Outcome]) -> list[Difference]:
    """Compare each of Comitia's runs with TLC. Also compare the runs under the two values of PYTHONHASHSEED with each
    other.

    `outcomes` is keyed by the name of the run, such as `interpreted` or `compiled` (see `worker.RUNS`). The suffix `#2`
    marks a run under the second value of PYTHONHASHSEED.
    """
    found: list[Difference] = []
    theirs = outcomes.get(TLC)
    for run, ours in outcomes.items():
        first = outcomes.get(run.removesuffix("#2"), ours)
        summary = ours.message.partition("\n")[0][:60]
        if ours.verdict == TIMEOUT:
            finished = [name for name in REFERENCES if name in outcomes and outcomes[name].verdict != TIMEOUT]
            # A run with counts has stopped at the worker's limit on states, which TLC does not have.
            if run not in REFERENCES and finished and ours.distinct is None:
                found.append(Difference(run, finished[0], TIMEOUT))
            continue
        if run in REFERENCES or first.verdict == TIMEOUT:
            continue
        plain = outcomes.get("interpreted", ours)
        if run == "compiled" and ours.verdict == plain.verdict == "pass" and ours.warnings != plain.warnings:
            found.append(Difference(run, "interpreted", "other warnings"))
        if run.endswith("#2"):
            if disagreement(ours, first) or ours.program != first.program:
                subject = "the result" if disagreement(ours, first) else "the C++"
                found.append(Difference(run, run.removesuffix("#2"), f"{subject} depends on the hash seed"))
        elif ours.verdict == INTERNAL:
            found.append(Difference(run, run, f"internal error: {summary}"))
        elif run == "varied":
            if plain.verdict != TIMEOUT and (kind := disagreement(ours, plain)):
                found.append(Difference(run, "interpreted", kind))
        elif run == "paths" and ours.verdict == "wrong":
            found.append(Difference(run, run, "the result depends on the machine or the cache"))
        elif run == "general":
            if ours.verdict == "wrong":
                found.append(Difference(run, run, "general code walks otherwise than specialised code"))
        elif run == "traces":
            if ours.verdict != "pass" and (
                ours.verdict == "wrong" or outcomes.get("interpreted", ours).verdict == "pass"
            ):
                rule = UNNAMED_CALL if summary.startswith(UNNAMED_CALL) else None
                found.append(Difference(run, "interpreted", f"trace validation: {summary}", rule))
        elif run != "translated" and theirs and theirs.verdict != TIMEOUT and (kind := disagreement(ours, theirs)):
            rule = next((name for name, applies in TOLERANCES.items() if applies(spec, ours, theirs)), None)
            found.append(Difference(run, TLC, kind, rule))
        elif theirs and theirs.verdict == "pass" and Counter(ours.evaluations) - Counter(theirs.evaluations):
            found.append(Difference(run, TLC, MORE_EVALUATIONS))
    return found

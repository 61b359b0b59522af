"""The kinds of warning. Decisions about a warning depend on its kind, so that its text may be reworded.

CONTRIBUTING.md says how to add a warning.
"""

from __future__ import annotations

from enum import Enum, unique
from typing import NamedTuple

from .source import Span

SUITE_VERSIONS = {"0.5.0": 1, "0.6.0": 2, "0.7.0": 3, "0.8.0": 4, "0.9.0": 5}
"""For each release that introduced kinds, the `warnings_version` of the suites that it writes."""


@unique
class WarningKind(Enum):
    """A kind of warning, with its key and the release that introduced it. "0.5.0" includes the earlier releases."""

    SWITCHED_OFF = "switched_off", "0.5.0"
    NEVER_ENABLED = "never_enabled", "0.5.0"
    NO_CHANGE = "no_change", "0.5.0"
    NEVER_TRUE = "never_true", "0.5.0"
    FALSE_PREMISE = "false_premise", "0.5.0"
    CONSTANT = "constant", "0.5.0"
    IMPLIED_BY_TYPES = "implied_by_types", "0.5.0"
    UNCHECKED_ALGORITHM = "unchecked_algorithm", "0.5.0"
    STALE_TRANSLATION = "stale_translation", "0.5.0"
    CONFINED = "confined", "0.5.0"
    FALLBACK = "fallback", "0.5.0"
    """A search was not compiled, or not by the user's compiler. This depends on the machine."""
    SKIPPED_FORMULA = "skipped_formula", "0.5.0"
    NO_FINAL_CHECK = "no_final_check", "0.5.0"
    """An interrupted search has not checked its temporal properties on all the states that it found."""
    OUTSIDE_CONSTRAINT = "outside_constraint", "0.6.0"
    OMITTED = "omitted", "0.6.0"
    ASSIGNED_AND_UNCHANGED = "assigned_and_unchanged", "0.6.0"
    FORBIDDEN_FAIRNESS = "forbidden_fairness", "0.6.0"
    NO_FAIR_BEHAVIOUR = "no_fair_behaviour", "0.6.0"
    REPEATS_FAIRNESS = "repeats_fairness", "0.6.0"
    DROPPED_SYMMETRY = "dropped_symmetry", "0.6.0"
    """A set of the SYMMETRY is not used. A suite without `warnings_version` then does not compare its counts."""
    TRUSTED_SYMMETRY = "trusted_symmetry", "0.6.0"
    DROPPED_FOR_CONSTANT = "dropped_for_constant", "0.7.0"
    """A set of the SYMMETRY moves a constant, and is not used. An older suite then does not compare its counts."""
    TRUSTED_DESPITE_CONSTANT = "trusted_despite_constant", "0.7.0"
    COMPOSED_SUBSCRIPT = "composed_subscript", "0.7.0"
    """A subscript with a record or a concatenation lacks a variable. Earlier releases listed others as missing too."""
    UNUSED_KEY = "unused_key", "0.7.0"
    """A key of a mapping has no effect."""
    EMPTIED_LIST = "emptied_list", "0.9.0"
    """A mapping sets a list to `[]`, but the entries of the mapping that it extends stay."""
    STOPPED_WITH_FINDING = "stopped_with_finding", "0.7.0"
    """A check was stopped after it had found something, so its report may lack a violation."""
    RUN_WITHOUT_LOG = "run_without_log", "0.8.0"
    """A folder beside the runs looks like a run, but has no log."""
    DROPPED_AFTER_LONGER_TEST = "dropped_after_longer_test", "0.8.0"
    """A large constant or a deep state rules out a set of the SYMMETRY. An older suite does not compare its counts."""
    TRUSTED_DESPITE_LARGE_CONSTANT = "trusted_despite_large_constant", "0.8.0"
    STALE_RULE = "stale_rule", "0.8.0"
    """An entry of a `.rules.toml` does not fit its module."""
    FAILED_PROOF = "failed_proof", "0.8.0"
    """A proof that takes only seconds no longer holds in a protocol's copy."""
    FAILED_LONG_PROOF = "failed_long_proof", "0.9.0"
    """Any other proof no longer holds there."""
    UNTESTED_EDIT = "untested_edit", "0.9.0"
    """The check of a protocol's copy has not tested an edited definition."""
    NEWER_NAME = "newer_name", "0.8.0"
    """A user's module defines a name that a bundled protocol has gained."""
    WALKS_LEFT_OUT = "walks_left_out", "0.9.0"
    """A long search has passed without the walks that test its VIEW or SYMMETRY. This depends on the machine."""
    HUNTS_LEFT_OUT = "hunts_left_out", "0.6.0"
    EXCEEDED_BUDGET = "exceeded_budget", "0.9.0"
    """A changed core needs more servers, time, messages or memory than the bundled one."""
    HIDDEN_BY_REDUCTION = "hidden_by_reduction", "0.5.0"
    """A VIEW or SYMMETRY hides a counterexample from the complete search."""
    OTHER = "other", "0.5.0"
    """The remaining warnings of the releases up to 0.6.0. They fail every strict suite, so no new one belongs here."""

    def __init__(self, key: str, release: str) -> None:
        self.key = key
        self.suite_version = SUITE_VERSIONS[release]


class Place(NamedTuple):
    """The place of a warning, and its message there. Unlike a span, it holds no source text to pickle."""

    file: str
    line: int
    column: int
    message: str


class Notice(str):
    """The text of a warning, with its kind and its subject, which is the name of a definition or module, or empty."""

    kind: WarningKind
    subject: str
    place: Place | None
    """The place with which the text begins, if `located` has added one."""

    def __new__(cls, kind: WarningKind, text: str, subject: str = "", place: Place | None = None) -> Notice:
        notice = super().__new__(cls, text)
        notice.kind = kind
        notice.subject = subject
        notice.place = place
        return notice

    def __reduce__(self) -> tuple[type[Notice], tuple[WarningKind, str, str, Place | None]]:
        return Notice, (self.kind, str(self), self.subject, self.place)

    def located(self, span: Span, *, shows_range: bool = False) -> Notice:
        """Return this warning with its place, which also begins its text."""
        place = Place(span.source.name, span.line, span.column, str(self))
        return Notice(self.kind, f"{span if shows_range else span.place}: {self}", self.subject, place)


def old_warning(text: str) -> Notice:
    """Return a warning that 0.6.0 gave already, and that suites record by its text. A new warning needs a new kind."""
    return Notice(WarningKind.OTHER, text)


def warning_tuple(*warnings: Notice) -> tuple[Notice, ...]:
    """Return the warnings for a call of `replace`, whose own arguments the type checker does not check."""
    return warnings


def kind_of(warning: str) -> WarningKind:
    """Return the kind of a warning. Only the commands that no suite runs, such as `replay`, give plain strings."""
    return warning.kind if isinstance(warning, Notice) else WarningKind.OTHER


def subject_of(warning: str) -> str:
    return warning.subject if isinstance(warning, Notice) else ""


def reworded(warning: Notice, text: str) -> Notice:
    """Return a warning of the same kind and subject with another text."""
    return Notice(kind_of(warning), text, subject_of(warning))

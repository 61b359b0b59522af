"""Writes GitHub Actions annotations, which show each failing trace at the line of the failing event."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from ..batch import Judgement
from ..validation import Verdict

ESCAPES = {"%": "%25", "\r": "%0D", "\n": "%0A"}
PROPERTY_ESCAPES = {**ESCAPES, ":": "%3A", ",": "%2C"}


def workflow_commands(judgements: Iterable[Judgement]) -> Iterator[str]:
    """Yield an `::error` workflow command for each failing trace."""
    for judgement in judgements:
        if judgement.verdict is not Verdict.CONFORMS:
            file, line = judgement.place
            title = _escaped(f"{judgement.name}: {judgement.verdict}", PROPERTY_ESCAPES)
            place = f"file={_escaped(file, PROPERTY_ESCAPES)},line={line}"
            yield f"::error {place},title={title}::{_escaped(judgement.text, ESCAPES)}"


def _escaped(text: str, escapes: dict[str, str]) -> str:
    return text.translate(str.maketrans(escapes))

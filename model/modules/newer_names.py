"""Keeps models working that define a name which a bundled protocol has gained since 0.7.0.

The bundled modules are then read with another name for their own definition, so both modules keep their meaning.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from pathlib import Path

from ..diagnostics import SpecError
from ..files import is_file, read_source
from ..source import Source
from ..warning_kinds import Notice, WarningKind

PROTOCOLS_FOLDER = Path(__file__).resolve().parents[2] / "specs"
RULES = ("ElectionQuorumRule", "CommitQuorumRule")
GAINED = {
    "MultiPaxos.tla": (*RULES, "ElectionQuorums", "CommitQuorums"),
    "Paxos.tla": (*RULES, "ElectionQuorums", "CommitQuorums"),
    "RaftExtended.tla": ("MoveNextIndex", "Withdraw", "OptionalNext", "ReadIndexes"),
    "RaftExtendedProof.tla": ("AnyReadIndexes",),
    "Zab.tla": (*RULES, "SatisfiesQuorumRule", "SufficeToElect", "SufficeToCommit"),
}
SUFFIX = "_bundled"


def renamed_texts(error: SpecError, paths: Collection[Path]) -> dict[Path, str]:
    """If `error` is the clash of such a name, return the texts that replace the bundled files among `paths`."""
    bundled = {path for path in paths if path.resolve().is_relative_to(PROTOCOLS_FOLDER)}
    gained = {name for path in bundled for name in GAINED.get(path.name, ())}
    if not any(error.message == f"`{name}` is already defined" for name in gained):
        return {}

    texts = {path: read_source(path).text for path in paths if is_file(path)}
    own_words = {word for path, text in texts.items() if path not in bundled for word in re.findall(r"\w+", text)}
    clashing = "|".join(sorted(gained & own_words))
    if not clashing:
        return {}
    return {path: re.sub(rf"\b({clashing})\b", rf"\1{SUFFIX}", texts[path]) for path in bundled & texts.keys()}


def renaming_warnings(sources: Iterable[Source]) -> list[Notice]:
    """Return a warning for each name that was replaced, since the user may have meant to override it."""
    texts = (source.text for source in sources if source.path and source.path.name in GAINED)
    names = sorted({name for text in texts for name in re.findall(rf"(?m)^(\w+){SUFFIX}\b", text)})
    advice = "which keeps its own definition; rename yours, or edit a copy of the protocol to change that one"
    return [
        Notice(WarningKind.NEWER_NAME, f"`{name}` is also defined by the bundled protocol, {advice}", name)
        for name in names
    ]

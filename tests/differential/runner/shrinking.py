"""Shrinks a spec while a predicate holds: deletes lines, and replaces subexpressions by simpler ones of their type."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator

from ..generator.marks import mark, subexpressions, unmarked
from ..generator.specs import Spec

CONFIG = "Main.cfg"
DEFINED = re.compile(r"(?:LOCAL |THEOREM |LEMMA |RECURSIVE )?(\w+)(?:\(.*?\)|\[.*?\])? ==(?! INSTANCE)")
MOST_PARTS = 4
"""To simplify an expression, the shrinker tries replacing it with at most this many of its subexpressions."""


def shrink(spec: Spec, still_fails: Callable[[Spec], bool], most_trials: int) -> Spec:
    """Return the smallest version of the spec found for which `still_fails` is true, in up to `most_trials` tries."""
    tried = {spec.digest}
    is_shrinking = True
    while is_shrinking:
        is_shrinking = False
        # After an edit has shrunk the spec, go on with the remaining edits instead of trying the earlier ones again.
        # That keeps the number of attempts linear in the size of the spec.
        for edits in (_deletions, _replacements):
            position = 0
            while position < len(groups := list(edits(spec.marked))):
                for files in groups[position]:
                    candidate = Spec(_without_unused(files), spec.focus)
                    if candidate.digest in tried or _size(candidate) >= _size(spec):
                        continue
                    if len(tried) > most_trials:
                        return spec
                    tried.add(candidate.digest)
                    if still_fails(candidate):
                        spec, is_shrinking = candidate, True
                        break
                else:
                    position += 1
    return spec


def _size(spec: Spec) -> int:
    return sum(map(len, spec.files.values()))


def _deletions(files: dict[str, str]) -> Iterator[list[dict[str, str]]]:
    """Yield versions of the spec that each lack one configuration statement or one module line.

    Definitions are not deleted here, because `_without_unused` deletes each one as soon as nothing mentions it.
    """
    for name, text in files.items():
        for line in text.splitlines():
            kept = ("INIT", "NEXT", "SPEC", "CHECK", "CONSTANT Node", "--", "==", "EXTENDS", "VARIABLES")
            if not line.startswith(kept) and (name == CONFIG or not DEFINED.match(unmarked(line))):
                yield [files | {name: text.replace(f"{line}\n", "", 1)}]


def _replacements(files: dict[str, str]) -> Iterator[Iterator[dict[str, str]]]:
    """Yield the simplifications of each subexpression, the largest subexpression first."""

    def simplified(name: str, index: int) -> Iterator[dict[str, str]]:
        text, whole = files[name], places[name][index]
        parts = [one for one in places[name][index + 1 :] if one.end <= whole.end and one.simplest == whole.simplest]
        constants = [whole.simplest, "FALSE"] if whole.simplest == "TRUE" else [whole.simplest]
        texts = [mark(one, whole.simplest) for one in constants if one]
        for simpler in (*texts, *(text[one.start : one.end] for one in parts[:MOST_PARTS])):
            yield files | {name: text[: whole.start] + simpler + text[whole.end :]}

    places = {name: subexpressions(text) for name, text in files.items()}
    order = sorted((one.start - one.end, name, index) for name in files for index, one in enumerate(places[name]))
    return (simplified(name, index) for _, name, index in order)


def _without_unused(files: dict[str, str]) -> dict[str, str]:
    """Delete the definitions and modules that nothing else mentions."""
    everything = unmarked("".join(files.values()))
    for name, text in files.items():
        stem = name.removesuffix(".tla")
        if stem.startswith("M") and stem[1:].isdigit() and len(re.findall(rf"\b{stem}\b", everything)) == 1:
            return _without_unused({other: files[other] for other in files if other != name})
        for line in text.splitlines():
            if found := DEFINED.match(plain := unmarked(line)):
                word = re.compile(rf"(?<![A-Za-z0-9]){found[1]}\b")
                if len(word.findall(everything)) == len(word.findall(plain)):
                    return _without_unused(files | {name: text.replace(f"{line}\n", "", 1)})
    return files

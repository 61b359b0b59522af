"""Puts the translation of an algorithm into the syntax tree of its module, with the places of the algorithm.

A module without a translation gets one. A translation in the file is kept, because some are edited on purpose: it gets
the algorithm's places where it is the same, and a warning where it means something else.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from ..diagnostics import ParseError, SemanticError, SpecError
from ..source import Source, Span
from ..structs import Struct, fields_getter, replace
from ..syntax import tree
from ..syntax.parser import parse_module
from .algorithm import BEGIN, END, Translated, find_algorithm, find_markers
from .comparison import TERMINATING, declared_names, differences, is_identical
from .layout import Origins, above
from .options import FAIRNESS, Options, read_options
from .translation import Translation

SHOWN_NAMES = 3
EDGE_OR_LINE_END = re.compile(r"\(\*|\*\)|\n")


class Site(Struct):
    """The offsets in a file between which the translation stands or belongs. Both are at the start of a line."""

    start: int
    end: int

    def lines(self, source: Source) -> range:
        return range(source.place(self.start).line, source.place(self.end).line)


def site_of(source: Source, header: re.Match[str]) -> Site:
    """Find the place of the translation: between its markers, or else after the comment that holds the algorithm."""
    if markers := find_markers(source):
        return Site(markers[0].end(), markers[1].start())
    depth = 1
    for edge in EDGE_OR_LINE_END.finditer(source.text, header.end()):
        depth += (edge[0] == "(*") - (edge[0] == "*)")
        if depth == 0 and edge[0] == "\n":
            return Site(edge.end(), edge.end())
    return Site(len(source.text), len(source.text))


def lone_marker_error(source: Source) -> ParseError | None:
    """Return an error if the file has a marker of a translation, but not a pair of them."""
    lone = None if find_markers(source) else re.search(BEGIN, source.text) or re.search(END, source.text)
    if lone is None:
        return None
    expected = "a line `\\* BEGIN TRANSLATION` and a later line `\\* END TRANSLATION`"
    return ParseError("this marker of the translation has no partner", source.place(lone.start()), expected=expected)


def parse_with_algorithm(source: Source, *, prefers_algorithm: bool = False) -> Translated:
    """Parse a file that has an algorithm. Raises ParseError or SemanticError.

    With `prefers_algorithm`, a translation in the file is ignored.
    """
    header = find_algorithm(source)
    assert header is not None
    site = site_of(source, header)
    lines = site.lines(source)
    module = parse_module(_blanked(source, site) if prefers_algorithm else source)
    if prefers_algorithm:
        module = _placed(module, lambda span: replace(span, source=source))
    host = _host(module, lines.start)
    if host is None:
        return Translated(module)
    present = [unit for unit in host.units if unit.span.line in lines]  # the translation that is in the file
    own = {name for unit in host.units for name in declared_names(unit)}
    has_variables = any(isinstance(unit, tree.Variables) for unit in host.units)
    try:
        options = read_options(source)
        # The translation in a file may have been made with `-label` on the command line.
        translation, units = translate(source, header, replace(options, adds_labels=True) if present else options)
    except (ParseError, SemanticError) as error:
        if prefers_algorithm or not (present or has_variables):
            raise
        text = f"the PlusCal algorithm has an error, so only the TLA+ in the file is checked: {error.message}"
        return Translated(module, warnings=((error.span or source.place(header.start()), text),))
    warnings = tuple(dict.fromkeys(translation.warnings)) if present else translation.all_warnings()
    if present:
        kept, warning = _merged(
            present, units, partial(unstated_options, source, header, replace(options, adds_labels=True), present)
        )
        changed = replace(host, units=tuple(kept.get(unit, unit) for unit in host.units))
        return Translated(_replaced(module, host, changed), None, (warning,) if warning else warnings)
    # There is no marked translation. A module that declares the same variables or Init has one without markers.
    clashes = own & _behaviour_names(units) if has_variables else set()
    if clashes and (lone := lone_marker_error(source)):
        if prefers_algorithm:
            raise lone
        text = f"{lone.message}, so only the TLA+ in the file is checked, and not the PlusCal algorithm"
        return Translated(module, warnings=((lone.span or translation.algorithm.span, text),))
    if clashes and not prefers_algorithm:
        text = f"the PlusCal algorithm is not checked, because the module itself declares `{min(clashes)}`"
        return Translated(module, warnings=((translation.algorithm.span, text),))
    # Insert the translation into the tree, and also into a copy of the module's text.
    at = sum(unit.span.line < lines.start for unit in host.units)
    changed = replace(host, units=(*host.units[:at], *units, *host.units[at:]))
    text = source.text[: site.start] + translation.text + source.text[site.end :]
    last = module.span.end_line + translation.text.count("\n") - len(lines)
    return Translated(
        _replaced(module, host, changed), "\n".join(text.split("\n")[module.span.line - 1 : last]), warnings
    )


def translate(source: Source, header: re.Match[str], options: Options) -> tuple[Translation, tuple[tree.Unit, ...]]:
    """Translate an algorithm, and parse the result. All places, also those of errors, are in the algorithm."""
    try:
        translation = Translation(source, header, options)
    except RecursionError:
        raise ParseError("this algorithm is nested too deeply", source.place(header.start())) from None
    origins = Origins(above("", translation.block), translation.algorithm.span)
    try:
        return translation, _placed(units_of(translation.text), origins.of)
    except SpecError as error:
        error.span = error.span and origins.of(error.span)
        error.notes = [(text, span and origins.of(span)) for text, span in error.notes]
        raise


def units_of(text: str) -> tuple[tree.Unit, ...]:
    """Parse the text of a translation, which starts on line 2 of the spans. Raises ParseError."""
    return parse_module(Source("the translation", f"---- MODULE Translation ----\n{text}\n====")).units


def _behaviour_names(units: tuple[tree.Unit, ...]) -> set[str]:
    """Return the names that show that a module has a translation of its own, without markers."""
    variables = (name for unit in units if isinstance(unit, tree.Variables) for name in declared_names(unit))
    return {"Init", "Next", "Spec", *variables}


def _merged(
    present: list[tree.Unit], ours: tuple[tree.Unit, ...], notes_on: Callable[[list[str]], list[str]]
) -> tuple[dict[tree.Unit, tree.Unit], tuple[Span, str] | None]:
    """Map the units of the file to identical ones of ours. Also return a warning if the meanings differ."""
    definitions = {unit.name.name: unit for unit in ours if isinstance(unit, tree.OperatorDefinition)}
    pairs = ((unit, definitions.get(unit.name.name)) for unit in present if isinstance(unit, tree.OperatorDefinition))
    kept: dict[tree.Unit, tree.Unit] = {unit: other for unit, other in pairs if other and is_identical(unit, other)}
    # Identical units need no comparison by meaning. But Next may be compared with `Terminating` inlined, so both stay.
    settled = {one for pair in kept.items() for one in pair if declared_names(one)[0] not in (TERMINATING, "Next")}
    names = differences(*([unit for unit in units if unit not in settled] for units in (ours, present)))
    if not names:
        return kept, None
    shown = ", ".join(f"`{name}`" for name in names[:SHOWN_NAMES]) + (", …" if len(names) > SHOWN_NAMES else "")
    span = next((unit.span for unit in (*ours, *present) if names[0] in declared_names(unit)), present[0].span)
    text = (
        f"the PlusCal algorithm and its translation differ in {shown}. The translation is checked: "
        "`comitia translate` updates it, and `--retranslate` checks the algorithm instead"
    )
    return kept, (span, ". Note that ".join([text, *notes_on(names)]))


def unstated_options(
    source: Source, header: re.Match[str], options: Options, present: Sequence[tree.Unit], differing: list[str]
) -> list[str]:
    """Describe the options that would give the `differing` definitions of the file's translation, `present`.

    The official translator takes such options on its command line, and does not record them in the file.
    """
    candidates = {
        "Spec": {} if options.fairness else {word: replace(options, fairness=word) for word in FAIRNESS},
        "Next": {"noDoneDisjunct": replace(options, omits_terminating=True)},
    }
    notes: list[str] = []
    for name in filter(differing.__contains__, candidates) if present else ():
        for word, changed in candidates[name].items():
            if name not in differences(translate(source, header, changed)[1], present):
                notes.append(
                    f"the file's `{name}` is that of the option -{word}, which the file does not state; "
                    f"to keep it, write `PlusCal options ({word})` in a comment"
                )
                break
    return notes


def _blanked(source: Source, site: Site) -> Source:
    text = source.text
    return Source(source.name, text[: site.start] + "\n" * len(site.lines(source)) + text[site.end :], source.path)


def _host(module: tree.Module, line: int) -> tree.Module | None:
    """Return the innermost module that contains the start of `line`."""
    if not module.span.line < line <= module.span.end_line:
        return None
    inner = (_host(unit, line) for unit in module.units if isinstance(unit, tree.Module))
    return next(filter(None, inner), module)


def _replaced(module: tree.Module, old: tree.Module, new: tree.Module) -> tree.Module:
    if module is old:
        return new
    units = (_replaced(unit, old, new) if isinstance(unit, tree.Module) else unit for unit in module.units)
    return replace(module, units=tuple(units))


def _placed(node: Any, place: Any) -> Any:
    """Copy a syntax tree, applying `place` to every span."""
    if isinstance(node, Span):
        return place(node)
    if isinstance(node, tuple):
        return tuple([_placed(one, place) for one in node])
    if isinstance(node, Struct):
        return type(node)(*[_placed(one, place) for one in fields_getter(type(node))(node)])
    return node

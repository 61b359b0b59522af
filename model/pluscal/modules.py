"""Puts the translation of an algorithm into the syntax tree of its module, with the places of the algorithm.

A module without a translation gets one. A translation in the file is kept, because some are edited on purpose: it gets
the algorithm's places where it is the same, and a doubt where it means something else. If the checksums show that it is
only outdated, `modules/loader.py` loads the algorithm instead.

A place is a source span. With those of the algorithm, errors point at the PlusCal that the user wrote. Throughout,
`header` is the match of `--algorithm Name`, `present` has the units of the translation that is in the file, and `ours`
has those that Comitia generates.
"""

from __future__ import annotations

import re
import zlib
from collections.abc import Callable, Sequence
from pathlib import PurePath
from typing import Any

from ..diagnostics import ParseError, SemanticError, SpecError
from ..source import Source, Span
from ..structs import Struct, fields_getter, replace
from ..syntax import tree
from ..syntax.parser import parse_module
from ..warning_kinds import Notice, WarningKind
from .algorithm import BEGIN, END, Translated, find_algorithm, find_markers
from .checksums import is_outdated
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
        begin, end = markers
        return Site(begin.end(), end.start())

    # Find the first line end outside all comments. The header is inside one.
    depth = 1
    for edge in EDGE_OR_LINE_END.finditer(source.text, header.end()):
        if edge[0] == "(*":
            depth += 1
        elif edge[0] == "*)":
            depth -= 1
        elif depth == 0:
            return Site(edge.end(), edge.end())
    return Site(len(source.text), len(source.text))


def lone_marker_error(source: Source) -> ParseError | None:
    """Return an error if the file has a marker of a translation, but not a pair of them."""
    if find_markers(source):
        return None
    lone = re.search(BEGIN, source.text) or re.search(END, source.text)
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
    if prefers_algorithm:
        module = parse_module(_without_translation(source, site))
        module = _map_spans(module, lambda span: replace(span, source=source))
    else:
        module = parse_module(source)
    host = _enclosing_module(module, lines.start)
    if host is None:  # the translation would stand outside the module
        return Translated(module)

    present = [unit for unit in host.units if unit.span.line in lines]  # the translation that is in the file
    label = _label(source, header, site)
    has_variables = any(isinstance(unit, tree.Variables) for unit in host.units)
    try:
        options = read_options(source)
        if present:  # it may have been made with `-label` on the command line
            options = replace(options, adds_labels=True)
        translation, units = translate(source, header, options)
    except (ParseError, SemanticError) as error:
        # A broken algorithm is only a warning if the file has TLA+ of its own to check.
        if prefers_algorithm or not (present or has_variables):
            raise
        text = f"the PlusCal algorithm has an error, so only the TLA+ in the file is checked: {error.message}"
        return Translated(module, warnings=(_unchecked(error.span or source.place(header.start()), text, label),))

    if present:
        identical = _match_units(present, units)
        differing = _differing_names(present, units, identical)
        if differing:
            notes = unstated_options(source, header, options, present, differing)
            # Without the options that the file does not state, a new translation would mean something else.
            is_stale = not notes and is_outdated(source, translation)
            warnings = (_difference_warning(present, units, differing, notes, label, is_stale=is_stale),)
        else:
            warnings = tuple(dict.fromkeys(translation.warnings))
        changed = replace(host, units=tuple(identical.get(unit, unit) for unit in host.units))
        return Translated(_replace_module(module, host, changed), warnings=warnings, names=translation.names(lines))

    if has_variables:
        warning = _unmarked_warning(source, host, translation, units, label, prefers_algorithm=prefers_algorithm)
        if warning is not None:
            return Translated(module, warnings=(warning,))

    position = sum(unit.span.line < lines.start for unit in host.units)
    changed = replace(host, units=(*host.units[:position], *units, *host.units[position:]))
    text = _module_text(source, module, site, translation)
    return Translated(
        _replace_module(module, host, changed), text, translation.all_warnings(), translation.names(range(0))
    )


def _unmarked_warning(
    source: Source,
    host: tree.Module,
    translation: Translation,
    ours: tuple[tree.Unit, ...],
    label: str,
    *,
    prefers_algorithm: bool,
) -> tuple[Span, Notice] | None:
    """Return a warning if the module has a translation without markers, which is checked instead of the algorithm."""
    declared = {name for unit in host.units for name in declared_names(unit)}
    clashes = declared & _behaviour_names(ours)
    if not clashes:
        return None
    marker_error = lone_marker_error(source)
    if prefers_algorithm:
        if marker_error is not None:
            raise marker_error
        return None
    if marker_error is not None:
        text = f"{marker_error.message}, so only the TLA+ in the file is checked, and not the PlusCal algorithm"
        return _unchecked(marker_error.span or translation.algorithm.span, text, label)
    text = f"the PlusCal algorithm is not checked, because the module itself declares `{min(clashes)}`"
    return _unchecked(translation.algorithm.span, text, label)


def _label(source: Source, header: re.Match[str], site: Site) -> str:
    """Return the module's name and a checksum of its algorithm, so that an acceptance ends when that changes."""
    end = site.start if site.start > header.start() else len(source.text)
    lines = source.text[header.start() : end].splitlines()
    algorithm = "\n".join(line.rstrip() for line in lines if not re.search(BEGIN, line)).encode(errors="surrogatepass")
    return f"{PurePath(source.name).stem} {zlib.crc32(algorithm):08x}"


def _unchecked(
    span: Span, text: str, label: str, kind: WarningKind = WarningKind.UNCHECKED_ALGORITHM
) -> tuple[Span, Notice]:
    """Return a warning that the algorithm is not checked."""
    return span, Notice(kind, text, label)


def _module_text(source: Source, module: tree.Module, site: Site, translation: Translation) -> str:
    """Return the text of a module with the translation inserted."""
    text = source.text[: site.start] + translation.text + source.text[site.end :]
    added_lines = translation.text.count("\n") - len(site.lines(source))
    last_line = module.span.end_line + added_lines
    module_lines = text.split("\n")[module.span.line - 1 : last_line]
    return "\n".join(module_lines)


def translate(source: Source, header: re.Match[str], options: Options) -> tuple[Translation, tuple[tree.Unit, ...]]:
    """Translate an algorithm, and parse the result. All places, also those of errors, are in the algorithm."""
    try:
        translation = Translation(source, header, options)
    except RecursionError:
        raise ParseError("this algorithm is nested too deeply", source.place(header.start())) from None
    origins = Origins(above("", translation.block), translation.algorithm.span)  # `units_of` adds a first line
    try:
        return translation, _map_spans(units_of(translation.text), origins.locate)
    except SpecError as error:
        if error.span is not None:
            error.span = origins.locate(error.span)
        error.notes = [(text, origins.locate(span) if span else None) for text, span in error.notes]
        raise


def units_of(text: str) -> tuple[tree.Unit, ...]:
    """Parse the text of a translation, which starts on line 2 of the spans. Raises ParseError."""
    return parse_module(Source("the translation", f"---- MODULE Translation ----\n{text}\n====")).units


def _behaviour_names(units: tuple[tree.Unit, ...]) -> set[str]:
    """Return the names that show that a module has a translation of its own, without markers."""
    names = {"Init", "Next", "Spec"}
    for unit in units:
        if isinstance(unit, tree.Variables):
            names.update(declared_names(unit))
    return names


def _match_units(present: list[tree.Unit], ours: tuple[tree.Unit, ...]) -> dict[tree.Unit, tree.OperatorDefinition]:
    """Map the definitions of the file to identical ones of ours."""
    definitions = {unit.name.name: unit for unit in ours if isinstance(unit, tree.OperatorDefinition)}
    identical: dict[tree.Unit, tree.OperatorDefinition] = {}
    for unit in present:
        if not isinstance(unit, tree.OperatorDefinition):
            continue
        other = definitions.get(unit.name.name)
        if other is not None and is_identical(unit, other):
            identical[unit] = other
    return identical


def _differing_names(
    present: list[tree.Unit], ours: tuple[tree.Unit, ...], identical: dict[tree.Unit, tree.OperatorDefinition]
) -> list[str]:
    """List the names that mean something else in the two translations."""
    settled: set[tree.Unit] = set()
    for unit, our_unit in identical.items():
        # Identical units need no comparison by meaning. But Next may be compared with `Terminating` inlined.
        if our_unit.name.name not in (TERMINATING, "Next"):
            settled.update((unit, our_unit))
    our_rest = [unit for unit in ours if unit not in settled]
    present_rest = [unit for unit in present if unit not in settled]
    return differences(our_rest, present_rest)


def _difference_warning(
    present: list[tree.Unit],
    ours: tuple[tree.Unit, ...],
    names: list[str],
    notes: list[str],
    label: str,
    *,
    is_stale: bool,
) -> tuple[Span, Notice]:
    shown = ", ".join(f"`{name}`" for name in names[:SHOWN_NAMES])
    if len(names) > SHOWN_NAMES:
        shown += ", …"
    span = next((unit.span for unit in (*ours, *present) if names[0] in declared_names(unit)), present[0].span)
    text = (
        f"the PlusCal algorithm and its translation differ in {shown}. The translation is checked: "
        "`comitia translate` updates it, and `--retranslate` checks the algorithm instead"
    )
    kind = WarningKind.STALE_TRANSLATION if is_stale else WarningKind.UNCHECKED_ALGORITHM
    return _unchecked(span, ". Note that ".join([text, *notes]), label, kind)


def unstated_options(
    source: Source, header: re.Match[str], options: Options, present: Sequence[tree.Unit], differing: list[str]
) -> list[str]:
    """Describe the options that would give the `differing` definitions of the file's translation, `present`.

    The official translator takes such options on its command line, and does not record them in the file.
    """
    if not present:
        return []
    unstated_fairness = () if options.fairness else FAIRNESS
    candidates = {
        "Spec": {word: replace(options, fairness=word) for word in unstated_fairness},
        "Next": {"noDoneDisjunct": replace(options, omits_terminating=True)},
    }

    notes: list[str] = []
    for name, variants in candidates.items():
        if name not in differing:
            continue
        for word, changed in variants.items():
            _, units = translate(source, header, changed)
            if name not in differences(units, present):
                notes.append(
                    f"the file's `{name}` is that of the option -{word}, which the file does not state; "
                    f"to keep it, write `PlusCal options ({word})` in a comment"
                )
                break
    return notes


def _without_translation(source: Source, site: Site) -> Source:
    text = source.text
    return Source(source.name, text[: site.start] + "\n" * len(site.lines(source)) + text[site.end :], source.path)


def _enclosing_module(module: tree.Module, line: int) -> tree.Module | None:
    """Return the innermost module that contains the start of `line`."""
    if not module.span.line < line <= module.span.end_line:
        return None
    for unit in module.units:
        if isinstance(unit, tree.Module) and (inner := _enclosing_module(unit, line)):
            return inner
    return module


def _replace_module(module: tree.Module, old: tree.Module, new: tree.Module) -> tree.Module:
    if module is old:
        return new
    units = (_replace_module(unit, old, new) if isinstance(unit, tree.Module) else unit for unit in module.units)
    return replace(module, units=tuple(units))


def _map_spans(node: Any, place: Callable[[Span], Span]) -> Any:
    """Copy a syntax tree, applying `place` to every span."""
    if isinstance(node, Span):
        return place(node)
    if isinstance(node, tuple):
        return tuple([_map_spans(element, place) for element in node])
    if isinstance(node, Struct):
        return type(node)(*[_map_spans(value, place) for value in fields_getter(type(node))(node)])
    return node

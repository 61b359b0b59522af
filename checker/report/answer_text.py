"""Formats an answer: the sentence of the violated property, and the formulas that decide it, with their values."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from ...model.diagnostics import quantity
from ...model.values.notation import shortened_at_word
from ..explain.answer import Answer, abridged
from ..explain.facts import Fact, NamedValue
from .explanation_text import DIM, HEADING, TRUTHS
from .layout import packed, wrapped
from .styled import Text

INDENT = "  "
MAX_SENTENCE = 400
MAX_LEAD = 450
MAX_VALUES = 6
MAX_VALUE = 180
MAX_PREMISE_VALUE = 50
MAX_FACT_LINES = 24
"""The lines for all facts. Those that do not fit get one line each."""


def answer_lines(answer: Answer, width: int) -> Iterator[Text]:
    """Yield the lines of an answer. A line may still exceed `width`."""
    answer = abridged(answer)
    paragraphs = [f"{answer.title}: {_sentences(' '.join(answer.sentence.split()))}"] if answer.sentence else []
    paragraphs += [shortened_at_word(text, MAX_LEAD) for text in answer.lead]
    for paragraph in paragraphs:
        line = Text(f"{INDENT}{paragraph}")
        line.hanging = 2 * len(INDENT)
        yield line
    yield from _fact_lines(answer, width)
    yield from (Text(f"{INDENT}{note}") for note in answer.notes)


def _sentences(comment: str) -> str:
    """Shorten a comment to its first sentences, or else between two words."""
    if len(comment) <= MAX_SENTENCE:
        return comment
    sentences, stop, _ = comment[:MAX_SENTENCE].rpartition(". ")
    return f"{sentences}. …" if stop else shortened_at_word(comment, MAX_SENTENCE)


def departure_lines(departures: Iterable[Answer], width: int) -> Iterator[Text]:
    """Yield the guards that would forbid some steps, if they were not dropped."""
    for departure in departures:
        yield Text(f"{INDENT}{departure.title}", HEADING)
        yield from _fact_lines(abridged(departure), width)


def _fact_lines(answer: Answer, width: int) -> list[Text]:
    """List the formulas of an abridged answer. The first ones matter most, so the last ones give way."""
    blocks: list[list[Text]] = []
    summaries: list[Text] = []
    scope = None
    for fact in answer.facts:
        if fact.context or fact.bindings:
            scope = fact
        # A cause stands indented below its state or action. A premise has neither.
        is_below = scope is not None and scope.context and (fact.is_cause or answer.lists_actions)
        lines = [*_scope_lines(fact, width), *_formula_lines(fact, 2 * INDENT if is_below else INDENT, width)]
        blocks.append([part for line in lines for part in wrapped(line, width)])
        summaries.append(_summary_line(fact, scope, width))

    count = len(blocks)
    while count > 1 and sum(map(len, blocks[:count])) + len(blocks) - count > MAX_FACT_LINES:
        count -= 1
    lines = [line for block in blocks[:count] for line in block]
    room = max(MAX_FACT_LINES - len(lines), 0)
    lines += summaries[count : count + room]
    left_out = answer.facts[count + room :]
    if names := [fact.context for fact in left_out if fact.context and answer.lists_actions]:
        lines.append(Text(shortened_at_word(f"{INDENT}also: {'; '.join(names)}", 3 * width)))
    if omitted := answer.omitted + sum(fact.is_cause for fact in left_out):
        lines.append(Text(f"{INDENT}and {quantity(omitted, 'more false formula')}", DIM))
    return lines


def _summary_line(fact: Fact, scope: Fact | None, width: int) -> Text:
    """Put a formula on one line, with the context of the fact `scope`, and as many values as fit."""
    where = "" if scope is None else ", for ".join(filter(None, (scope.context, _brief_values(scope.bindings))))
    formula = ", with ".join(filter(None, (f"{str(fact.holds).upper()} {fact.formula}", _brief_values(fact.values))))
    prefix = f"{shortened_at_word(where, width // 2)}: " if where else ""
    return Text(shortened_at_word(f"{INDENT}{prefix}{formula}", width))


def _brief_values(values: Sequence[NamedValue]) -> str:
    return "; ".join(f"{value.name} = {shortened_at_word(value.text, MAX_PREMISE_VALUE)}" for value in values)


def _scope_lines(fact: Fact, width: int) -> list[Text]:
    """Say where a formula is evaluated, as in `Acquire, for c = ann`."""
    if not fact.bindings:
        return [Text(f"{INDENT}{fact.context}", HEADING)] if fact.context else []
    first = Text(fact.context, HEADING)
    first.append(", for " if fact.context else "for ")
    first.append_text(_value_text(fact.bindings[0], MAX_VALUE))
    others = [_value_text(binding, MAX_VALUE) for binding in fact.bindings[1:]]
    return packed([first, *others], INDENT, width, continued=INDENT + " " * len("for "))


def _formula_lines(fact: Fact, indent: str, width: int) -> Iterator[Text]:
    value_indent = indent + " " * len("FALSE ")
    line = Text(indent)
    line.append(str(fact.holds).upper().ljust(len("FALSE ")), TRUTHS[fact.holds])
    first, *further = fact.formula.split("\n")  # The body of an invariant in Python may have several lines.
    line.append(first)
    # A true premise such as `phase = "done"` already states its value.
    values = [value for value in fact.values if value.name != fact.stated]
    texts = [_value_text(value, MAX_PREMISE_VALUE if fact.holds else MAX_VALUE) for value in values[:MAX_VALUES]]
    if len(values) > MAX_VALUES:
        texts.append(Text(f"+{len(values) - MAX_VALUES} more", DIM))
    if fact.note:
        texts.append(Text(fact.note))

    if fact.holds:
        if fact.state:
            line.append(f"  {fact.state}", DIM)
        if texts:
            line.append(", with ", DIM)
            line.append_text(texts[0])
        yield from packed([line, *texts[1:]], "", width, continued=value_indent)
        return
    line.append(f"  {', '.join(filter(None, (fact.place, fact.state)))}".rstrip(), DIM)
    yield line
    yield from (Text(value_indent + code) for code in further)
    yield from packed(texts, value_indent, width)


def _value_text(value: NamedValue, limit: int) -> Text:
    text = Text(f"{value.name} = {shortened_at_word(value.text, limit)}")
    if value.since is not None:
        text.append(f" (since step {value.since})", DIM)
    return text

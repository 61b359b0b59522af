"""Accounts for the lines of a log that are not events, and warns about those that may have been meant as events.

If the mapping has an `ignore` list, a line that matches it is excluded, and any other is an error. Without a list,
each such line stays in the account as a gap, which only `--strict` refuses. It also gets a warning if it resembles
an event, as `vote_grantd` does. Lines are counted under their event name, or under a label such as NO_EVENT.
"""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Iterable
from difflib import get_close_matches
from fnmatch import fnmatchcase, translate
from functools import cached_property, lru_cache

from ....model.diagnostics import TraceError, did_you_mean
from ....model.source import Source, Span
from ....model.warning_kinds import old_warning
from ..account import Account
from .table import Log

NO_EVENT = "(no event name)"
EXCLUDED = "(excluded by `only`)"
FAULTY = "(of faulty replicas)"
OTHERS = "(other names)"
MAX_NAMES = 200
"""Number of distinct event names that are counted separately. Free text can have a new name in every line."""
MAX_NAME_LENGTH = 60
TYPO_SIMILARITY = 0.8
"""Minimum similarity between an unknown event name and a mapped one that counts as a typo."""
WORD = re.compile(r"[^\W_]+")
ANCHOR = re.compile(r"^\^|(?<!\\)\$$")


def _words(text: str) -> list[str]:
    return WORD.findall(text.casefold())


def squeezed(name: str) -> str:
    """Return a name without letter case and punctuation."""
    return "".join(_words(name))


@lru_cache
def unanchored(pattern: re.Pattern[str], flags: int = 0) -> re.Pattern[str]:
    """Return `pattern` without a leading `^` and a trailing `$`."""
    return re.compile(ANCHOR.sub("", pattern.pattern), flags)


def line_place(source: Source, number: int) -> Span:
    """Return the span of a whole line."""
    return Span(source, number, 1, number, max(1, len(source.line(number))))


class IgnoredLines:
    """Counts the ignored lines of one run by event name."""

    def __init__(self, log: Log, events: Iterable[str], actions: Iterable[str]) -> None:
        """`events` are the event names of the mapping, and `actions` the names of the specification's actions."""
        self.log = log
        self.counts: Counter[str] = Counter()
        self._events = {name: _words(name) for name in events}
        self._squeezed = {"".join(words): name for name, words in self._events.items()}
        self._action_names = actions
        self._patterns = {name: unanchored(pattern, re.IGNORECASE) for name, pattern in log.patterns.items()}
        self._ignore_pattern = re.compile("|".join(map(translate, log.ignore))) if log.ignore else None

        self._suspects: dict[str, tuple[int, str]] = {}
        """Maps each event or action to the number of ignored lines that resemble it, and a description of the first."""
        self._first: dict[str, str] = {}
        """The location of the first line of each name, if the mapping has no `ignore`."""
        self._resembled: dict[str, str] = {}
        """Name → an event or action that one of its lines resembles."""
        self._second_event: str | None = None
        """The location of the first line that seems to hold two events."""
        self._lookalike = lru_cache(MAX_NAMES)(self._find_lookalike)

    @cached_property
    def _actions(self) -> dict[str, str]:
        return {squeezed(name): name for name in self._action_names}

    def mentioned(self, text: str) -> str | None:
        """Return an event whose pattern matches `text`, or whose words all occur in it, in any letter case."""
        for name, pattern in self._patterns.items():
            if pattern.search(text):
                return name
        present = set(_words(text))
        return next((name for name, words in self._events.items() if words and present.issuperset(words)), None)

    def add_second_event(self, source: Source, number: int) -> None:
        self._second_event = self._second_event or f"{source.name}:{number}"

    def add_excluded(self, reason: str = EXCLUDED) -> None:
        self.counts[reason] += 1

    def add_event(self, name: str, source: Source, number: int) -> None:
        """Count a line whose event is not mapped. Raises TraceError if there is an `ignore` list that lacks it."""
        label = name if len(name) <= MAX_NAME_LENGTH else f"{name[: MAX_NAME_LENGTH - 1]}…"
        key = label if label in self.counts or len(self.counts) < MAX_NAMES else OTHERS
        self.counts[key] += 1
        if self.log.ignore is None:
            self._note_unlisted(key, self._lookalike(name), f"`{label}` in {source.name}:{number}")
        elif not self.is_listed(name):
            raise self._unlisted(name, f"the event `{label}` is neither mapped nor ignored", source, number)

    def add_line(self, text: str, source: Source, number: int, hint: str | None = None) -> None:
        """Count a line that has no event name. Raises TraceError if there is an `ignore` list that lacks it."""
        self.counts[NO_EVENT] += 1
        if self.log.ignore is not None:
            text = text.strip()
            if not self.is_listed(text):
                hint = hint or self._pattern_hint(text, self.log.ignore)
                raise self._unlisted(text, "the line is not an event, and is not ignored", source, number, hint)
            return
        event = self.mentioned(text)
        if event:
            resembled = f"the event `{event}`"
        elif self._is_torn(text):
            resembled = "a truncated event"
        else:
            resembled = None
        self._note_unlisted(NO_EVENT, resembled, f"{source.name}:{number}")

    def _is_torn(self, text: str) -> bool:
        return self.log.format == "json" and text.lstrip().startswith('{"') and not text.rstrip().endswith("}")

    def is_listed(self, text: str) -> bool:
        """Test whether a pattern of `ignore` matches the text."""
        return self._ignore_pattern is not None and self._ignore_pattern.match(text) is not None

    def _pattern_hint(self, text: str, patterns: Iterable[str]) -> str | None:
        """Return a hint if a pattern matches only a part of a line. A line that may be an event gets none."""
        if self.mentioned(text):
            return None
        for pattern in patterns:
            wider = f"*{pattern.strip('*')}*"
            if pattern and fnmatchcase(text, wider):
                return f"a line without an event name must match as a whole, as with {json.dumps(wider)}"
        return None

    def _unlisted(self, text: str, message: str, source: Source, number: int, hint: str | None = None) -> TraceError:
        """Build the error for text that no pattern of `ignore` matches."""
        if self._is_torn(text):
            hint = "write each event as one line, with one unbuffered write"
            return TraceError("the line seems to be a truncated event", line_place(source, number), hint=hint)
        expected = "an event under [events], or a match for `ignore` under [log]"
        hint = hint or did_you_mean(text[:MAX_NAME_LENGTH], self._events)
        return TraceError(message, line_place(source, number), expected=expected, hint=hint)

    def _find_lookalike(self, name: str) -> str | None:
        plain = squeezed(name)
        near = get_close_matches(plain, self._squeezed, n=1, cutoff=TYPO_SIMILARITY)
        event = self._squeezed[near[0]] if near else self.mentioned(name)
        if event is not None:
            return f"the event `{event}`"
        return f"the action `{self._actions[plain]}`" if plain in self._actions else None

    def _note_unlisted(self, key: str, resembled: str | None, where: str) -> None:
        self._first.setdefault(key, where)
        if resembled is not None:
            self._resembled.setdefault(key, resembled)
            count, first = self._suspects.get(resembled, (0, where))
            self._suspects[resembled] = (count + 1, first)

    def enter(self, account: Account) -> None:
        """Enter the lines in the account. Resemblance to an event only decides whether they also get a warning."""
        if self._second_event:
            account.add_damage(
                [old_warning(f"a line seems to hold two events ({self._second_event}), and only one was read")]
            )

        advice = "map it, or list it in `ignore` under [log]"
        first_unsuspicious = next((where for key, where in self._first.items() if key not in self._resembled), None)
        for key, count in self.counts.items():
            if key not in self._first:
                account.exclude("lines", key, count)
            elif key in self._resembled:
                resembled = self._resembled[key]
                alike, first = self._suspects[resembled]
                words = "1 ignored line looks" if alike == 1 else f"{alike} ignored lines look"
                account.expect("lines", key, old_warning(f"{words} like {resembled} ({first}); {advice}"), count)
            else:
                account.expect(
                    "lines",
                    key,
                    old_warning(f"a line is no event ({first_unsuspicious}); {advice}"),
                    count,
                    is_quiet=True,
                )

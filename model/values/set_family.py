"""The storage that `PersistentSet`s share: a *family* of numbered versions of one set.

The family records the versions at which each element was added and removed, so every version stays readable:

    version 0   {a}         members = {a: 0}
    version 1   {a, b}      members = {a: 0, b: 1}
    version 2   {b}         members = {b: 1, a: (0, 2)}

When `members` is full, `evict` moves old elements to an `archive` on disk. A lookup loads those that it needs into
`restored`, where they stay until the next eviction.
"""

from __future__ import annotations

import itertools
from bisect import bisect_right, insort
from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from ..diagnostics import EvaluationError
from .base import Value
from .groups import Group, Key, Path, Test
from .kinds import Kinds
from .order import sort_key

if TYPE_CHECKING:
    from .set_archive import Archive, Records

RECENT_ELEMENTS = 4_000
"""This many of the newest elements always stay in memory."""
ARCHIVE_ELEMENTS = 20_000
"""Old elements move to disk after at least this many were added."""


class Reads:
    """Records which parts of a `PersistentSet` an evaluation has read.

    Repeating the evaluation gives the same result as long as those parts are unchanged.
    """

    __slots__ = ("everything", "members", "paths")

    def __init__(self) -> None:
        self.everything = False
        """True if the result may depend on any element."""
        self.paths: list[Path] = []
        """The groups of records that field tests have looked up, such as those with `type = "vote"`."""
        self.members: list[Value] = []
        """The values whose membership was tested."""

    def clear(self) -> None:
        self.everything = False
        self.paths = []
        self.members = []


def _toggles(history: int | tuple[int, ...]) -> tuple[int, ...]:
    """Return an entry of `Family.members` as a tuple of versions: (added, removed, added, …)."""
    return (history,) if isinstance(history, int) else history


def _with_sort_keys(keys: list[Any], elements: Iterable[Value]) -> list[Any] | None:
    """Insert the keys of `elements` into a sorted list, and return it. Return None if a comparison fails.

    A field may have another kind in each type of message. Such messages are comparable, since they differ in an earlier
    field. As in any sort, it is enough to compare an element with its neighbours.
    """
    try:
        for element in elements:
            insort(keys, sort_key(element))
    except (TypeError, EvaluationError):
        return None
    return keys


class _Index:
    """Finds the elements of a growing list by a key."""

    __slots__ = ("by_key", "size")

    def __init__(self) -> None:
        self.by_key: dict[int, list[Value]] = {}
        self.size = 0
        """The number of elements of the list that are indexed so far."""


class Family:
    """The storage shared by sets that are derived from each other. Versions count up from 0."""

    def __init__(self, elements: Iterable[Value], kinds: Kinds | None = None) -> None:
        self.members: dict[Value, int | tuple[int, ...]] = {}
        """Maps each element to the number of the set version that added it.

        An element that was ever removed maps to a tuple of version numbers instead: (added, removed, added, …). The
        dictionary is ordered by last change, with the most recently changed element last.
        """
        self.archive: Archive | None = None
        """The old elements. If one is also in `members`, it has been removed since, and that entry counts."""
        self.restored: Records = {}
        """The elements that were loaded from the archive and are not in `members`."""
        self.capacity = ARCHIVE_ELEMENTS
        """The size of `members` at which old elements move to the archive."""
        self.added: list[Value] = []
        """The keys of `members` and `restored`, in the order of their arrival."""
        self.indexes: dict[Key, _Index] = {}
        self.latest = 0
        self.removed = 0
        """The number of removals so far. While it is 0, the latest version contains every stored element."""
        self.skipped = 0
        """How many removed elements the lookups have had to skip."""
        self.kinds: Kinds | None = kinds or Kinds()
        """The common structure of the elements, which proves them comparable. None if they must be compared one by one.
        """
        self._sort_keys: list[Any] | None = None
        """The sorted keys of all elements, once `kinds` has failed. None if they cannot be compared either."""
        self.groups: Group | None = None
        """An index that finds elements by the values of their record fields. It is built on demand."""
        self.reads: Reads | None = None
        """If not None, a log of the elements that evaluations read from the sets that share this storage."""
        for element in elements:
            self.add(element, 0)

    def add(self, element: Value, version: int) -> None:
        if element in self.members or self.archived(element) is not None:
            self._toggle(element, version)
        else:
            self.add_new(element, version)

    def add_new(self, element: Value, version: int) -> None:
        """Add an element that no version has had."""
        self.members[element] = version
        self.added.append(element)
        if self._sort_keys is not None:
            self._sort_keys = _with_sort_keys(self._sort_keys, [element])
        elif self.kinds is not None and not self.kinds.admit(element):
            self.kinds = None
            if self.archive is None:
                self._sort_keys = _with_sort_keys([], self.members)
        if self.groups is not None:
            self.groups.add(element)

    @property
    def is_comparable(self) -> bool:
        """True if the elements of all versions are certainly comparable with each other."""
        return self.kinds is not None or self._sort_keys is not None

    def remove(self, element: Value, version: int) -> None:
        self._toggle(element, version)
        self.removed += 1

    def _toggle(self, element: Value, version: int) -> None:
        """Record that `version` removes a known element or adds it again. This moves it to the end of `members`."""
        is_old = element not in self.members and self.archived(element) is not None
        table = self.restored if is_old else self.members
        history = table.pop(element)
        self.members[element] = (*_toggles(history), version)

    def evict(self) -> None:
        """Move the old elements that were never removed to the archive, and drop those that were loaded from it."""
        from .set_archive import Archive

        if self.archive is None:
            self.archive = Archive()
        old = itertools.islice(self.members.items(), max(0, len(self.members) - RECENT_ELEMENTS))
        never_removed = {element: history for element, history in old if isinstance(history, int)}
        stored_ids = set(map(id, self.archive.store(never_removed)))
        self.members = {element: history for element, history in self.members.items() if id(element) not in stored_ids}

        # The next additions must pay for indexing and loading these elements again.
        self.capacity = len(self.members) + max(ARCHIVE_ELEMENTS, len(self.members), len(self.restored))
        self.restored = {}
        self.added = list(self.members)
        self.indexes = {}
        self.groups = None

    def restore(self, records: Records) -> None:
        """Take in records from the archive. If they are many, drop the index instead of updating it."""
        if len(records) > len(self.added):
            self.groups = None
        for element, version in records.items():
            if element not in self.members:
                self.restored[element] = version
                self.added.append(element)
                if self.groups is not None:
                    self.groups.add(element)

    def archived(self, element: Value) -> int | None:
        """Return the version that added an element which is not in `members`, or None. This may load it from disk."""
        if self.archive is None:
            return None
        if self.restored and element in self.restored:
            return self.restored[element]
        records = self.archive.load_with_key(hash, hash(element))
        if not records:
            return None
        self.restore(records)
        return self.restored.get(element)

    def touched_since(self, version: int) -> Iterator[Value]:
        """Yield the elements that a later version has added or removed."""
        if self.archive is not None and version < self.archive.newest:
            self.restore(self.archive.load_all())
            yield from [element for element, added in self.restored.items() if added > version]
        for element, history in reversed(self.members.items()):
            last_change = history if isinstance(history, int) else history[-1]
            if last_change <= version:
                return
            yield element

    def grouped(self, tests: Sequence[Test]) -> Group:
        """Return an index that has at least the elements which pass `tests` or make them raise an error."""
        if self.archive is not None:
            self.restore(self.archive.load_passing(tests))
        if self.groups is None:
            self.groups = Group(itertools.chain(self.restored, self.members))
        return self.groups

    def with_key(self, key: Key, wanted: int) -> Sequence[Value]:
        """Return the elements of all versions for which the function `key` gives `wanted`."""
        if self.archive is not None:
            self.restore(self.archive.load_with_key(key, wanted))
        index = self.indexes.get(key)
        if index is None:
            index = self.indexes[key] = _Index()
        for element in self.added[index.size :]:
            element_key = key(element)
            if element_key is not None:
                index.by_key.setdefault(element_key, []).append(element)
        index.size = len(self.added)
        return index.by_key.get(wanted, ())

    def revert(self, version: int, touched: Iterable[Value]) -> None:
        """Append a version that equals an earlier one. `touched` are the elements that have changed since then."""
        self.latest += 1
        for element in touched:
            was_member = self.has(element, version)
            if was_member == self.has(element, self.latest):
                continue
            if was_member:
                self.add(element, self.latest)
            else:
                self.remove(element, self.latest)

    def has(self, element: Value, version: int) -> bool:
        history = self.members.get(element)
        if history is None and self.archive is not None:
            history = self.archived(element)
        if history is None:
            return False
        if isinstance(history, int):
            return history <= version
        return bisect_right(history, version) % 2 == 1  # additions and removals alternate

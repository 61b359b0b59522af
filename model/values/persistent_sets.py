"""Sets that grow: the network of a specification, of which each state has all messages of the one before and a new one.

A frozenset would be copied at each step. A `PersistentSet` shares elements with the sets that it grew out of, and those
that grew out of it: each is a version of one family. It has the hash of the frozenset that it equals.
"""

from __future__ import annotations

import itertools
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence

from ..diagnostics import EvaluationError
from .core import Value, differ
from .groups import Group, Path, Test
from .kinds import Kinds
from .order import display_order, ordered
from .persistent_sequences import PersistentSequence
from .sets import COMPARED_ELEMENTS, LazySet

_MASK = (1 << 64) - 1


def _mixed(element: Value) -> int:
    """What an element adds to the hash of a set, as in `collections.abc.Set._hash`, which is that of frozensets."""
    found = hash(element)
    return ((found ^ (found << 16) ^ 89869747) * 3644798167) & _MASK


def _finished(mixed: int, size: int) -> int:
    found = (1927868237 * (size + 1) & _MASK) ^ mixed
    found ^= (found >> 11) ^ (found >> 25)
    found = (found * 69069 + 907133923) & _MASK
    if found > _MASK >> 1:
        found -= _MASK + 1
    return 590923713 if found == -1 else found


class Reads:
    """What evaluations have asked of sets that grow: what they found may be another value once such elements come."""

    __slots__ = ("everything", "members", "paths")

    def __init__(self) -> None:
        self.everything = False
        self.paths: list[Path] = []
        self.members: list[Value] = []
        """Values that were looked for."""


def _turns(known: int | tuple[int, ...]) -> tuple[int, ...]:
    return (known,) if isinstance(known, int) else known


class _Family:
    """The sets that grew out of one another, the latest version last."""

    __slots__ = ("groups", "kinds", "latest", "members", "reads", "removed")

    def __init__(self, elements: Iterable[Value]) -> None:
        self.members: dict[Value, int | tuple[int, ...]] = {}
        """For each element the version that it came with; or the versions with which it came, went, came… What changed
        last stands last."""
        self.latest = 0
        self.removed = 0
        self.kinds: Kinds | None = Kinds()
        """None where elements are of kinds that have to be compared one by one."""
        self.groups: Group | None = None
        """All elements, for tests of their fields."""
        self.reads: Reads | None = None
        """Where to note what is read."""
        for element in elements:
            self.add(element, 0)

    def add(self, element: Value, version: int) -> None:
        known = self.members.get(element)
        if known is None:
            self.members[element] = version
            if self.kinds is not None and not self.kinds.admit(element):
                self.kinds = None
            if self.groups is not None:
                self.groups.add(element)
        else:
            self._turn(element, version)

    def remove(self, element: Value, version: int) -> None:
        self._turn(element, version)
        self.removed += 1

    def _turn(self, element: Value, version: int) -> None:
        self.members[element] = (*_turns(self.members.pop(element)), version)

    def has(self, element: Value, version: int) -> bool:
        known = self.members.get(element)
        if known is None:
            return False
        return known <= version if isinstance(known, int) else bool(bisect_right(known, version) & 1)


class PersistentSet(LazySet):
    """A finite set that is written out, and shares its elements with others."""

    __slots__ = ("_family", "_following", "_mixed", "_size", "_version")

    is_written_out = True

    def __init__(self, family: _Family, version: int, size: int, mixed: int) -> None:
        super().__init__()
        self._family = family
        self._version = version
        self._following: tuple[list[Value], bool, PersistentSet] | None = None
        """The last change that was made to it: elements, whether it got them, and what came out."""
        self._size = size
        self._mixed = mixed

    @classmethod
    def of(cls, elements: frozenset[Value]) -> PersistentSet:
        """The set of these elements, which compare with each other."""
        mixed = 0
        for element in elements:
            mixed ^= _mixed(element)
        return cls(_Family(ordered(elements)), 0, len(elements), mixed)

    def with_elements(self, elements: Iterable[Value]) -> PersistentSet:
        """The union. Raises the error where the elements do not compare."""
        return self._changed([element for element in dict.fromkeys(elements) if not self.has(element)], is_growth=True)

    def without(self, elements: Iterable[Value]) -> PersistentSet:
        """The difference."""
        return self._changed([element for element in dict.fromkeys(elements) if self.has(element)], is_growth=False)

    def _changed(self, elements: list[Value], *, is_growth: bool) -> PersistentSet:
        """The set with these elements, of which it has none, or without them, of which it has all."""
        self._note_all()
        if not elements:
            return self
        # Several ways to take a step often lead to one set.
        if self._following is not None and self._following[:2] == (elements, is_growth):
            return self._following[2]
        family, version = self._next_version()
        mixed, size = self._mixed, self._size
        for element in elements:
            (family.add if is_growth else family.remove)(element, version)
            mixed ^= _mixed(element)
        found = PersistentSet(family, version, size + len(elements) * (1 if is_growth else -1), mixed)
        if family.kinds is None and is_growth:
            ordered(found.expand())
        self._following = (elements, is_growth, found)
        return found

    def _next_version(self) -> tuple[_Family, int]:
        """The family to grow in: a new one where another set grew out of this one, or most elements are gone."""
        family = self._family
        if self._version != family.latest or family.removed > self._size + COMPARED_ELEMENTS:
            family = _Family(self._elements())
        family.latest += 1
        return family, family.latest

    def _elements(self) -> Iterator[Value]:
        family, version = self._family, self._version
        if version == family.latest and not family.removed:
            return iter(family.members)
        return (element for element in family.members if family.has(element, version))

    def candidates(self, tests: Sequence[Test]) -> Iterable[Value]:
        """Elements in any order: at least all for which the tests, one after the other, are TRUE or have no value."""
        family = self._family
        if not tests:
            self._note_all()
            return list(self._elements())
        if family.groups is None:
            family.groups = Group(family.members)
        found, paths = family.groups.passing(tests)
        if family.reads is not None:
            family.reads.paths += paths
        if self._version == family.latest and not family.removed:
            return found
        return [element for element in found if family.has(element, self._version)]

    def changed_since(self, earlier: PersistentSet) -> list[Value] | None:
        """What only one of the two sets has; None where this did not grow out of the earlier one."""
        self._note_all()
        family = self._family
        if earlier._family is not family or earlier._version > self._version:
            return None
        found: list[Value] = []
        for element, known in reversed(family.members.items()):
            if _turns(known)[-1] <= earlier._version:
                break
            if self.has(element) != earlier.has(element):
                found.append(element)
        return found

    def has(self, element: Value) -> bool:
        """Whether it is an element, where it compares with the others."""
        return self._family.has(element, self._version)

    def note(self, reads: Reads | None) -> None:
        """Have what is read of this set noted there, until this is called with None."""
        self._family.reads = reads

    def _note_all(self) -> None:
        if self._family.reads is not None:
            self._family.reads.everything = True

    # --- what every set by rule has -----------------------------------------------------------------------------------

    def contains(self, value: Value) -> bool:
        family = self._family
        if family.reads is not None:
            family.reads.members.append(value)
        known = family.members.get(value)  # what `has` does, without the calls: this is where most time goes
        if known is not None and (known <= self._version if isinstance(known, int) else self.has(value)):
            return True
        if family.kinds is not None and family.kinds.admit(value):
            return False
        try:
            for element in itertools.islice(self._elements(), COMPARED_ELEMENTS):
                differ(value, element)
        except EvaluationError:
            for element in display_order(self.expand()):
                differ(value, element)
            raise
        return False

    def elements(self) -> Iterator[Value]:
        return iter(ordered(self.expand()))

    def size(self) -> int:
        self._note_all()
        return self._size

    def describe(self) -> str:
        from .text import show

        return show(self.expand())

    def expand(self) -> frozenset[Value]:
        """The frozenset. It is not kept: those of all versions would take much memory."""
        self._note_all()
        return frozenset(self._elements())

    def __eq__(self, other: object) -> bool:
        self._note_all()
        if type(other) is PersistentSet:
            other._note_all()
            if self._family is other._family and self._version == other._version:
                return True
            if self._size != other._size or self._mixed != other._mixed:
                return False
            return self.expand() == other.expand()
        return super().__eq__(other)

    def __hash__(self) -> int:
        self._note_all()
        return _finished(self._mixed, self._size)

    def __reduce__(self) -> tuple[Callable[..., frozenset[Value]], tuple[Value]]:
        self._note_all()
        return frozenset, (list(self._elements()),)


def written_out(value: Value) -> Value:
    """`value`, a PersistentSet as a frozenset and a PersistentSequence as a tuple."""
    return value.expand() if type(value) in (PersistentSet, PersistentSequence) else value

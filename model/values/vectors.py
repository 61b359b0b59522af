"""A list whose copies share their storage, so that replacing one item takes nearly constant time and space.

The items lie in the leaves of a tree of tuples with three levels. An update copies one tuple on each level. The other
nodes keep their identity, so two related vectors are compared, and their differences found, without visiting what they
share. That is why this is no library's persistent vector: those hide their nodes.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, compress, count, islice, zip_longest
from operator import is_not
from typing import Any, Final

BITS: Final = 5
WIDTH: Final = 1 << BITS
"""The most items in a leaf, and the most leaves in a branch. The root has any number of branches."""
_MASK: Final = WIDTH - 1
ABSENT: Final = object()
"""The item at each index that was never set."""


class _Node(tuple[Any, ...]):
    total: int | None = None
    """Caches `Vector.total` for the items below this node."""


_EMPTY: Final = _Node()


def _grouped(items: Sequence[Any]) -> list[_Node]:
    return [_Node(items[start : start + WIDTH]) for start in range(0, len(items), WIDTH)]


def _with_child(node: _Node, index: int, child: Any, filler: Any) -> _Node:
    children = list(node)
    if index >= len(children):
        children += [filler] * (index + 1 - len(children))
    children[index] = child
    return _Node(children)


def _child(node: _Node, index: int) -> _Node:
    return node[index] if index < len(node) else _EMPTY


class Vector:
    """A list that is indexed from 0. Only `append` changes it, and only `with_item` can leave gaps."""

    __slots__ = ("root", "size")

    def __init__(self, root: _Node, size: int) -> None:
        self.root = root
        self.size = size

    @classmethod
    def of(cls, items: Sequence[Any]) -> Vector:
        return cls(_Node(_grouped(_grouped(items))), len(items))

    def __len__(self) -> int:
        return self.size

    def get(self, index: int) -> Any:
        """Return the item at an index that is not negative, or ABSENT."""
        try:
            return self.root[index >> 2 * BITS][index >> BITS & _MASK][index & _MASK]
        except IndexError:
            return ABSENT

    def __getitem__(self, index: Any) -> Any:
        """Return an item, or a list for a slice without a step. A slice needs a vector without gaps."""
        if type(index) is int:
            return self.root[index >> 2 * BITS][index >> BITS & _MASK][index & _MASK]
        start, stop, _ = index.indices(self.size)
        branch, skipped = divmod(start, WIDTH * WIDTH)
        items = chain.from_iterable(chain.from_iterable(self.root[branch:]))
        return list(islice(items, skipped, skipped + max(0, stop - start)))

    def padded(self) -> list[Any]:
        """Return all items, with ABSENT in the gaps."""
        items: list[Any] = []
        for high, branch in enumerate(self.root):
            for low, leaf in enumerate(branch):
                items += [ABSENT] * ((high * WIDTH + low) * WIDTH - len(items))
                items += leaf
        return items

    def with_item(self, index: int, item: Any) -> Vector:
        high, low = index >> 2 * BITS, index >> BITS & _MASK
        branch = _child(self.root, high)
        leaf = _with_child(_child(branch, low), index & _MASK, item, ABSENT)
        root = _with_child(self.root, high, _with_child(branch, low, leaf, _EMPTY), _EMPTY)
        return Vector(root, max(self.size, index + 1))

    def append(self, item: Any) -> None:
        self.root = self.with_item(self.size, item).root
        self.size += 1

    def prefix(self, size: int) -> Vector:
        """Return a copy of the first `size` items, at least one, of a vector without gaps."""
        if size == self.size:
            return Vector(self.root, size)
        last = size - 1
        high, low = last >> 2 * BITS, last >> BITS & _MASK
        branch = self.root[high]
        leaf = _Node(branch[low][: (last & _MASK) + 1])
        return Vector(_Node((*self.root[:high], _Node((*branch[:low], leaf)))), size)

    def differences(self, other: Vector) -> Iterator[int]:
        """Yield, in ascending order, the indices at which the vectors do not have the same object."""
        for high, branch, other_branch in _unshared(self.root, other.root, _EMPTY):
            for low, leaf, other_leaf in _unshared(branch, other_branch, _EMPTY):
                for position, _, _ in _unshared(leaf, other_leaf, ABSENT):
                    yield (high * WIDTH + low) * WIDTH + position

    def total(self, weight: Callable[[int, Any], int]) -> int:
        """Sum `weight(index, item)`. The nodes cache their sums, so related vectors must be given the same function."""
        total = 0
        for high, branch in enumerate(self.root):
            if branch.total is None:
                for low, leaf in enumerate(branch):
                    if leaf.total is None:
                        items = enumerate(leaf, (high * WIDTH + low) * WIDTH)
                        leaf.total = sum([weight(index, item) for index, item in items if item is not ABSENT])
                branch.total = sum([leaf.total for leaf in branch])
            total += branch.total
        return total


def _unshared(a: _Node, b: _Node, filler: Any) -> Iterable[tuple[int, Any, Any]]:
    """Return each position at which two nodes have different children, with these children."""
    pairs = zip(count(), a, b, strict=False)
    common = min(len(a), len(b))
    rest = enumerate(zip_longest(a[common:], b[common:], fillvalue=filler), common)
    return chain(compress(pairs, map(is_not, a, b)), ((index, x, y) for index, (x, y) in rest if x is not y))

"""The keys and values of the store, with an index of the keys in order."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import takewhile

from sortedcontainers import SortedList  # pyright: ignore[reportMissingImports]


class Table:
    """Indexes `values`, which must change only through this class."""

    def __init__(self, values: dict[str, bytes]) -> None:
        self.values = values
        self._keys = SortedList(values)

    def put(self, key: str, value: bytes) -> None:
        """Set `key` to `value`."""
        if key not in self.values:
            self._keys.add(key)
        self.values[key] = value

    def delete(self, key: str) -> bool:
        """Delete `key`. Return False if it did not exist."""
        if self.values.pop(key, None) is None:
            return False
        self._keys.remove(key)
        return True

    def keys(self, prefix: str, after: str | None = None) -> Iterator[str]:
        """Yield the keys that begin with `prefix` and follow `after`, in order."""
        first = prefix if after is None else max(prefix, after + "\0")
        return takewhile(lambda key: key.startswith(prefix), self._keys.irange(first))

"""Encodes large collections as MessagePack in parts.

An encoder written in C holds the interpreter's lock until it returns. A thread that encodes short parts lets the event
loop run between them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import Any

PART_BYTES = 2**20
MAX_PART_ITEMS = 1024
_SHORT_ITEMS = 16
_MAP_TAGS, _ARRAY_TAGS = b"\x80\xde\xdf", b"\x90\xdc\xdd"
"""The first byte of a collection with a length of 4, 16 and 32 bits."""


def encode_slices(items: dict[Any, Any] | list[Any], encode: Callable[[Any], bytes]) -> Iterator[bytes]:
    """Yield the encodings of successive slices of `items`, each of about PART_BYTES."""
    kind, rest = (dict, iter(items.items())) if isinstance(items, dict) else (list, iter(items))
    count = 1
    while some := kind(islice(rest, count)):
        encoded = encode(some)
        count = max(1, min(2 * count, MAX_PART_ITEMS, count * PART_BYTES // len(encoded)))
        yield encoded


def merge_slices(slices: Iterable[bytes], length: int, *, is_map: bool) -> Iterator[bytes]:
    """Yield the parts of one encoded collection that has the `length` items of the encoded `slices`."""
    tags = _MAP_TAGS if is_map else _ARRAY_TAGS
    if length < _SHORT_ITEMS:
        yield bytes([tags[0] + length])
    else:
        yield tags[1:2] + length.to_bytes(2) if length < 2**16 else tags[2:] + length.to_bytes(4)
    head_bytes = {tags[1]: 3, tags[2]: 5}
    for encoded in slices:
        yield encoded[head_bytes.get(encoded[0], 1) :]

"""Compares the JSON values of a history, and converts them for opaque mappings."""

from __future__ import annotations

import json
from collections.abc import Callable, Collection, Iterator
from json.encoder import encode_basestring_ascii
from typing import Any

from ...model.values import model_value

NO_VALUE = "NoValue"
"""The model value that nil stands for in an opaque mapping."""

Parts = Collection[tuple[str, ...]]
"""The paths that a mapping reads in a value, such as `("input", "0")`. The empty path is the whole value."""


def canonical(data: Any) -> str:
    """Return JSON text that does not depend on the order of the keys of a map or the elements of a set."""
    if data is None:
        return "null"
    if type(data) is int:
        return str(data)
    if type(data) is str:
        return encode_basestring_ascii(data)
    if isinstance(data, list):
        return f"[{', '.join(map(canonical, data))}]"
    if not isinstance(data, dict):
        return json.dumps(data)

    texts = {}
    for key, value in data.items():
        if key in ("#set", "#map") and isinstance(value, list):
            elements = sorted(set(map(canonical, value)))
            texts[key] = f"[{', '.join(elements)}]"
        else:
            texts[key] = canonical(value)
    return "{" + ", ".join(f"{canonical(key)}: {texts[key]}" for key in sorted(texts)) + "}"


def below(parts: Parts, key: object) -> Parts:
    """Return the paths that are read in the element `key` of a value."""
    return [path[1:] for path in parts if path[:1] == (str(key),)]


def unread_parts(data: Any, parts: Parts, name: str) -> Iterator[str]:
    """Yield the names of the elements of `data` that are not among `parts`. The value itself is called `name`."""
    if not parts:
        yield name
    elif () not in parts and isinstance(data, list | dict):
        elements = data.items() if isinstance(data, dict) else enumerate(data)
        for key, element in elements:
            yield from unread_parts(element, below(parts, key), f"{name}.{key}")


def opaque(data: Any, parts: Parts, is_kept: Callable[[Any], bool]) -> Any:
    """Replace values with model values, which TLA+ can compare with a value of any type.

    A value stays if `is_kept` accepts it, or if the mapping reads one of its elements.
    """
    has_read_elements = any(parts) and isinstance(data, list | dict)
    if not (is_kept(data) or has_read_elements):
        # A name whose second character is `_` would make a typed model value, which is not comparable.
        name = NO_VALUE if data is None else canonical(data)
        return model_value(rf'"\u005f{name[2:]}' if name.startswith('"_') else name)
    if isinstance(data, list):
        return [opaque(element, below(parts, index), is_kept) for index, element in enumerate(data)]
    if isinstance(data, dict):
        return {key: opaque(element, below(parts, key), is_kept) for key, element in data.items()}
    return data

"""Encodes and decodes TLA+ values in the text format of the C++ runtime (`runtime/values/text.hpp`)."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from ...model.values import core, sets
from ...model.values.core import Value, boolean, model_value, sequence
from ...model.values.order import display_order, has_rank, rank_of, ranked

INTEGER_LIMIT = 1 << 60
"""An integer n fits into a tagged word if -INTEGER_LIMIT <= n < INTEGER_LIMIT."""
INFINITE_SETS = (sets.NAT, sets.INT, sets.STRING, sets.ANY)
INFINITE = {"Nat": 0, "Int": 1, "STRING": 2, "Any": 3}


class NotEncodable(Exception):
    """Raised for a lazy value that the runtime cannot represent, or for an integer that is too large."""


Texts = dict[int, str]
"""Caches the encoded text of TLA+ functions by their `id`, because many elements of a set may share one function."""


def encode(value: Value, known: int | None = None) -> str:
    """Encode a value as text. Raise NotEncodable if the runtime cannot represent it.

    A string is encoded as its index in the table of all strings. If the reader knows only the first `known` entries of
    that table, later strings are spelled out.
    """
    return _encode(value, known, {})


def _encode(value: Value, known: int | None, texts: Texts) -> str:
    kind = type(value)
    if kind is int:
        if not -INTEGER_LIMIT <= value < INTEGER_LIMIT:
            raise NotEncodable(f"the integer {core.decimal(value)}, which has more than 61 bits")
        return f"i{value};"
    if kind is core.Bool:
        return f"b{int(value.truth)}"
    if kind is str:
        return f"s{rank_of(value)};" if known is None or has_rank(value, known) else _spelled(value)
    if kind is core.ModelValue:
        if known is not None and not has_rank(value.name, known):
            raise NotEncodable(f"the model value {value.name}, which was created after translation")
        return f"m{rank_of(value.name)};"
    if kind is frozenset and all(isinstance(element, sets.LazySet) for element in value):
        # Sort the encoded texts and not the values, because comparing lazy sets would enumerate them. The decoder sorts
        # the elements anyway.
        return f"{{{len(value)};" + "".join(sorted(_encode(element, known, texts) for element in value))
    if kind is frozenset:
        return f"{{{len(value)};" + _all(display_order(value), known, texts)
    if kind is tuple:
        return _function(value, known, texts)
    if isinstance(value, sets.LazySet):
        return _lazy_set(value, known, texts)
    raise NotEncodable("a lazily evaluated function")


def _all(values: Iterable[Value], known: int | None, texts: Texts) -> str:
    return "".join([_encode(value, known, texts) for value in values])


def _spelled(text: str) -> str:
    spelled = text.encode()
    return f"x{len(spelled)};{spelled.hex()}"


def _function(value: Value, known: int | None, texts: Texts) -> str:
    domain, items = value[0], value[1:]
    if domain.is_sequence:
        return f"<{len(items)};" + "".join([_inner(item, known, texts) for item in items])
    pairs = zip(domain.keys_in_order, items, strict=True)
    return f"({len(items)};" + "".join([_encode(key, known, texts) + _inner(item, known, texts) for key, item in pairs])


def _inner(value: Value, known: int | None, texts: Texts) -> str:
    if type(value) is not tuple:
        return _encode(value, known, texts)
    text = texts.get(id(value))
    if text is None:
        text = texts[id(value)] = _function(value, known, texts)
    return text


def _lazy_set(value: sets.LazySet, known: int | None, texts: Texts) -> str:
    def text(*parts: Value) -> str:
        return _all(parts, known, texts)

    match value:
        case sets.Infinite():
            return f"N{INFINITE[value.name]};"
        case sets.Interval():
            return f"I{text(value.low, value.high)}"
        case sets.Subset():
            return f"P{text(value.base)}"
        case sets.FunctionSet():
            return f"F{text(value.domain, value.range)}"
        case sets.RecordSet():
            return f"R{len(value.sets)};{text(value.domain.as_set, *value.sets)}"
        case sets.Product():
            return f"X{len(value.sets)};{text(*value.sets)}"
        case sets.Sequences():
            return f"Q{text(value.base)}"
        case _:
            return _library_set(value, text)


def _library_set(value: sets.LazySet, text: Callable[..., str]) -> str:
    from ..interpreted.library.sequences import ShortSequences
    from ..interpreted.library.sets import SubsetsOfSize

    match value:
        case SubsetsOfSize():
            return f"K{text(value.base, value.k)}"
        case ShortSequences():
            return f"H{text(value.base, value.most)}"
        case _:
            raise NotEncodable("a lazily evaluated set")


class Reader:
    """Decodes values from a text. `names` maps the numbers in the text to strings and model values."""

    def __init__(self, text: str, names: list[str]) -> None:
        self.text = text
        self.names = names
        self.at = 0

    def values(self) -> list[Value]:
        """Decode all remaining values."""
        values: list[Value] = []
        while self.at < len(self.text):
            values.append(self.value())
        return values

    def value(self) -> Value:
        letter = self.text[self.at]
        self.at += 1
        match letter:
            case "i":
                return self._number()
            case "b":
                self.at += 1
                return boolean(self.text[self.at - 1] == "1")
            case "s":
                return self.names[self._number()]
            case "m":
                return model_value(self.names[self._number()])
            case "x":
                size = 2 * self._number()
                self.at += size
                return ranked(bytes.fromhex(self.text[self.at - size : self.at]).decode())
            case "{":
                return frozenset([self.value() for _ in range(self._number())])
            case "<":
                return sequence([self.value() for _ in range(self._number())])
            case "(":
                return core.function({self.value(): self.value() for _ in range(self._number())})
            case _:
                return self._lazy_set(letter)

    def _lazy_set(self, letter: str) -> Value:
        match letter:
            case "I":
                return sets.Interval(self.value(), self.value())
            case "P":
                return sets.Subset(self.value())
            case "F":
                return sets.FunctionSet(self.value(), self.value())
            case "R":
                self._number()
                names = self._listed(self._opened())
                return sets.RecordSet({name: self.value() for name in names})
            case "X":
                return sets.Product(tuple(self._listed(self._number())))
            case "Q":
                return sets.Sequences(self.value())
            case "N":
                return INFINITE_SETS[self._number()]
            case "K":
                from ..interpreted.library.sets import SubsetsOfSize

                base = self.value()
                return SubsetsOfSize(self.value(), base)
            case "H":
                from ..interpreted.library.sequences import ShortSequences

                return ShortSequences(self.value(), self.value())
            case _:
                raise AssertionError(f"no value starts with {letter!r}")

    def _listed(self, count: int) -> list[Value]:
        return [self.value() for _ in range(count)]

    def _opened(self) -> int:
        """Read the `{` and the element count with which an encoded set begins, and return the count."""
        assert self.text[self.at] == "{"
        self.at += 1
        return self._number()

    def _number(self) -> int:
        end = self.text.index(";", self.at)
        number = int(self.text[self.at : end])
        self.at = end + 1
        return number

"""The atomic TLA+ values, and the interfaces of lazy sets and functions that the modules `order` and `notation` use.

TLA+ functions are defined in `core` instead, because they need `order` to sort their keys. `core` re-exports the names
of this module.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Final

Value = Any
"""A TLA+ value. The docstring of `core` lists the Python types that represent one."""


class Bool:
    """The type of the singletons TRUE and FALSE, which also work as Python conditions."""

    __slots__ = ("name", "truth")

    def __init__(self, name: str, truth: bool) -> None:
        self.name = name
        self.truth = truth

    def __bool__(self) -> bool:
        return self.truth

    def __repr__(self) -> str:
        return self.name

    def __reduce__(self) -> str:
        return self.name


TRUE: Final = Bool("TRUE", True)
FALSE: Final = Bool("FALSE", False)
BOOLEANS: Final = frozenset((TRUE, FALSE))


def boolean(truth: object) -> Bool:
    """Convert a Python truth value to TRUE or FALSE."""
    return TRUE if truth else FALSE


class ModelValue:
    """A model value. If it is typed (`A_x` has `type` A), it is not comparable with values of other types."""

    __slots__ = ("name", "type")

    def __init__(self, name: str) -> None:
        self.name = name
        self.type = name[0] if len(name) > 2 and name[1] == "_" and name[0].isalpha() else None

    def __repr__(self) -> str:
        return self.name

    def __reduce__(self) -> tuple[Callable[[str], ModelValue], tuple[str]]:
        return model_value, (self.name,)


PYTHON_DIGITS: Final = 4000
"""The number of digits that is safely below Python's limit for converting integers to text."""


def decimal(value: int) -> str:
    """Format an integer of any size in decimal, bypassing Python's digit limit."""
    if value.bit_length() < 3 * PYTHON_DIGITS:  # a decimal digit holds more than 3 bits
        return str(value)
    rest = abs(value)
    digits = []
    while rest:
        rest, low = divmod(rest, 10**PYTHON_DIGITS)
        digits.append(str(low).zfill(PYTHON_DIGITS))
    return ("-" if value < 0 else "") + "".join(reversed(digits)).lstrip("0")


_model_values: dict[str, ModelValue] = {}


def model_value(name: str) -> ModelValue:
    """Return the interned model value with this name."""
    value = _model_values.get(name)
    if value is None:
        value = _model_values[name] = ModelValue(name)
    return value


ATOMS: Final = frozenset({int, str, Bool, ModelValue})
"""The Python types of the atomic TLA+ values. Unlike a set or function, such a value has no lazy form."""
ATOMIC: Final = frozenset({int, str, Bool})
"""The Python types for which any two values of the same type are comparable in TLC.

`ModelValue` is not one, because typed model values may be incomparable.
"""


class LazyFunctionBase:
    """The interface of `core.LazyFunction`."""

    __slots__ = ()

    is_written_out = False
    """True if TLC would store this function as an explicit table of values, although Comitia keeps it lazy."""

    def expand(self) -> Value:
        """Evaluate the function on its whole domain and return it as a flat tuple."""
        raise NotImplementedError

    def entries_to_test(self, values: Value) -> Iterable[Value]:
        """Return the entries that are not yet known to be in the set `values`, in the order of their keys.

        The caller must stop at the first that is not in it. Otherwise they all count as known from then on.
        """
        return self.expand()[1:]


class LazySetBase:
    """The interface of `sets.LazySet`."""

    __slots__ = ()

    is_named = False
    """True for Nat, Int, STRING and Any, the only infinite sets that may be compared for equality."""

    def is_finite(self) -> bool:
        """Test whether the set can be enumerated."""
        return True

    def exceeds(self, limit: int) -> bool:
        """Test whether this finite set has more than `limit` elements, even if it is too large to count."""
        raise NotImplementedError

    def expand(self) -> frozenset[Value]:
        """Return the frozenset of the elements. Raises EvaluationError if the set is infinite or too large."""
        raise NotImplementedError

    def sorted_elements(self) -> tuple[Value, ...]:
        """Return the elements in TLC's order. This implements `order.ordered` for lazy sets."""
        raise NotImplementedError

    def describe(self) -> str:
        """Return the text that is printed for the set when it is not expanded."""
        raise NotImplementedError


def expanded(value: Value) -> Value:
    """Expand `value` if it is a lazy function, and otherwise return it unchanged."""
    return value.expand() if isinstance(value, LazyFunctionBase) else value


def kind_of(value: Value) -> str:
    """Name the kind of a value for an error message: "integer", "record", "set" and so on."""
    if isinstance(value, LazyFunctionBase) and value.is_written_out:
        value = value.expand()
    if type(value) is tuple:
        domain = value[0]  # a function is the tuple (domain, v1, …, vn)
        if not len(domain):
            return "empty sequence"
        if domain.is_sequence:
            return "tuple"
        return "record" if all(type(key) is str for key in domain.keys_in_order) else "function"
    names = {int: "integer", Bool: "boolean", str: "string", ModelValue: "model value", frozenset: "set"}
    return names.get(type(value), "function" if isinstance(value, LazyFunctionBase) else "set")


def comparison_class(value: Value) -> object:
    """Return a label for the kind of `value`; TLC can compare only values with the same label.

    Return None for an untyped model value, which is comparable with everything.
    """
    if type(value) is ModelValue:
        return value.type
    if type(value) is tuple or isinstance(value, LazyFunctionBase):
        return tuple
    if type(value) in (int, Bool, str):
        return type(value)
    return frozenset

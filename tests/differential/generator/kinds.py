"""The types that direct the generator.

Values:
    idx, key, node: an integer in 0..2, one of the spec's few strings, a model value
    int, str, bool: any small integer, a string that may be computed, a Boolean
    msg: a record whose fields depend on its tag
    lazy: a set of integers that may be infinite, and is only tested for membership
    ("set", t), ("seq", t), ("bag", t): sequences and bags have at most two elements
    ("fun", k, v): a function that is defined on all of k
    ("rec", ((field, t), …)), ("tup", (t, …))
Formulas:
    ("init", variables), ("act", variables): a formula that assigns the variables with these indices
    ("var", i), ("next", i): a name for a variable, or for its next value, that can be assigned
    test: a state predicate that depends on a variable, as an atom of a temporal formula must
    ltl, live: a temporal formula without and with actions
    prop, fair: a conjunct of a property, a fairness condition
"""

from __future__ import annotations

from math import prod
from typing import Any

Type = Any

SCALARS = ("idx", "int", "bool", "key", "str", "node")
VALUES = (*SCALARS, "msg", "lazy", "set", "seq", "bag", "fun", "rec", "tup")
ASSIGNING = ("init", "act")
TEMPORAL = ("ltl", "live", "prop", "fair")
ALIASES = ("var", "next")
ALL = (*VALUES, *ASSIGNING, *TEMPORAL, "test")
SUPERTYPES = {"idx": "int", "key": "str", "ltl": "live"}
SIZES = {"idx": 3, "int": 9, "bool": 2, "key": 2, "str": 6, "node": 3, "msg": 5}


def kind_of(type_: Type) -> str:
    """Return the outermost constructor of a type, such as "set" for `("set", "idx")`."""
    return type_ if isinstance(type_, str) else type_[0]


def is_subtype(type_: Type, want: Type) -> bool:
    """Check that an expression of the first type can stand where the second is wanted."""
    if isinstance(type_, str):
        return want in (type_, SUPERTYPES.get(type_))
    return type_ == want or (type_[0] == kind_of(want) == "set" and is_subtype(type_[1], want[1]))


def components(type_: Type) -> tuple[Type, ...]:
    """List the types of the fields, tuple items or function values that every value of this type has."""
    match type_:
        case ("fun", _, value):
            return (value,)
        case ("rec", fields):
            return tuple(inner for _, inner in fields)
        case ("tup", items):
            return items
        case "msg":
            return ("key",)
    return ()


def contains(type_: Type, want: Type) -> bool:
    """Return True if a value of `type_` is a `want`, or has one among its nested fields, items or function values."""
    return is_subtype(type_, want) or any(contains(inner, want) for inner in components(type_))


def size_of(type_: Type) -> int:
    """Estimate the number of values of a type."""
    match type_:
        case ("set", inner):
            return 2 ** min(size_of(inner), 20)
        case ("seq" | "bag", inner):
            return 1 + size_of(inner) + size_of(inner) ** 2
        case ("fun", key, value):
            return size_of(value) ** size_of(key)
        case ("rec" | "tup", _):
            return prod(map(size_of, components(type_)))
    return SIZES[type_]

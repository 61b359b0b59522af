"""The types for which the spec generator can write an expression. A type is a string or a tuple.

Types of values:
    idx: an integer in 0..2
    key: one of the spec's few string literals
    node: a model value
    int: any small integer
    str: a string, which may be computed
    bool: a Boolean
    msg: a record whose fields depend on the value of its field `tag`
    lazy: a set of integers that may be infinite, and is only tested for membership
    ("set", t): a set with elements of type t
    ("seq", t), ("bag", t): a sequence or a bag with at most two elements of type t
    ("fun", k, v): a function from all values of type k to values of type v
    ("rec", ((field, t), …)): a record
    ("tup", (t, …)): a tuple
Types of formulas:
    ("init", indices), ("act", indices): an initial predicate or an action that assigns the variables with these indices
    ("var", i), ("next", i): an assignable name for variable i, unprimed or primed
    test: a state predicate that reads a variable, which makes it usable inside a temporal formula
    ltl: a temporal formula without actions
    live: a temporal formula that may contain actions
    prop: a conjunct of a property
    fair: a fairness condition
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
    """Return True if a value of `type_` has the type `want`, or has a nested field or entry of that type."""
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

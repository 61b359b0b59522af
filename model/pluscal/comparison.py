"""Compares two translations by meaning.

Layout, comments, the messages of assertions and the order of variables are ignored. So are the other ways in which
versions of the official translator differ: `x' = x` for `UNCHANGED x`, and whether `Terminating` is a definition.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping
from typing import Any

from ..structs import Struct, names_of
from ..syntax import tree

TERMINATING = "Terminating"
Inlined = Mapping[str, tree.Expr]
"""The bodies to put in place of names during a comparison. It holds only `Terminating`, if that is defined."""


def declared_names(unit: tree.Unit) -> list[str]:
    match unit:
        case tree.Variables():
            return [ident.name for ident in unit.names]
        case tree.Constants() | tree.Recursive():
            return [declaration.name for declaration in unit.declarations]
        case tree.OperatorDefinition() | tree.FunctionDefinition() | tree.Instance() if unit.name is not None:
            return [unit.name.name]
    return []


def differences(first: Iterable[tree.Unit], second: Iterable[tree.Unit]) -> list[str]:
    """Return the names that only one list of units declares, or that differ in meaning, in the order of `first`."""
    ours = _meanings(list(first))
    theirs = _meanings(list(second))
    return [name for name in ours | theirs if ours.get(name) != theirs.get(name)]


def is_identical(first: tree.Unit, second: tree.Unit) -> bool:
    """Test whether two units have the same syntax tree, apart from places and the messages of assertions."""
    return _key(first, None) == _key(second, None)


def _meanings(units: list[tree.Unit]) -> dict[str, Hashable]:
    """Map each name that the units declare to a key, which is equal for equivalent declarations."""
    inlined = {
        unit.name.name: unit.body
        for unit in units
        if isinstance(unit, tree.OperatorDefinition) and unit.name.name == TERMINATING
    }
    meanings: dict[str, Hashable] = {}
    for unit in units:
        names = declared_names(unit) or [f"an {type(unit).__name__.lower()}"]  # such as "an assumption"
        for name in names:
            if isinstance(unit, tree.Variables | tree.Constants | tree.Recursive):
                meanings[name] = type(unit)
            elif name == "vars" and isinstance(unit, tree.OperatorDefinition):
                meanings[name] = frozenset(_key(variable, inlined) for variable in _elements(unit.body))
            elif name not in inlined:
                # Unnamed units of one kind share a name, so their keys are chained.
                meanings[name] = (meanings.get(name), _key(unit, inlined))
    return meanings


def _key(node: Any, inlined: Inlined | None) -> Hashable:
    """Return a value that is equal for trees that differ only in places and in the messages of assertions.

    Unless `inlined` is None, also normalise conjunctions and disjunctions, and replace the names in `inlined`.
    """
    match node:
        case str():
            return node
        case tuple():
            return tuple([_key(element, inlined) for element in node])
        case tree.Apply(operator=tree.Name(name="Assert"), args=(condition, tree.String(value=text))) if (
            text.startswith("Failure of assertion at ")
        ):
            return "Assert", _key(condition, inlined)
        case tree.Name(path=(), name=name) if inlined and name in inlined:
            return _key(inlined[name], {})
        case tree.Junction() if inlined is not None:
            return _junction_key(node, inlined)
        case Struct():
            names = [name for name in names_of(node) if name not in tree.LAYOUT_FIELDS]
            return type(node), *[_key(getattr(node, name), inlined) for name in names]
    return node


def _junction_key(node: tree.Junction, inlined: Inlined) -> Hashable:
    """Return a key in which nested lists are flattened, and all unchanged variables form one set."""
    unchanged: set[str] = set()
    others: list[Hashable] = []
    for operand in _flatten(node, node.operator):
        names = _unchanged_variables(operand) if node.operator == "/\\" else None
        if names is None:
            others.append(_key(operand, inlined))
        else:
            unchanged.update(names)

    if len(others) == 1 and not unchanged:
        return others[0]
    return node.operator, tuple(others), frozenset(unchanged)


def _flatten(node: tree.Expr, operator: str) -> Iterator[tree.Expr]:
    if isinstance(node, tree.Junction) and (node.operator == operator or len(node.items) == 1):
        for operand in node.items:
            yield from _flatten(operand, operator)
    else:
        yield node


def _elements(node: tree.Argument) -> tuple[tree.Argument, ...]:
    return node.elements if isinstance(node, tree.Tuple) else (node,)


def _unchanged_variables(node: tree.Expr) -> list[str] | None:
    """Return the variables that the conjunct `node` leaves unchanged, if it says nothing else."""
    match node:
        case tree.Apply(operator=tree.Name(name="UNCHANGED"), args=(operand,)):
            names = [
                element.name for element in _elements(operand) if isinstance(element, tree.Name) and not element.path
            ]
            return names if len(names) == len(_elements(operand)) else None
        case tree.Apply(
            operator=tree.Name(name="="),
            args=(tree.Apply(operator=tree.Name(name="'"), args=(tree.Name() as left,)), tree.Name() as right),
        ) if left.name == right.name and not (left.path or right.path):
            return [left.name]
    return None

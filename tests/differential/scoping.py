"""Scope analysis on syntax trees: bound and free names, substitution and copying."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any

from comitia.model.structs import replace
from comitia.model.syntax import tree

Names = Mapping[str, int]
"""Maps bound names to their arities."""
Visit = Callable[[tree.Node, Names], tree.Node]
"""A callback that takes a child node and the names that its parent binds in it, and returns the child's replacement."""

NOTHING: Names = {}
PREVIOUS = "@"
"""In sets of bound or free names, this string stands for the `@` (old value) of an EXCEPT."""
BODIES: dict[type, str] = {
    tree.Quantifier: "body",
    tree.Choose: "body",
    tree.SetFilter: "predicate",
    tree.SetMap: "element",
    tree.FunctionConstructor: "body",
    tree.Lambda: "body",
    tree.Label: "body",
    tree.Update: "value",
    tree.OperatorDefinition: "body",
    tree.FunctionDefinition: "body",
    tree.Instance: "substitutions",
}
"""For each binding construct, the field in which its bound names are in scope."""


def binds(node: tree.Node) -> Names:
    """Return the names that a node binds in its body (see `BODIES`)."""
    match node:
        case tree.Quantifier() | tree.SetMap() | tree.FunctionConstructor():
            return {name.name: 0 for bound in node.bounds for name in bound.names}
        case tree.FunctionDefinition():
            return {node.name.name: 0} | {name.name: 0 for bound in node.bounds for name in bound.names}
        case tree.Choose() | tree.SetFilter():
            return {name.name: 0 for name in node.bound.names}
        case tree.Lambda() | tree.Label():
            return {name.name: 0 for name in node.params}
        case tree.OperatorDefinition() | tree.Instance():
            return {parameter.name: parameter.arity for parameter in node.params}
        case tree.Update():
            return {PREVIOUS: 0}
        case _:
            return NOTHING


def mapped(node: tree.Node, visit: Visit) -> Any:
    """Return a copy of the node in which each child is replaced with the result of `visit`."""
    if isinstance(node, tree.Let):
        return _mapped_let(node, visit)
    body, names = BODIES.get(type(node)), binds(node)
    changes: dict[str, Any] = {}
    for name in node.__match_args__:
        if name != "span":
            value = getattr(node, name)
            changes[name] = _mapped_value(value, visit, names if name == body else NOTHING)
    return replace(node, **changes)


def _mapped_value(value: Any, visit: Visit, names: Names) -> Any:
    if isinstance(value, tuple):
        return tuple(_mapped_value(item, visit, names) for item in value)
    return visit(value, names) if isinstance(value, tree.Node) else value


def _mapped_let(node: tree.Let, visit: Visit) -> tree.Let:
    names: dict[str, int] = {}
    units: list[Any] = []
    for unit in node.units:
        units.append(visit(unit, dict(names)))
        names |= defined(unit)
    return replace(node, units=tuple(units), body=visit(node.body, names))


def defined(unit: tree.Node) -> Names:
    """Return the names that one declaration or definition, in a module or a LET, introduces."""
    match unit:
        case tree.OperatorDefinition():
            return {unit.name.name: len(unit.params)}
        case tree.FunctionDefinition():
            return {unit.name.name: 0}
        case tree.Instance(name=tree.Ident() as name):
            return {name.name: -1}
        case tree.Recursive():
            return {declaration.name: declaration.arity for declaration in unit.declarations}
        case tree.Variables():
            return {name.name: 0 for name in unit.names}
        case tree.Constants():
            return {declaration.name: declaration.arity for declaration in unit.declarations}
        case _:
            return NOTHING


def walked(node: tree.Node) -> Iterator[tree.Node]:
    """Yield a node and all its descendants."""
    stack: list[object] = [node]
    while stack:
        item = stack.pop()
        if isinstance(item, tuple):
            stack.extend(reversed(item))
        elif isinstance(item, tree.Node):
            yield item
            stack.extend(getattr(item, name) for name in reversed(item.__match_args__) if name != "span")


def head(name: tree.Name) -> str:
    """Return the part of a name that is looked up in the current scope: `I` for `I!Op`, and `Op` for a plain `Op`."""
    return name.path[0].name if name.path else name.name


def free_names(node: tree.Node) -> set[str]:
    """Return the free names of a node, including `@`."""
    out: set[str] = set()

    def visit(part: tree.Node, names: Names, outer: frozenset[str]) -> tree.Node:
        inner = outer | names.keys()
        if isinstance(part, tree.At) and PREVIOUS not in inner:
            out.add(PREVIOUS)
        if isinstance(part, tree.Name) and head(part) not in inner:
            out.add(head(part))
        mapped(part, lambda child, more: visit(child, more, inner))
        return part

    visit(node, NOTHING, frozenset())
    return out


def bound_names(node: tree.Node) -> set[str]:
    """Return all names that are bound anywhere inside a node."""
    out: set[str] = set()
    for item in walked(node):
        out |= binds(item).keys()
        if isinstance(item, tree.Let):
            out |= {name for unit in item.units for name in defined(unit)}
    return out - {PREVIOUS}


def substituted(node: tree.Node, values: Mapping[str, tree.Node]) -> Any:
    """Return a copy of `node` in which each free name in `values` is replaced with its expression.

    The caller must rule out name capture. The replacement for an operator's name must be another name. It may be a
    LAMBDA only if the operator is passed as an argument.
    """
    if isinstance(node, tree.At) and PREVIOUS in values:
        return values[PREVIOUS]
    if isinstance(node, tree.Name) and not node.path and node.name in values:
        return values[node.name]

    def visit(part: tree.Node, names: Names) -> tree.Node:
        left = {name: value for name, value in values.items() if name not in names} if names else values
        return substituted(part, left)

    return mapped(node, visit)


@dataclass(frozen=True, slots=True)
class Site:
    """A subexpression of a definition, with its parent node, the names in scope and the enclosing operators."""

    node: Any
    parent: tree.Node
    scope: Names
    operators: frozenset[str] = field(default_factory=frozenset)


def sites(definition: tree.Node) -> Iterator[Site]:
    """Yield the subexpressions of a definition that a rewrite may replace.

    The name `F` in a call `F(x)` is not yielded, and neither is a LET definition as a whole.
    """
    out: list[Site] = []

    def visit(part: tree.Node, names: Names, parent: tree.Node, scope: Names, operators: frozenset[str]) -> tree.Node:
        inner = {**scope, **names} if names else scope
        is_operator = isinstance(parent, tree.Apply) and part is parent.operator
        if isinstance(part, tree.Expr) and not is_operator:
            out.append(Site(part, parent, inner, operators))
        if isinstance(part, tree.Apply) and not part.operator.path:
            operators = operators | {part.operator.name}
        mapped(part, lambda child, more: visit(child, more, part, inner, operators))
        return part

    mapped(definition, lambda child, more: visit(child, more, definition, NOTHING, frozenset()))
    yield from out


def replaced(node: tree.Node, old: tree.Node, new: tree.Node) -> Any:
    """Return a copy of the tree in which the node `old`, matched by identity, is replaced with `new`."""
    if node is old:
        return new
    return mapped(node, lambda part, _: replaced(part, old, new))


def copied(node: tree.Node) -> Any:
    """Return a deep copy of a tree."""
    return mapped(node, lambda part, _: copied(part))

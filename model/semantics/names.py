"""The names that IR nodes bind and the names that they refer to."""

from __future__ import annotations

from collections.abc import Iterator

from . import ir

Name = ir.Local | ir.Definition


def bound_by(node: ir.Node) -> list[Name]:
    """List the names that a node binds in its children. The sets of its bounds cannot refer to them."""
    match node:
        case ir.Call() | ir.Builtin() | ir.Junction() | ir.FunctionApplication():
            return []  # the most frequent nodes come first
        case ir.Quantifier() | ir.SetMap():
            return [local for bound in node.bounds for local in bound.locals]
        case ir.FunctionConstructor():
            return [*(local for bound in node.bounds for local in bound.locals), *([node.this] if node.this else [])]
        case ir.Choose() | ir.SetFilter():
            return list(node.bound.locals)
        case ir.UnboundedQuantifier():
            return list(node.locals)
        case ir.Lambda():
            return list(node.params)
        case ir.Let():
            return [*node.definitions, *(param for definition in node.definitions for param in definition.params)]
        case ir.Except():
            return [update.at for update in node.updates]
        case _:
            return []


def referent(node: ir.Node) -> object:
    """Return the local, definition, constant or built-in operator that a reference names; None for other nodes."""
    if isinstance(node, ir.LocalRef):
        return node.local
    return node.target if isinstance(node, ir.Call | ir.OperatorRef) else None


def descendants(node: ir.Node) -> Iterator[ir.Node]:
    """Yield a node and all nodes below it in source order. Calls are not followed."""
    pending = [node]
    while pending:
        node = pending.pop()
        yield node
        pending += reversed(ir.children(node))


def free_names(node: ir.Node) -> list[Name]:
    """List the locals and definitions that a node refers to and does not bind, in source order."""
    found: dict[Name, None] = {}
    bound: set[Name] = set()
    for part in descendants(node):
        bound.update(bound_by(part))
        name = referent(part)
        if isinstance(name, Name):
            found[name] = None
    return [name for name in found if name not in bound]

"""Finds the expressions that only assertions use. They are properties, so a change to them must not count as a kill."""

from __future__ import annotations

from functools import lru_cache

from ...model.semantics import ir
from ...model.semantics.names import referent


def is_assertion(node: object) -> bool:
    r"""Test whether a formula is TRUE unless an assertion fails, like `ok \/ Assert(FALSE, "why")`."""
    match node:
        case ir.Builtin():
            name = node.operator.name
            return is_assertion(node.args[1]) if name == "=>" else name in ("Assert", "AssertEq")
        case ir.Junction(is_and=False, items=(*_, ir.Builtin(args=(ir.Literal(value=False), _)) as last)):
            return is_assertion(last)
        case ir.Junction(is_and=True):
            parts = node.items
        case ir.If():
            parts = node.then, node.otherwise
        case _:
            return False
    others = [one for one in parts if not _is_true(one)]
    return bool(others) and all(map(is_assertion, others))


def _is_true(node: ir.Node) -> bool:
    if isinstance(node, ir.Junction):
        return all(map(_is_true, node.items))
    return isinstance(node, ir.Literal) and node.value is True


def asserted_children(node: ir.Node) -> list[ir.Node]:
    """List the arguments of a call, or the bodies of a LET's definitions, that only assertions use."""
    match node:
        case ir.Call(target=ir.Definition(is_recursive=False) as target):
            pairs = zip(target.params, node.args, strict=True)
            return [arg for param, arg in pairs if param in _asserted_names(target.body)]
        case ir.Let():
            return [one.body for one in node.definitions if one in _asserted_names(node)]
        case _:
            return [*ir.children(node)] if is_assertion(node) else []


def rule_children(node: ir.Node) -> list[ir.Node]:
    """List the children of a node, except those that only assertions use."""
    asserted = asserted_children(node)
    return [child for child in ir.children(node) if child not in asserted]


@lru_cache(maxsize=1024)
def _asserted_names(root: ir.Node) -> set[object]:
    seen: set[tuple[ir.Node, bool]] = set()
    bodies: dict[object, ir.Node] = {}
    pending = [(root, False)]
    while pending:
        node, is_inside = entry = pending.pop()
        if entry in seen:
            continue
        seen.add(entry)
        if isinstance(node, ir.Let):
            bodies.update({one: one.body for one in node.definitions})
            pending.append((node.body, is_inside))
            continue
        asserted = asserted_children(node)
        pending += [(child, is_inside or child in asserted) for child in ir.children(node)]
        if (name := referent(node)) in bodies:
            pending.append((bodies[name], is_inside))
    return {referent(node) for node, _ in seen} - {referent(node) for node, is_inside in seen if not is_inside}

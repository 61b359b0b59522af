"""Lists the mutants of a module: small changes to its actions, and to the operators that they use."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from hashlib import sha256
from typing import NamedTuple

from ...model.semantics import ir
from ...model.semantics.names import free_names, referent
from ...model.semantics.resolved import ResolvedModule
from ...model.source import Span, formula_at
from ..operators import Effect, effect_of

DROP, SHIFT, REVERSE, PLUS, MINUS, UNCHANGED = "drop", "shift", "reverse", "plus", "minus", "unchanged"
COMPARISONS = {
    SHIFT: {"<": r"\leq", r"\leq": "<", ">": r"\geq", r"\geq": ">"},
    REVERSE: {"<": ">", r"\leq": r"\geq", ">": "<", r"\geq": r"\leq", "=": "#", "#": "="},
}
SYMBOLS = {r"\leq": "<=", r"\geq": ">="}
ASSIGNMENTS = ("=", r"\in", r"\subseteq")
Site = tuple[object, ...]


class Mutant(NamedTuple):
    """One change to the expression at `site`. `span` is the changed text, and `conjunct` the index of a dropped one."""

    id: str
    kind: str
    site: Site
    span: Span
    change: str
    conjunct: int = 0


def site_of(node: ir.Node) -> Site:
    """Identify an expression within its file, in the same way for every model and instance that uses the module."""
    span = node.span
    detail = node.operator.name if isinstance(node, ir.Builtin) else len(ir.children(node))
    return span.line, span.column, span.end_line, span.end_column, type(node), detail, formula_at(span)


def is_assertion(node: object) -> bool:
    return isinstance(node, ir.Builtin) and node.operator.name in ("Assert", "AssertEq")


def reached(
    roots: Iterable[ir.Node], resolve: Callable[[object], object] = lambda target: target
) -> Iterator[ir.Node | ir.Definition]:
    """Yield the nodes of `roots`, and the definitions that they use with their nodes. Do not enter assertions."""
    seen: set[object] = set()
    pending: list[ir.Node | ir.Definition] = [*roots]
    while pending:
        node = pending.pop()
        if node in seen:
            continue
        seen.add(node)
        yield node
        if isinstance(node, ir.Definition):
            pending.append(node.body)
        elif not is_assertion(node):
            pending += ir.children(node)
            if isinstance(target := resolve(referent(node)), ir.Definition):
                pending.append(target)


def mutants_of(module: ResolvedModule) -> list[Mutant]:
    """List the mutants of the definitions in a module's own file, in source order."""
    source = module.sources[0]
    own = [module.definitions[name] for name in module.definitions if "!" not in name]
    own = [one for one in own if one.body.span.source is source]
    actions = _actions(own)
    used = list(reached(one.body for one in actions))
    inner = {one for node in used if isinstance(node, ir.Let) for one in node.definitions}
    definitions = [one for one in (*actions, *used) if isinstance(one, ir.Definition) and one not in inner]
    conjuncts = {item for node in used if isinstance(node, ir.Junction) and node.is_and for item in node.items}
    found: dict[object, Mutant] = {}
    counts: Counter[str] = Counter()
    for definition in sorted(definitions, key=lambda one: (one.body.span.line, one.body.span.column, one.name)):
        is_constant = definition.level is ir.Level.CONSTANT and not definition.params
        for node in _mutable(definition.body, is_constant) if definition.body.span.source is source else ():
            for kind, span, change, index in _changes(node, node in conjuncts):
                site, name = site_of(node), f"{definition.name}:{kind}"
                if (site, kind, index) not in found:
                    counts[name] += 1
                    found[site, kind, index] = Mutant(f"{name}:{counts[name]}", kind, site, span, change, index)
    return sorted(found.values(), key=lambda one: (one.span.line, one.span.column))


def sample_of(mutants: Sequence[Mutant], size: int, seed: int) -> list[Mutant]:
    """Draw mutants by a hash of their ids, so that an edit of the module leaves most of a sample as it was."""
    chosen = set(sorted((one.id for one in mutants), key=lambda id_: sha256(f"{seed} {id_}".encode()).digest())[:size])
    return [one for one in mutants if one.id in chosen]


def _actions(definitions: Sequence[ir.Definition]) -> list[ir.Definition]:
    """Select the actions, except those that belong to a property `[][A]_v` and not to Next."""
    actions = [one for one in definitions if one.level is ir.Level.ACTION]
    in_next = set(reached(one.body for one in actions if one.name == "Next"))
    in_properties = set(reached(one.body for one in definitions if in_next and isinstance(one.body, ir.Box)))
    return [one for one in actions if one.body in in_next or one.body not in in_properties]


def _mutable(node: ir.Node, is_constant: bool) -> Iterator[ir.Node]:
    """Yield the nodes that may hold a rule: not assertions, indices as in `pair[2]`, or the ranges of constants."""
    if _has_effect(node) or (is_constant and isinstance(node, ir.Builtin) and node.operator.name == ".."):
        return
    yield node
    indices = node.path if isinstance(node, ir.Update) else ()
    if isinstance(node, ir.FunctionApplication):
        indices = (node.arg,)
    for child in ir.children(node):
        if not (isinstance(child, ir.Literal) and child in indices):
            yield from _mutable(child, is_constant)


def _changes(node: ir.Node, is_conjunct: bool) -> Iterator[tuple[str, Span, str, int]]:
    span = node.span
    match node:
        case ir.Junction(is_and=True):
            for index, item in enumerate(node.items):
                if not _is_switch(item) and not any(_assigns(part) or _has_effect(part) for part in reached([item])):
                    yield DROP, item.span, f"drop `{item.span.brief()}`", index
        case ir.Literal(value=int(number)) if not isinstance(number, bool):
            yield PLUS, span, f"change {number} to {number + 1}", 0
            if number > 0:
                yield MINUS, span, f"change {number} to {number - 1}", 0
        case ir.Builtin(args=(ir.Prime(expr=variable), value)) if _assigns(node):
            if formula_at(variable.span) != formula_at(value.span):
                yield UNCHANGED, span, f"leave `{variable.span.brief()}` unchanged", 0
        case ir.Builtin() if is_conjunct and node.operator.name in ("=", "#"):
            pass  # dropping the conjunct already allows every case that its negation would
        case ir.Builtin() if not any(isinstance(arg, ir.Literal) and isinstance(arg.value, str) for arg in node.args):
            for kind, table in COMPARISONS.items():
                if (name := table.get(node.operator.name)) and not _is_switch(node):
                    yield kind, span, f"use {SYMBOLS.get(name, name)} in `{span.brief()}`", 0
        case _:
            pass


def _has_effect(node: object) -> bool:
    return is_assertion(node) or (isinstance(node, ir.Builtin) and effect_of(node.operator) is not Effect.NONE)


def _assigns(node: object) -> bool:
    if isinstance(node, ir.Builtin):
        return node.operator.name in ASSIGNMENTS and isinstance(node.args[0], ir.Prime)
    return isinstance(node, ir.Unchanged | ir.ActionSubscript)


def _is_switch(node: ir.Node) -> bool:
    r"""Test whether a formula depends only on the configuration, like `"Quorum" \in DroppedGuards`."""
    parts = list(reached([node]))
    if any(isinstance(part, ir.VariableRef) for part in parts):
        return False
    scopes = [(node, ()), *((part.body, part.params) for part in parts if isinstance(part, ir.Definition))]
    return all(name in own for body, own in scopes for name in free_names(body) if isinstance(name, ir.Local))

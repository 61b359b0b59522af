"""Random rewrites of a model that must preserve its verdict and all its counts.

The rewrites preserve TLC's counts too. TLC recognises the variable in `x' = e` and `UNCHANGED x` only if it is written
directly or through definitions without parameters. An expression that may stand for such a variable is called a place.
Rewrites never move a place into a definition with parameters, and never wrap it in IF or LET.
"""

from __future__ import annotations

import codecs
from collections.abc import Callable, Iterator
from dataclasses import replace
from random import Random
from typing import Any

from comitia.model.source import Source, Span
from comitia.model.structs import replace as with_fields
from comitia.model.syntax import tree

from .scoping import (
    PREVIOUS,
    Site,
    bound_names,
    copied,
    defined,
    free_names,
    replaced,
    sites,
    substituted,
    walked,
)
from .spec_files import ModuleText, Piece, SpecFiles

HERE = Span(Source("rewriting", ""), 1, 1, 1, 1)
PADDING = 70
"""The number of syntax nodes that `pad` adds to a definition. It exceeds every size limit, such as that for
inlining.
"""
LONGEST = 20_000
"""A definition with this many characters or more is not rewritten further."""
Definition = tree.OperatorDefinition | tree.FunctionDefinition
Rewriting = Callable[[SpecFiles, Random], "SpecFiles | None"]
"""A function that returns a rewritten model, or None if the model has nothing that this rewrite applies to."""


def name(text: str) -> tree.Name:
    return tree.Name(HERE, (), text)


def applied(operator: str, *arguments: tree.Node) -> Any:
    return tree.Apply(HERE, name(operator), arguments) if arguments else name(operator)


def definition(text: str, parameters: tuple[tree.Parameter, ...], body: Any) -> tree.OperatorDefinition:
    return tree.OperatorDefinition(HERE, tree.Ident(HERE, text), parameters, body, False)


def is_place(site: Site) -> bool:
    """Return True if the expression may stand for a variable being assigned, like `x` in `x' = e` or `UNCHANGED x`."""
    return "UNCHANGED" in site.operators or _names_places(site.node)


def _names_places(node: tree.Node) -> bool:
    match node:
        case tree.Name() | tree.Apply(operator=tree.Name(path=(), name="'")):
            return True
        case tree.Tuple():
            return all(map(_names_places, node.elements))
        case tree.Let():
            return _names_places(node.body)
        case _:
            return False


def choices(files: SpecFiles, random: Random) -> Iterator[tuple[ModuleText, Definition, Site]]:
    """Yield the subexpressions of state-level and action-level definitions, in random order."""
    skipped = files.temporal_names() | files.replaced_names()
    values = {found for unit in files.units() for found, arity in defined(unit).items() if arity == 0}
    candidates = [
        (module, piece.unit)
        for module in files.modules.values()
        for piece in module.pieces
        if isinstance(piece.unit, Definition) and piece.unit.name.name not in skipped and len(piece.text) < LONGEST
    ]
    random.shuffle(candidates)
    for module, unit in candidates:
        found = list(sites(unit))
        random.shuffle(found)
        for site in found[:5]:
            if not isinstance(site.node, tree.AssumeProve) and _is_value(site, values):
                yield module, unit, site


def _is_value(site: Site, values: set[str]) -> bool:
    """Return True if the subexpression `site` certainly denotes a value.

    A bare name that is passed as an argument, like `G` in `F(G)`, may denote an operator instead.
    """
    if not isinstance(site.node, tree.Name) or not isinstance(site.parent, tree.Apply | tree.Selector):
        return True
    return site.scope.get(site.node.name, 0 if site.node.name in values else 1) == 0


def changed(files: SpecFiles, module: ModuleText, unit: Definition, site: Site, new: Any, *before: Any) -> SpecFiles:
    """Return the model in which `new` replaces the subexpression `site` of the definition `unit`.

    The definitions in `before` are inserted above `unit`.
    """
    rewritten = copied(replaced(unit, site.node, new))
    return files.with_module(module.with_unit(unit, rewritten, *map(copied, before)))


# --- definitions -----------------------------------------------------------------------------------------------------


def extract(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Move an expression into a new definition. Bound names, and some state variables, become its parameters."""
    fresh = files.fresh_names()
    title = next(fresh)
    for module, unit, site in choices(files, random):
        node = site.node
        needed = sorted(free_names(node) & site.scope.keys())
        if any(site.scope[each] < 0 for each in needed) or (needed and is_place(site)):
            continue
        parameters, arguments, values = [], [], {}
        for each in needed:
            parameters.append(tree.Parameter(HERE, next(fresh), site.scope[each]))
            arguments.append(tree.At(HERE) if each == PREVIOUS else name(each))
            values[each] = name(parameters[-1].name)
        body = substituted(node, values)
        if not is_place(site) and not _mentions(node, {"ENABLED", "UNCHANGED"}):
            for variable in sorted(free_names(node) & files.variables()):
                if random.random() < 0.3 and _mentions(body, {"'"}):
                    body, is_used = _with_parameter_for_next(body, variable, parameter := next(fresh))
                    if is_used:
                        parameters.append(tree.Parameter(HERE, parameter))
                        arguments.append(applied("'", name(variable)))
                if random.random() < 0.3 and variable in free_names(body):
                    parameters.append(tree.Parameter(HERE, next(fresh)))
                    arguments.append(name(variable))
                    body = substituted(body, {variable: name(parameters[-1].name)})
        order = random.sample(range(len(parameters)), len(parameters))
        new = definition(title, tuple(parameters[i] for i in order), body)
        return changed(files, module, unit, site, applied(title, *(arguments[i] for i in order)), new)
    return None


def _mentions(node: tree.Node, operators: set[str]) -> bool:
    return any(isinstance(item, tree.Name) and item.name in operators for item in walked(node))


def _with_parameter_for_next(node: Any, variable: str, parameter: str) -> tuple[Any, bool]:
    """Replace each primed use of `variable` in `node` with the name `parameter`.

    Return the new syntax tree, and whether anything was replaced.
    """
    found = [
        item
        for item in walked(node)
        if isinstance(item, tree.Apply)
        and item.operator.name == "'"
        and isinstance(item.args[0], tree.Name)
        and not item.args[0].path
        and item.args[0].name == variable
    ]
    for item in found:
        node = replaced(node, item, name(parameter))
    return node, bool(found)


def inline(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Replace one call of a definition with the definition's body."""
    skipped = files.temporal_names() | files.replaced_names()
    recursive = {each for unit in files.units() if isinstance(unit, tree.Recursive) for each in defined(unit)}
    for module, unit, site in choices(files, random):
        used = _used(site.node)
        found = module.definitions().get(used or "")
        if found is None or used in skipped | recursive | site.scope.keys():
            continue
        body = expanded(site, found)
        if body is not None:
            return changed(files, module, unit, site, body)
    return None


def _used(node: tree.Node) -> str | None:
    """Return the name of the operator that an expression calls, or None."""
    operator = node.operator if isinstance(node, tree.Apply) else node
    return operator.name if isinstance(operator, tree.Name) and not operator.path else None


def expanded(site: Site, found: tree.OperatorDefinition) -> Any:
    """Return a definition's body with the call's arguments substituted, or None if a name would be captured."""
    arguments = site.node.args if isinstance(site.node, tree.Apply) else ()
    if len(arguments) != len(found.params) or any(isinstance(item, tree.Label) for item in walked(found.body)):
        return None
    values = {parameter.name: value for parameter, value in zip(found.params, arguments, strict=True)}
    if any(parameter.arity and not isinstance(values[parameter.name], tree.Name) for parameter in found.params):
        return None
    taken = set(site.scope).union(*map(free_names, arguments), *map(bound_names, arguments))
    return None if bound_names(found.body) & taken else substituted(found.body, values)


# --- LET -------------------------------------------------------------------------------------------------------------


def introduce_let(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Wrap an expression in a LET that names one of its subexpressions."""
    title = next(files.fresh_names())
    for module, unit, site in choices(files, random):
        if is_place(site):
            continue
        inner = [
            part
            for part in sites(definition(title, (), site.node))
            if not part.scope and not part.operators & {"'", "ENABLED", "UNCHANGED"} and _is_value(part, set())
        ]
        part = random.choice(inner).node
        body = replaced(site.node, part, name(title))
        return changed(files, module, unit, site, tree.Let(HERE, (definition(title, (), part),), body))
    return None


def remove_let(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Remove a LET by inlining its definitions."""
    for module, unit, site in choices(files, random):
        lets = [part for part in sites(definition("_", (), site.node)) if isinstance(part.node, tree.Let)]
        for part in lets:
            body = _without_definitions(part.node)
            if body is not None:
                return changed(files, module, unit, replace(site, node=part.node), body)
    return None


def _without_definitions(node: tree.Let) -> Any:
    while node.units:
        first, *rest = node.units
        if not isinstance(first, tree.OperatorDefinition):
            return None
        node = with_fields(node, units=tuple(rest))
        title = first.name.name
        for _ in range(20):
            used = [part for part in sites(definition("_", (), node)) if _used(part.node) == title]
            if not used:
                break
            body = expanded(used[0], first)
            if body is None:
                return None
            node = copied(replaced(node, used[0].node, body))
        if title in free_names(node):
            return None
    return node.body


# --- shape -----------------------------------------------------------------------------------------------------------


def group(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Parenthesise adjacent conjuncts or disjuncts, or flatten such a nested group."""
    for module, unit, site in choices(files, random):
        node = site.node
        if not isinstance(node, tree.Junction):
            continue
        items: list[Any] = list(node.items)
        nested = [
            i for i, item in enumerate(items) if isinstance(item, tree.Junction) and item.operator == node.operator
        ]
        if nested and random.random() < 0.5:
            at = random.choice(nested)
            items[at : at + 1] = items[at].items
        elif len(items) > 2:
            start = random.randrange(len(items) - 1)
            end = random.randint(start + 2, len(items))
            items[start:end] = [tree.Junction(HERE, node.operator, tuple(items[start:end]))]
        else:
            continue
        return changed(files, module, unit, site, tree.Junction(HERE, node.operator, tuple(items)))
    return None


def pad(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Make a definition much larger without changing its meaning.

    A long test that is always TRUE is added, as a leading conjunct or as the condition of an IF.
    """
    for module, unit, site in choices(files, random):
        if is_place(site) or isinstance(site.parent, tree.Selector):
            continue
        item: Any = tree.Number(HERE, random.randrange(3))
        read = sorted(free_names(unit.body) & files.variables())
        # The padding may read a state variable only if Init cannot use this definition. That is certain if the
        # definition contains a prime or UNCHANGED, because then it is an action.
        if read and _mentions(unit.body, {"'", "UNCHANGED"}):
            item = name(random.choice(read))
        many = tree.Tuple(HERE, (item,) * PADDING)
        test = applied(random.choice(["#", "="]), many, many)
        if test.operator.name == "#":
            test = applied("#", many, tree.Tuple(HERE, ()))
        is_formula = isinstance(site.node, tree.Junction | tree.Quantifier) or isinstance(site.parent, tree.Junction)
        if is_formula and random.random() < 0.5:
            new = tree.Junction(HERE, "/\\", (test, site.node))
        else:
            new = tree.If(HERE, test, site.node, random.choice([site.node, item]))
        return changed(files, module, unit, site, new)
    return None


# --- modules ---------------------------------------------------------------------------------------------------------


def _large_module(files: SpecFiles, random: Random) -> ModuleText | None:
    """Pick a module that has enough declarations and definitions to be split, or return None."""
    modules = [module for module in files.modules.values() if len(module.pieces) > 1]
    return random.choice(modules) if modules else None


def split_by_extends(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Move the first declarations and definitions of a module M into a new module, and make M extend it."""
    module = _large_module(files, random)
    if module is None:
        return None
    cut = random.randrange(1, len(module.pieces))
    moved = module.pieces[:cut]
    if not _stands_alone([piece.unit for piece in moved]):
        return None
    title = next(files.fresh_names())
    base = ModuleText(title, module.extends, _start(title, module.extends), moved)
    extends = (title, *module.extends)
    rest = replace(module, extends=extends, start=_start(module.name, extends), pieces=module.pieces[cut:])
    return files.with_module(base).with_module(rest)


def split_by_instance(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Move the first definitions of a module into a new module, imported with a plain INSTANCE."""
    module = _large_module(files, random)
    if module is None or any(other in files.modules for other in module.extends):
        return None
    cut = random.randrange(1, len(module.pieces))
    moved = module.pieces[:cut]
    names = {each for piece in moved if isinstance(piece.unit, Definition) for each in defined(piece.unit)}
    if not _stands_alone([piece.unit for piece in moved]) or names & files.replaced_names():
        return None
    title = next(files.fresh_names())
    base = ModuleText(title, module.extends, _start(title, module.extends), moved)
    declarations = [piece for piece in moved if isinstance(piece.unit, tree.Constants | tree.Variables)]
    instance = Piece.of(tree.Instance(HERE, None, (), tree.Ident(HERE, title), (), False))
    pieces = (*declarations, instance, *module.pieces[cut:])
    rest = replace(module, start=_start(module.name, module.extends), pieces=pieces)
    return files.with_module(base).with_module(rest)


def _stands_alone(units: list[tree.Unit]) -> bool:
    """Return True if these declarations and definitions can form a module of their own.

    None of them may be LOCAL, and every name declared RECURSIVE must be defined among them.
    """
    names = {each for unit in units if isinstance(unit, Definition) for each in defined(unit)}
    for unit in units:
        if isinstance(unit, Definition | tree.Instance) and unit.is_local:
            return False
        if isinstance(unit, tree.Recursive) and not defined(unit).keys() <= names:
            return False
        if isinstance(unit, tree.Module | tree.Theorem | tree.Assumption):
            return False
    return True


def _start(title: str, extends: tuple[str, ...]) -> str:
    return f"---- MODULE {title} ----\n" + (f"EXTENDS {', '.join(extends)}\n" if extends else "")


# --- encodings -------------------------------------------------------------------------------------------------------


def _lines_ended_by(end: str) -> Callable[[str], bytes]:
    return lambda text: text.replace("\n", end).encode()


ENCODINGS: dict[str, Callable[[str], bytes]] = {
    "byte-order mark": lambda text: codecs.BOM_UTF8 + text.encode(),
    "UTF-16": lambda text: text.encode("utf-16"),
    "CRLF": _lines_ended_by("\r\n"),
    "lone CR": _lines_ended_by("\r"),
}


def encode(files: SpecFiles, random: Random) -> SpecFiles | None:
    """Save the files in another encoding."""
    return replace(files, save=ENCODINGS[random.choice(list(ENCODINGS))])


REWRITINGS: tuple[Rewriting, ...] = (
    extract,
    inline,
    introduce_let,
    remove_let,
    group,
    pad,
    split_by_extends,
    split_by_instance,
    encode,
)

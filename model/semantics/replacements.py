"""Applies the replacements of a configuration to the instances of a module.

A replaced definition is replaced in every instance of its module, and the instance's substitutions also apply to the
replacement. In TLC this follows from the context in which a replacement is evaluated
(tlc2/tool/impl/SymbolNodeValueLookupProvider.java, `lookup`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from ..structs import replace
from ..syntax import tree
from . import ir
from .declarations import placeholders
from .elaborate import Elaborator
from .instances import NO_INDEX
from .symbols import Defined, ModuleNames, Substituted, Universe, arity_of
from .units import elaborate_module, outermost

Copy = tuple[ir.Definition, ir.Definition | None]


def copies(elaborator: Elaborator, root: tree.Module, names: ModuleNames) -> Callable[..., list[Copy]]:
    """Return a function that lists the copies of a definition, one for each instance of its module.

    If the configuration says `definition <- replacement`, each copy comes paired with the definition that overrides it.
    This is the root module's `replacement`, with the WITH substitutions of that instance applied.
    """

    def found(definition: ir.Definition, replacement: str | None = None) -> Iterator[Copy]:
        name = definition.name.rpartition("!")[2]
        for universe in list(elaborator.state.instances):
            module = universe.modules.get(definition.module)
            symbol = None if module is None else module.scope.names.get(name)
            if isinstance(symbol, Defined) and symbol.span == definition.span:
                other = (
                    None
                    if replacement is None
                    else _resolved_in_instance(elaborator, root, names, universe, replacement)
                )
                yield elaborator.definition(symbol), other

    def checked(definition: ir.Definition, replacement: str | None = None) -> list[Copy]:
        result = list(found(definition, replacement))
        elaborator.state.check_levels()
        return result

    return checked


def in_module(elaborator: Elaborator) -> Callable[[str, str], list[ir.Definition]]:
    """Return a function that finds a definition by its module and name, even if the root module cannot refer to it."""

    def found(home: str, name: str) -> list[ir.Definition]:
        universes = (elaborator.state.root, elaborator.state.shared, *elaborator.state.instances)
        # True if only a `LET I == INSTANCE home` uses the module.
        if not any(home in one.modules for one in universes):
            universes = tuple(elaborator.state.standalone)
        symbols = [one.modules[home].scope.names.get(name) for one in universes if home in one.modules]
        definitions = [elaborator.definition(symbol) for symbol in symbols if isinstance(symbol, Defined)]
        elaborator.state.check_levels()
        return definitions

    return found


def _resolved_in_instance(
    elaborator: Elaborator, root: tree.Module, names: ModuleNames, universe: Universe, name: str
) -> ir.Definition | None:
    """Resolve the root module's definition `name` with the substitutions of one INSTANCE applied to it.

    A substitution `x <- e` applies only if the root module and the instanced module share the declaration of x, for
    example because both extend the module that declares it.
    """
    declared = elaborator.state.root.declared
    substitutions = {
        other: one
        for other, one in (universe.substitutions or {}).items()
        if other in declared and declared[other].span == one.span and not _is_same(one, declared[other])
    }
    if not substitutions:
        symbol = names.scope.names.get(name)
        return elaborator.definition(symbol) if isinstance(symbol, Defined) else None
    within = Universe(universe.prefix, universe.captured, universe.params)
    within.substitutions = {
        other: replace(substitutions[other], universe=within, definition=None)
        if other in substitutions
        else _identity_substitution(one, names, elaborator.state.root, within)
        for other, one in declared.items()
    }
    within.variables = {one.variable for one in within.substitutions.values() if one.variable is not None}
    symbol = elaborate_module(elaborator, root, within, *outermost()).scope.names.get(name)
    return elaborator.definition(symbol) if isinstance(symbol, Defined) else None


def _is_same(one: Substituted, declared: ir.Variable | ir.Constant) -> bool:
    """Return True if the substitution maps a declaration of the root module to itself."""
    value = one.value
    return isinstance(value, tree.Name) and not value.path and one.scope.lookup(value.name) is declared


def _identity_substitution(
    declared: ir.Variable | ir.Constant, names: ModuleNames, root: Universe, within: Universe
) -> Substituted:
    """Build the identity substitution for a declaration of the root module."""
    span = declared.span
    assert span is not None
    variable = ir.Variable(within.prefix + declared.name, NO_INDEX, span) if isinstance(declared, ir.Variable) else None
    return Substituted(
        declared.name,
        placeholders(arity_of(declared), span),
        tree.Name(span, (), declared.name),
        names.scope,
        root,
        within,
        within.params,
        span,
        names.name,
        variable,
    )

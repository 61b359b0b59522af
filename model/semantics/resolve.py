"""From the syntax trees of a closure of modules to a `ResolvedModule`."""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

from ..structs import replace
from ..syntax import tree
from . import ir
from .elaborate import Elaborator
from .expressions import Resolver
from .operators import Operator
from .replacements import copies, in_module
from .stand_ins import Key, make_stand_in
from .symbols import Defined, InstanceName, ModuleNames, Scope, ScopeKind, Symbol
from .units import elaborate_module, outermost

RECURSION_LIMIT = 20_000
"""Resolution recurses as deep as expressions nest: a CASE or IF chain of a hundred arms takes some hundred frames."""


class Definitions(Mapping[str, ir.Definition]):
    """The definitions that a configuration may name. One of an instance is resolved when it is first asked for."""

    def __init__(self, elaborator: Elaborator, names: ModuleNames) -> None:
        self._elaborator = elaborator
        self._symbols: dict[str, Defined] = {}
        self._collect("", names.scope.names)

    def _collect(self, prefix: str, names: Mapping[str, Symbol]) -> None:
        for name, symbol in names.items():
            if isinstance(symbol, InstanceName):
                self._collect(f"{prefix}{name}!", symbol.exported)
            elif isinstance(symbol, Defined) and not isinstance(symbol.unit, tree.Theorem | tree.Assumption):
                self._symbols[prefix + name] = symbol

    def __getitem__(self, name: str) -> ir.Definition:
        definition = self._elaborator.definition(self._symbols[name])
        self._elaborator.check_levels()
        return definition

    def __iter__(self) -> Iterator[str]:
        return iter(self._symbols)

    def __len__(self) -> int:
        return len(self._symbols)

    def __contains__(self, name: object) -> bool:
        return name in self._symbols


def resolve(
    root: tree.Module,
    modules: Mapping[str, tree.Module],
    home_of: Callable[[str], str | None] = lambda name: None,
    companions: Collection[str] = (),
    stand_ins: Mapping[Key, ir.Definition] | None = None,
) -> ir.ResolvedModule:
    """Resolves `root`; `modules` holds the tree of every module of its closure, itself included, by name.

    `home_of` gives, for a hint, the module that would bring a name; `companions` are the modules that come along.
    For `stand_ins`, see `ResolvedModule.stand_ins`.

    Raises:
        SemanticError: a name is unknown or has two meanings, an arity or a level does not fit, or an INSTANCE
            lacks a value.
        UnsupportedError: the module uses what has no place in the IR.
    """
    sys.setrecursionlimit(max(sys.getrecursionlimit(), RECURSION_LIMIT))
    elaborator = Elaborator(modules, home_of, companions)
    elaborator.stand_ins = stand_ins or {}
    names = elaborate_module(elaborator, root, elaborator.root, *outermost())
    elaborator.check_levels()

    def define(name: str, body: tree.Expr, more: Mapping[str, ir.Constant | ir.Local]) -> ir.Definition:
        added = {
            other: symbol
            for other, symbol in more.items()
            if isinstance(symbol, ir.Local) or names.scope.lookup(other) is None
        }
        resolver = Resolver(elaborator, elaborator.root, (), True, root.name.name, names.modules)
        scope = Scope(names.scope, dict(added), ScopeKind.DEFINITION)
        definition = ir.Definition(name, (), body.span, root.name.name, resolver.expr(body, scope))
        elaborator.check_levels()
        elaborator.levels.check(definition)
        return definition

    def with_stand_ins(keys: Collection[Key]) -> ir.ResolvedModule:
        made = {key: make_stand_in(key, elaborator.instanced_in_let.get(key), root.name.span) for key in keys}
        again = resolve(root, modules, home_of, companions, made)
        return replace(module, **{name: getattr(again, name) for name in resolved})

    # The fields that hold IR. The others, some of which the loader sets, are the same in each resolution.
    resolved: dict[str, Any] = {
        "constants": elaborator.constants,
        "variables": elaborator.variables,
        "definitions": Definitions(elaborator, names),
        "assumptions": names.assumptions,
        "theorems": names.theorems,
        "levels": elaborator.levels,
        "define": define,
        "copies": copies(elaborator, root, names),
        "in_module": in_module(elaborator),
        "stand_ins": elaborator.stand_ins,
    }
    module = ir.ResolvedModule(
        name=root.name.name,
        module_names=list(modules),
        operators={name: symbol for name, symbol in names.scope.names.items() if isinstance(symbol, Operator)},
        warnings=elaborator.warnings,
        exported=frozenset(names.exported),
        instanced_in_let=elaborator.instanced_in_let.keys(),
        substituted_in_let=elaborator.substituted_in_let,
        with_stand_ins=with_stand_ins,
        **resolved,
    )
    return module

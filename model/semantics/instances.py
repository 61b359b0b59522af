"""Resolves INSTANCE statements: checks the substitutions, applies them and imports the definitions.

A declaration that WITH omits is substituted by the same name in the scope of the INSTANCE (Specifying Systems, section
17.5). Unless the instanced module is a constant module, only constant expressions may be substituted for its constants,
and only state functions for its variables.

`units._resolve_instance` takes three steps. `instance_universe` makes the context (`symbols.Universe`) that holds the
substitutions. `units` processes the module in that context. `imported_instance` then collects its definitions.
`site` is always the module or LET that contains the INSTANCE statement.
"""

from __future__ import annotations

from typing import cast

from ..diagnostics import SemanticError, UnsupportedError, did_you_mean
from ..structs import replace
from ..syntax import tree
from . import ir
from .declarations import Declared
from .levels import Levels
from .name_errors import count
from .operators import STANDARD_VARIABLES, exported_rows
from .references import argument
from .resolver import Resolver
from .sites import Site
from .state import State
from .symbols import Defined, InnerModule, InstanceName, ModuleNames, Scope, Substituted, Symbol, Universe, arity_of

NO_INDEX = -1
"""The `index` given to a variable of an instanced module. Such a variable has no position in the state."""


def instance_universe(site: Site, unit: tree.Instance, module: str | InnerModule, is_constant: bool) -> Universe:
    """Check the substitutions of an INSTANCE of `module`, and return the context (`Universe`) for resolving it.

    `is_constant` is True if the module has no variables and only constant-level definitions.
    """
    universe = _new_universe(site, unit)
    declared = site.state.declarations.of(module, site.modules)
    scope = Scope(site.scope)
    resolver = _site_resolver(site)
    params = resolver.parameters(unit.params, scope)
    universe.substitutions = _substitutions(site, unit, declared, universe)
    own_variables = {symbol.variable for symbol in universe.substitutions.values() if symbol.variable is not None}
    universe.variables = site.universe.variables | own_variables

    # An instance with parameters is checked in every context, because the check also fills `universe.param_limits`.
    if site.is_checked or unit.params:
        site.state.levels.track(params)
        names_of_params = dict(zip(params, unit.params, strict=True))
        for substituted in universe.substitutions.values():
            value = _resolve_substitution(resolver, substituted, scope, unit)
            if not is_constant:
                _check_level(resolver.state.levels, substituted, value, unit, names_of_params)
    return universe


def imported_instance(state: State, unit: tree.Instance, universe: Universe, names: ModuleNames) -> InstanceName:
    """Record a resolved INSTANCE, and return the definitions that it imports. `names` is its resolved module."""
    if universe.let_definitions is not None:  # the INSTANCE is in a LET
        assert universe.substitutions is not None
        for substituted in universe.substitutions.values():
            if not _is_identity(substituted):
                state.substituted_in_let.add(substituted.span)
        imported = {name: _import_into_let(symbol) for name, symbol in names.definitions().items()}
        return _instance_name(unit, universe, imported)

    state.instances.append(universe)
    imported = {name: _import_into_module(symbol) for name, symbol in names.definitions().items()}
    instance = _instance_name(unit, universe, imported)
    instance.redefinable = frozenset(filter(names.is_redefinable, imported))
    return instance


def _import_into_module(symbol: Symbol) -> Symbol:
    """Return the copy of a definition that a top-level INSTANCE imports. It is resolved at its first use."""
    if not isinstance(symbol, Defined):
        return symbol
    return replace(symbol, original=symbol, definition=None)


def _import_into_let(symbol: Symbol) -> Symbol:
    """Return the copy of a definition that `LET I == INSTANCE M` imports as `I!Op`.

    The copy is a separate symbol, so that a configuration can override M's original without affecting it.
    """
    if not isinstance(symbol, Defined) or symbol.universe.let_definitions is None:
        return symbol
    return replace(symbol, definition=None, is_resolved=False, is_imported=True)


def _is_identity(substituted: Substituted) -> bool:
    """Return True for a substitution `x <- x` in which both sides are the same declaration.

    This happens when a module both extends and instances another.
    """
    value = substituted.value
    if not isinstance(value, tree.Name) or value.path:
        return False
    symbol = substituted.scope.lookup(value.name)
    return isinstance(symbol, ir.Variable | ir.Constant) and symbol.span == substituted.span


def _instance_name(unit: tree.Instance, universe: Universe, exported: dict[str, Symbol]) -> InstanceName:
    ident = unit.name or unit.module
    return InstanceName(ident.name, unit.params, ident.span, universe, exported, unit.is_local)


def _new_universe(site: Site, unit: tree.Instance) -> Universe:
    prefix = site.universe.prefix
    if unit.name is not None:
        prefix += f"{unit.name.name}!"
    if site.resolver is None:  # the INSTANCE is at the top level of a module
        outer = site.universe
        return Universe(
            prefix,
            outer.captured,
            outer.params + unit.params,
            let_definitions=outer.let_definitions,
            param_limits=dict(outer.param_limits),
        )
    # This INSTANCE is in a LET. If the LET is in a module with a parameterised instance `I(p) == INSTANCE M`, `frame`
    # holds those parameters `p`. They are all `ir.Local`s, so the cast is safe.
    captured = cast("tuple[ir.Local, ...]", site.resolver.frame)
    return Universe(prefix, captured, unit.params, let_definitions=site.resolver.let_definitions)


def built_in_instance(site: Site, unit: tree.Instance) -> InstanceName:
    """Return the operators that an INSTANCE of a built-in module imports."""
    name = unit.module.name
    if STANDARD_VARIABLES.get(name):
        raise UnsupportedError(f"INSTANCE of module {name} is not supported; extend it", unit.span)
    if unit.substitutions:
        wrong = unit.substitutions[0].name
        raise SemanticError(f"module {name} declares no constant or variable `{wrong.name}`", wrong.span)
    return _instance_name(
        unit, Universe(_new_universe(site, unit).prefix), {row.name: row for row in exported_rows(name)}
    )


def _site_resolver(site: Site) -> Resolver:
    """Return a resolver for expressions in the context of the INSTANCE statement."""
    if site.resolver is not None:
        return site.resolver
    frame = site.universe.captured + tuple(
        ir.Local(param.name, param.arity, param.span) for param in site.universe.params
    )
    return Resolver(site.elaborator, site.universe, frame, site.is_checked, site.module, site.modules)


def _substitutions(
    site: Site, unit: tree.Instance, declared: list[Declared], universe: Universe
) -> dict[str, Substituted]:
    """Return the substitution for each declared name. A name that WITH omits gets the implicit `x <- x`."""
    explicit: dict[str, tree.Substitution] = {}
    declared_names = {declaration.name for declaration in declared}
    for substitution in unit.substitutions:
        name = substitution.name.name
        if name not in declared_names:
            raise SemanticError(
                f"module {unit.module.name} declares no constant or variable `{name}`",
                substitution.name.span,
                hint=did_you_mean(name, declared_names),
            )
        if name in explicit:
            raise SemanticError(f"two values are substituted for `{name}`", substitution.name.span)
        explicit[name] = substitution

    substitutions: dict[str, Substituted] = {}
    for declaration in declared:
        name = declaration.name
        value = explicit[name].value if name in explicit else tree.Name(unit.module.span, (), name)
        variable = ir.Variable(universe.prefix + name, NO_INDEX, declaration.span) if declaration.is_variable else None
        substitutions[name] = Substituted(
            name=name,
            params=declaration.params,
            value=value,
            scope=site.scope,
            site=site.universe,
            universe=universe,
            own_params=unit.params,
            span=declaration.span,
            module=site.module,
            variable=variable,
        )
    return substitutions


def _resolve_substitution(
    resolver: Resolver, substituted: Substituted, scope: Scope, unit: tree.Instance
) -> ir.Argument:
    """Resolve the e of `x <- e`. It must exist, have the arity of x, and give equal results for equal arguments."""
    levels = resolver.state.levels
    value = substituted.value
    name = substituted.name
    is_implicit = value.span is unit.module.span  # `_substitutions` gives this span to the names that it invents
    if is_implicit:
        symbol = scope.lookup(name)
        arity = len(substituted.params)
        if symbol is None or arity_of(symbol) != arity:
            raise SemanticError(
                f"INSTANCE {unit.module.name} has no value for `{name}`",
                unit.span,
                expected=f"`WITH {name} <- …`, or a `{name}` here that takes {count(arity, 'argument')}",
                notes=[(f"`{name}` is declared here", substituted.span)],
            )

    resolved = argument(resolver, value, len(substituted.params), scope, f"the value of `{name}`")
    if not levels.is_leibniz(resolved):
        raise SemanticError(
            f"the operator for `{name}` in INSTANCE {unit.module.name} is not Leibniz",
            value.span,
            expected="an operator none of whose arguments occurs under a prime, ENABLED, UNCHANGED or fairness",
        )
    return resolved


def _check_level(
    levels: Levels,
    substituted: Substituted,
    resolved: ir.Argument,
    unit: tree.Instance,
    instance_params: dict[ir.Local, tree.Parameter],
) -> None:
    """Check that the e of `x <- e`, which is `resolved`, has at most the level of x.

    In `I(p) == INSTANCE M WITH x <- e`, the level of e may depend on p. In that case, also limit the level of the
    arguments that may be passed for p.
    """
    value = substituted.value
    name = substituted.name
    info = levels.argument_info(resolved)
    level = info.level
    allowed = ir.Level.STATE if substituted.is_variable else ir.Level.CONSTANT
    limits = substituted.universe.param_limits
    for local in info.params:
        param = instance_params.get(local)
        if param is None:  # a parameter of the definition whose LET contains the INSTANCE
            levels.limit(local, allowed)
        else:
            limits[param] = min(allowed, limits.get(param, allowed))
    if level > allowed:
        kind = "variable" if substituted.is_variable else "constant"
        raise SemanticError(
            f"the value of `{name}` in INSTANCE {unit.module.name} is of {level.name.lower()} level",
            value.span,
            expected=f"one of {allowed.name.lower()} level at most, for a {kind}",
            notes=[(f"`{name}` is declared here", substituted.span)],
        )

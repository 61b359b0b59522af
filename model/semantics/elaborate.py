"""Drives the resolution of modules and their definitions.

A module and those that it extends are resolved together as one universe (see `symbols`). The root module and each
instanced module are first resolved and checked in full, in source order, so a name cannot be used before its
definition. Each INSTANCE then processes its module again with the substitutions applied, and resolves those definitions
on first use. Modules without constants and variables are resolved once and shared.

Differences from SANY (tla2sany/semantic/Generator.java): resolution stops at the first error, proofs are ignored, a LET
may contain an unnamed INSTANCE, and an operator passed as an argument may include its instance's arguments.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from ..diagnostics import SemanticError, UnsupportedError
from ..source import Span
from ..structs import replace
from ..syntax import tree
from . import ir
from .declarations import Declarations
from .expressions import Resolver, function_definition
from .levels import Levels
from .stand_ins import IMPORTED, as_arguments
from .symbols import Defined, Frame, InnerModule, ModuleNames, Scope, ScopeKind, Substituted, Symbol, Universe
from .units import elaborate_module, outermost, process_let


class Elaborator:
    """Holds the state of resolving one specification.

    `modules` has the syntax tree of every module that was read from a file. `home_of` returns a module that defines a
    given name, for the hint to add it to EXTENDS.
    """

    def __init__(
        self,
        modules: Mapping[str, tree.Module],
        home_of: Callable[[str], str | None] = lambda name: None,
        companions: Collection[str] = (),
    ) -> None:
        self.modules = modules
        self.home_of = home_of
        self.companions = companions
        """The names of the modules that are bundled with Comitia."""
        self.declarations = Declarations(modules)
        self.levels = Levels()
        self.stand_ins: Mapping[tuple[str, str], ir.Definition] = {}
        """See `ResolvedModule.stand_ins`."""
        self.instanced_in_let: dict[tuple[str, str], tuple[tree.Parameter, ...]] = {}
        """The parameters of the definitions that an INSTANCE in a LET uses, by module and name."""
        self.substituted_in_let: set[Span | None] = set()
        """The declarations for which an INSTANCE in a LET substitutes something else."""
        self.root = Universe("", is_checked=True)
        self.shared = Universe("", is_checked=True)
        self.variables: list[ir.Variable] = []
        self.constants: dict[str, ir.Constant] = {}
        self.instances: list[Universe] = []
        """The universes of all INSTANCE statements outside a LET."""
        self.warnings: list[str] = []
        self.recursive_functions: dict[ir.Local, bool] = {}
        """The function definitions in progress. The value is True once a body has referred to its own function."""
        self.labels: dict[Scope, set[str]] = {}
        """The labels seen so far directly within each definition or label, to detect duplicates."""
        self.selections: dict[tuple[Defined, str], Defined] = {}
        self._pending: list[ir.Definition] = []
        self._checked_alone: dict[tree.Module, bool] = {}

    # --- definitions -------------------------------------------------------------------------------------------------

    def resolver(self, universe: Universe, frame: Frame, module: str) -> Resolver:
        """Return a resolver that skips the checks, for text that has been checked before."""
        return Resolver(self, universe, frame, False, module, {})

    def definition(self, symbol: Defined, is_checked: bool = False) -> ir.Definition:
        """Return the IR definition of a symbol, resolving it on first use. During recursion its body is still None."""
        if symbol.original is not None:
            return self._instanced(symbol, symbol.original)
        if symbol.definition is None:
            self._create(symbol)
        definition = symbol.definition
        assert definition is not None
        if not symbol.is_resolved and symbol.unit is not None:
            symbol.is_resolved = True
            self._resolve(symbol, definition, is_checked)
        return definition

    def _instanced(self, symbol: Defined, original: Defined) -> ir.Definition:
        """Return the copy of a definition that an INSTANCE imports.

        It is a copy so that a configuration can replace it without affecting calls inside the instanced module.
        """
        if symbol.definition is None:
            definition = self.definition(original)
            if definition.body is None:
                return definition  # still in progress: it is recursive through an operator passed to the instance
            symbol.definition = replace(definition, is_instanced=True)
            self._pending.append(symbol.definition)
        return symbol.definition

    def _create(self, symbol: Defined) -> None:
        extra = () if symbol.local_frame is not None else self._fresh_frame(symbol.universe)
        prefix = symbol.universe.prefix if symbol.local_frame is None else ""
        symbol.definition = ir.Definition(
            name=prefix + symbol.name,
            params=extra + self._fresh(symbol.params),
            span=symbol.span,
            module=symbol.module,
            is_recursive=symbol.is_recursive,
            is_local=symbol.is_local,
            leading=len(extra),
        )

    def _fresh_frame(self, universe: Universe) -> tuple[ir.Local, ...]:
        frame = self._fresh(universe.params)
        for local, param in zip(frame, universe.params, strict=True):
            if param in universe.param_limits:
                self.levels.limit(local, universe.param_limits[param])
        return frame

    @staticmethod
    def _fresh(params: tuple[tree.Parameter, ...]) -> tuple[ir.Local, ...]:
        return tuple([ir.Local(p.name, p.arity, p.span) for p in params])

    def _resolve(self, symbol: Defined, definition: ir.Definition, is_checked: bool) -> None:
        universe = symbol.universe
        own = len(definition.params) - len(symbol.params)
        frame = universe.captured + definition.params[:own]
        r = Resolver(self, universe, frame, is_checked, symbol.module, symbol.inner_modules)
        try:
            self._body(r, symbol, definition)
        except RecursionError:
            hint = "move parts of it into separate definitions"
            raise UnsupportedError("this definition is nested too deeply", symbol.span, hint=hint) from None
        if universe.let_definitions is not None:
            universe.let_definitions.append(definition)
            key = symbol.module, (IMPORTED if symbol.is_imported else "") + symbol.name
            self.instanced_in_let[key] = symbol.params
            if (stand_in := self.stand_ins.get(key)) is not None:
                span = definition.body.span
                definition.body = ir.Call(span, stand_in, as_arguments(definition.params[own:], span))
        else:
            self._pending.append(definition)

    def _body(self, r: Resolver, symbol: Defined, definition: ir.Definition) -> None:
        """Resolve the parameters and the body of a definition, and store them in it."""
        unit = symbol.unit
        own = len(definition.params) - len(symbol.params)
        scope = Scope(symbol.scope, kind=ScopeKind.DEFINITION)
        definition.params = definition.params[:own] + r.parameters(symbol.params, scope)
        self.levels.track(definition.params)
        if isinstance(unit, tree.FunctionDefinition):
            definition.body = function_definition(r, unit, scope)
        else:
            assert unit is not None
            definition.body = r.expr(unit.body, scope)

    def substituted_definition(self, symbol: Substituted) -> ir.Definition:
        """Return the definition `I!x` that holds the expression substituted for `x`. A plain name needs none."""
        if symbol.definition is not None:
            return symbol.definition
        universe = symbol.universe
        frame = self._fresh_frame(universe)
        own = len(symbol.own_params)
        whole = universe.captured + frame
        r = self.resolver(symbol.site, whole[: universe.depth - own], symbol.module)
        scope = Scope(
            symbol.scope, {p.name: x for p, x in zip(symbol.own_params, whole[universe.depth - own :], strict=True)}
        )
        value = symbol.value
        params: tuple[ir.Local, ...] = ()
        if isinstance(value, tree.Lambda):
            scope = Scope(scope)
            params = r.parameters(value.params, scope)
            value = value.body
        definition = ir.Definition(universe.prefix + symbol.name, frame + params, symbol.value.span, symbol.module)
        symbol.definition = definition
        definition.body = r.expr(value, scope)
        if universe.let_definitions is not None:
            universe.let_definitions.append(definition)
        else:
            self._pending.append(definition)
        return definition

    def define_local(self, r: Resolver, symbol: Defined) -> None:
        """Resolve a LET definition with the resolver of the enclosing definition."""
        if symbol.definition is None:
            self._create(symbol)
        assert symbol.definition is not None
        symbol.is_resolved = True
        self._body(r, symbol, symbol.definition)
        assert r.let_definitions is not None
        r.let_definitions.append(symbol.definition)

    def check_levels(self) -> None:
        """Check the levels of all definitions resolved since the last call."""
        pending, self._pending = self._pending, []
        for definition in pending:
            self.levels.check(definition)

    def later_definition(self, name: str, span: Span) -> str | None:
        """Return a hint if `name` is used in its own definition, or is defined later in the same file."""
        for module in self.modules.values():
            if module.span.source is not span.source:
                continue
            for unit in module.units:
                if not isinstance(unit, tree.OperatorDefinition | tree.FunctionDefinition) or unit.name.name != name:
                    continue
                if unit.span.line <= span.line <= unit.span.end_line:
                    underscores = ", ".join("_" for _ in getattr(unit, "params", ()))
                    declaration = f"RECURSIVE {name}({underscores})" if underscores else f"RECURSIVE {name}"
                    return f"declare a recursive operator before its definition: `{declaration}`"
                return f"`{name}` is defined later, in line {unit.span.line}: move it up, or declare it RECURSIVE"
        return None

    def hidden_definition(self, name: str) -> str | None:
        """Return a hint if `name` is a LOCAL definition of a loaded module."""
        name = name.rpartition("!")[2]
        for module in self.modules.values():
            for unit in module.units:
                if isinstance(unit, tree.OperatorDefinition | tree.FunctionDefinition) and unit.name.name == name:
                    return f"`{name}` is LOCAL to module {module.name.name}" if unit.is_local else None
        return None

    # --- modules -----------------------------------------------------------------------------------------------------

    def require_module(self, ident: tree.Ident) -> None:
        """Raise a SemanticError unless `ident` names a module that was read from a file.

        The caller has ruled out the visible inner modules, so any other name is that of an inner module defined later.
        """
        if ident.name not in self.modules:
            raise SemanticError(
                f"the inner module `{ident.name}` is not defined before this",
                ident.span,
                expected="a module that ends before this point",
            )

    def module(self, name: str, universe: Universe) -> ModuleNames:
        """Resolve a top-level module once per universe. A module without declarations uses the shared universe."""
        if self.declarations.is_parameter_free(name):
            universe = self.shared
        found = universe.modules.get(name)
        if found is None:
            found = elaborate_module(self, self.modules[name], universe, *outermost())
            universe.modules[name] = found
        return found

    def named_module(self, name: str, universe: Universe) -> ModuleNames:
        """Resolve a top-level module for a named INSTANCE. It is never shared, because its names get a prefix."""
        found = elaborate_module(self, self.modules[name], universe, *outermost())
        universe.modules[name] = found
        return found

    def inner_module(self, inner: InnerModule, universe: Universe) -> ModuleNames:
        """Resolve an inner module in `universe`."""
        return elaborate_module(self, inner.module, universe, inner.scope, inner.visible)

    def is_constant_module(self, module: str | InnerModule) -> bool:
        """Return True if the module has no variables and only constant-level definitions.

        The first call for a module also checks it on its own, without substitutions.
        """
        node = self.modules[module] if isinstance(module, str) else module.module
        found = self._checked_alone.get(node)
        if found is None:
            if isinstance(module, str) and self.declarations.is_parameter_free(module):
                names = self.module(module, self.shared)
            elif isinstance(module, str):
                names = elaborate_module(self, node, Universe("", is_checked=True), *outermost())
            else:
                names = self.inner_module(module, module.universe)
            constant = [self._is_constant(symbol) for symbol in names.scope.names.values()]
            found = all(constant)
            self._checked_alone[node] = found
        return found

    def _is_constant(self, symbol: Symbol) -> bool:
        if isinstance(symbol, Defined) and symbol.definition is not None:
            self.levels.check(symbol.definition)
            return symbol.definition.level == ir.Level.CONSTANT
        return not isinstance(symbol, ir.Variable)

    def let_units(self, r: Resolver, units: tuple[tree.Unit, ...], scope: Scope) -> None:
        """Resolve the definitions of a LET in order, and add them to `scope`."""
        process_let(self, r, units, scope)

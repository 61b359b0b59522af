"""The module or LET whose definitions are being resolved, and the rules for adding a name to its scope."""

from __future__ import annotations

from pathlib import Path

from ..source import Span
from ..structs import Struct, field
from ..warning_kinds import Doubt, Notice, WarningKind
from . import ir
from .resolver import Elaboration, Resolver, clash
from .state import State
from .symbols import (
    Defined,
    InnerModule,
    InstanceName,
    ModuleNames,
    Scope,
    Symbol,
    Universe,
    arity_of,
    is_declaration,
    is_statement,
)


class Site(Struct, frozen=False):
    """The module or LET whose definitions are being resolved.

    For a LET, `resolver` is the resolver of the definition that contains the LET.
    """

    elaborator: Elaboration
    universe: Universe
    scope: Scope
    module: str
    modules: dict[str, InnerModule]
    """The inner modules that are in scope, by name."""
    names: ModuleNames | None = None
    """Collects the exports of a module. It is None for a LET."""
    resolver: Resolver | None = None
    undefined: dict[str, Defined] = field(default_factory=dict)
    """The operators that are declared RECURSIVE but not yet defined."""

    @property
    def state(self) -> State:
        return self.elaborator.state

    @property
    def is_checked(self) -> bool:
        """True if definitions in this module or LET are resolved at once, not lazily, and name clashes are reported."""
        return self.universe.is_checked if self.resolver is None else self.resolver.is_checked

    def add(self, name: str, symbol: Symbol, span: Span, is_local: bool) -> None:
        """Bind a name. If it is already bound to a symbol of the same kind and arity, keep the first binding."""
        previous = self.scope.taken(name)
        if previous is not None and previous is not symbol:
            if self.is_checked:
                self._report_duplicate(name, previous, symbol, span)
            if name in self.scope.names:
                return
        self.bind(name, symbol, is_local)

    def bind(self, name: str, symbol: Symbol, is_local: bool) -> None:
        """Bind a name for the units that follow, in place of any earlier binding."""
        if self.names is not None and self.scope.lookup(name) not in (None, symbol):
            # An instance resolves its definitions only at their first use. So the earlier ones keep the old scope.
            self.scope = self.names.scope = self.scope.copy()
            for declared in self.undefined.values():
                declared.scope = self.scope
        self.scope.define(name, symbol)
        if self.names is not None and not is_local:
            self.names.exported[name] = symbol

    def _report_duplicate(self, name: str, previous: Symbol, symbol: Symbol, span: Span) -> None:
        """Report a name that is defined twice, as SANY does (tla2sany/semantic/SymbolTable.java, addSymbol).

        It is an error if the two symbols differ in kind or arity. Otherwise it is a warning, unless both come from the
        same definition.
        """
        if _kind(previous) != _kind(symbol) or arity_of(previous) != arity_of(symbol) or isinstance(symbol, ir.Local):
            raise clash(name, previous, span)
        if isinstance(previous, Defined) and isinstance(symbol, Defined) and previous.unit is symbol.unit:
            return
        text = f"`{name}` is declared or defined more than once; the first is used"
        self.state.warnings.append(duplicate_warning(text, previous, symbol).located(span, shows_range=True))


def duplicate_warning(text: str, used: Symbol, ignored: Symbol) -> Notice:
    """Return the warning about two symbols of one name.

    It is a doubt if a definition displaces another with a different text, as a bundled one may after an upgrade.
    """
    if isinstance(used, Defined) and isinstance(ignored, Defined):
        if _is_bundled(used) and not _is_bundled(ignored):
            cure = "rename your definition, or edit a copy of the protocol to change the bundled one"
            return Notice(WarningKind.SLIP, text, used.name, cure=cure)
        if not (used.unit and ignored.unit) or used.unit.span.text.split() != ignored.unit.span.text.split():
            return Notice(WarningKind.NAMING, text).as_doubt(Doubt.SLIP, "rename or delete one of them", used.name)
    return Notice(WarningKind.NAMING, text)


def _is_bundled(definition: Defined) -> bool:
    path = definition.span.source.path
    return path is not None and path.resolve().is_relative_to(Path(__file__).resolve().parents[2] / "specs")


def _kind(symbol: Symbol) -> str:
    if is_declaration(symbol):
        return "variable" if isinstance(symbol, ir.Variable) else "constant"
    if isinstance(symbol, InstanceName):
        return "instance"
    return "statement" if is_statement(symbol) else "definition"

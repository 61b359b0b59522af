"""A Problem: what a module and its configuration ask of a checker, independent of any engine."""

from __future__ import annotations

from collections.abc import Iterator

from .semantics.ir import Builtin, Constant, Definition, Expr, Level, ResolvedModule
from .semantics.levels import Levels
from .source import Source, Span
from .structs import Struct, field


class NamedExpr(Struct, frozen=False):
    """A predicate or formula under the name the configuration gave it."""

    name: str
    expr: Expr
    span: Span | None = None


POSSIBLE_REGISTER = "s:_possible"
"""The named register in which TLC counts how often each _POSSIBLE predicate was TRUE."""


class Possible(NamedExpr, frozen=False):
    """A predicate that has to be TRUE of a state, or step, of the model at least once.

    It stands among the constraints, so that it is evaluated where they all hold, but restricts nothing: `expr` is
    `predicate => TRUE`, whose left side is marked where it holds. Where the specification can read POSSIBLE_REGISTER,
    the right side updates that register instead.
    """

    @property
    def predicate(self) -> Expr:
        assert isinstance(self.expr, Builtin)
        return self.expr.args[0]  # type: ignore[return-value]  # an expression, as of every `=>`


class Problem(Struct, frozen=False):
    """Everything to be checked.

    `constants` maps each declared constant to a TLA+ value (`model.values`), or to the definition that replaces it
    (`C <- Def`). `overrides` maps definitions replaced by the configuration (`Op <- Other`) to their replacement; an
    engine that meets a call of a key evaluates the replacement instead. For a built-in operator (`Nat <- MyNat`) the
    key is its stand-in (`ResolvedModule.stand_ins`).
    """

    module: ResolvedModule
    constants: dict[Constant, object | Definition] = field(default_factory=dict)
    overrides: dict[Definition, Definition | object] = field(default_factory=dict)
    init: Expr | None = None
    next: Expr | None = None
    constant_conjuncts: list[NamedExpr] = field(default_factory=list)
    """Those of SPECIFICATION that depend on no variable; they are also part of `init`."""
    invariants: list[NamedExpr] = field(default_factory=list)
    """State predicates: INVARIANT, and `[]P` of PROPERTY."""
    action_properties: list[NamedExpr] = field(default_factory=list)
    """`[][A]_v` of PROPERTY. Each expr is `[A]_v`, to hold of every transition; if v depends on quantifiers or LETs
    around it, the expr includes them."""
    initial_properties: list[NamedExpr] = field(default_factory=list)
    """State predicates of PROPERTY: to hold of every initial state."""
    temporal_properties: list[NamedExpr] = field(default_factory=list)
    """What remains of PROPERTY."""
    fairness: list[Expr] = field(default_factory=list)
    constraints: list[NamedExpr] = field(default_factory=list)
    action_constraints: list[NamedExpr] = field(default_factory=list)
    possible: list[Possible] = field(default_factory=list)
    """_POSSIBLE, in the order of the configuration; each is also one of the constraints."""
    symmetry: NamedExpr | None = None
    view: NamedExpr | None = None
    alias: NamedExpr | None = None
    postconditions: list[NamedExpr] = field(default_factory=list)
    check_deadlock: bool = True
    levels: Levels = field(default_factory=Levels)
    """Gives the level of any expression, replacements of the configuration taken into account."""
    strings: list[str] = field(default_factory=list)
    """Strings and model values in TLC's order: those of the configuration, then those of the modules."""

    @property
    def counts_possible(self) -> bool:
        """Return whether POSSIBLE_REGISTER must be kept. That takes an ordered search, so it is kept only if read."""
        module = self.module
        return "_Possible" in module.module_names or not {POSSIBLE_REGISTER, "all:named"}.isdisjoint(module.strings)

    warnings: list[str] = field(default_factory=list)
    sources: list[Source] = field(default_factory=list)
    """The texts that pose the problem: those of the modules, the root first, and the configuration."""

    def resolve(self, target: object) -> object:
        """Return what a definition or constant stands for under the configuration: a definition, or a value."""
        while True:
            if isinstance(target, Constant) and target in self.constants:
                target = self.constants[target]
            elif isinstance(target, Definition) and target in self.overrides:
                target = self.overrides[target]
            else:
                return target

    def formulas(self) -> Iterator[tuple[Expr, Level]]:
        """Yield everything that a check evaluates, each with the greatest level that its role allows."""
        named = {
            Level.CONSTANT: [*self.constant_conjuncts, self.symmetry, *self.postconditions],
            Level.STATE: [*self.invariants, *self.initial_properties, *self.constraints, self.view],
            Level.ACTION: [*self.action_properties, *self.action_constraints, self.alias],
            Level.TEMPORAL: self.temporal_properties,
        }
        yield from ((one.expr, level) for level, items in named.items() for one in items if one is not None)
        yield from ((expr, level) for expr, level in ((self.init, Level.STATE), (self.next, Level.ACTION)) if expr)
        yield from ((expr, Level.TEMPORAL) for expr in self.fairness)

"""Modules under construction, their symbols, and the scope of an expression.

The TLA+ level of a scope is modelled as a set of permissions, which say what an expression may use. "0" permits reading
the first variable, "0'" permits reading it primed, and ENABLED permits that operator. A guard such as `s # <<>>` adds a
permission for the expression that it protects, such as `Head(s)`. A symbol can be used in a scope that grants all
permissions that the symbol needs. A constant context grants none.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from .kinds import Type

Reads = frozenset[str]
CONSTANT: Reads = frozenset()
ENABLED = "enabled"


@dataclass(frozen=True, slots=True, eq=False)
class Symbol:
    """A name, or any other text that denotes a value or an operator.

    For an infix or postfix operator, `form` is the format string for a call.
    """

    name: str
    type: Type
    reads: Reads = CONSTANT
    parameters: tuple[Symbol, ...] = ()
    form: str | None = None

    def applied(self, arguments: list[str]) -> str:
        """Return the TLA+ text that applies this symbol to `arguments`."""
        if self.form is not None:
            return self.form.format(*arguments)
        return f"{self.name}({', '.join(arguments)})" if arguments else self.name

    @property
    def declaration(self) -> str:
        """The symbol as it is declared: `p` or `F(_, _)`."""
        return self.applied(["_"] * len(self.parameters))

    @property
    def head(self) -> str:
        """The left side of the symbol's definition."""
        text = self.applied([one.declaration for one in self.parameters])
        return text if self.form is None else text[1:-1]


@dataclass(slots=True, eq=False)
class Module:
    """A generated TLA+ module.

    `variables` holds the names that this module uses for the spec's variables. Each item of `lines` is one declaration,
    definition or nested module.
    """

    name: str
    variables: list[str]
    lines: list[str | Module] = field(default_factory=list)
    symbols: list[Symbol] = field(default_factory=list)
    instances: list[tuple[Symbol, Module]] = field(default_factory=list)
    nesting: int = 0
    is_inner: bool = False
    is_mapped: bool = False
    """True if the module's INSTANCE substitutes expressions for its variables, as in `WITH v <- x + 1`.

    `v' = e` is then not an assignment, so the module's actions may be used only under an ENABLED inside the module.
    """

    def text(self, extends: str) -> str:
        """Write the module, with its inner modules."""
        lines = [line if isinstance(line, str) else line.text("") for line in self.lines]
        return "\n".join(
            [f"---- MODULE {self.name} ----", *([f"EXTENDS {extends}"] if extends else []), *lines, "===="]
        )


@dataclass(frozen=True, slots=True)
class Scope:
    """The context of a generated expression: its module, the local symbols, and the variables that it may read."""

    module: Module
    reads: Reads = CONSTANT
    locals: tuple[Symbol, ...] = ()

    def binding(self, *symbols: Symbol) -> Scope:
        """Return a copy of this scope with additional local symbols."""
        return replace(self, locals=(*self.locals, *symbols))

    def reading(self, reads: Reads) -> Scope:
        """Return a copy of this scope in which expressions may read exactly the variables in `reads`."""
        return replace(self, reads=reads)

    def allowing(self, *reads: str) -> Scope:
        """Return a copy of this scope in which expressions may also read the variables in `reads`."""
        return replace(self, reads=self.reads | set(reads))

    def visible(self) -> list[Symbol]:
        """List the symbols that an expression in this scope may use."""
        return [one for one in (*self.module.symbols, *self.locals) if one.reads <= self.reads]

    @property
    def unprimed(self) -> Reads:
        """Everything that an expression in this scope may read or use, except the primed variables."""
        return frozenset(one for one in self.reads if not one.endswith("'"))

    @property
    def under_prime(self) -> Reads:
        """The variables that may occur in `e` when this scope contains `e'`: each x for which the scope allows `x'`."""
        return frozenset(one[:-1] for one in self.reads if one.endswith("'"))

"""Modules under construction, their symbols, and the scope of an expression.

Levels are sets of permissions. "0" allows reading the first variable and "0'" its next value; ENABLED allows that
operator; a guard adds a permission for the partial expression that it protects. A symbol can be used where all of its
permissions are granted, so a constant context is one without any.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from .kinds import Type

Reads = frozenset[str]
CONSTANT: Reads = frozenset()
ENABLED = "enabled"


@dataclass(frozen=True, slots=True, eq=False)
class Symbol:
    """A name, or any other text that denotes a value or an operator. `form` is a template for calls with signs."""

    name: str
    type: Type
    reads: Reads = CONSTANT
    parameters: tuple[Symbol, ...] = ()
    form: str | None = None

    def applied(self, arguments: list[str]) -> str:
        """Write a call."""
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
    """A module with its own names for the spec's variables. Each line is one declaration or definition."""

    name: str
    variables: list[str]
    lines: list[str | Module] = field(default_factory=list)
    symbols: list[Symbol] = field(default_factory=list)
    instances: list[tuple[Symbol, Module]] = field(default_factory=list)
    nesting: int = 0
    is_inner: bool = False
    is_mapped: bool = False
    """True if expressions stand for its variables, so that its actions assign only under its own ENABLED."""

    def text(self, extends: str) -> str:
        """Write the module, with its inner modules."""
        lines = [line if isinstance(line, str) else line.text("") for line in self.lines]
        return "\n".join(
            [f"---- MODULE {self.name} ----", *([f"EXTENDS {extends}"] if extends else []), *lines, "===="]
        )


@dataclass(frozen=True, slots=True)
class Scope:
    """The module, the local symbols and the permissions at some place."""

    module: Module
    reads: Reads = CONSTANT
    locals: tuple[Symbol, ...] = ()

    def binding(self, *symbols: Symbol) -> Scope:
        """Add local symbols."""
        return replace(self, locals=(*self.locals, *symbols))

    def reading(self, reads: Reads) -> Scope:
        """Replace the permissions."""
        return replace(self, reads=reads)

    def allowing(self, *reads: str) -> Scope:
        """Add permissions."""
        return replace(self, reads=self.reads | set(reads))

    def visible(self) -> list[Symbol]:
        """List the symbols that can be used here."""
        return [one for one in (*self.module.symbols, *self.locals) if one.reads <= self.reads]

    @property
    def unprimed(self) -> Reads:
        """The permissions without those for next values."""
        return frozenset(one for one in self.reads if not one.endswith("'"))

    @property
    def under_prime(self) -> Reads:
        """The permissions of an expression that is primed here."""
        return frozenset(one[:-1] for one in self.reads if one.endswith("'"))

"""The generator's state, and the choice among the productions for a type."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from random import Random
from typing import Any, TypeVar

from .kinds import ALIASES, Type, kind_of, size_of
from .marks import mark
from .names import Names
from .scopes import CONSTANT, ENABLED, Module, Reads, Scope, Symbol
from .unguarded import Generator as Unguarded

T = TypeVar("T")
Rule = Callable[["Generator", Type, Scope, int], str | None]
EMPHASES = (0.0, 0.5, 1.0, 1.0, 1.0, 4.0)
"""Each spec scales each production's weight by one of these, so that it is rich in a few constructs."""
FIELDS = ("a", "b", "class", "value", "i_4", "self", "size", "id")


@dataclass(frozen=True, slots=True)
class Production:
    """A way to write an expression. The rule returns None where it does not apply. Leaves apply at any depth."""

    rule: Rule
    kinds: tuple[str, ...]
    weight: float
    is_leaf: bool

    @property
    def name(self) -> str:
        return self.rule.__name__


class Grammar(list[Production]):
    """The productions of one file."""

    def rule(self, *kinds: str, weight: float = 1.0, is_leaf: bool = False) -> Callable[[Rule], Rule]:
        """Register the decorated function for types of these kinds."""

        def register(rule: Rule) -> Rule:
            self.append(Production(rule, kinds, weight, is_leaf))
            return rule

        return register


class Generator:
    """Holds all that the productions of one spec share."""

    def __init__(self, random: Random, productions: Sequence[Production], *, is_plain: bool) -> None:
        self.random = random
        self.is_plain = is_plain
        """True for a spec that needs no configuration and computes no strings, as trace validation requires."""
        self.names = Names(random)
        self.unguarded = Unguarded(random, mistake_one_in=200)
        self.is_total = True
        self.fuel = 0
        self.config: list[str] = []
        self.root = Module("Main", [])
        self.modules: list[Module] = []
        self.variables: list[Type] = []
        self.keys: list[str] = []
        while len(self.keys) < 2:
            self.keys = list(dict.fromkeys([*self.keys, self.names.string()]))
        self.nodes = [] if is_plain or self.chance(0.5) else ["n1", "n2", "n3"][: random.randint(2, 3)]
        self.scalars = ["idx"] * 4 + ["bool", "key"] + ["node"] * (3 if self.nodes else 0)
        self.favourite: Type = self.pick("str", "msg", "msg", ("set", "idx"), self._record("idx"), self._record("idx"))
        """A type that this spec uses often, so that its values meet each other."""
        self.is_opaque = False
        """True behind a call that TLC does not unfold in a property, so that it would keep `[]P` temporal."""
        self._used: set[Symbol] = set()
        self._guards = 0
        self._weighted = [(one, one.weight * (1.0 if one.is_leaf else random.choice(EMPHASES))) for one in productions]

    def chance(self, probability: float) -> bool:
        """Return True with this probability."""
        return self.random.random() < probability

    def pick(self, *options: T) -> T:
        """Choose one of the options."""
        return self.random.choice(options)

    @contextmanager
    def opaque(self, condition: bool) -> Iterator[None]:
        """Set `is_opaque` for a block if the condition holds."""
        before, self.is_opaque = self.is_opaque, self.is_opaque or condition
        yield
        self.is_opaque = before

    def formula(self, want: Type, scope: Scope, depth: int, fuel: int) -> str:
        """Draw the body of a top-level definition from at most `fuel` productions that are not leaves."""
        self.fuel = fuel
        return self.expr(want, scope, depth)

    def expr(self, want: Type, scope: Scope, depth: int) -> str:
        """Draw an expression of the wanted type."""
        kind = kind_of(want)
        depth = depth if self.fuel > 0 else min(depth, 0)
        options = [
            (one, weight * (0.25 if one.is_leaf and depth > 0 else 1.0))
            for one, weight in self._weighted
            if weight and kind in one.kinds and (one.is_leaf or depth > 0)
        ]
        while True:
            (index,) = self.random.choices(range(len(options)), [weight for _, weight in options])
            production, _ = options.pop(index)
            self.fuel -= not production.is_leaf
            text = production.rule(self, want, scope, depth - 1)
            if text is not None:
                return text if kind in ALIASES else self.marked(text, want, scope)
            self.fuel += not production.is_leaf

    def marked(self, text: str, type_: Type, scope: Scope) -> str:
        """Mark a subexpression for the shrinker."""
        return mark(text, self.simplest(type_, scope.module))

    # --- symbols -----------------------------------------------------------------------------------------------------

    def choose(self, symbols: Sequence[Symbol], scope: Scope) -> Symbol | None:
        """Choose a symbol, preferring local ones and above all those that nothing uses yet."""
        if not symbols:
            return None
        weights = [(2 if one in self._used else 10) if one in scope.locals else 1 for one in symbols]
        (chosen,) = self.random.choices(symbols, weights)
        self._used.add(chosen)
        return chosen

    def unused(self, scope: Scope) -> list[Symbol]:
        """List the visible local symbols that nothing uses yet."""
        return [one for one in scope.locals if one not in self._used and one.reads <= scope.reads]

    def local(self, type_: Type, scope: Scope, reads: Reads = CONSTANT, parameters: tuple[Symbol, ...] = ()) -> Symbol:
        """Make a symbol whose name is free in the scope."""
        taken = {one.name for one in (*scope.locals, *parameters)}
        return Symbol(self.names.local(taken), type_, reads, parameters)

    def permission(self) -> str:
        """Make a permission that is lost under a prime and in constant contexts."""
        self._guards += 1
        return f"guard{self._guards}"

    @property
    def indices(self) -> tuple[int, ...]:
        """The indices of all variables."""
        return tuple(range(len(self.variables)))

    @property
    def state(self) -> Reads:
        """The permissions of a state predicate."""
        return frozenset([*map(str, self.indices), ENABLED])

    def stepping(self, scope: Scope) -> Scope:
        """Allow all next values."""
        return scope.allowing(*(f"{index}'" for index in self.indices))

    def declare_variables(self, module: Module) -> None:
        """Declare the module's names for the variables."""
        module.lines.append(f"VARIABLES {', '.join(module.variables)}")
        for index, (name, type_) in enumerate(zip(module.variables, self.variables, strict=True)):
            module.symbols += [Symbol(name + prime, type_, frozenset([f"{index}{prime}"])) for prime in ("", "'")]

    # --- types -------------------------------------------------------------------------------------------------------

    def scalar(self) -> Type:
        """Draw a type that can be the domain of a function."""
        return self.pick(*self.scalars)

    def value_type(self, most: int = 30, depth: int = 2) -> Type:
        """Draw a finite type with at most about `most` values."""
        while True:
            is_favourite = self.chance(0.3)
            type_ = self.pick(self.favourite, ("set", self.favourite)) if is_favourite else self._any_type(depth)
            if size_of(type_) <= max(most, 3):
                return type_

    def _any_type(self, depth: int) -> Type:
        kind = self.pick("", "", "", "", "set", "set", "set", "fun", "fun", "fun", "seq", "rec", "tup", "bag", "other")
        if depth == 0 or not kind:
            return self.scalar()
        if kind == "other":
            return self.pick("msg", ("set", "msg"), ("set", "msg"), "str")
        inner = self._any_type(depth - 1)
        if kind == "fun":
            return ("fun", self.scalar(), inner)
        if kind == "rec":
            return self._record(inner)
        return ("tup", (self.scalar(), inner)) if kind == "tup" else (kind, inner)

    def _record(self, first: Type) -> Type:
        return ("rec", tuple(zip(self.random.sample(FIELDS, 2), (first, self.scalar()), strict=True)))

    def universe(self, type_: Any) -> str:
        """Write a finite set of values of the type. It holds all of them, except for int, str, seq and bag."""
        first, second = self.keys
        match type_:
            case ("set", inner):
                return f"(SUBSET {self.universe(inner)})"
            case ("seq", inner):
                return f"({{<<>>}} \\cup [1..1 -> {self.universe(inner)}])"
            case ("bag", inner):
                return f"{{EmptyBag, SetToBag({{{self.simplest(inner, self.root)}}})}}"
            case ("fun", key, value):
                return f"[{self.universe(key)} -> {self.universe(value)}]"
            case ("rec", fields):
                return f"[{', '.join(f'{name} : {self.universe(inner)}' for name, inner in fields)}]"
            case ("tup", items):
                return "(" + " \\X ".join(map(self.universe, items)) + ")"
            case "msg":
                return f"([tag : {{{first}}}, val : 0..2] \\cup [tag : {{{second}}}, ok : BOOLEAN])"
            case "str" if not self.is_plain:
                return f"{{{second} \\o ToString(z0) : z0 \\in 0..2}}"
            case "key" | "str":
                return f"{{{second}, {first}}}"
        return {"idx": "(0..2)", "int": "(-1..1)", "bool": "BOOLEAN", "node": "Node"}[type_]

    def simplest(self, type_: Any, module: Module) -> str:
        """Write the simplest expression of the type; nothing for temporal formulas."""
        match type_:
            case ("fun", key, value):
                name = f"z{len(str(type_))}"
                return f"[{name} \\in {self.universe(key)} |-> {self.simplest(value, module)}]"
            case ("rec", fields):
                return f"[{', '.join(f'{name} |-> {self.simplest(inner, module)}' for name, inner in fields)}]"
            case ("tup", items):
                return f"<<{', '.join(self.simplest(inner, module) for inner in items)}>>"
            case ("act", indices):
                return f"(UNCHANGED <<{', '.join(module.variables[index] for index in indices)}>>)"
            case ("init", indices):
                parts = (f"{module.variables[one]} = {self.simplest(self.variables[one], module)}" for one in indices)
                return "(" + " /\\ ".join(parts) + ")"
            case "msg":
                return f"[tag |-> {self.keys[0]}, val |-> 0]"
            case "key" | "str":
                return self.keys[0]
            case "node":
                return "(CHOOSE z0 \\in Node : TRUE)"
        texts = {"idx": "0", "int": "0", "bool": "TRUE", "set": "{}", "lazy": "{}", "seq": "<<>>", "bag": "EmptyBag"}
        return texts.get(kind_of(type_), "")

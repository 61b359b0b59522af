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
"""For each spec, the weight of each production is multiplied by one of these factors, picked at random.

That makes each spec use a few constructs heavily.
"""
FIELDS = ("a", "b", "class", "value", "i_4", "self", "size", "id")


@dataclass(frozen=True, slots=True)
class Production:
    """A grammar rule of the generator: one way to write an expression of certain types.

    The function `rule` returns None where it does not apply. A leaf production may be used even at the depth limit.
    """

    rule: Rule
    kinds: tuple[str, ...]
    weight: float
    is_leaf: bool

    @property
    def name(self) -> str:
        return self.rule.__name__


class Grammar(list[Production]):
    """The list of productions (grammar rules) that one Python file of the generator defines."""

    def rule(self, *kinds: str, weight: float = 1.0, is_leaf: bool = False) -> Callable[[Rule], Rule]:
        """Register the decorated function as a production for the given kinds of type, such as "set" or "bool"."""

        def register(rule: Rule) -> Rule:
            self.append(Production(rule, kinds, weight, is_leaf))
            return rule

        return register


class Generator:
    """The state shared by all productions while one spec is generated: random source, names, modules and types."""

    def __init__(self, random: Random, productions: Sequence[Production], *, is_plain: bool) -> None:
        self.random = random
        self.is_plain = is_plain
        """If True, the generated spec needs no `.cfg` file and computes no strings, so trace validation can use it."""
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
        """A type that this spec uses often, so that its expressions often have the same type and can be combined."""
        self.is_opaque = False
        """True while generating the body of an operator that TLC does not expand when it classifies a property.

        TLC normally checks a property `[]P` as an invariant. If `[]P` is the body of such an operator, TLC checks it as
        a general temporal formula instead.
        """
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
        """If `condition` is true, set `is_opaque` inside the `with` block.

        The flag says that the block generates an operator body which TLC does not expand when it classifies a property.
        """
        before, self.is_opaque = self.is_opaque, self.is_opaque or condition
        yield
        self.is_opaque = before

    def formula(self, want: Type, scope: Scope, depth: int, fuel: int) -> str:
        """Draw the body of a top-level definition.

        `fuel` limits its size: it is the number of times that non-leaf grammar rules may be applied.
        """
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
        """Wrap the subexpression `text` in invisible markers.

        When a failing spec is shrunk, the markers let the shrinker replace `text` with a trivial expression of its
        type.
        """
        return mark(text, self.simplest(type_, scope.module))

    # --- symbols -----------------------------------------------------------------------------------------------------

    def choose(self, symbols: Sequence[Symbol], scope: Scope) -> Symbol | None:
        """Choose one of the symbols at random. Local symbols are preferred, especially those that are still unused."""
        if not symbols:
            return None
        weights = [(2 if one in self._used else 10) if one in scope.locals else 1 for one in symbols]
        (chosen,) = self.random.choices(symbols, weights)
        self._used.add(chosen)
        return chosen

    def unused(self, scope: Scope) -> list[Symbol]:
        """List the local symbols that may be used in `scope` and that no expression uses yet."""
        return [one for one in scope.locals if one not in self._used and one.reads <= scope.reads]

    def local(self, type_: Type, scope: Scope, reads: Reads = CONSTANT, parameters: tuple[Symbol, ...] = ()) -> Symbol:
        """Make a local symbol whose name differs from all names in `scope`."""
        taken = {one.name for one in (*scope.locals, *parameters)}
        return Symbol(self.names.local(taken), type_, reads, parameters)

    def permission(self) -> str:
        """Return a new, unique token that stands for the fact that a guard, such as `s # <<>>`, holds.

        Only scopes under the guard hold the token. An expression that needs the guard, such as `Head(s)`, is generated
        only in those scopes. Primed expressions and constant contexts under the guard do not inherit the token.
        """
        self._guards += 1
        return f"guard{self._guards}"

    @property
    def indices(self) -> tuple[int, ...]:
        """The numbers 0, 1, … that identify the state variables of the generated spec."""
        return tuple(range(len(self.variables)))

    @property
    def state(self) -> Reads:
        """The things that a state predicate may use: every unprimed variable, and ENABLED."""
        return frozenset([*map(str, self.indices), ENABLED])

    def stepping(self, scope: Scope) -> Scope:
        """Return a copy of `scope` in which expressions may also read every primed variable."""
        return scope.allowing(*(f"{index}'" for index in self.indices))

    def add(self, statement: str, name: str, body: str) -> None:
        """Define `name` in the root module, and list it in the configuration under `statement`, if there is one."""
        self.root.lines.append(f"{name} == {body}")
        if statement:
            self.config.append(f"{statement} {name}")

    def declare_nodes(self) -> None:
        """Declare the set of model values, if the spec has any."""
        if self.nodes:
            self.root.lines.append("CONSTANT Node")
            self.config.append(f"CONSTANT Node = {{{', '.join(self.random.sample(self.nodes, len(self.nodes)))}}}")

    def declare_variables(self, module: Module) -> None:
        """Add a VARIABLES line to the module, and a symbol for each variable and for its primed form."""
        module.lines.append(f"VARIABLES {', '.join(module.variables)}")
        for index, (name, type_) in enumerate(zip(module.variables, self.variables, strict=True)):
            module.symbols += [Symbol(name + prime, type_, frozenset([f"{index}{prime}"])) for prime in ("", "'")]

    # --- types -------------------------------------------------------------------------------------------------------

    def scalar(self) -> Type:
        """Draw a scalar type, whose set of values can serve as the domain of a function."""
        return self.pick(*self.scalars)

    def value_type(self, most: int = 30, depth: int = 2) -> Type:
        """Draw a finite type. Its estimated number of values is at most `most`."""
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
        """Write a TLA+ expression for a finite set of values of the type `type_`.

        For integers, strings, sequences and bags, the set is a small sample. For other types, it holds every value.
        """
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
        """Write the simplest expression of the type. For a temporal formula, return the empty string."""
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

"""Whole specs: variables, Init and Next, and the formulas that the configuration names."""

from __future__ import annotations

from dataclasses import dataclass, field
from hashlib import blake2b
from pathlib import Path
from random import Random

from . import actions, definitions, folds, guarded_loops, instances, mixed, processes, rare, temporal, values
from .core import Generator
from .kinds import contains, kind_of, size_of
from .malformed import mutate
from .marks import unmarked
from .phrases import AND, OR, binders, call, comparison, part_of, updated, variable
from .scopes import Module, Scope, Symbol

PRODUCTIONS = tuple(one for file in (values, definitions, instances, actions, temporal, rare) for one in file.GRAMMAR)
STANDARD_MODULES = "Integers, Sequences, FiniteSets, Bags, TLC"
FOCUSES = {
    "counts": 21,
    "invariant": 15,
    "action": 13,
    "liveness": 25,
    "trace": 8,
    "malformed": 14,
    "long": 4,
    "guards": 0,
    "folds": 0,
    "mixed": 0,
}
"""The aspects that a generated spec can concentrate on testing, each with its percentage of all specs.

One with 0 must be asked for.
"""
MOST_STATES = 400
"""Upper bound on the number of states of a spec, estimated as the product of the sizes of the variables' types."""


@dataclass(frozen=True, slots=True)
class Spec:
    """The files of a generated model, whose root module is Main.

    `marked` holds their text with the invisible subexpression markers that shrinking needs.
    """

    marked: dict[str, str]
    focus: str
    universes: dict[str, str] = field(default_factory=dict)
    """For each variable, a finite set of values of its type."""
    model_values: tuple[str, ...] = ()

    @property
    def files(self) -> dict[str, str]:
        """The text of each file, by name."""
        return {name: unmarked(text) for name, text in self.marked.items()}

    @property
    def digest(self) -> str:
        """A short hash of the files."""
        return blake2b(repr(sorted(self.files.items())).encode(), digest_size=8).hexdigest()

    def write(self, folder: Path) -> Path:
        """Write the files into the folder, and return the root module."""
        folder.mkdir(parents=True, exist_ok=True)
        for name, text in self.files.items():
            (folder / name).write_text(text, encoding="utf-8")
        return folder / "Main.tla"


def generate(seed: int, focus: str | None = None, *, is_plain: bool = False) -> Spec:
    """Generate the spec for a seed. `focus`, one of FOCUSES, overrides the aspect that the seed would choose to test.

    With `is_plain`, the spec has no constants in its configuration and computes no strings.
    """
    random = Random(seed)
    (drawn,) = random.choices(list(FOCUSES), list(FOCUSES.values()))
    focus = focus or drawn
    if focus == "guards":
        return Spec(guarded_loops.files(random), focus)
    if focus == "folds":
        return Spec(folds.files(random), focus)
    if focus == "mixed":
        return Spec(mixed.files(random), focus)
    g = Generator(random, PRODUCTIONS, is_plain=is_plain or focus == "trace")
    if focus == "long":
        processes.write_system(g)
        return Spec(_files(g), focus)
    # `is_total` forbids expressions whose evaluation may fail. It is always set for specs that test liveness. TLC and
    # Comitia evaluate fairness conditions on different sets of steps, so only one of them might hit such a failure.
    g.is_total = focus not in ("counts", "invariant") or g.chance(0.85)
    _declare(g, MOST_STATES // 4 if focus == "liveness" else MOST_STATES)
    _behaviours(g, focus)
    _checks(g, focus)
    if focus != "trace":
        _restrictions(g, focus)
    files = _files(g)
    if focus == "malformed":
        return Spec(mutate(files, g.root.variables[0], random), focus)
    universes = dict(zip(g.root.variables, map(unmarked, map(g.universe, g.variables)), strict=True))
    return Spec(files, focus, universes, tuple(g.nodes))


def _declare(g: Generator, most: int) -> None:
    g.declare_nodes()
    for remaining in reversed(range(g.pick(1, 2, 2, 2, 3))):
        share = min(most // 3**remaining, 70)
        alike = [type_ for type_ in g.variables if size_of(type_) <= share]
        g.variables.append(g.pick(*alike) if alike and g.chance(0.25) else g.value_type(share))
        most //= size_of(g.variables[-1])
    if not any(contains(type_, "idx") for type_ in g.variables) and len(g.variables) < 3:
        g.variables.append("idx")
    if g.nodes and "node" not in str(g.variables):
        g.variables[0] = g.pick("node", ("set", "node"), ("fun", "node", "bool"))
    g.scalars += [
        scalar for scalar in ("idx", "bool", "key", "node") for one in g.variables if contains(one, scalar)
    ] * 2
    g.random.shuffle(g.variables)
    g.root.variables += [g.names.declared() for _ in g.variables]
    g.declare_variables(g.root)


def _behaviours(g: Generator, focus: str) -> None:
    state, action = Scope(g.root, g.state), ("act", g.indices)
    is_rich = focus in ("counts", "trace")
    init = g.formula(("init", g.indices), Scope(g.root), g.pick(0, 0, 1, 2), 3)
    disjuncts: list[str] = []
    for _ in range(g.pick(1, 1, 2)):
        g.fuel = g.pick(2, 4, 6) if is_rich else g.pick(0, 2, 4)
        symbol = definitions.define(g, action, state, g.pick(1, 2, 3))
        if symbol.parameters and g.chance(0.7):
            bounds, inside = binders(g, "fair", state, 0)
            disjuncts.append(g.marked(f"(\\E {bounds} : {call(g, symbol, inside, 0)})", action, state))
        else:
            disjuncts.append(g.marked(call(g, symbol, state, 0), action, state))
    disjuncts += [_simple_action(g, index) for index in g.indices if g.chance(0.65)]
    disjuncts += [_probe(g) for _ in range({"counts": 2, "trace": 1}.get(focus, g.chance(0.25)))]
    if focus == "counts" and g.chance(0.15):
        disjuncts.append(_register_probe(g))
    if focus in ("counts", "invariant") and g.chance(0.06):
        first, second = (_simple_action(g, g.pick(*g.indices)) for _ in range(2))
        disjuncts.append(g.marked(f"({first} \\cdot {second})", action, state))
    g.random.shuffle(disjuncts)
    uses_specification = focus == "liveness" or g.chance(0.3)
    g.add("" if uses_specification else "INIT", "Init", init)
    g.add("" if uses_specification else "NEXT", "Next", OR.join(disjuncts))
    if uses_specification:
        g.add("", "vars", f"<<{', '.join(g.root.variables)}>>")
        changed = g.pick(*["vars"] * 6, f"<<{', '.join(g.root.variables)}>>", "(LET z1 == 0 IN vars)", "<<vars, 0>>")
        parts = ["Init", f"[][Next]_{changed}"]
        if g.chance(0.1):
            parts.insert(1, temporal.likely(g, state.reading(g.state - {"enabled"}), 0))
        if focus == "liveness" and g.chance(0.6):
            parts.append(g.pick("WF_vars(Next)", "WF_vars(Next)", "SF_vars(Next)"))
        if focus == "liveness" and g.chance(0.65):
            parts.append(g.formula("fair", state, g.pick(0, 1, 2, 3), 4))
        g.add("SPECIFICATION", "Spec", AND.join(parts))
    if focus == "trace" or g.chance(0.9):
        g.config.append("CHECK_DEADLOCK FALSE")


def _simple_action(g: Generator, index: int) -> str:
    """Define an action that changes one variable. Without these, most specs would reach only a few states."""
    state, type_, name = Scope(g.root, g.state), g.variables[index], g.root.variables[index]
    g.fuel = 0
    inner = type_[1] if kind_of(type_) in ("set", "seq", "bag", "fun") else None
    if inner is not None and size_of(inner) <= 9:
        bound = g.local(inner, state)
        change = (
            f"\\E {bound.name} \\in {g.universe(inner)} : {name}' = {updated(g, name, type_, state.binding(bound), 0)}"
        )
    elif g.chance(0.3):
        change = f"{name}' \\in {g.universe(type_)}"
    else:
        change = f"{name}' = {updated(g, name, type_, state, 0)}"
    others = tuple(other for other in g.indices if other != index)
    parts = [f"({change})", *([g.simplest(("act", others), g.root)] if others else [])]
    symbol = Symbol(g.names.defined(), ("act", g.indices), g.state)
    g.add("", symbol.name, AND.join(parts))
    g.root.symbols.append(symbol)
    return g.marked(symbol.name, symbol.type, state)


def _probe(g: Generator) -> str:
    """Write an action that changes no variable, and is guarded by a deeply nested expression.

    The expression's value decides how many successors the action generates. So if a checker evaluates it wrongly, the
    count of generated states differs.
    """
    state, action = Scope(g.root, g.state), ("act", g.indices)
    inner = g.pick(g.favourite, g.favourite, g.value_type(9))
    type_ = g.pick("bool", "bool", "idx", inner, ("set", inner), ("set", inner), ("fun", "idx", ("set", inner)))
    text = g.formula(type_, state, g.pick(0, 2, 3) if kind_of(type_) == "set" else g.pick(2, 3), 4)
    if type_ == "idx":
        test = f"\\E {g.names.declared()} \\in 0..{text} : TRUE"
    elif kind_of(type_) == "set" and g.chance(0.7):
        element = g.local(type_[1], state)
        tests, _ = values.element_tests(g, state.binding(element))
        test = f"\\E {element.name} \\in {text} : {AND.join(tests)}"
    else:
        test = text if type_ == "bool" else comparison(g, text, type_, state, 0)
    return g.marked(f"({test}{AND}{g.simplest(action, g.root)})", action, state)


def _register_probe(g: Generator) -> str:
    """Write a stuttering action that is enabled depending on a value stored with TLCSet and read back with TLCGet."""
    state, action = Scope(g.root, g.state), ("act", g.indices)
    type_, g.fuel = g.value_type(), 2
    test = f"{g.expr(type_, state, 1)} \\in TLCGet(1)"
    stored = values.bounds_of(g, type_, state, 0.2) if kind_of(type_) != "bag" else g.universe(type_)
    return g.marked(f"(TLCSet(1, {stored}){AND}{test}{AND}{g.simplest(action, g.root)})", action, state)


def _checks(g: Generator, focus: str) -> None:
    state = Scope(g.root, g.state)
    if focus in ("invariant", "malformed"):
        g.fuel = 8
        g.add("INVARIANT", "Inv", temporal.likely(g, state, g.pick(2, 3), temporal.STRICTNESS))
    if focus == "invariant" and g.chance(0.08):
        g.add("INVARIANT", "Again", f"{temporal.likely(g, state, 0)}{AND}Inv")
    if focus != "trace" and g.chance(0.12):
        g.fuel = 2
        names = zip(g.root.variables, g.variables, strict=True)
        parts = [f"{name} \\in {values.bounds_of(g, type_, state, 0.03)}" for name, type_ in names if type_[0] != "bag"]
        g.add("INVARIANT", "TypeOK", AND.join(parts) or temporal.likely(g, state, 0))
    if focus == "action":
        g.add("PROPERTY", "Prop", g.formula("prop", state, g.pick(1, 2, 3), 6))
    if focus == "liveness":
        g.add("PROPERTY", "Prop", g.formula("live", state, g.pick(0, 1, 2, 3, 3, 4), 6))
    if focus == "counts" and g.chance(0.1):
        g.root.lines.append(f"ASSUME {g.formula('bool', Scope(g.root), 3, 5)}{OR}{g.expr('bool', Scope(g.root), 0)}")


def _restrictions(g: Generator, focus: str) -> None:
    state = Scope(g.root, g.state)
    g.fuel = 3
    if g.chance(0.12):
        g.add("CONSTRAINT", "Bound", temporal.likely(g, state, 2))
    if g.chance(0.08):
        g.add("ACTION_CONSTRAINT", "Allowed", temporal.step_test(g, state, 2))
    if focus == "liveness":  # liveness checking is unsound under SYMMETRY and VIEW
        return
    if focus == "counts" and g.chance(0.08):
        g.add("CONSTRAINT", "Shallow", f'TLCGet("level") < {g.pick(2, 3, 4)}{OR}{g.expr("bool", state, 0)}')
    is_symmetric = bool(g.nodes) and g.chance(0.5)
    if is_symmetric:
        g.add("SYMMETRY", "Symmetry", "Permutations(Node)")
    if g.chance(0.5 if is_symmetric else 0.12):
        plain = state.reading(g.state - {"enabled"})
        parts = [part_of(g, *variable(g, plain), plain, 0)[0], *(name for name in g.root.variables if g.chance(0.6))]
        parts += [g.expr(g.value_type(), plain, 2)] * g.chance(0.4)
        g.add("VIEW", "View", f"<<{', '.join(g.random.sample(parts, len(parts)))}>>")


def _files(g: Generator) -> dict[str, str]:
    """Return the text of each file. Sometimes the first lines of the root module move into a module that it EXTENDS."""
    files = {f"{one.name}.tla": one.text(STANDARD_MODULES) + "\n" for one in g.modules if not one.is_inner}
    extends = STANDARD_MODULES
    if g.chance(0.12) and not any(isinstance(line, Module) for line in g.root.lines):
        count = g.random.randint(1, len(g.root.lines) - 2)
        files["Base.tla"] = Module("Base", [], g.root.lines[:count]).text(extends) + "\n"
        del g.root.lines[:count]
        extends = g.pick("Base", "Base, Naturals", "Base, Side")
        if extends.endswith("Side"):
            files["Side.tla"] = Module("Side", []).text("Base") + "\n"
    return {"Main.tla": g.root.text(extends) + "\n", "Main.cfg": "\n".join(g.config) + "\n", **files}

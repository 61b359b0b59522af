"""Productions that put an expression of any type into a new module, and use it through an INSTANCE of that module."""

from __future__ import annotations

from .core import Generator, Grammar
from .definitions import define
from .kinds import ALL, ASSIGNING, TEMPORAL, Type, kind_of
from .phrases import argument, call, part_of, updated, variable
from .scopes import CONSTANT, ENABLED, Module, Scope, Symbol

GRAMMAR = Grammar()
MOST_MODULES = 3
MOST_NESTING = 2


def _new_module(g: Generator, scope: Scope, *, is_inner: bool, is_mapped: bool) -> tuple[Module, list[str]]:
    """Make a module to be instantiated, with one variable for each of the spec's variables, and some constants.

    Return the module and the substitutions for the WITH clause of its INSTANCE.
    """
    parent = scope.module
    keeps_names = not is_inner and g.chance(0.4)
    names = list(parent.variables) if keeps_names else [g.names.declared() for _ in g.variables]
    module = Module(f"M{len(g.modules) + 1}", names, nesting=parent.nesting + 1, is_inner=is_inner, is_mapped=is_mapped)
    g.modules.append(module)
    if g.nodes and not is_inner:
        module.lines.append("CONSTANT Node")
    g.declare_variables(module)
    substitutions: list[str] = []
    for index, (new, old) in enumerate(zip(names, parent.variables, strict=True)):
        alike = [name for name, type_ in zip(parent.variables, g.variables, strict=True) if type_ == g.variables[index]]
        if is_mapped and len(alike) > 1 and g.chance(0.6):
            old = alike[0]
        elif is_mapped and g.chance(0.7):
            old = updated(g, old, g.variables[index], scope.reading(frozenset([str(index)])), 0)
        if new != old:
            substitutions.append(f"{new} <- {old}")
    for _ in range(g.pick(0, 1, 1, 2)):
        given = (Symbol("_", "idx"),) if g.chance(0.2) else ()
        constant = Symbol(g.names.declared(), g.pick("idx", g.scalar(), g.value_type(9)), CONSTANT, given)
        substitutions.append(f"{constant.name} <- {argument(g, constant, scope, 0)}")
        module.lines.append(f"CONSTANT {constant.declaration}")
        module.symbols.append(constant)
    if g.chance(0.5):
        reads = g.state - {ENABLED}
        text, type_ = part_of(g, *variable(g, scope), scope.reading(reads), 0)
        if g.chance(0.3):
            text, type_ = f"<<{g.expr('idx', scope.reading(reads), 1)}, {text}>>", ("tup", ("idx", type_))
        mapped = Symbol(g.names.declared(), type_, reads)
        substitutions.append(f"{mapped.name} <- {text}")
        module.lines.append(f"VARIABLE {mapped.name}")
        module.symbols += [mapped] * 3
    return module, substitutions


def _use(g: Generator, instance: Symbol, module: Module, want: Type, scope: Scope, depth: int) -> str:
    """Define an operator in the instantiated module, and call it."""
    g.fuel = max(g.fuel, 3 if module.is_mapped else 1)
    with g.opaque(bool(instance.parameters) and scope.module is not g.root):
        symbol = define(g, want, Scope(module, scope.reads), depth + 1, is_higher_order=g.chance(0.1))
    prefix = f"{call(g, instance, scope, 0)}!" if instance.name else ""
    return prefix + call(g, symbol, scope, 0)


@GRAMMAR.rule("bool", "test", *TEMPORAL, weight=2)
@GRAMMAR.rule("fair", weight=2)
@GRAMMAR.rule(*ALL, weight=0.8)
def new_instance(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    parent = scope.module
    if len(g.modules) >= MOST_MODULES or parent.nesting >= MOST_NESTING:
        return None
    form = g.pick("named", "parameters", "parameters", "unnamed", "let")
    outer = scope if form == "let" else Scope(parent)
    given = (g.local(g.pick("idx", g.scalar()), outer),) if form == "parameters" else ()
    # SANY cannot instantiate a nested module from inside a LET.
    is_inner = form != "let" and g.chance(0.3)
    is_mapped = kind_of(want) not in ASSIGNING and g.chance(0.75 if g.state <= scope.reads else 0.3)
    module, substitutions = _new_module(g, outer.binding(*given), is_inner=is_inner, is_mapped=is_mapped)
    instance = Symbol("" if form == "unnamed" else g.names.declared(("I", "J")), "instance", CONSTANT, given)
    text = f"INSTANCE {module.name}" + (f" WITH {', '.join(substitutions)}" if substitutions else "")
    text = f"{instance.head} == {text}" if instance.name else text
    if module.is_inner:
        parent.lines.append(module)
    if form == "let":
        return f"(LET {text} IN {_use(g, instance, module, want, scope, depth)})"
    parent.lines.append(f"LOCAL {text}" if parent is not g.root and g.chance(0.2) else text)
    parent.instances.append((instance, module))
    return _use(g, instance, module, want, scope, depth)


@GRAMMAR.rule(*ALL, weight=2)
def known_instance(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    known = [one for one in scope.module.instances if not (one[1].is_mapped and kind_of(want) in ASSIGNING)]
    return _use(g, *g.pick(*known), want, scope, depth) if known else None


@GRAMMAR.rule("idx", "bool", "set", weight=0.4)
def replaced_in_module(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    """Write a use of a definition in an instantiated module, and override that definition in the `.cfg` file."""
    module = scope.module
    if g.is_plain or module is g.root or module.is_inner:
        return None
    name, target = g.names.defined(), g.names.defined()
    module.lines.append(f"{name} == {g.simplest(want, module)}")
    # Generate the body of the overriding definition in an empty copy of the root module, where it can call nothing.
    # Otherwise the body might call the very definition that it overrides.
    empty = Module(g.root.name, g.root.variables, nesting=MOST_NESTING)
    g.root.lines.append(f"{target} == {g.expr(want, Scope(empty), 0)}")
    g.config.append(f"CONSTANT {name} <- [{module.name}] {target}")
    return name

r"""Long specs in the shape of published ones: many actions `Step(p)`, each with a LET, and fairness for each process.

The other specs are short, and have at most a few hundred states. These are large enough for the decisions that depend
on size: a default check hands most of them over to the compiled engine, and their memo tables get many hits.

The definitions of a LET read the action's parameters, and build on each other. So the value of a name differs between
processes in one state, although the expressions that use the name do not mention the process.
"""

from __future__ import annotations

import re
from dataclasses import replace

from . import actions, temporal, values
from .core import Generator
from .kinds import Type, size_of
from .marks import unmarked
from .phrases import AND, OR, call, comparison, part_of, updated, using
from .scopes import ENABLED, Scope, Symbol

STATE_BOUNDS = (500, 3_000, 3_000, 6_000)
"""The upper bounds on the number of states, one of which is drawn."""
MOST_VALUES = 250
"""The upper bound on the size of one variable's type. Some productions enumerate such a type."""
TOKEN_COUNTS = (3_500, 3_500, 6_000)
"""The lengths of all actions together, one of which is drawn. About two tokens make a node of the IR."""
TOKEN = re.compile(r"\w+|[^\w\s]+")


def write_system(g: Generator) -> None:
    """Fill the root module and the configuration."""
    process = g.pick("idx", "idx", "node" if g.nodes else "key")
    _declare(g, process)
    g.add("", "vars", f"<<{', '.join(g.root.variables)}>>")
    g.add("", "Init", g.formula(("init", g.indices), Scope(g.root), 0, 0))

    steps: list[Symbol] = []
    tokens = g.pick(*TOKEN_COUNTS)
    while len(TOKEN.findall(unmarked(g.root.text("")))) < tokens:
        steps.append(_step(g, process, len(steps)))

    own = g.local(process, Scope(g.root))
    bound = f"{own.name} \\in {g.universe(process)}"
    calls = [_call_for(g, step, own) for step in steps]
    g.add("", "Next", _next(g, own, bound, calls))
    g.add("SPECIFICATION", "Spec", AND.join(["Init", "[][Next]_vars", _fairness(g, bound, calls)]))
    _check(g, own, bound)
    g.config.append("CHECK_DEADLOCK FALSE")


def _declare(g: Generator, process: Type) -> None:
    """Declare variables with an entry for each process, and shared ones, until no more states are allowed."""
    most = g.pick(*STATE_BOUNDS)
    while most >= 3:
        share = min(most, MOST_VALUES)
        type_ = ("fun", process, g.value_type(9))
        if g.variables and (g.chance(0.3) or share < size_of(("fun", process, "idx"))):
            type_ = g.value_type(min(share, 30))
        if size_of(type_) <= share and "str" not in str(type_):  # `size_of` underestimates the computed strings
            g.variables.append(type_)
            most //= size_of(type_)
    g.scalars += [process] * 4
    g.declare_nodes()
    g.root.variables += [g.names.declared() for _ in g.variables]
    g.declare_variables(g.root)


def _step(g: Generator, process: Type, number: int) -> Symbol:
    """Define an action whose first parameter is the process that takes the step."""
    scope = Scope(g.root, g.state if g.chance(0.1) else g.state - {ENABLED})
    for type_ in (process, *[g.pick(process, g.scalar())] * g.chance(0.3)):
        scope = scope.binding(g.local(type_, scope))
    step = Symbol(g.names.defined(), ("act", g.indices), scope.reads, scope.locals)

    # The actions take turns, so that each variable is changed by some.
    changed = list(dict.fromkeys([number % len(g.variables), *[g.pick(*g.indices)] * g.chance(0.5)]))
    body = _let(g, scope, changed)
    if g.chance(0.25):
        body = f"{_guard(g, scope)}{AND}{body}"
    g.add("", step.head, g.marked(f"({body})", step.type, scope))
    return step


def _let(g: Generator, scope: Scope, changed: list[int]) -> str:
    """Write a LET around the conjuncts of an action, or around another such LET."""
    texts: list[str] = []
    for _ in range(g.pick(1, 2, 2, 3)):
        symbol, body = _definition(g, scope, g.pick(*changed, g.pick(*g.indices)))
        texts.append(f"{symbol.head} == {g.marked(body, symbol.type, scope)}")
        scope = scope.binding(symbol)
    body = _let(g, scope, changed) if g.chance(0.15) else _conjuncts(g, scope, changed)
    return f"(LET {' '.join(texts)} IN {body})"


def _definition(g: Generator, scope: Scope, index: int) -> tuple[Symbol, str]:
    """Draw a LET definition and its body. The body reads variable `index`, a parameter or an earlier definition."""
    given = (g.local(g.scalar(), scope),) if g.chance(0.15) else ()
    name = g.local("bool", scope, scope.reads, given)
    # TLA+ forbids binding the name again inside its own body.
    inside = scope.binding(replace(name, reads=frozenset(["never"])), *given)
    g.fuel = g.pick(0, 2, 4)

    has_definition = bool(scope.locals[-1].reads)  # the parameters are constant
    if has_definition and g.chance(0.6):
        text, type_ = _local_value(g, inside)
    else:
        text, type_ = _entry(g, index, scope)
    if g.chance(0.3):
        text, type_ = part_of(g, text, type_, inside, 0)

    form = g.pick("same", "same", "updated", "updated", "collected", "selected")
    if form == "updated":
        text = updated(g, text, type_, inside, 1)
    elif form == "collected":
        text, type_ = _collected(g, text, type_, inside)
    elif form == "selected":
        test, type_ = comparison(g, text, type_, inside, 0), g.pick(_entry(g, index, scope)[1], g.value_type(9))
        text = f"(IF {test} THEN {using(g, given, type_, inside, 2)} ELSE {g.expr(type_, inside, 1)})"
    return replace(name, type=type_), text


def _entry(g: Generator, index: int, scope: Scope) -> tuple[str, Type]:
    """Write the acting process's entry of a variable, or the variable if it is shared. Also return its type."""
    name, type_, own = g.root.variables[index], g.variables[index], scope.locals[0]
    return (f"{name}[{own.name}]", type_[2]) if type_[:2] == ("fun", own.type) else (name, type_)


def _local_value(g: Generator, scope: Scope) -> tuple[str, Type]:
    """Write a use of a LET definition, or else of a parameter. Also return its type."""
    visible = [symbol for symbol in scope.locals if symbol.reads <= scope.reads]
    symbol = g.choose([symbol for symbol in visible if symbol.reads] or visible, scope)
    assert symbol is not None
    return call(g, symbol, scope, -1), symbol.type


def _collected(g: Generator, text: str, type_: Type, scope: Scope) -> tuple[str, Type]:
    """Put a value into a record, a tuple or a set. The compiled engine memoises such constructors."""
    other = g.scalar()
    form = g.pick("rec", "tup", *["set"] * (size_of(type_) <= 9))
    if form == "rec":
        return f"[a |-> {text}, b |-> {g.expr(other, scope, 0)}]", ("rec", (("a", type_), ("b", other)))
    if form == "tup":
        return f"<<{g.expr(other, scope, 0)}, {text}>>", ("tup", (other, type_))
    return f"{{{text}, {g.expr(type_, scope, 0)}}}", ("set", type_)


def _guard(g: Generator, scope: Scope) -> str:
    """Write a test of a local name. If its value is wrong, the number of generated states differs."""
    g.fuel = g.pick(0, 2)
    text, type_ = _local_value(g, scope)
    if g.chance(0.4):
        text = updated(g, text, type_, scope, 0)
    test = comparison(g, text, type_, scope, 0)
    if g.chance(0.4):
        test = f"({test}{OR}{g.expr('bool', scope, 2)})"
    return g.marked(test, "bool", scope)


def _conjuncts(g: Generator, scope: Scope, changed: list[int]) -> str:
    """Write the guards of an action, its assignments to the `changed` variables, and UNCHANGED for the others."""
    parts = [_guard(g, scope) for _ in range(g.pick(0, 1, 1, 2))]
    parts += [g.marked(_change(g, index, scope), ("act", (index,)), scope) for index in changed]
    others = tuple(index for index in g.indices if index not in changed)
    if others:
        parts.append(g.simplest(("act", others), g.root))
    return f"({AND.join(parts)})"


def _change(g: Generator, index: int, scope: Scope) -> str:
    """Write an assignment. Usually it changes the process's own entry, to a value that depends on a LET definition."""
    g.fuel = g.pick(0, 2, 3)
    if g.chance(0.15):
        return g.expr(("act", (index,)), scope, 2) if g.chance(0.5) else actions.assignment(g, "act", index, scope, 1)
    name = g.root.variables[index]
    entry, type_ = _entry(g, index, scope)
    alike = g.choose([symbol for symbol in scope.locals if symbol.type == type_], scope) if g.chance(0.7) else None
    value = updated(g, call(g, alike, scope, -1) if alike else entry, type_, scope, 1)
    if alike is None or g.chance(0.2):
        value = f"(IF {_guard(g, scope)} THEN {value} ELSE {g.expr(type_, scope, 1)})"
    if entry != name:
        value = f"[{name} EXCEPT !{entry.removeprefix(name)} = {value}]"
    return f"({name}' = {value})"


def _call_for(g: Generator, step: Symbol, own: Symbol) -> str:
    r"""Write a call of an action for the process `own`. An `\E` supplies the second argument."""
    if len(step.parameters) == 1:
        return step.applied([own.name])
    other = g.local(step.parameters[1].type, Scope(g.root, locals=(own,)))
    return f"(\\E {other.name} \\in {g.universe(other.type)} : {step.applied([own.name, other.name])})"


def _next(g: Generator, own: Symbol, bound: str, calls: list[str]) -> str:
    """Write the next-state relation: with a quantifier for each action, or with one for all."""
    action, scope = ("act", g.indices), Scope(g.root, g.state)
    if g.chance(0.3):
        return OR.join(g.marked(f"(\\E {bound} : {text})", action, scope) for text in calls)
    body = OR.join(g.marked(text, action, scope) for text in calls)
    if g.chance(0.5):
        name = f"{g.names.defined()}({own.name})"
        g.add("", name, body)
        body = name
    return f"\\E {bound} : {body}"


def _fairness(g: Generator, bound: str, calls: list[str]) -> str:
    """Write fairness for each process: of single actions, and of their disjunctions."""
    fair = g.random.sample(calls, g.random.randint(len(calls) // 2, len(calls)))
    count = g.pick(1, 2, 3, 4)
    groups = [OR.join(fair[start::count]) for start in range(min(count, len(fair)))]
    conditions = [f"{g.pick('WF', 'WF', 'SF')}_vars({group})" for group in groups]
    if g.chance(0.5):
        conditions = [AND.join(conditions)]
    text = AND.join(f"(\\A {bound} : {condition})" for condition in conditions)
    if g.chance(0.5):
        return text
    g.add("", "Fairness", text)
    return "Fairness"


def _check(g: Generator, own: Symbol, bound: str) -> None:
    """Add what is to be checked. Most of it holds, since only a complete search has counts that can be compared."""
    state = Scope(g.root, g.state - {ENABLED})
    g.fuel = 4
    kind = g.pick("nothing", "types", "types", "invariant", "liveness")
    if kind == "types":
        names = zip(g.root.variables, g.variables, strict=True)
        typed = [(name, type_) for name, type_ in names if "bag" not in str(type_)]
        parts = [f"{name} \\in {values.bounds_of(g, type_, state, 0)}" for name, type_ in typed]
        g.add("INVARIANT", "TypeOK", AND.join(parts) or temporal.likely(g, state, 0))
    elif kind == "invariant":
        g.add("INVARIANT", "Inv", OR.join(temporal.likely(g, state, 2) for _ in range(3)))
    elif kind == "liveness":
        inside = state.binding(own)
        before, after = (comparison(g, *_entry(g, index, inside), inside, 0) for index in (g.pick(*g.indices), 0))
        g.add("PROPERTY", "Prop", f"\\A {bound} : ({before} ~> {after})")

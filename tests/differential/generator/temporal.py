"""Productions for temporal properties and fairness, in the forms that TLC checks."""

from __future__ import annotations

from .actions import subscript, whole_action
from .core import Generator, Grammar
from .kinds import TEMPORAL, Type
from .phrases import AND, OR, binders, comparison, part_of, state_test, variable
from .scopes import Scope

GRAMMAR = Grammar()
rule = GRAMMAR.rule
STRICTNESS = 0.2
"""The probability that a generated invariant is a conjunction of random tests, and not a disjunction.

With this value, about half of the generated invariants are violated.
"""


def step_test(g: Generator, scope: Scope, depth: int) -> str:
    """Draw a predicate on steps."""
    inside = g.stepping(scope)
    if g.chance(0.25):
        return whole_action(g, scope, depth)
    text, type_ = part_of(g, *variable(g, scope), scope.reading(scope.reads & g.state - {"enabled"}), 0)
    first = g.pick(f"({text})' = {text}", f"({text})' # {text}", comparison(g, f"({text})'", type_, inside, 0))
    return f"({first}{OR}{g.expr('bool', inside, depth)})" if g.chance(0.5) else f"({first})"


def likely(g: Generator, scope: Scope, depth: int, strictness: float = 0.0) -> str:
    """Draw a state predicate that has a good chance of being an invariant.

    Normally the predicate is a disjunction of random tests. With probability `strictness`, it is a conjunction.
    """
    parts = [state_test(g, scope, 0), *(g.expr("bool", scope, depth) for _ in range(g.pick(1, 1, 2)))]
    return f"({(AND if g.chance(strictness) else OR).join(g.random.sample(parts, len(parts)))})"


@rule("test", weight=12, is_leaf=True)
def atom(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return state_test(g, scope, depth + 1)


@rule("ltl", "live", weight=8, is_leaf=True)
def modality(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    g.fuel = max(g.fuel, 1)
    test = g.expr("test", scope, g.pick(0, 1, 1, 2))
    if g.chance(0.25):
        return f"({state_test(g, scope, 0)} ~> {test})"
    always = "<>[]" if g.is_opaque else "[]"
    return f"({g.pick('<>', '<>', '[]<>', '[]<>', '<>[]', always, '~[]', '~<>', '~<>[]')}{test})"


@rule("ltl", "live", weight=1.5)
def nested_modality(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    inner = g.expr("ltl", scope, min(depth, 1))
    test = state_test(g, scope, 0)
    if g.chance(0.2):
        return f"({test} ~> {inner})"
    body = g.pick(inner, *(f"({test}{sign}{inner})" for sign in (AND, OR, " => ")))
    return f"({g.pick('[]', '[]', '<>', '<>', '[]<>', '<>[]')}{body})"


@rule("ltl", "live", weight=4)
def modal_tree(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write a random temporal formula from [], <>, Boolean operators and just three state predicates.

    The same predicates occur several times, which exercises the checker's simplification of temporal formulas.
    """
    atoms = [state_test(g, scope, -1) for _ in range(3)]

    def tree(size: int) -> str:
        if size == 1:
            return f"({g.pick('', '', '[]', '<>', '[]<>', '<>[]')}{g.pick('', '', '~')}{g.pick(*atoms)})"
        left = g.random.randrange(1, size)
        return f"({g.pick('', '', '', '[]', '<>')}({tree(left)}{g.pick(AND, OR)}{tree(size - left)}))"

    body = f"({tree(g.pick(1, 2))}{g.pick(AND, OR)}{g.pick('[]', '<>')}{tree(g.pick(1, 1, 2))})"
    return f"({g.pick('[]', '<>', '[]<>', '<>[]')}{body})"


@rule("ltl", "live", weight=2)
def temporal_connective(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    left = state_test(g, scope, 0) if g.chance(0.2) else g.expr(want, scope, 0)
    return f"({left}{g.pick(AND, OR, OR, ' => ')}{g.expr(want, scope, depth)})"


@rule("live", weight=2, is_leaf=True)
def recurring_step(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    step, changed = step_test(g, scope, 0), subscript(g, scope)
    return g.pick(f"([]<><<{step}>>_{changed})", f"(<>[][{step}]_{changed})")


@rule("fair", weight=8, is_leaf=True)
def fairness(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    action = whole_action(g, scope, g.pick(0, 1, 2))
    if g.chance(0.7 if g.unused(scope) else 0.1):
        action = f"{g.expr('bool', scope, 0)}{AND}{action}"
    return f"{g.pick('WF', 'WF', 'SF')}_{subscript(g, scope)}({action})"


@rule("fair", weight=1)
def conditional_fairness(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write a fairness condition such as `[]<>P` or `<>[]P`, alone or combined as in `<>[]P => WF_v(A)`."""
    condition = f"{g.pick('[]<>', '<>[]')}{state_test(g, scope, 0)}"
    if g.chance(0.3):
        return f"({condition})"
    return f"({condition}{g.pick(OR, ' => ')}{g.expr(want, scope, depth)})"


@rule("live", weight=1.5, is_leaf=True)
def fairness_as_property(g: Generator, want: Type, scope: Scope, depth: int) -> str | None:
    return fairness(g, "fair", scope, depth)


@rule(*TEMPORAL, weight=6)
def temporal_quantifier(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    bounds, inside = binders(g, want, scope, depth)
    sign = "\\E" if want in ("ltl", "live") and g.chance(0.35) else "\\A"
    return f"({sign} {bounds} : {g.expr(want, inside, depth)})"


@rule("prop", "fair", weight=1.5)
def temporal_conjunction(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    return f"({g.expr(want, scope, depth)}{AND}{g.expr(want, scope, min(depth, 1))})"


@rule("prop", weight=8, is_leaf=True)
def safety(g: Generator, want: Type, scope: Scope, depth: int) -> str:
    """Write an invariant, an action property, or the safety part of a specification."""
    if not g.is_opaque and g.chance(0.25):
        return f"([]{likely(g, scope, 1, STRICTNESS)})"
    if not g.is_opaque and g.chance(0.05):
        name = g.names.defined()
        body = likely(g, Scope(scope.module, g.state), 1)
        scope.module.lines.append(f"{name} == {body}")
        return f"([]{name})"
    always = f"[][{step_test(g, scope, g.pick(0, 1, 2))}]_{subscript(g, scope)}"
    return f"({likely(g, scope, 0)}{AND}{always})" if g.chance(0.25) else f"({always})"

"""The core IR, which all engines consume. Names are resolved, INSTANCE is expanded and syntactic sugar is removed.

Each operator of a module becomes a `Definition`. References point to objects, never to names. Only the root module has
variables and constants, because INSTANCE substitutions are already applied: with `x <- e`, the `x'` of the instanced
module is `Prime(e)`.

Nodes compare by identity, so each occurrence has its own source location and coverage count.
"""

from __future__ import annotations

from collections.abc import Set
from enum import IntEnum

from ..source import Span
from ..structs import Struct, names_of
from .operators import Operator


class Level(IntEnum):
    """The level of an expression (Specifying Systems, section 17.2)."""

    CONSTANT = 0
    STATE = 1
    ACTION = 2
    TEMPORAL = 3


# --- declarations and definitions -------------------------------------------------------------------------------------


class Variable(Struct, frozen=False):
    """A state variable. `index` is its position in a state, which follows TLC's order of declaration."""

    name: str
    index: int
    span: Span | None = None


class Constant(Struct, frozen=False):
    """A declared constant, or constant operator where arity > 0. Its value comes from the model configuration."""

    name: str
    arity: int = 0
    span: Span | None = None


class Local(Struct, frozen=False):
    """A locally bound name: a bound variable, `@`, a parameter, or a recursive function's name within its own body.

    An operator parameter has arity > 0.
    """

    name: str
    arity: int = 0
    span: Span | None = None


class Definition(Struct, frozen=False):
    """An operator definition `name(params) == body`. `name` includes instance prefixes, as in `I!Op`."""

    name: str
    params: tuple[Local, ...]
    span: Span | None
    module: str
    body: Expr = None  # type: ignore[assignment]  # filled in after the definitions it may refer to exist
    level: Level = Level.CONSTANT
    """The TLA+ level before the configuration's replacements are applied. `Problem.levels` gives it after them."""
    is_recursive: bool = False
    is_local: bool = False
    leading: int = 0
    """The number of leading parameters that belong to enclosing instances, like `p` of `I(p) == INSTANCE M`."""
    is_instanced: bool = False
    """True for the copy of a definition that an INSTANCE imports. The instanced module itself calls the original."""
    is_let_bound = False
    """True if a `Let` has this definition, which may then use the names around that LET.

    This is not a field, because a copy belongs to no LET until one is built with it.
    """

    def __repr__(self) -> str:
        return f"Definition({self.name}/{len(self.params)})"


# --- expressions -----------------------------------------------------------------------------------------------------


class Node(Struct):
    span: Span


class Literal(Node):
    """An integer, a string, TRUE or FALSE (as Python int, str, bool)."""

    value: int | str | bool


class VariableRef(Node):
    """A reference to a state variable.

    If this reference to y came from `INSTANCE M WITH x <- y`, then `stands_for` holds M's variable x. With nested
    instances it holds several variables, innermost instance last. `LocalRef` and `Call` have the same field. The module
    `enabled` needs it to rewrite ENABLED.
    """

    variable: Variable
    stands_for: tuple[Variable, ...] = ()


class LocalRef(Node):
    """A reference to a bound variable or other local name that denotes a value, not an operator."""

    local: Local
    stands_for: tuple[Variable, ...] = ()


class Call(Node):
    """A call of a definition (from a module or a LET), a declared constant or an operator parameter.

    A reference to a definition or constant without parameters is a call without arguments; `len(args)` is the arity.
    """

    target: Definition | Constant | Local
    args: tuple[Argument, ...] = ()
    stands_for: tuple[Variable, ...] = ()


class Builtin(Node):
    """A call of a built-in operator from the table in `operators`."""

    operator: Operator
    args: tuple[Argument, ...] = ()


class OperatorRef(Node):
    """An operator passed as an argument."""

    target: Definition | Constant | Local | Operator


class Lambda(Node):
    params: tuple[Local, ...]
    body: Expr


class Bound(Node):
    r"""The range of bound variables: `x, y \in S`, or `<<x, y>> \in S` if `is_tuple`."""

    locals: tuple[Local, ...]
    set: Expr
    is_tuple: bool = False


class Quantifier(Node):
    """Bounded `\\A` and `\\E`."""

    is_forall: bool
    bounds: tuple[Bound, ...]
    body: Expr


class UnboundedQuantifier(Node):
    r"""`\A x : P`, `\E x : P`, `\AA`, `\EE`, or CHOOSE without a set. These cannot be evaluated."""

    kind: str
    locals: tuple[Local, ...]
    body: Expr


class Choose(Node):
    bound: Bound
    body: Expr


class SetEnumeration(Node):
    elements: tuple[Expr, ...]


class SetFilter(Node):
    bound: Bound
    predicate: Expr


class SetMap(Node):
    element: Expr
    bounds: tuple[Bound, ...]


class FunctionConstructor(Node):
    r"""`[x \in S, y \in T |-> e]`. With several bound variables the domain is a Cartesian product.

    In a recursive definition `f[x \in S] == …f…`, `this` is the local by which the body refers to `f`.
    """

    bounds: tuple[Bound, ...]
    body: Expr
    this: Local | None = None


class Record(Node):
    fields: tuple[tuple[str, Expr], ...]


class RecordSet(Node):
    fields: tuple[tuple[str, Expr], ...]


class Tuple(Node):
    elements: tuple[Expr, ...]


class Times(Node):
    factors: tuple[Expr, ...]


class FunctionApplication(Node):
    """`f[x]`; `f[x, y]` has the argument `Tuple(x, y)`, and `r.a` is `r["a"]`."""

    function: Expr
    arg: Expr


class Update(Node):
    """One clause `![i].a = e` of an EXCEPT. `at` is the local that `@` refers to within `value`."""

    path: tuple[Expr, ...]
    at: Local
    value: Expr


class Except(Node):
    function: Expr
    updates: tuple[Update, ...]


class If(Node):
    condition: Expr
    then: Expr
    otherwise: Expr


class Case(Node):
    arms: tuple[tuple[Expr, Expr], ...]
    other: Expr | None

    @property
    def bodies(self) -> list[Expr]:
        """The right side of each arm, including that of OTHER."""
        bodies = [body for _, body in self.arms]
        return bodies if self.other is None else [*bodies, self.other]


class Let(Node):
    definitions: tuple[Definition, ...]
    body: Expr

    def __init__(self, span: Span, definitions: tuple[Definition, ...], body: Expr) -> None:
        vars(self).update(span=span, definitions=definitions, body=body)
        for definition in definitions:
            definition.is_let_bound = True


class Junction(Node):
    """N-ary `/\\` or `\\/`, left to right."""

    is_and: bool
    items: tuple[Expr, ...]


class Prime(Node):
    expr: Expr


class Unchanged(Node):
    expr: Expr


class Enabled(Node):
    """`ENABLED A`.

    In an instanced module, ENABLED quantifies over the next-state values of that module's variables, which `own` holds.
    See the module `enabled`.
    """

    action: Expr
    own: Set[Variable] = frozenset()


class ActionSubscript(Node):
    """`[A]_v` or `<<A>>_v` (is_angle)."""

    is_angle: bool
    action: Expr
    subscript: Expr


class Box(Node):
    expr: Expr


class Diamond(Node):
    expr: Expr


class LeadsTo(Node):
    left: Expr
    right: Expr


class Fairness(Node):
    """`WF_v(A)` or `SF_v(A)`.

    The condition contains an implicit ENABLED. In an instanced module, `own` holds that module's variables, whose
    next-state values the ENABLED quantifies over.
    """

    is_strong: bool
    subscript: Expr
    action: Expr
    own: Set[Variable] = frozenset()


class TemporalOperator(Node):
    r"""An operator without a node class of its own, such as `-+->` or `\cdot`. `kind` is its symbol.

    A decimal number, which cannot be evaluated, also uses this class, with no arguments.
    """

    kind: str
    args: tuple[Expr, ...]


Expr = (
    Literal
    | VariableRef
    | LocalRef
    | Call
    | Builtin
    | Quantifier
    | UnboundedQuantifier
    | Choose
    | SetEnumeration
    | SetFilter
    | SetMap
    | FunctionConstructor
    | Record
    | RecordSet
    | Tuple
    | Times
    | FunctionApplication
    | Except
    | If
    | Case
    | Let
    | Junction
    | Prime
    | Unchanged
    | Enabled
    | ActionSubscript
    | Box
    | Diamond
    | LeadsTo
    | Fairness
    | TemporalOperator
)
Argument = Expr | OperatorRef | Lambda
LEAVES = frozenset({Literal, LocalRef, VariableRef})


class Assumption(Struct, frozen=False):
    name: str | None
    expr: Expr
    span: Span
    hidden: tuple[str, ...] = ()
    """For a theorem, the names of the definitions that `HIDE DEF` hides from its proof."""


def conjoined(expr: Expr) -> list[Expr]:
    """List the operands of nested conjunctions, without looking into definitions."""
    if isinstance(expr, Junction) and expr.is_and:
        return [operand for item in expr.items for operand in conjoined(item)]
    return [expr]


def children(node: Node) -> list[Node]:
    """Return the direct children of a node in source order, including the bodies of a LET's definitions."""
    if type(node) in LEAVES:  # these cases are shortcuts for most nodes
        return []
    if type(node) is Builtin or type(node) is Call:
        return [*node.args]
    if type(node) is FunctionApplication:
        return [node.function, node.arg]
    if type(node) is Junction:
        return [*node.items]
    if type(node) is Bound:
        return [node.set]
    if type(node) is Quantifier:
        return [*node.bounds, node.body]
    if type(node) is Prime or type(node) is Unchanged:
        return [node.expr]
    if type(node) is Tuple or type(node) is SetEnumeration:
        return [*node.elements]

    nodes: list[Node] = []
    for name in names_of(node)[1:]:  # the first field is the source span, not a child
        value = getattr(node, name)
        if isinstance(value, Node):
            nodes.append(value)
        elif isinstance(value, tuple):
            _add_nodes(value, nodes)
    return nodes


def _add_nodes(values: tuple[object, ...], nodes: list[Node]) -> None:
    for value in values:
        if isinstance(value, Node):
            nodes.append(value)
        elif isinstance(value, Definition):
            nodes.append(value.body)
        elif isinstance(value, tuple):
            _add_nodes(value, nodes)

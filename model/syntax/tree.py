"""The syntax tree of a module, before name resolution. Every node has a source span.

Built-in and user-defined prefix, infix and postfix operators all become applications: `a + b` is `Apply(Name((), "+"),
(a, b))`. Symbols use the canonical spelling of `semantics.operators` (`\\leq`, `=<` and `≤` are all `\\leq`).
Parentheses leave no node, but a parenthesised product is not flattened into an enclosing `Times`.
"""

from __future__ import annotations

from ..source import Span
from ..structs import Struct


class Node(Struct):
    span: Span


LAYOUT_FIELDS = ("span", "lacks_parentheses")
"""The fields that describe how a node is written, and not what it means."""


# --- expressions -----------------------------------------------------------------------------------------------------


class Selector(Node):
    """One step of a compound name: `M`, `M(x, y)`, or a subexpression selector (`1`, `<<`, `>>`, `:`, `@`, `+`).

    In `F!(x)`, the step `(x)` has only arguments; its name is stored as `()`.
    """

    name: str
    args: tuple[Argument, ...] = ()


class Name(Node):
    """A reference: `x`, `+` (an operator as argument), `I!Op`, `I(1)!J!Op`. `path` is the part before the last `!`."""

    path: tuple[Selector, ...]
    name: str


class Apply(Node):
    operator: Name
    args: tuple[Argument, ...]
    lacks_parentheses: bool = False
    """True if only older versions of TLC end a prefix operator's operand here, as in `SUBSET S \\ T`."""


class Number(Node):
    """A number: `12`, `\\hFF`, `\\b101`, `\\o17`. A decimal such as `1.5` is stored as text."""

    value: int | str


class String(Node):
    value: str


class At(Node):
    """The `@` that refers to the old value in an EXCEPT clause."""


class Bound(Node):
    """Bound variables: `x, y \\in S` or `<<x, y>> \\in S` (`is_tuple`). `set` is None for an unbounded `x, y`."""

    names: tuple[Ident, ...]
    set: Expr | None
    is_tuple: bool = False


class Ident(Node):
    name: str


class Quantifier(Node):
    """A quantified formula. `kind` is `\\A`, `\\E`, `\\AA` or `\\EE`."""

    kind: str
    bounds: tuple[Bound, ...]
    body: Expr


class Choose(Node):
    bound: Bound
    body: Expr


class SetEnumeration(Node):
    elements: tuple[Expr, ...]


class SetFilter(Node):
    """A set filter: `{x \\in S : P}`."""

    bound: Bound
    predicate: Expr


class SetMap(Node):
    """A set map: `{e : x \\in S, y \\in T}`."""

    element: Expr
    bounds: tuple[Bound, ...]


class FunctionConstructor(Node):
    """A function constructor: `[x \\in S |-> e]`."""

    bounds: tuple[Bound, ...]
    body: Expr


class FunctionSet(Node):
    """A set of functions: `[S -> T]`."""

    domain: Expr
    range: Expr


class Record(Node):
    """A record constructor: `[a |-> 1, b |-> 2]`."""

    fields: tuple[tuple[Ident, Expr], ...]


class RecordSet(Node):
    """A set of records: `[a : S, b : T]`."""

    fields: tuple[tuple[Ident, Expr], ...]


class Tuple(Node):
    elements: tuple[Expr, ...]


class Times(Node):
    """A Cartesian product of two or more sets: `S \\X T \\X U`."""

    factors: tuple[Expr, ...]


class FunctionApplication(Node):
    """A function application: `f[x]` or `f[x, y]`."""

    function: Expr
    args: tuple[Expr, ...]


class Dot(Node):
    """A field access: `r.field`."""

    record: Expr
    field: Ident


class Update(Node):
    """An EXCEPT clause: `![i, j].a = e`. Each step of the path is an index (a tuple of expressions) or a field."""

    path: tuple[tuple[Expr, ...] | Ident, ...]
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


class Let(Node):
    units: tuple[Unit, ...]
    body: Expr


class Junction(Node):
    """An n-ary conjunction (`/\\`) or disjunction (`\\/`), bulleted or infix. Nested lists are not flattened."""

    operator: str
    items: tuple[Expr, ...]


class ActionSubscript(Node):
    """A subscripted action: `[A]_v`, or `<<A>>_v` if `is_angle`."""

    is_angle: bool
    action: Expr
    subscript: Expr


class Fairness(Node):
    """A fairness condition: `WF_v(A)` or `SF_v(A)`. `kind` is "WF" or "SF"."""

    kind: str
    subscript: Expr
    action: Expr


class Lambda(Node):
    """An anonymous operator: `LAMBDA x, y : e`."""

    params: tuple[Ident, ...]
    body: Expr


class Label(Node):
    """A labelled expression: `name(params) :: e`."""

    name: str
    params: tuple[Ident, ...]
    body: Expr


class AssumeProve(Node):
    """An `ASSUME … PROVE …` statement of a theorem. Its contents are discarded."""


Expr = (
    Name
    | Apply
    | Number
    | String
    | At
    | Quantifier
    | Choose
    | SetEnumeration
    | SetFilter
    | SetMap
    | FunctionConstructor
    | FunctionSet
    | Record
    | RecordSet
    | Tuple
    | Times
    | FunctionApplication
    | Dot
    | Except
    | If
    | Case
    | Let
    | Junction
    | ActionSubscript
    | Fairness
    | Label
    | AssumeProve
)
Argument = Expr | Lambda


# --- units -----------------------------------------------------------------------------------------------------------


class Parameter(Node):
    """A formal parameter or declared operator: `x`, `F(_, _)` (arity 2), `_ + _`."""

    name: str
    arity: int = 0


class Constants(Node):
    declarations: tuple[Parameter, ...]


class Variables(Node):
    names: tuple[Ident, ...]


class Recursive(Node):
    declarations: tuple[Parameter, ...]


class OperatorDefinition(Node):
    """An operator definition: `Op(a, F(_)) == e`, `a \\prec b == e`, `-. a == e` or `a ^+ == e`."""

    name: Ident
    params: tuple[Parameter, ...]
    body: Expr
    is_local: bool


class FunctionDefinition(Node):
    """A function definition: `f[x \\in S, y \\in T] == e`."""

    name: Ident
    bounds: tuple[Bound, ...]
    body: Expr
    is_local: bool


class Substitution(Node):
    """One `name <- e` in the WITH clause of an INSTANCE."""

    name: Ident
    value: Argument


class Instance(Node):
    """`INSTANCE M WITH …` (name is None), or `I(params) == INSTANCE M WITH …`."""

    name: Ident | None
    params: tuple[Parameter, ...]
    module: Ident
    substitutions: tuple[Substitution, ...]
    is_local: bool


class Assumption(Node):
    """An ASSUME, ASSUMPTION or AXIOM. Axioms are used only in proofs."""

    name: str | None
    body: Expr
    is_axiom: bool = False


class Theorem(Node):
    """A THEOREM, LEMMA, PROPOSITION or COROLLARY. Its proof is discarded."""

    name: str | None
    body: Expr
    hidden: tuple[str, ...] = ()
    """The names in the module's earlier `HIDE DEF` statements that no `USE DEF` has named since."""


class Module(Node):
    name: Ident
    extends: tuple[Ident, ...]
    units: tuple[Unit, ...]


Unit = (
    Constants
    | Variables
    | Recursive
    | OperatorDefinition
    | FunctionDefinition
    | Instance
    | Assumption
    | Theorem
    | Module
)

"""Splits SPECIFICATION and PROPERTY formulas into the parts that engines check.

This follows `processConfigSpec` and `processConfigProps` in TLC's tlc2/tool/impl/SpecProcessor.java. Calls of
definitions are inlined. A conjunct inside a LET, or inside `\\A x \\in S` with a constant S, stays wrapped in that LET
or quantifier.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator

from .config import ConfigName, ModelConfig
from .diagnostics import ConfigError, UnsupportedModelError
from .problem import NamedExpr, Problem
from .semantics import ir
from .semantics.ir import Level
from .semantics.names import free_names
from .semantics.substitute import unfold
from .structs import Struct, replace
from .warning_kinds import Notice, WarningKind

Wrap = Callable[[ir.Expr], ir.Expr]
"""Puts a conjunct back inside the LETs and quantifiers that enclosed it."""


def _unwrapped(expr: ir.Expr) -> ir.Expr:
    return expr


def called_definition(problem: Problem, call: ir.Call) -> ir.Definition | None:
    """Return the definition that `call` invokes, with the configuration's overrides applied.

    Return None if the configuration assigns a value to the called name.
    """
    value = problem.resolve(call.target)
    return value if isinstance(value, ir.Definition) else None


def add_invariant(problem: Problem, invariant: NamedExpr) -> None:
    """Add an invariant to `problem`. If it is an action, add it to the action properties instead."""
    if problem.levels.level_of(invariant.expr) is Level.ACTION:
        problem.action_properties.append(invariant)
    else:
        problem.invariants.append(invariant)


def _in_let(let: ir.Let, wrap: Wrap) -> Wrap:
    return lambda expr: wrap(ir.Let(let.span, let.definitions, expr))


# --- SPECIFICATION ---------------------------------------------------------------------------------------------------


def add_specification(problem: Problem, formula: ir.Expr, config: ModelConfig) -> None:
    """Set Init, Next and the fairness conditions of `problem` from the SPECIFICATION formula."""
    assert config.specification is not None
    inits: list[ir.Expr] = []
    _Specification(problem, config.specification, inits).add(formula, _unwrapped)
    if len(inits) == 1:
        problem.init = inits[0]
    elif inits:
        problem.init = ir.Junction(inits[0].span, True, tuple(inits))
    if problem.next is None:
        raise ConfigError(
            f"`{config.specification.name}` has no next-state action",
            config.specification.span,
            expected="a conjunct of the form `[][Next]_vars`",
        )


class _Specification(Struct, frozen=False):
    problem: Problem
    name: ConfigName
    inits: list[ir.Expr]

    def add(self, expr: ir.Expr, wrap: Wrap) -> None:
        """Classify a conjunct as Init, Next or fairness, splitting it further if possible."""
        level = self.problem.levels.level_of(expr)
        if level == Level.CONSTANT:
            name = " ".join(expr.span.text.split())
            self.problem.constant_conjuncts.append(NamedExpr(name, wrap(expr), expr.span))
            self.inits.append(wrap(expr))
            return
        match expr:
            case ir.Call():
                definition = called_definition(self.problem, expr)
                if definition is not None and not definition.is_recursive:
                    if not definition.params and level == Level.STATE:
                        self.inits.append(wrap(expr))
                    else:
                        self.add(unfold(expr, definition), wrap)
                    return
            case ir.Junction(is_and=True):
                for conjunct in expr.items:
                    self.add(conjunct, wrap)
                return
            case ir.Let():
                self.add(expr.body, _in_let(expr, wrap))
                return
            case ir.Box(expr=ir.ActionSubscript(is_angle=False) as square):
                self._set_next(square, wrap)
                return
            case ir.UnboundedQuantifier(kind="\\AA" | "\\EE"):
                raise UnsupportedModelError(
                    f"a specification with the temporal quantifier {expr.kind} is not supported", expr.span
                )
            case _:
                pass
        self._add_leaf(expr, level, wrap)

    def _add_leaf(self, expr: ir.Expr, level: Level, wrap: Wrap) -> None:
        if level <= Level.STATE:
            self.inits.append(wrap(expr))
        elif level == Level.TEMPORAL:
            if isinstance(expr, ir.Box) and self.problem.levels.level_of(expr.expr) <= Level.STATE:
                raise UnsupportedModelError(
                    "a specification with a conjunct `[]P`, for a state predicate P, is not supported",
                    expr.span,
                    hint="check it as a PROPERTY or INVARIANT, or conjoin P' to the next-state action",
                )
            self.problem.fairness.append(wrap(expr))
        else:
            raise ConfigError(
                f"`{self.name.name}` has an action as a conjunct",
                expr.span,
                expected="a state predicate, `[][A]_v`, or a temporal formula",
                hint="Init gives values without a prime, and the next-state action stands in `[][Next]_vars`",
                notes=[("it is the SPECIFICATION", self.name.span)],
            )

    def _set_next(self, square: ir.ActionSubscript, wrap: Wrap) -> None:
        problem = self.problem
        if problem.next is not None:
            raise UnsupportedModelError(
                "a specification with two next-state actions is not supported",
                square.span,
                notes=[("the other is here", problem.next.span)],
            )
        problem.next = wrap(square.action)
        parts = list(_subscript_parts(problem, square.subscript))
        in_subscript = {part.variable for part in parts if isinstance(part, ir.VariableRef)}
        missing = [variable.name for variable in problem.module.variables if variable not in in_subscript]
        if missing:
            text = f"the subscript of the next-state action lacks {', '.join(missing)}"
            problem.warnings.append(Notice(WarningKind.SUBSCRIPT, text).located(square.subscript.span))


def _subscript_parts(problem: Problem, expr: ir.Expr, *, is_operand: bool = False) -> Iterator[ir.Expr]:
    """Yield the variables that cannot change unless the subscript v of `[A]_v` does, and the forms that hold them."""
    match expr:
        case ir.VariableRef() if not is_operand:  # two sequences can both change, and keep their concatenation
            yield expr
        case ir.Tuple():
            for element in expr.elements:
                yield from _subscript_parts(problem, element)
        case ir.Record():
            yield expr
            for _, value in expr.fields:
                yield from _subscript_parts(problem, value)
        case ir.Builtin() if expr.operator.name in (r"\o", "Append"):
            yield expr
            first, second = (operand for operand in expr.args if isinstance(operand, ir.Expr))
            yield from _subscript_parts(problem, first, is_operand=True)
            yield from _subscript_parts(problem, second, is_operand=expr.operator.name != "Append")
        case ir.Let():
            yield from _subscript_parts(problem, expr.body, is_operand=is_operand)
        case ir.Call():
            definition = called_definition(problem, expr)
            if definition is not None and not definition.is_recursive:
                yield from _subscript_parts(problem, unfold(expr, definition), is_operand=is_operand)
        case _:
            pass


# --- PROPERTY --------------------------------------------------------------------------------------------------------


def add_property(problem: Problem, formula: ir.Expr, name: ConfigName) -> None:
    """Split a PROPERTY into invariants and initial, action and temporal properties, and add them to `problem`."""
    _Property(problem, name).add(formula, _Part(name.name), _unwrapped)


def claim_about_specification(problem: Problem, formula: ir.Expr) -> ir.Expr | None:
    """Return P if `formula` is `Spec => P` for the SPECIFICATION, all of whose behaviours satisfy the premise."""
    match formula, problem.specification:
        case ir.Builtin(args=(ir.Call(args=()) as premise, claim)), ir.Definition(body=body):
            # Compare the bodies, since an INSTANCE imports copies of its definitions.
            definition = called_definition(problem, premise)
            if formula.operator.name == "=>" and definition is not None and definition.body is body:
                assert isinstance(claim, ir.Expr)
                return claim
        case _:
            pass
    return None


class _Part(Struct):
    """The name under which a conjunct of a PROPERTY is reported.

    This is the name of the property, or of a definition that the conjunct calls.
    """

    name: str
    is_conjunct: bool = False
    """True if a conjunction was split since `name` was chosen. In `P == A /\\ B`, the parts are then named A and B."""

    def named(self, definition: ir.Definition) -> _Part:
        """Return the name under which to report a violation of a PROPERTY conjunct that calls `definition`.

        A definition with parameters is never used as that name, because many properties may call it.
        """
        return _Part(definition.name) if self.is_conjunct and not definition.params else self


class _Property(Struct, frozen=False):
    problem: Problem
    config_name: ConfigName

    def add(self, expr: ir.Expr, part: _Part, wrap: Wrap) -> None:
        """Classify one conjunct of a PROPERTY by the check that it needs, splitting it further if possible."""
        match expr:
            case ir.Call():
                definition = called_definition(self.problem, expr)
                if definition is not None and not definition.is_recursive:
                    self.add(unfold(expr, definition), part.named(definition), wrap)
                    return
            case ir.Junction(is_and=True):
                inner_part = _Part(part.name, part.is_conjunct or len(expr.items) > 1)
                for conjunct in expr.items:
                    self.add(conjunct, inner_part, wrap)
                return
            case ir.Let():
                self.add(expr.body, part, _in_let(expr, wrap))
                return
            case ir.Quantifier(is_forall=True) if self._is_constant(expr.bounds):
                self.add(expr.body, part, _quantified(expr, wrap))
                return
            case ir.Box():
                self._add_always(expr, part, wrap)
                return
            case ir.Builtin() if (claim := claim_about_specification(self.problem, expr)) is not None:
                self.add(claim, part, wrap)
                return
            case _:
                pass
        self._add_leaf(expr, part.name, wrap)

    def _is_constant(self, bounds: tuple[ir.Bound, ...]) -> bool:
        levels = self.problem.levels
        return all(levels.level_of(bound.set) == Level.CONSTANT for bound in bounds)

    def _named(self, expr: ir.Expr, name: str) -> NamedExpr:
        return NamedExpr(name, expr, self.config_name.span)

    def _add_always(self, box: ir.Box, part: _Part, wrap: Wrap) -> None:
        """Classify `[]P` as an action property, an invariant or a temporal property."""
        problem = self.problem
        inner = box.expr
        if isinstance(inner, ir.ActionSubscript) and not inner.is_angle:
            problem.action_properties.append(self._named(_wrapped_step(inner, wrap), part.name))
        elif problem.levels.level_of(inner) <= Level.STATE:
            name = part.name
            if isinstance(inner, ir.Call) and not inner.args:
                name = inner.target.name  # as in TLC, `[]Inv` is reported under the name Inv
            problem.invariants.append(self._named(wrap(inner), name))
        else:
            problem.temporal_properties.append(self._named(wrap(box), self.config_name.name))

    def _add_leaf(self, expr: ir.Expr, name: str, wrap: Wrap) -> None:
        level = self.problem.levels.level_of(expr)
        if level <= Level.STATE:
            self.problem.initial_properties.append(self._named(wrap(expr), name))
        elif level == Level.TEMPORAL:
            self.problem.temporal_properties.append(self._named(wrap(expr), self.config_name.name))
        else:
            hint = None
            if isinstance(expr, ir.ActionSubscript):
                hint = "write <><<A>>_v" if expr.is_angle else "write [][A]_v"
            raise ConfigError(
                f"the property `{name}` is an action",
                expr.span,
                expected="a temporal formula",
                got="an action",
                hint=hint,
                notes=[("it is a PROPERTY", self.config_name.span)],
            )


def _quantified(node: ir.Quantifier, wrap: Wrap) -> Wrap:
    return lambda expr: wrap(ir.Quantifier(node.span, True, node.bounds, expr))


def _wrapped_step(square: ir.ActionSubscript, wrap: Wrap) -> ir.Expr:
    r"""Put the action `[A]_v` of a property `[][A]_v` back inside the quantifiers and LETs that enclosed it.

    If v uses none of their bound names, wrap only A: the result is `[\A x : A]_v` instead of `\A x : [A]_v`. Engines
    can cache the results of the first form.
    """
    # A name that is free in v, but no longer free once v is wrapped, is one that the wrapping binds.
    if set(free_names(square.subscript)) <= set(free_names(wrap(square.subscript))):
        return replace(square, action=wrap(square.action))
    return wrap(square)


def primed_init(problem: Problem, init: ir.Node) -> ConfigError | None:
    """Return the error for the first prime or UNCHANGED in an initial predicate, or None if there is none."""
    seen: set[object] = set()
    pending = [init]
    while pending:
        node = pending.pop()
        if isinstance(node, ir.Prime | ir.Unchanged):
            name = node.expr.variable.name if isinstance(node.expr, ir.VariableRef) else "x"
            hint = f"Init gives values without a prime: write `{name} = …`"
            return ConfigError("the initial predicate refers to a next state", node.span, hint=hint)
        target = problem.resolve(node.target) if isinstance(node, ir.Call) else None
        if isinstance(target, ir.Definition) and target not in seen:
            seen.add(target)
            pending.append(target.body)
        if not isinstance(node, ir.Enabled):
            pending += reversed(ir.children(node))
    return None

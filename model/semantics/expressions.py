"""Translates expressions from the syntax tree to the core IR, with one function per node class."""

from __future__ import annotations

from ..diagnostics import SemanticError
from ..syntax import tree
from ..warning_kinds import Notice, WarningKind
from . import ir
from .name_errors import check_arity
from .old_values import with_old_value
from .operators import LANGUAGE_OPERATORS
from .references import reference
from .resolver import Resolver, Rule
from .symbols import Defined, Scope, ScopeKind

FUNCTION_SET = LANGUAGE_OPERATORS["FunctionSet"]


# --- one rule per node class ------------------------------------------------------------------------------------------


def _name(resolver: Resolver, node: tree.Name, scope: Scope) -> ir.Expr:
    return reference(resolver, node, (), scope, node.span)


def _apply(resolver: Resolver, node: tree.Apply, scope: Scope) -> ir.Expr:
    if node.lacks_parentheses:
        text = f"current TLC needs parentheses around `{node.span.brief()}`"
        warning = Notice(WarningKind.LINT, text).located(node.span)
        if warning not in resolver.state.warnings:  # each INSTANCE resolves its module again
            resolver.state.warnings.append(warning)
    return reference(resolver, node.operator, node.args, scope, node.span)


def _number(resolver: Resolver, node: tree.Number, scope: Scope) -> ir.Expr:
    if isinstance(node.value, str):
        # A number such as 1.5 has no value in the IR. This node fails only if it is evaluated.
        return ir.TemporalOperator(node.span, f"the decimal number {node.value}", ())
    return ir.Literal(node.span, node.value)


def _string(resolver: Resolver, node: tree.String, scope: Scope) -> ir.Expr:
    return ir.Literal(node.span, node.value)


def _at(resolver: Resolver, node: tree.At, scope: Scope) -> ir.Expr:
    local = scope.lookup("@")
    if local is None:
        raise SemanticError("`@` is allowed only on the right of `=` in an EXCEPT", node.span)
    assert isinstance(local, ir.Local)
    return ir.LocalRef(node.span, local)


def _quantifier(resolver: Resolver, node: tree.Quantifier, scope: Scope) -> ir.Expr:
    if node.bounds[0].set is None:
        inner = Scope(scope, kind=ScopeKind.BOUND)
        names = [name for bound in node.bounds for name in bound.names]
        locals_ = resolver.parameters(names, inner)
        return ir.UnboundedQuantifier(node.span, node.kind, locals_, resolver.expr(node.body, inner))
    bounds, inner = resolver.bounds(node.bounds, scope)
    return ir.Quantifier(node.span, node.kind == "\\A", bounds, resolver.expr(node.body, inner))


def _choose(resolver: Resolver, node: tree.Choose, scope: Scope) -> ir.Expr:
    if node.bound.set is None:
        inner = Scope(scope, kind=ScopeKind.BOUND)
        locals_ = resolver.parameters(node.bound.names, inner)
        return ir.UnboundedQuantifier(node.span, "CHOOSE", locals_, resolver.expr(node.body, inner))
    bounds, inner = resolver.bounds([node.bound], scope)
    return ir.Choose(node.span, bounds[0], resolver.expr(node.body, inner))


def _set_enumeration(resolver: Resolver, node: tree.SetEnumeration, scope: Scope) -> ir.Expr:
    return ir.SetEnumeration(node.span, resolver.exprs(node.elements, scope))


def _set_filter(resolver: Resolver, node: tree.SetFilter, scope: Scope) -> ir.Expr:
    bounds, inner = resolver.bounds([node.bound], scope)
    return ir.SetFilter(node.span, bounds[0], resolver.expr(node.predicate, inner))


def _set_map(resolver: Resolver, node: tree.SetMap, scope: Scope) -> ir.Expr:
    bounds, inner = resolver.bounds(node.bounds, scope)
    return ir.SetMap(node.span, resolver.expr(node.element, inner), bounds)


def _function_constructor(resolver: Resolver, node: tree.FunctionConstructor, scope: Scope) -> ir.Expr:
    bounds, inner = resolver.bounds(node.bounds, scope)
    return ir.FunctionConstructor(node.span, bounds, resolver.expr(node.body, inner))


def function_definition(resolver: Resolver, node: tree.FunctionDefinition, scope: Scope) -> ir.FunctionConstructor:
    r"""Resolve `f[x \in S] == e`, where `e` may refer to `f`."""
    bounds, inner = resolver.bounds(node.bounds, scope)
    own_name = ir.Local(node.name.name, 0, node.name.span)
    recursive = resolver.state.recursive_functions
    recursive[own_name] = False  # `applications.apply` sets it to True when the body uses the name
    inner.names[node.name.name] = own_name
    body = resolver.expr(node.body, inner)
    is_recursive = recursive.pop(own_name)
    return ir.FunctionConstructor(node.span, bounds, body, own_name if is_recursive else None)


def _function_set(resolver: Resolver, node: tree.FunctionSet, scope: Scope) -> ir.Expr:
    return ir.Builtin(node.span, FUNCTION_SET, (resolver.expr(node.domain, scope), resolver.expr(node.range, scope)))


def _fields(
    resolver: Resolver, fields: tuple[tuple[tree.Ident, tree.Expr], ...], scope: Scope
) -> tuple[tuple[str, ir.Expr], ...]:
    seen: dict[str, tree.Ident] = {}
    for name, _ in fields:
        if name.name in seen:
            raise SemanticError(
                f"the record has two fields `{name.name}`",
                name.span,
                notes=[("the other is here", seen[name.name].span)],
            )
        seen[name.name] = name
    return tuple([(name.name, resolver.expr(value, scope)) for name, value in fields])


def _record(resolver: Resolver, node: tree.Record, scope: Scope) -> ir.Expr:
    return ir.Record(node.span, _fields(resolver, node.fields, scope))


def _record_set(resolver: Resolver, node: tree.RecordSet, scope: Scope) -> ir.Expr:
    return ir.RecordSet(node.span, _fields(resolver, node.fields, scope))


def _tuple(resolver: Resolver, node: tree.Tuple, scope: Scope) -> ir.Expr:
    return ir.Tuple(node.span, resolver.exprs(node.elements, scope))


def _times(resolver: Resolver, node: tree.Times, scope: Scope) -> ir.Expr:
    return ir.Times(node.span, resolver.exprs(node.factors, scope))


def _index(resolver: Resolver, args: tuple[tree.Expr, ...], scope: Scope) -> ir.Expr:
    if len(args) == 1:
        return resolver.expr(args[0], scope)
    return ir.Tuple(args[0].span.to(args[-1].span), resolver.exprs(args, scope))


def _function_application(resolver: Resolver, node: tree.FunctionApplication, scope: Scope) -> ir.Expr:
    function = node.function
    # `f[a, b]` must match the bounds of `f[x \in S, y \in T] == …`. A single argument may be a tuple, so it always
    # does.
    if len(node.args) > 1 and isinstance(function, tree.Name) and not function.path:
        symbol = scope.lookup(function.name)
        if isinstance(symbol, Defined) and isinstance(symbol.unit, tree.FunctionDefinition):
            arity = sum(1 if bound.is_tuple else len(bound.names) for bound in symbol.unit.bounds)
            check_arity(f"{function.name}[…]", arity, len(node.args), node.span, symbol.span)
    return ir.FunctionApplication(node.span, resolver.expr(function, scope), _index(resolver, node.args, scope))


def _dot(resolver: Resolver, node: tree.Dot, scope: Scope) -> ir.Expr:
    key = ir.Literal(node.field.span, node.field.name)
    return ir.FunctionApplication(node.span, resolver.expr(node.record, scope), key)


def _except(resolver: Resolver, node: tree.Except, scope: Scope) -> ir.Expr:
    function = resolver.expr(node.function, scope)
    updates: list[ir.Update] = []
    for update in node.updates:
        path: list[ir.Expr] = []
        for step in update.path:
            if isinstance(step, tree.Ident):
                path.append(ir.Literal(step.span, step.name))
            else:
                path.append(_index(resolver, step, scope))
        old_value = ir.Local("@", 0, update.span)
        value = resolver.expr(update.value, Scope(scope, {"@": old_value}, ScopeKind.EXCEPT))
        updates.append(with_old_value(function, updates, ir.Update(update.span, tuple(path), old_value, value)))
    return ir.Except(node.span, function, tuple(updates))


def _if(resolver: Resolver, node: tree.If, scope: Scope) -> ir.Expr:
    condition = resolver.expr(node.condition, scope)
    then = resolver.expr(node.then, scope)
    otherwise = resolver.expr(node.otherwise, scope)
    return ir.If(node.span, condition, then, otherwise)


def _case(resolver: Resolver, node: tree.Case, scope: Scope) -> ir.Expr:
    arms = tuple([(resolver.expr(guard, scope), resolver.expr(value, scope)) for guard, value in node.arms])
    other = None if node.other is None else resolver.expr(node.other, scope)
    return ir.Case(node.span, arms, other)


def _let(resolver: Resolver, node: tree.Let, scope: Scope) -> ir.Expr:
    inner = Scope(scope)
    outer_definitions = resolver.let_definitions
    definitions: list[ir.Definition] = []
    # Each definition is appended to this list when it is resolved. For an INSTANCE in the LET, that happens at the
    # first use, so the list is complete only after the body.
    resolver.let_definitions = definitions
    resolver.elaborator.let_units(resolver, node.units, inner)
    body = resolver.expr(node.body, inner)
    resolver.let_definitions = outer_definitions
    return ir.Let(node.span, tuple(definitions), body) if definitions else body


def _junction(resolver: Resolver, node: tree.Junction, scope: Scope) -> ir.Expr:
    return ir.Junction(node.span, node.operator == "/\\", resolver.exprs(node.items, scope))


def _action_subscript(resolver: Resolver, node: tree.ActionSubscript, scope: Scope) -> ir.Expr:
    action = resolver.expr(node.action, scope)
    subscript = resolver.expr(node.subscript, scope)
    return ir.ActionSubscript(node.span, node.is_angle, action, subscript)


def _fairness(resolver: Resolver, node: tree.Fairness, scope: Scope) -> ir.Expr:
    subscript = resolver.expr(node.subscript, scope)
    action = resolver.expr(node.action, scope)
    return ir.Fairness(node.span, node.kind == "SF", subscript, action, resolver.universe.variables)


def _label(resolver: Resolver, node: tree.Label, scope: Scope) -> ir.Expr:
    if resolver.is_checked:
        _check_label(resolver, node, scope)
    return resolver.expr(node.body, Scope(scope, kind=ScopeKind.LABEL))


def _check_label(resolver: Resolver, node: tree.Label, scope: Scope) -> None:
    """Check that a TLA+ label `name(params) :: e` is allowed at its position and has a unique name.

    The parameters must be exactly the bound variables that are introduced between the enclosing label or definition and
    this label.
    """
    bound: set[str] = set()
    home: Scope | None = scope
    while home is not None and home.kind not in (ScopeKind.LABEL, ScopeKind.DEFINITION):
        if home.kind is ScopeKind.EXCEPT:
            raise SemanticError(f"the label `{node.name}` is inside an EXCEPT", node.span)
        if home.kind is ScopeKind.BOUND:
            bound.update(name for name, symbol in home.names.items() if isinstance(symbol, ir.Local))
        home = home.parent
    if home is None:
        raise SemanticError(f"the label `{node.name}` is outside of a definition", node.span)

    params = [param.name for param in node.params]
    if set(params) != bound or len(params) != len(bound):
        raise SemanticError(
            f"the label `{node.name}` does not have the bound variables around it as parameters",
            node.span,
            expected=_describe_label(node.name, sorted(bound)),
            got=_describe_label(node.name, params),
        )

    labels = resolver.state.labels.setdefault(home, set())
    if node.name in labels:
        raise SemanticError(f"there are two labels `{node.name}` here", node.span)
    labels.add(node.name)


def _describe_label(name: str, params: list[str]) -> str:
    return f"`{name}({', '.join(params)})`" if params else f"`{name}` without parameters"


def _lambda(resolver: Resolver, node: tree.Lambda, scope: Scope) -> ir.Expr:
    raise SemanticError("LAMBDA is an operator", node.span, expected="an expression", got="LAMBDA")


def _assume_prove(resolver: Resolver, node: tree.AssumeProve, scope: Scope) -> ir.Expr:
    raise SemanticError("ASSUME … PROVE is not an expression", node.span, expected="an expression")


RULES: dict[type[tree.Node], Rule] = {
    tree.Name: _name,
    tree.Apply: _apply,
    tree.Number: _number,
    tree.String: _string,
    tree.At: _at,
    tree.Quantifier: _quantifier,
    tree.Choose: _choose,
    tree.SetEnumeration: _set_enumeration,
    tree.SetFilter: _set_filter,
    tree.SetMap: _set_map,
    tree.FunctionConstructor: _function_constructor,
    tree.FunctionSet: _function_set,
    tree.Record: _record,
    tree.RecordSet: _record_set,
    tree.Tuple: _tuple,
    tree.Times: _times,
    tree.FunctionApplication: _function_application,
    tree.Dot: _dot,
    tree.Except: _except,
    tree.If: _if,
    tree.Case: _case,
    tree.Let: _let,
    tree.Junction: _junction,
    tree.ActionSubscript: _action_subscript,
    tree.Fairness: _fairness,
    tree.Label: _label,
    tree.Lambda: _lambda,
    tree.AssumeProve: _assume_prove,
}

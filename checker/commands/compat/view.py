"""`-view`: shows the value of the configuration's VIEW in place of each state."""

from __future__ import annotations

from ....model.problem import NamedExpr, Problem
from ....model.semantics import ir
from ....model.structs import replace
from ...analysis.reachable import definition_of
from ...interpreted.display import ERROR_FIELD, Alias
from ...interpreted.program import Program
from ...results.check_result import CheckResult, Counterexample, Step


def viewed(problem: Problem, view: NamedExpr, result: CheckResult) -> CheckResult:
    """Apply the view to the state graph and to the counterexamples, unless these already show an ALIAS."""
    fields = _fields(problem, view)
    shown = Alias(Program(problem), ir.Record(view.expr.span, fields)).shown
    if (graph := result.graph) is not None:
        steps = (Step(dict(zip(graph.variables, state, strict=True))) for state in graph.states)
        states = [shown(Counterexample((step,))).steps[0].state for step in steps]
        names = tuple(name for name, _ in fields)
        rows = [tuple(state[ERROR_FIELD if ERROR_FIELD in state else name] for name in names) for state in states]
        result = replace(result, graph=replace(graph, variables=names, states=rows))
    if problem.alias is not None or result.counterexample is None:
        return result
    return result.with_counterexamples(shown)


def _fields(problem: Problem, view: NamedExpr) -> tuple[tuple[str, ir.Expr], ...]:
    """Name the parts of a view: the variables if it is a tuple of variables, and otherwise the view as a whole."""
    body = view.expr
    while (found := definition_of(problem, body)) and not found.params:
        body = found.body
    parts = body.elements if isinstance(body, ir.Tuple) else (body,)
    variables = {one.variable.name: one for one in parts if isinstance(one, ir.VariableRef)}
    return tuple(variables.items()) if parts and len(variables) == len(parts) else ((view.name, view.expr),)

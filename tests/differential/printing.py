"""Prints syntax trees as one-line TLA+. Operands are parenthesised, so layout and precedence do not matter."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any

from comitia.model.syntax import tree
from comitia.model.syntax.symbols import INFIX, POSTFIX, PREFIX

ESCAPES = {"\\": "\\\\", '"': '\\"', "\t": "\\t", "\n": "\\n", "\f": "\\f", "\r": "\\r"}
PREFIX_SYMBOLS = {"-.": "-"}
"""Prefix operators whose spelling in an expression differs from their name."""
ATOMS = (
    tree.Number,
    tree.String,
    tree.At,
    tree.SetEnumeration,
    tree.SetFilter,
    tree.SetMap,
    tree.FunctionConstructor,
    tree.FunctionSet,
    tree.Record,
    tree.RecordSet,
    tree.Tuple,
    tree.Except,
)
"""Node types that need no parentheses as operands."""


def text_of(node: tree.Node) -> str:
    """Return an expression, a LAMBDA or a module-level unit as TLA+ text."""
    return WRITERS[type(node)](node)


def operand(node: tree.Node) -> str:
    """Return the text of an operand, in parentheses unless it is atomic."""
    is_atom = isinstance(node, ATOMS) or (isinstance(node, tree.Name) and not _is_symbol(node.name))
    return text_of(node) if is_atom else f"({text_of(node)})"


def _is_symbol(name: str) -> bool:
    return name in INFIX or name in PREFIX or name in POSTFIX


def _list(nodes: Iterable[tree.Node]) -> str:
    return ", ".join(map(text_of, nodes))


def _names(names: Iterable[tree.Ident]) -> str:
    return ", ".join(name.name for name in names)


def _in_parentheses(parts: str) -> str:
    return f"({parts})" if parts else ""


def _selector(selector: tree.Selector) -> str:
    return ("" if selector.name == "()" else selector.name) + _in_parentheses(_list(selector.args))


def _name(node: tree.Name) -> str:
    return "!".join([*map(_selector, node.path), node.name])


def _apply(node: tree.Apply) -> str:
    name, arguments = node.operator.name, node.args
    if not node.operator.path:
        if name in INFIX and len(arguments) == 2:
            return f"{operand(arguments[0])} {name} {operand(arguments[1])}"
        if name in POSTFIX:
            return f"{operand(arguments[0])}{name}"
        if name in PREFIX:
            return f"{PREFIX_SYMBOLS.get(name, name)} {operand(arguments[0])}"
    return f"{_name(node.operator)}({_list(arguments)})"


def _bound(node: tree.Bound) -> str:
    names = f"<<{_names(node.names)}>>" if node.is_tuple else _names(node.names)
    return names if node.set is None else f"{names} \\in {operand(node.set)}"


def _update(update: tree.Update) -> str:
    steps = (f".{step.name}" if isinstance(step, tree.Ident) else f"[{_list(step)}]" for step in update.path)
    return f"!{''.join(steps)} = {text_of(update.value)}"


def _case(node: tree.Case) -> str:
    arms = [f"{operand(condition)} -> {operand(value)}" for condition, value in node.arms]
    if node.other is not None:
        arms.append(f"OTHER -> {operand(node.other)}")
    return "CASE " + " [] ".join(arms)


def _subscripted(node: tree.ActionSubscript) -> str:
    left, right = ("<<", ">>") if node.is_angle else ("[", "]")
    return f"{left}{text_of(node.action)}{right}_{operand(node.subscript)}"


def _fields(fields: Iterable[tuple[tree.Ident, tree.Expr]], sign: str) -> str:
    return "[" + ", ".join(f"{name.name} {sign} {text_of(value)}" for name, value in fields) + "]"


# --- units -----------------------------------------------------------------------------------------------------------


def _parameter(parameter: tree.Parameter) -> str:
    return parameter.name + _in_parentheses(", ".join("_" * parameter.arity))


def _parameters(parameters: Iterable[tree.Parameter]) -> str:
    return _in_parentheses(", ".join(map(_parameter, parameters)))


def _local(node: tree.OperatorDefinition | tree.FunctionDefinition | tree.Instance) -> str:
    return "LOCAL " if node.is_local else ""


def _operator(node: tree.OperatorDefinition) -> str:
    name, parameters = node.name.name, node.params
    head = f"{name}{_parameters(parameters)}"
    if name in INFIX and len(parameters) == 2:
        head = f"{parameters[0].name} {name} {parameters[1].name}"
    elif name in POSTFIX:
        head = f"{parameters[0].name} {name}"
    elif name in PREFIX:
        head = f"{name} {parameters[0].name}"
    return f"{_local(node)}{head} == {operand(node.body)}"


def _function(node: tree.FunctionDefinition) -> str:
    return f"{_local(node)}{node.name.name}[{_list(node.bounds)}] == {operand(node.body)}"


def _instance(node: tree.Instance) -> str:
    head = f"{node.name.name}{_parameters(node.params)} == " if node.name else ""
    changes = ", ".join(f"{change.name.name} <- {text_of(change.value)}" for change in node.substitutions)
    return f"{_local(node)}{head}INSTANCE {node.module.name}{' WITH ' if changes else ''}{changes}"


WRITERS: dict[type, Callable[[Any], str]] = {
    tree.Name: _name,
    tree.Apply: _apply,
    tree.Number: lambda node: str(node.value),
    tree.String: lambda node: '"' + "".join(ESCAPES.get(c, c) for c in node.value) + '"',
    tree.At: lambda node: "@",
    tree.Bound: _bound,
    tree.Quantifier: lambda node: f"{node.kind} {_list(node.bounds)} : {text_of(node.body)}",
    tree.Choose: lambda node: f"CHOOSE {_bound(node.bound)} : {text_of(node.body)}",
    # Parenthesise the elements. Otherwise `{x \in S, y}` would be parsed as the start of a set filter.
    tree.SetEnumeration: lambda node: f"{{{', '.join(map(operand, node.elements))}}}",
    tree.SetFilter: lambda node: f"{{{_bound(node.bound)} : {text_of(node.predicate)}}}",
    tree.SetMap: lambda node: f"{{{text_of(node.element)} : {_list(node.bounds)}}}",
    tree.FunctionConstructor: lambda node: f"[{_list(node.bounds)} |-> {text_of(node.body)}]",
    tree.FunctionSet: lambda node: f"[{operand(node.domain)} -> {operand(node.range)}]",
    tree.Record: lambda node: _fields(node.fields, "|->"),
    tree.RecordSet: lambda node: _fields(node.fields, ":"),
    tree.Tuple: lambda node: f"<<{_list(node.elements)}>>",
    tree.Times: lambda node: " \\X ".join(map(operand, node.factors)),
    tree.FunctionApplication: lambda node: f"{operand(node.function)}[{_list(node.args)}]",
    tree.Dot: lambda node: f"{operand(node.record)}.{node.field.name}",
    tree.Except: lambda node: f"[{operand(node.function)} EXCEPT {', '.join(map(_update, node.updates))}]",
    tree.If: lambda node: f"IF {operand(node.condition)} THEN {operand(node.then)} ELSE {operand(node.otherwise)}",
    tree.Case: _case,
    tree.Let: lambda node: f"LET {' '.join(map(text_of, node.units))} IN {operand(node.body)}",
    tree.Junction: lambda node: f" {node.operator} ".join(map(operand, node.items)),
    tree.ActionSubscript: _subscripted,
    tree.Fairness: lambda node: f"{node.kind}_{operand(node.subscript)}({text_of(node.action)})",
    tree.Lambda: lambda node: f"LAMBDA {_names(node.params)} : {text_of(node.body)}",
    tree.Label: lambda node: f"{node.name}{_in_parentheses(_names(node.params))} :: {operand(node.body)}",
    tree.Recursive: lambda node: f"RECURSIVE {', '.join(map(_parameter, node.declarations))}",
    tree.OperatorDefinition: _operator,
    tree.FunctionDefinition: _function,
    tree.Instance: _instance,
}

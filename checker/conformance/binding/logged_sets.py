r"""Finds the constant sets that logged arguments range over, so that the reader of a log can collect their elements.

In `\E c \in Client : Hello(c)`, the field that supplies `c` gives the elements of `Client`. A `.cfg` file usually has
the set of a small model, so that set stays only if it has every logged value. `larger_sets.py` tests the verdict.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from ....model.config import ModelConfig
from ....model.semantics import ir
from ....model.semantics.resolved import ResolvedModule
from ....model.values import ModelValue
from ..mapping import OPEN, Argument, LoggedSet, Mapping
from .constants import model_config

Parameter = tuple[str, str]
"""The names of an action and of its parameter."""


class _Range(NamedTuple):
    """A constant set, to which a quantifier may add some values."""

    constant: str
    besides: frozenset[object]


def with_logged_sets(module: ResolvedModule, mapping: Mapping) -> Mapping:
    """Add the sets to collect. A mapping fixes a set by any other source of constants than the module's own `.cfg`."""
    log = mapping.log
    if log is None or log.format == "trace" or log.states or log.protocol or mapping.constants_from:
        return mapping
    next_action = module.definitions.get(mapping.specification or mapping.next)
    if next_action is None:  # The subject reports that.
        return mapping
    fixed = {
        *mapping.constants,
        *log.collect,
        *(text.replace("<-", "=").partition("=")[0].strip() for text in mapping.overrides),
    }
    ranges = parameter_ranges(reachable(next_action.body))
    _, config = model_config(module, mapping)
    scalars = {
        line.name: _logged_form(line.value)
        for line in config.assignments
        if line.name not in fixed and type(line.value) in (int, str, ModelValue)
    }

    sets_by_source: dict[Argument, set[_Range | None]] = {}
    for event, rule in mapping.events.items():
        for member in rule.members:
            for (action, parameter), sets in ranges.items():
                field = member.args.get(parameter, parameter)
                if action == member.action and field != OPEN:
                    source = Argument(event, field, parameter in (mapping.node_is or ()))
                    sets_by_source.setdefault(source, set()).update(_range(expr, scalars) for expr in sets)

    sources: dict[str, list[Argument]] = {}
    for source, alternatives in sets_by_source.items():
        # A value that may belong to either of two sets says nothing about one of them.
        if len(alternatives) == 1 and (only := alternatives.pop()) is not None:
            sources.setdefault(only.constant, []).append(source._replace(besides=only.besides))
    reserved = frozenset(config.model_values).union(
        *(_configured(config, line.name) or () for line in config.assignments)
    )
    formulas = filter(None, (next_action, None if mapping.specification else module.definitions.get(mapping.init)))
    nodes = (node for formula in formulas for node in reachable(formula.body))
    # The name of a field is a literal too, but has no quotes.
    literals = frozenset(node.value for node in nodes if isinstance(node, ir.Literal) and node.span.text[:1] == '"')
    logged = {
        name: LoggedSet(
            tuple(sources[name]), _configured(config, name), reserved, literals, _dependents(config, name, fixed)
        )
        for name in module.constants
        if name in sources and name not in fixed and not _is_computed(config, name)
    }
    return replace(mapping, logged_sets=logged)


def parameter_ranges(nodes: Iterable[ir.Node]) -> dict[Parameter, list[ir.Expr]]:
    """Return for each parameter of a definition the sets of the quantifiers whose variables are passed to it."""
    sets: dict[ir.Local, ir.Expr] = {}  # the range of each bound variable
    passed: dict[ir.Local, list[ir.Local]] = {}  # the names that calls pass to each parameter
    parameters: dict[ir.Local, Parameter] = {}
    for node in nodes:
        if isinstance(node, ir.Quantifier):
            sets |= {local: bound.set for bound in node.bounds if not bound.is_tuple for local in bound.locals}
        elif isinstance(node, ir.Call) and isinstance(node.target, ir.Definition):
            for param, arg in zip(node.target.params, node.args, strict=False):
                parameters[param] = node.target.name, param.name
                if isinstance(arg, ir.LocalRef):
                    passed.setdefault(param, []).append(arg.local)

    ranges: dict[Parameter, list[ir.Expr]] = {}
    for param, names in parameters.items():
        # Follow the parameter back through the calls. The list grows during the loop.
        origins = [param]
        for local in origins:
            origins += [earlier for earlier in passed.get(local, ()) if earlier not in origins]
        ranges.setdefault(names, []).extend(sets[local] for local in origins if local in sets)
    return ranges


def reachable(start: ir.Node) -> Iterator[ir.Node]:
    """Yield the nodes of an expression, and of the definitions that it uses."""
    seen: set[ir.Definition] = set()
    pending = [start]
    while pending:
        node = pending.pop()
        yield node
        pending += ir.children(node)
        target = node.target if isinstance(node, ir.Call | ir.OperatorRef) else None
        if isinstance(target, ir.Definition) and target not in seen:
            seen.add(target)
            pending.append(target.body)


def constant_name(node: ir.Node) -> str | None:
    is_constant = isinstance(node, ir.Call) and isinstance(node.target, ir.Constant) and not node.args
    return node.target.name if isinstance(node, ir.Call) and is_constant else None


def _range(node: ir.Node, scalars: dict[str, object]) -> _Range | None:
    r"""Read a set of the form `S` or `S \cup {"none", Nil}`. `scalars` has the values of constants such as `Nil`."""
    names: set[str] = set()
    besides: set[object] = set()
    parts = [node]
    while parts:
        part = _unfolded(parts.pop())
        if isinstance(part, ir.Builtin) and part.operator.name == r"\cup":
            parts += part.args
        elif isinstance(part, ir.SetEnumeration):
            for element in map(_unfolded, part.elements):
                is_literal = isinstance(element, ir.Literal)
                besides.add(element.value if is_literal else scalars.get(constant_name(element) or ""))
        elif name := constant_name(part):
            names.add(name)
        else:
            return None
    return _Range(names.pop(), frozenset(besides)) if len(names) == 1 and None not in besides else None


def _unfolded(node: ir.Node) -> ir.Node:
    """Replace the name of a definition without parameters by its body."""
    seen: set[ir.Definition] = set()
    while isinstance(node, ir.Call) and isinstance(node.target, ir.Definition) and not node.args:
        if node.target in seen:
            break
        seen.add(node.target)
        node = node.target.body
    return node


def _logged_form(value: object) -> object:
    return value.name if isinstance(value, ModelValue) else value


def _configured(config: ModelConfig, name: str) -> frozenset[object] | None:
    """Return the elements that the configuration lists, as a log would write them. Return None if it lists none."""
    for line in config.assignments:
        if line.name == name and isinstance(line.value, frozenset):
            return frozenset(map(_logged_form, line.value))
    return None


def _dependents(config: ModelConfig, name: str, fixed: set[str]) -> tuple[str, ...]:
    """Return the other constants that have one of the set's names or strings in their values."""
    elements = {element for element in _configured(config, name) or () if type(element) is str}

    def mentions(value: object) -> bool:
        return any(map(mentions, value)) if isinstance(value, frozenset) else _logged_form(value) in elements

    return tuple(line.name for line in config.assignments if line.name not in {name, *fixed} and mentions(line.value))


def _is_computed(config: ModelConfig, name: str) -> bool:
    """Test whether the configuration gives a constant in another way than as a list of numbers, strings and names."""
    listed = _configured(config, name)
    if listed is None:
        return any(line.name == name for line in (*config.assignments, *config.replacements))
    return not all(type(element) in (int, str) for element in listed)

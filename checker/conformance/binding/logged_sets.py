r"""Finds the constant sets that logged arguments range over, so that the reader of a log can collect their elements.

In `\E c \in Client : Hello(c)`, the field that supplies `c` gives the elements of `Client`. A `.cfg` file usually has
the set of a small model, so that set stays only if it has every logged value.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from ....model.config import ModelConfig
from ....model.semantics import ir
from ....model.semantics.resolved import ResolvedModule
from ....model.values import ModelValue
from ..mapping import OPEN, Argument, LoggedSet, Mapping
from .constants import model_config

Parameter = tuple[str, str]
"""The names of an action and of its parameter."""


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
    nodes = list(_reachable(next_action))
    ranges = parameter_ranges(nodes)

    sets_by_source: dict[Argument, set[str | None]] = {}
    for event, rule in mapping.events.items():
        for member in rule.members:
            for (action, parameter), sets in ranges.items():
                field = member.args.get(parameter, parameter)
                if action == member.action and field != OPEN:
                    source = Argument(event, field, parameter in (mapping.node_is or ()))
                    sets_by_source.setdefault(source, set()).update(map(_constant_name, sets))

    _, config = model_config(module, mapping)
    logged: dict[str, LoggedSet] = {}
    for name in module.constants:
        # A value that may belong to either of two sets says nothing about one of them.
        sources = tuple(source for source, names in sets_by_source.items() if names == {name})
        if sources and name not in fixed and not _is_computed(config, name):
            logged[name] = LoggedSet(sources, _configured(config, name), _needs_all_elements(nodes, name))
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


def _reachable(definition: ir.Definition) -> Iterator[ir.Node]:
    """Yield the nodes of a definition, and of those that it uses."""
    seen = {definition}
    pending: list[ir.Node] = [definition.body]
    while pending:
        node = pending.pop()
        yield node
        pending += ir.children(node)
        target = node.target if isinstance(node, ir.Call | ir.OperatorRef) else None
        if isinstance(target, ir.Definition) and target not in seen:
            seen.add(target)
            pending.append(target.body)


def _constant_name(node: ir.Node) -> str | None:
    is_constant = isinstance(node, ir.Call) and isinstance(node.target, ir.Constant) and not node.args
    return node.target.name if isinstance(node, ir.Call) and is_constant else None


def _needs_all_elements(nodes: list[ir.Node], name: str) -> bool:
    """Test whether a step uses a set for more than to choose from it, to test membership, or as a domain."""
    harmless: set[int] = set()
    for node in nodes:
        if isinstance(node, ir.FunctionConstructor) or (isinstance(node, ir.Quantifier) and not node.is_forall):
            harmless.update(id(bound.set) for bound in node.bounds)
        elif isinstance(node, ir.Builtin) and node.operator.name in ("\\in", "\\notin"):
            harmless.add(id(node.args[1]))
    return any(_constant_name(node) == name and id(node) not in harmless for node in nodes)


def _configured(config: ModelConfig, name: str) -> frozenset[object] | None:
    """Return the elements that the configuration lists, as a log would write them. Return None if it lists none."""
    for line in config.assignments:
        if line.name == name and isinstance(line.value, frozenset):
            return frozenset(element.name if isinstance(element, ModelValue) else element for element in line.value)
    return None


def _is_computed(config: ModelConfig, name: str) -> bool:
    """Test whether the configuration gives a constant in another way than as a list of numbers, strings and names."""
    listed = _configured(config, name)
    if listed is None:
        return any(line.name == name for line in (*config.assignments, *config.replacements))
    return not all(type(element) in (int, str) for element in listed)

"""Applies a configuration's assignments (`N = 3`) and replacements (`Op <- Other`) to a `Problem`.

The IR of the module is not rewritten. Each line only adds an entry to `problem.constants` or `problem.overrides`, which
the engines follow with `Problem.resolve`. Such an entry holds a TLA+ value or a definition. One line may need several
entries, because each INSTANCE has its own copy of a definition.

Throughout, `home` is the M of `Op <- [M] Other`, or None if the line names no module.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TypeGuard

from .config import Assignment, Expression, ModelConfig, Replacement
from .config_names import define_constant, find_definition
from .config_warnings import declares_model_value
from .diagnostics import ConfigError, did_you_mean
from .override_checks import check_independent
from .override_targets import overridden_definitions, stand_ins_in_lets
from .problem import Problem
from .semantics import ir
from .semantics.name_errors import count
from .semantics.stand_ins import as_arguments
from .structs import replace
from .tables import tabulated
from .values import model_value
from .values.base import BOOLEANS, FALSE, TRUE
from .values.sets import STRING
from .warning_kinds import Doubt, Notice, WarningKind

BUILT_IN_VALUES = {"TRUE": TRUE, "FALSE": FALSE, "BOOLEAN": BOOLEANS, "STRING": STRING}

Key = ir.Constant | ir.Definition
"""The target of an assignment in the configuration: a constant, or a definition that is overridden."""


def apply_overrides(problem: Problem, config: ModelConfig) -> None:
    """Apply the assignments, and then the replacements, which may refer to them."""
    tables: dict[tuple[str, str | None], list[Assignment]] = {}
    for assignment in config.assignments:
        if assignment.arguments:
            tables.setdefault((assignment.name, assignment.module), []).append(assignment)
        else:
            _assign(problem, assignment, config)
    for lines in tables.values():
        _assign_table(problem, lines, config)

    replaced = {line.name: line for line in config.replacements if line.module is None}
    for replacement in config.replacements:
        _replace(problem, replacement, replaced)


def _assign(problem: Problem, assignment: Assignment, config: ModelConfig) -> None:
    """Apply `name = value` or `name = [Module] value`."""
    value = _value(problem, assignment)
    for key in _assignment_targets(problem, assignment, config):
        _set_value(problem, key, _with_unused_params(value, key))


def _assign_table(problem: Problem, lines: Sequence[Assignment], config: ModelConfig) -> None:
    """Apply all the configuration lines `name(arguments) = value` that together define one operator."""
    first = lines[0]
    for other in config.assignments:
        if other.name == first.name and not other.arguments:
            notes = [("the value for all arguments is here", other.span)]
            raise ConfigError(f"`{first.name}` is assigned both with and without arguments", first.span, notes=notes)

    values = [_value(problem, line) for line in lines]
    for key in _assignment_targets(problem, first, config):
        definition = tabulated(problem, lines, values, _arity(key))
        _set_value(problem, key, _with_instance_params(definition, key))


def _value(problem: Problem, assignment: Assignment) -> object:
    value = assignment.value
    return define_constant(problem, assignment.name, value) if isinstance(value, Expression) else value


def _set_value(problem: Problem, key: Key, value: object) -> None:
    if isinstance(key, ir.Constant):
        problem.constants[key] = value
    else:
        problem.overrides[key] = value


def _assignment_targets(problem: Problem, assignment: Assignment, config: ModelConfig) -> Iterator[Key]:
    """Yield the constants and definitions that a configuration line `name = value` sets. Warn if `name` is unknown."""
    module = problem.module
    name = assignment.name
    home = assignment.module
    if home is None and name in module.constants:
        yield module.constants[name]
        return
    if home is not None or name in module.definitions or name in module.operators:
        for key in overridden_definitions(problem, name, home, assignment.span):
            yield key
            if _applies_to_copies(key, home):
                yield from (copy for copy, _ in module.copies(key))
        return
    if declares_model_value(assignment, config):
        return
    # No error, because TLC ignores unknown names. But it may be a misspelt definition, which then keeps its value.
    hint = did_you_mean(name, module.constants) or did_you_mean(name, module.definitions)
    text = f"module {module.name} has no constant `{name}`" + (f"; {hint}" if hint else "")
    warning = Notice(WarningKind.CONFIGURATION, text).located(assignment.span)
    if assignment.value != model_value(name):  # `a = a` only declares a model value
        warning = warning.as_doubt(Doubt.SLIP, "correct the name, or delete the line", name)
    problem.warnings.append(warning)


def _applies_to_copies(key: Key, home: str | None) -> TypeGuard[ir.Definition]:
    """Test whether overriding a definition also overrides its copies in all instances of its module.

    Each INSTANCE imports its own copy of a definition. As in TLC, if the configuration names such a copy, as in
    `I!Op <- Other`, only that copy is overridden.
    """
    return isinstance(key, ir.Definition) and (home is not None or not key.is_instanced)


def _arity(key: Key) -> int:
    """Return the arity of a constant or definition, not counting the parameters of enclosing instances."""
    return key.arity if isinstance(key, ir.Constant) else len(key.params) - key.leading


def _with_unused_params(value: object, key: Key) -> object:
    """Add unused parameters to `value`, so that it has the arity of the operator `key` that it replaces.

    As in TLC, the replaced operator then returns the same value for all arguments.
    """
    if not isinstance(value, ir.Definition):
        return value
    span = value.span or value.body.span
    if isinstance(key, ir.Definition):
        params = tuple(ir.Local(param.name, param.arity, param.span) for param in key.params)
    else:
        params = tuple(ir.Local(f"a{i + 1}", 0, span) for i in range(_arity(key)))
    return replace(value, params=params) if params else value


def _with_instance_params(replacement: ir.Definition, key: Key) -> ir.Definition:
    """Add unused leading parameters to `replacement`, so that it takes the same arguments as the definition `key`.

    With `I(p) == INSTANCE M`, each definition of M takes `p` before its own parameters, but its replacement does not.
    """
    if not isinstance(key, ir.Definition) or key.leading == replacement.leading:
        return replacement
    params = tuple(ir.Local(param.name, param.arity, param.span) for param in key.params)
    span = replacement.span or replacement.body.span
    call = ir.Call(span, replacement, as_arguments(params[key.leading :], span))
    return ir.Definition(replacement.name, params, span, replacement.module, call, replacement.level)


def _replace(problem: Problem, replacement: Replacement, replaced: dict[str, Replacement]) -> None:
    """Apply `name <- definition` or `name <- [Module] definition`. `replaced` has the lines of the first form."""
    name = replacement.name
    span = replacement.span
    if replacement.definition in replaced and replacement.definition != name:
        raise ConfigError(f"`{replacement.definition}` replaces `{name}`, and is itself replaced", span)

    module = problem.module
    home = replacement.module
    constant = module.constants.get(name) if home is None else None
    value = _assigned_value(problem, replacement.definition)
    keys = [constant] if constant is not None else overridden_definitions(problem, name, home, span)
    for key in keys:
        if value is None:
            _replace_by_definition(problem, key, replacement)
        else:  # the right side has a value, as in `A <- B` with `B = 3`, so treat this as `A = 3`
            _replace_by_value(problem, key, home, value)


def _replace_by_value(problem: Problem, key: Key, home: str | None, value: object) -> None:
    targets = [key]
    if _applies_to_copies(key, home):
        targets += [copy for copy, _ in problem.module.copies(key)]
    for target in targets:
        _set_value(problem, target, _with_unused_params(value, target))


def _replace_by_definition(problem: Problem, key: Key, replacement: Replacement) -> None:
    definition = _require_replacement(problem, replacement, _arity(key))
    if definition is key:
        hint = "remove this line to keep its own definition"
        raise ConfigError(f"`{replacement.name}` would replace itself", replacement.span, hint=hint)
    if stand_ins_in_lets(problem.module, replacement.name, replacement.module):
        check_independent(problem, replacement, definition)

    _set_value(problem, key, _with_instance_params(definition, key))
    if _applies_to_copies(key, replacement.module):
        for copy, instanced in problem.module.copies(key, replacement.definition):
            _set_value(problem, copy, _with_instance_params(instanced or definition, copy))


def _assigned_value(problem: Problem, name: str) -> object | None:
    """Return the value that the configuration assigns to `name`, or None. A built-in name has its standard value."""
    if name in BUILT_IN_VALUES:
        return BUILT_IN_VALUES[name]
    constant = problem.module.constants.get(name)
    definition = problem.module.definitions.get(name)
    if constant is not None:
        return problem.constants.get(constant)
    value = None if definition is None else problem.overrides.get(definition)
    return None if isinstance(value, ir.Definition) else value


def _require_replacement(problem: Problem, replacement: Replacement, arity: int) -> ir.Definition:
    span = replacement.span
    right = replacement.definition_span or span
    definition = find_definition(
        problem, replacement.definition, right, f"the value of `{replacement.name}`", is_value=True
    )
    if len(definition.params) != arity:
        raise ConfigError(
            f"`{replacement.definition}` cannot replace `{replacement.name}`",
            right,
            expected=f"a definition with {count(arity, 'parameter')}",
            got=count(len(definition.params), "parameter"),
            notes=[("it is defined here", definition.span)],
        )
    return definition

"""Finds the definitions that a configuration names, as in `INVARIANT TypeOK`, and resolves its expressions.

The parameter `use` says in error messages what the name is needed for, such as "INVARIANT".
"""

from __future__ import annotations

import re

from .config import ConfigName, Expression
from .diagnostics import ConfigError, SemanticError, did_you_mean, tagged
from .problem import NamedExpr, Problem
from .properties import claim_about_specification, primed_init
from .semantics import ir
from .semantics.ir import Level
from .semantics.level_rules import LEVEL_NAMES, LEVELS_UP_TO
from .semantics.name_errors import count
from .semantics.operators import exported_rows
from .semantics.resolved import ResolvedModule
from .semantics.stand_ins import as_definition
from .source import Span
from .values import TRUE, model_value

STANDARD_MODULES = ("Integers", "Sequences", "FiniteSets", "Bags", "TLC")
"""The modules that an expression of the command line may use, even if the root module does not extend them."""
LEVEL_HINTS = {
    ("INVARIANT", Level.ACTION): "a condition on each step is checked as a PROPERTY, defined as `[][{}]_vars`",
    ("INVARIANT", Level.TEMPORAL): "a temporal formula is checked as a property: `PROPERTY {}`",
    ("INIT", Level.TEMPORAL): "a whole specification replaces both INIT and NEXT: `SPECIFICATION {}`",
}
"""The hint for each `use` of a formula whose level is too high."""


def require_formula(problem: Problem, name: ConfigName, use: str, max_level: Level) -> NamedExpr:
    definition = require_definition(problem, name, use, max_level)
    return NamedExpr(name.name, ir.Call(definition.span or name.span, definition), name.span)


def require_definition(problem: Problem, name: ConfigName, use: str, max_level: Level) -> ir.Definition:
    """Look up a definition that the configuration names. It must have no parameters and at most level `max_level`."""
    definition = find_definition(problem, name.name, name.span, use)
    if definition.params:
        raise ConfigError(
            f"`{name.name}` cannot be used as {use}: it takes arguments",
            name.span,
            expected="a definition without parameters",
            got=count(len(definition.params), "parameter"),
            notes=[("it is defined here", definition.span)],
        )

    level = problem.levels.definition_level(definition)
    if use == "INIT" and level == Level.ACTION:
        error = primed_init(problem, definition.body)
        if error is not None:
            raise error
    if level > max_level:
        hint = LEVEL_HINTS.get((use, level))
        raise ConfigError(
            f"`{name.name}` cannot be used as {use}",
            name.span,
            expected=LEVELS_UP_TO[max_level],
            got=LEVEL_NAMES[level],
            hint=hint and hint.format(name.name),
            notes=[("it is defined here", definition.span)],
        )
    return definition


def find_definition(problem: Problem, name: str, span: Span, use: str, *, is_value: bool = False) -> ir.Definition:
    """Return the definition that a configuration means by `name`, with any override applied.

    With `is_value`, the name may also be that of a built-in operator.
    """
    module = problem.module
    meaning = _meaning(problem, name)
    if isinstance(meaning, ir.Definition):
        return meaning
    if meaning is TRUE and use in ("INVARIANT", "PROPERTY"):  # TLC accepts these
        return ir.Definition(name, (), span, module.name, ir.Literal(span, True))
    if name in module.definitions:
        raise ConfigError(f"`{name}` has been given a value, and cannot be {use}", span)
    if name in module.named_theorems and use in ("INVARIANT", "PROPERTY"):
        return _checkable_theorem(problem, name, span, use)
    row = module.operators.get(name)
    if row is not None and is_value:
        return as_definition(row, span)
    raise _undefined_error(module, name, span, use)


def _checkable_theorem(problem: Problem, name: str, span: Span, use: str) -> ir.Definition:
    """Return the theorem `name` if a search can check it.

    A theorem is about all behaviours, and a search sees only those of the specification. So a pass would say nothing
    about a theorem of another form than `Spec => P`.
    """
    theorem = problem.module.named_theorems[name]
    is_checkable = claim_about_specification(problem, theorem.body) is not None
    if is_checkable and use == "PROPERTY":
        return theorem
    raise ConfigError(
        f"the theorem `{name}` cannot be used as {use}",
        span,
        expected="a PROPERTY whose theorem has the form `Spec => P`, where Spec is the SPECIFICATION",
        hint=f"write `PROPERTY {name}`"
        if is_checkable
        else "put the formula to check into a definition, and name that",
        notes=[("it is stated here", theorem.span)],
    )


def has_value_true(problem: Problem, name: ConfigName) -> bool:
    """Test whether a name is `TRUE`, or has been given that value."""
    return _meaning(problem, name.name) is TRUE


def _meaning(problem: Problem, name: str) -> object | None:
    """Return the definition or the value for which a name stands in the configured model, or None."""
    module = problem.module
    if name in module.definitions:
        definition = module.definitions[name]
        return problem.overrides.get(definition, definition)
    if name in module.constants:
        return problem.constants.get(module.constants[name])
    return TRUE if name == "TRUE" else None


def _undefined_error(module: ResolvedModule, name: str, span: Span, use: str) -> ConfigError:
    got = describe_name(module, name)
    if got is None:
        message = f"`{name}` is not defined in module {module.name}"
    else:
        message = f"`{name}` is not a definition"
    if _is_instance(module, name):
        hint = f"name one of its definitions: `{name}!…`"
    else:
        hint = _hint_below_end(module, name) or did_you_mean(name, module.definitions)
    return ConfigError(message, span, expected=f"the name of a definition, for {use}", got=got, hint=hint)


def describe_name(module: ResolvedModule, name: str) -> str | None:
    """Describe what `name` denotes if it is not a definition, such as "a variable". Return None if it is unknown."""
    if name in module.constants:
        return "a constant"
    if any(variable.name == name for variable in module.variables):
        return "a variable"
    if any(theorem.name == name for theorem in module.theorems):
        return "a theorem"
    if any(assumption.name == name for assumption in module.assumptions):
        return "an assumption"
    if _is_instance(module, name):
        return "an instance"
    row = module.operators.get(name)
    return None if row is None else f"an operator of module {row.module}"


def _is_instance(module: ResolvedModule, name: str) -> bool:
    return any(key.startswith(f"{name}!") for key in module.definitions)


def _hint_below_end(module: ResolvedModule, name: str) -> str | None:
    """Return a hint if a module's file defines `name` below the closing line, where text is ignored."""
    pattern = re.compile(rf"(?ms)^====.*?^[ \t]*({re.escape(name)})(\(.*?\))?\s*==")
    for source in module.sources:
        match = pattern.search(source.text)
        if match and not re.search(r"---- *MODULE", match[0]):
            line = source.text.count("\n", 0, match.start(1)) + 1
            return f"{source.name}:{line} defines it below the line `====`, which ends the module; move it up"
    return None


def define(problem: Problem, name: str, expression: Expression, *, with_standard: bool = False) -> ir.Definition:
    """Resolve `name == expression`. The expression may use the module's names and the configuration's model values.

    With `with_standard`, it may also use the standard modules that the module does not extend.
    Raises ConfigError if the expression has a semantic error.
    """
    module = problem.module
    model_values = {other: ir.Constant(other, 0, expression.span) for other in sorted(problem.model_values)}
    standard_modules = STANDARD_MODULES if with_standard else ()
    standard = {row.name: row for home in standard_modules for row in exported_rows(home)}
    try:
        definition = module.define(name, expression.tree, {**standard, **model_values})
    except SemanticError as error:
        hint = error.hint
        if hint is None and error.expected is None:
            hint = f"an expression may use the names of module {module.name}, and model values assigned to constants"
        converted = ConfigError(
            error.message, error.span, expected=error.expected, got=error.got, hint=hint, notes=error.notes
        )
        raise tagged(converted, error.tag, *error.subjects) from None
    for constant in model_values.values():
        if _mentions(definition.body, constant):
            problem.constants[constant] = model_value(constant.name)
    return definition


def define_constant(problem: Problem, name: str, expression: Expression) -> ir.Definition:
    """Resolve the expression assigned to constant `name`, and check that it has constant level."""
    definition = define(problem, name, expression)
    if definition.level > Level.CONSTANT:
        raise ConfigError(
            f"the value of `{name}` is not constant",
            expression.span,
            expected="a constant expression",
            got=LEVEL_NAMES[definition.level],
        )
    return definition


def _mentions(node: ir.Node, constant: ir.Constant) -> bool:
    if isinstance(node, ir.Call) and node.target is constant:
        return True
    return any(_mentions(child, constant) for child in ir.children(node))

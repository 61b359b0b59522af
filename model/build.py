"""Builds a `Problem` from a resolved module and its configuration.

The rules follow TLC (tlc2/tool/impl/SpecProcessor.java). First, `overrides` gives the constants their values. The
formulas come second, because their levels depend on those values. `config_names` looks them up.
"""

from __future__ import annotations

from .config import ConfigName, ModelConfig, read_constants
from .config_names import describe_name, has_value_true, require_definition, require_formula
from .config_warnings import config_warnings
from .constant_init import add_placeholders, apply_initializer
from .diagnostics import ConfigError, did_you_mean
from .override_checks import check_acyclic, check_all_assigned, check_constant_levels
from .override_targets import needed_stand_ins
from .overrides import apply_overrides
from .pluscal.algorithm import DEFAULT_VALUE, find_algorithm
from .problem import NamedExpr, Possible, Problem
from .properties import add_invariant, add_property, add_specification
from .semantics import ir
from .semantics.ir import Level
from .semantics.levels import Levels
from .semantics.operators import BUILT_IN_MODULES, LANGUAGE_OPERATORS
from .semantics.resolved import ResolvedModule
from .source import Source
from .structs import replace
from .verifying import is_verifying
from .warning_kinds import Notice, WarningKind


def build_problem(
    module: ResolvedModule, config: ModelConfig, *, cinit: ConfigName | None = None, action_invariants: bool = False
) -> Problem:
    """Apply `config` to `module` and return the problem to check.

    `cinit` names a predicate that chooses the unassigned constants; see `constant_init`. With `action_invariants`, an
    INVARIANT may be an action, which every step of Next must then satisfy.

    Raises:
        ConfigError: a constant has no value, a name is unknown or does not fit its use, or Init or Next is missing.
        SemanticError: a definition that the configuration uses has a semantic error.
    """
    stand_ins = needed_stand_ins(module, config)
    if stand_ins:
        module = module.with_stand_ins(stand_ins)
    config = _with_default_value(module, config)

    strings = [*config.identifiers, *config.expression_names, *module.strings, *config.expression_strings]
    problem = Problem(module, strings=strings, warnings=[*module.warnings, *config.warnings])
    problem.model_values = frozenset(config.model_values)
    problem.assigned = config.value_texts()

    apply_overrides(problem, config)
    check_acyclic(problem, config)
    placeholders = [] if cinit is None else add_placeholders(problem)
    check_all_assigned(problem, config)
    problem.levels = Levels({**problem.constants, **problem.overrides})
    check_constant_levels(problem, config)

    _set_behaviour(problem, config)
    invariant_level = Level.ACTION if action_invariants else Level.STATE
    for name in config.invariants:
        add_invariant(problem, require_formula(problem, name, "INVARIANT", invariant_level))
    for name in config.properties:
        definition = require_definition(problem, name, "PROPERTY", Level.TEMPORAL)
        add_property(problem, ir.Call(definition.span or name.span, definition), name)
    _add_restrictions(problem, config)
    _check_complete(problem, config)

    problem.warnings += config_warnings(problem, config)
    if cinit is not None:
        apply_initializer(problem, placeholders, require_formula(problem, cinit, "--cinit", Level.CONSTANT))
    if is_verifying():
        from .verifier import Verifier

        Verifier(problem).verify_problem()
    return problem


def lacks_default_value(module: ResolvedModule, config: ModelConfig) -> bool:
    """Test whether a PlusCal algorithm needs `defaultInitValue`, and the configuration does not assign it."""
    if DEFAULT_VALUE not in module.constants or not any(map(find_algorithm, module.sources)):
        return False
    return all(line.name != DEFAULT_VALUE for line in (*config.assignments, *config.replacements))


def _with_default_value(module: ResolvedModule, config: ModelConfig) -> ModelConfig:
    """Make PlusCal's constant for uninitialised variables a model value, unless the configuration assigns it."""
    if not lacks_default_value(module, config):
        return config
    added = read_constants(Source("<default configuration>", f"{DEFAULT_VALUE} = {DEFAULT_VALUE}"))
    return replace(
        config,
        assignments=[*config.assignments, *added.assignments],
        identifiers=[*config.identifiers, *added.identifiers],
        model_values=[*config.model_values, *added.model_values],
    )


def _alias(problem: Problem, name: ConfigName) -> NamedExpr | None:
    """Return the ALIAS. Only warn about an unknown name, because TLC needs it only to print a counterexample."""
    module = problem.module
    if name.name in module.definitions or describe_name(module, name.name):
        return require_formula(problem, name, "ALIAS", Level.ACTION)
    hint = did_you_mean(name.name, module.definitions)
    text = f"ALIAS is ignored, because `{name.name}` is not defined in module {module.name}"
    if hint:
        text += f"; {hint}"
    problem.warnings.append(Notice(WarningKind.CONFIGURATION, text).located(name.span))
    return None


# --- behaviours and restrictions -------------------------------------------------------------------------------------


def _set_behaviour(problem: Problem, config: ModelConfig) -> None:
    """Set the initial predicate and next-state action from SPECIFICATION, or from INIT and NEXT."""
    if config.specification is not None:
        other = config.init or config.next
        if other is not None:
            raise ConfigError("both SPECIFICATION and INIT or NEXT are given", other.span, expected="one of the two")
        definition = require_definition(problem, config.specification, "SPECIFICATION", Level.TEMPORAL)
        problem.specification = definition
        add_specification(problem, ir.Call(definition.span or config.specification.span, definition), config)
        return
    if config.init is not None:
        problem.init = require_formula(problem, config.init, "INIT", Level.STATE).expr
    if config.next is not None:
        problem.next = require_formula(problem, config.next, "NEXT", Level.ACTION).expr


def _add_restrictions(problem: Problem, config: ModelConfig) -> None:
    # A constraint with the value TRUE restricts nothing, so no report should mention it. TLC drops it too.
    for name in config.constraints:
        if not has_value_true(problem, name):
            problem.constraints.append(require_formula(problem, name, "CONSTRAINT", Level.STATE))
    for name in config.action_constraints:
        if not has_value_true(problem, name):
            problem.action_constraints.append(require_formula(problem, name, "ACTION_CONSTRAINT", Level.ACTION))
    if config.symmetry is not None:
        problem.symmetry = require_formula(problem, config.symmetry, "SYMMETRY", Level.CONSTANT)
    if config.view is not None:
        problem.view = require_formula(problem, config.view, "VIEW", Level.STATE)
    if config.alias is not None:
        problem.alias = _alias(problem, config.alias)
    for name in config.possible:
        _add_possible(problem, name)
    for name in config.postconditions:
        problem.postconditions.append(require_formula(problem, name, "POSTCONDITION", Level.CONSTANT))
    if config.check_deadlock is not None:
        problem.check_deadlock = config.check_deadlock


def _add_possible(problem: Problem, name: ConfigName) -> None:
    """Add to `problem` one predicate of TLC's configuration statement _POSSIBLE.

    The statement requires that some state or step satisfies the predicate. The predicate is evaluated as an extra
    constraint after all other constraints, as in TLC's `processConfigPossible`.
    """
    predicate = require_formula(problem, name, "_POSSIBLE", Level.ACTION).expr
    level = problem.levels.level_of(predicate)
    if level == Level.CONSTANT:
        raise ConfigError(f"`{name.name}` cannot be used as _POSSIBLE: it depends on no variable", name.span)

    span = predicate.span
    constraints = problem.constraints if level == Level.STATE else problem.action_constraints
    consequent: ir.Expr = ir.Literal(span, True)
    if problem.counts_possible:
        track = next(row for row in BUILT_IN_MODULES["_Possible"] if row.name == "_Track")
        label = ir.Literal(span, name.name)
        start = ir.Builtin(span, track, (ir.Literal(span, False), label))
        consequent = ir.Builtin(span, track, (ir.Literal(span, True), label))
        # The specification can read how often each _POSSIBLE predicate was TRUE. This extra constraint initialises that
        # count to 0.
        constraints.append(Possible(name.name, start, name.span))

    possible = Possible(name.name, ir.Builtin(span, LANGUAGE_OPERATORS["=>"], (predicate, consequent)), name.span)
    problem.possible.append(possible)
    constraints.append(possible)


def _check_complete(problem: Problem, config: ModelConfig) -> None:
    """Require Init and Next where they are needed: without them only the assumptions can be checked."""
    checks = [*config.invariants, *config.properties, *config.possible]
    names = [name for name in (config.specification, config.next, config.init, *checks) if name is not None]
    span = names[0].span if names else config.end
    expected = "INIT and NEXT, or SPECIFICATION, in the configuration"
    if problem.init is None and (checks or problem.module.variables):
        # A module may be checked for its assumptions alone, but only if it has no variables.
        if config.specification is not None:
            expected = "a conjunct that is a state predicate"
        raise ConfigError("there is no initial predicate", span, expected=expected)
    if problem.next is None and checks:
        raise ConfigError("there is no next-state action", span, expected=expected)

"""Level checking: constant, state function, action or temporal formula (Specifying Systems, section 17.2).

The level of an expression inside a definition depends on the arguments of that definition; `Info` records how. The
algorithm is SANY's (tla2sany/semantic/LevelNode.java), except that it ignores the constants and variables of instanced
modules: Comitia substitutes them before it computes levels.

This file handles definitions and their calls. With `New(p) == p'`, it finds that p may be at most a state function,
and so rejects `New(x')`. `level_info` has the data structures, and `level_rules` the rules for all other expressions.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ..diagnostics import SemanticError, UnsupportedError
from ..structs import Struct
from . import ir
from .ir import Level
from .level_info import (
    ACTION,
    CONSTANT,
    PLAIN,
    TEMPORAL,
    Info,
    InfoBuilder,
    Operand,
    OperatorInfo,
    Parameter,
    without_params,
)
from .level_rules import RULES, combine, row_levels, too_high
from .operators import Operator

TOO_DEEP = "the chain of definitions that use each other is too long"


class Levels:
    """Computes and checks levels, and caches the result for each definition.

    With the `replacements` of a configuration, levels are only computed: nothing is checked, and `Definition.level` is
    not updated. A replacement may have a higher level than the definition that it replaces.
    """

    def __init__(self, replacements: Mapping[ir.Constant | ir.Definition, object] | None = None) -> None:
        self._replacements = replacements or {}
        self.is_checked = replacements is None
        self._cache: dict[ir.Definition, OperatorInfo] = {}
        self._active: dict[ir.Definition, bool] = {}
        """The definitions whose levels are being computed. The value becomes True if the definition calls itself."""
        self._estimates: dict[ir.Definition, OperatorInfo] = {}
        """For a recursive definition, the result of the previous round of `_fixed_point`. Recursive calls use it."""
        self._tracked: set[Parameter] = set()
        self._limits: dict[Parameter, Level] = {}

    def check(self, definition: ir.Definition) -> None:
        """Check a definition, and set `definition.level` to its level for constant arguments."""
        self.operator(definition)

    def level_of(self, expr: ir.Expr) -> Level:
        """Return the level of an expression, treating any parameters in it as constants."""
        return self.info(expr).level

    def definition_level(self, definition: ir.Definition) -> Level:
        """Return the level of a definition whose arguments are constants."""
        try:
            return self.operator(definition).body.level
        except RecursionError:
            raise UnsupportedError(TOO_DEEP, definition.span) from None

    def argument_info(self, argument: ir.Argument) -> Info:
        """Return the level information of an argument, which may be an expression or an operator."""
        if isinstance(argument, ir.OperatorRef | ir.Lambda):
            return self._operator_argument(argument).info
        return self.info(argument)

    def track(self, params: Iterable[Parameter]) -> None:
        """Mark `params` as operator parameters, so that their TLA+ level depends on the arguments passed for them.

        An unmarked local name is treated as a bound variable, which has constant level.
        """
        self._tracked.update(params)

    def limit(self, param: Parameter, level: Level) -> None:
        """Allow only arguments of at most `level` for `param`, on top of the limits that follow from its uses."""
        self._limits[param] = min(level, self._limits.get(param, TEMPORAL))

    def is_leibniz(self, argument: ir.Argument) -> bool:
        """Return False if the argument is an operator that may give different results for equal arguments."""
        if not isinstance(argument, ir.OperatorRef | ir.Lambda):
            return True
        operator = self._operator_argument(argument).operator
        return operator is None or operator.is_leibniz

    def info(self, node: ir.Expr) -> Info:
        return _RULES[type(node)](self, node)

    # --- operators ---------------------------------------------------------------------------------------------------

    def operator(self, definition: ir.Definition) -> OperatorInfo:
        """Return the level information of a definition, or of its replacement if it has one."""
        replacement = self._replacements.get(definition, definition)
        if not isinstance(replacement, ir.Definition) or replacement.body is None:
            return self._unknown(definition.params)

        definition = replacement
        info = self._cache.get(definition)
        if info is not None:
            return info
        if definition in self._active:
            self._active[definition] = True
            return self._estimates.get(definition) or self._unknown(definition.params)

        info = self._cache[definition] = self._fixed_point(definition)
        if definition.is_recursive and self.is_checked:
            self._check_unprimed(definition, info)
        if self.is_checked:
            definition.level = info.body.level
        return info

    def _fixed_point(self, definition: ir.Definition) -> OperatorInfo:
        """Compute a definition's levels. If it is recursive, iterate until they stop rising."""
        self._active[definition] = False
        while True:
            cached_count = len(self._cache)
            estimate = self._estimates.get(definition)
            info = self._analyse_operator(definition.params, definition.body)
            calls_itself = self._active[definition]
            is_stable = estimate is not None and info.body.level <= estimate.body.level
            if not calls_itself or is_stable:
                del self._active[definition]
                return info
            self._estimates[definition] = info
            while len(self._cache) > cached_count:
                # The estimated level of this recursive definition rose. Discard cached results that used the old one.
                self._cache.popitem()

    def _check_unprimed(self, definition: ir.Definition, info: OperatorInfo) -> None:
        """Reject a recursive operator that primes a parameter, since a recursive call could prime it twice."""
        for param, limit in zip(info.params, info.max_levels, strict=True):
            if limit < ACTION and param not in self._limits:
                raise SemanticError(
                    f"the recursive operator `{definition.name}` primes its parameter `{param.name}`", definition.span
                )

    @staticmethod
    def _unknown(params: tuple[Parameter, ...]) -> OperatorInfo:
        """Describe an operator without a known body: it accepts all levels, and takes the level of its arguments."""
        return OperatorInfo(params, PLAIN[CONSTANT], (TEMPORAL,) * len(params), (True,) * len(params))

    def _analyse_operator(self, params: tuple[Parameter, ...], body: ir.Expr) -> OperatorInfo:
        self.track(params)
        info = self.info(body)
        limits = tuple([min(info.limits.get(param, TEMPORAL), self._limits.get(param, TEMPORAL)) for param in params])
        weights = tuple([param in info.params for param in params])
        return OperatorInfo(params, info, limits, weights)

    def _operator_argument(self, node: ir.OperatorRef | ir.Lambda) -> _Argument:
        """Describe an operator that is passed as an argument."""
        if isinstance(node, ir.Lambda):
            return _describe_passed(self._analyse_operator(node.params, node.body))
        match node.target:
            case ir.Definition() as definition:
                return _describe_passed(self.operator(definition))
            case Operator() as row:
                own, limits = row_levels(row)
                return _describe_passed(OperatorInfo((), PLAIN[own], limits, (True,) * row.arity))
            case ir.Local() as local:
                return _Argument(Info(CONSTANT, frozenset((local,))), parameter=local)
            case ir.Constant() as constant:
                replacement = self._replacements.get(constant)
                if not isinstance(replacement, ir.Definition):
                    return _Argument(PLAIN[CONSTANT])
                return _describe_passed(self.operator(replacement))

    # --- applications ------------------------------------------------------------------------------------------------

    def call(self, node: ir.Call) -> Info:
        """Return the level information for a call of a definition, a constant or an operator parameter."""
        target = node.target
        if isinstance(target, ir.Constant):
            replacement = self._replacements.get(target)
            if isinstance(replacement, ir.Definition):
                target = replacement
        if isinstance(target, ir.Definition):
            callee = self.operator(target)
            if not node.args and callee.body.is_plain:
                return callee.body
            return _Application(self, node, target, callee).info()

        infos = [self.info(arg) for arg in node.args if not isinstance(arg, ir.OperatorRef | ir.Lambda)]
        operands = [Operand(info, arg) for info, arg in zip(infos, node.args, strict=True)]
        result = combine(self, CONSTANT, operands, target.name)
        if isinstance(target, ir.Constant) or target not in self._tracked:
            return result

        # This calls an operator parameter. Record the arguments that the operator passed for it must accept.
        builder = InfoBuilder(result)
        builder.params.add(target)
        for k, info in enumerate(infos):
            builder.argument_limits[target, k] = info.level
            builder.argument_params.update((target, k, param) for param in info.params)
        return builder.build()

    def local(self, node: ir.LocalRef) -> Info:
        local = node.local
        return Info(CONSTANT, frozenset((local,))) if local in self._tracked else PLAIN[CONSTANT]


_RULES: dict[type[ir.Node], Callable[[Levels, Any], Info]] = {**RULES, ir.LocalRef: Levels.local, ir.Call: Levels.call}


class _Argument(Struct):
    """An argument of a call. An expression has only `info`, and so has an operator that accepts every level."""

    info: Info
    operator: OperatorInfo | None = None
    """The passed operator, if it is known."""
    parameter: Parameter | None = None
    """The passed operator, if it is itself a parameter of the caller."""


def _describe_passed(operator: OperatorInfo) -> _Argument:
    return _Argument(without_params(operator.body, operator.params), operator)


class _Application:
    """Checks that no argument of one call has a higher TLA+ level than the called definition allows for it."""

    def __init__(self, levels: Levels, node: ir.Call, target: ir.Definition, callee: OperatorInfo) -> None:
        self.levels = levels
        self.node = node
        self.target = target
        self.callee = callee
        self.positions = {param: position for position, param in enumerate(callee.params)}
        self.arguments: list[_Argument] = []
        for arg in node.args:
            if isinstance(arg, ir.OperatorRef | ir.Lambda):
                self.arguments.append(levels._operator_argument(arg))
            else:
                self.arguments.append(_Argument(levels.info(arg)))

    def info(self) -> Info:
        callee = self.callee
        operands: list[Operand] = []
        for index, (param, arg) in enumerate(zip(callee.params, self.node.args, strict=True)):
            info = self.arguments[index].info
            is_opaque = param in callee.body.opaque
            operands.append(Operand(info, arg, callee.max_levels[index], callee.weights[index], is_opaque))
        own = without_params(callee.body, callee.params)
        result = combine(self.levels, own.level, [*operands, Operand(own, self.node)], self.target.name)
        if callee.body.argument_limits or callee.body.argument_params:
            return self._check_passed_operators(result)
        return result

    def _check_passed_operators(self, info: Info) -> Info:
        r"""Add to `info` the constraints of a callee that calls an operator parameter.

        In `Use(F(_), p) == F(x') /\ F(p)`, the operator passed for F must accept both x' and the argument passed for p.
        """
        result = InfoBuilder(info)
        for (op, k), level in self.callee.body.argument_limits.items():
            self._require(result, op, k, PLAIN[level])
        for op, k, param in self.callee.body.argument_params:
            if param in self.positions:
                argument = self.arguments[self.positions[param]].info
            else:  # the callee is in a LET, and `param` belongs to a definition around it
                argument = Info(CONSTANT, frozenset((param,)))
            self._require(result, op, k, argument)
        return result.build()

    def _require(self, result: InfoBuilder, op: Parameter, k: int, argument: Info) -> None:
        """Check that the operator passed for the parameter `op` accepts `argument` as its k-th argument."""
        position = self.positions.get(op)
        if position is None:  # `op` belongs to a definition around the callee
            result.require_of_callers(op, k, argument)
            return
        passed = self.arguments[position]
        if passed.parameter is not None:
            result.require_of_callers(passed.parameter, k, argument)
            return
        operator = passed.operator
        if operator is None:
            return

        allowed = operator.max_levels[k]
        if argument.level > allowed and self.levels.is_checked:
            raise too_high(self.node.args[position], f"argument {k + 1} of this operator", allowed, argument.level)
        if operator.params and operator.params[k] in operator.body.opaque:
            result.opaque |= argument.params
        for param in argument.params:
            result.limit(param, allowed)

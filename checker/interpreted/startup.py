r"""Imitates TLC's evaluations at start-up, so that computed strings are created in the same order as in TLC.

The order matters because strings compare by the time of their creation. TLC evaluates every constant definition without
parameters, used or not. Then it splits Next into actions, for which it evaluates the sets of `\E` and the constant
arguments of actions (tlc2/tool/impl/Tool.java, getActions). It ignores failures in both steps: they are reported if the
search reaches the expression.
"""

from __future__ import annotations

from contextlib import suppress

from ...model.diagnostics import SpecError
from ...model.semantics import ir
from ..analysis.reachable import nodes_of
from ..analysis.strings import Traits
from ..operators import Effect, Row, Trait, native_of, row_of
from .program import Program, Values
from .quantifiers import instances
from .runtime import EVALUATION_FAILURES


def create_startup_strings(program: Program) -> None:
    """Evaluate the constant definitions and the parts of Next that may create strings, in TLC's order.

    The values of the constant definitions are cached in `program`.
    """
    problem, module = program.problem, program.problem.module
    # Evaluate in a separate `Program`, so that definitions that the model never uses stay out of the coverage report.
    scratch = Program(problem, beside=program)
    may_have_written = False
    for name in module.startup_values:
        definition = program.resolve(module.constants.get(name) or module.definitions.get(name))
        if isinstance(definition, ir.Definition) and not definition.params and _may_create(program, definition):
            use = ir.Call(definition.body.span, definition)
            # A definition that writes a file does so where it is used. Later ones must not read the file before that.
            rows = [row for node in nodes_of(program, use) if (row := _row_of(node)) is not None]
            may_have_written |= any(row.effect is Effect.FULL and Trait.CREATES_STRING in row.traits for row in rows)
            if not (may_have_written and any(Trait.READS_FILE in row.traits for row in rows)):
                scratch.constant_value(use, may_create_strings=True)
    if problem.next is not None:
        _split(scratch, problem.next, {})
    program.adopt_constants(scratch)


def _row_of(node: ir.Node | ir.Definition) -> Row | None:
    if isinstance(node, ir.Definition):
        return native_of(node)
    return row_of(node.operator) if isinstance(node, ir.Builtin) else None


def _may_create(program: Program, definition: ir.Definition) -> bool:
    is_constant = definition.level is ir.Level.CONSTANT
    return is_constant and program.strings.of_definition(definition, in_constants=True).suggests_creation


def _split(program: Program, node: ir.Expr, values: Values) -> None:
    if Traits.CREATION not in program.strings.traits(node):
        return
    with suppress(SpecError, *EVALUATION_FAILURES):
        match node:
            case ir.Junction(is_and=False):
                for item in node.items:
                    _split(program, item, values)
            case ir.Let():
                _split(program, node.body, values)
            case ir.Quantifier(is_forall=False) if all(_is_known(program, one.set, values) for one in node.bounds):
                for bound in node.bounds:
                    program.evaluate(bound.set, values)
                for chosen in instances(program, _first_fastest(node.bounds), values):
                    _split(program, node.body, {**values, **chosen})
            case ir.Call() if all(_is_known(program, arg, values) for arg in node.args):
                action = program.resolve(node.target)
                if isinstance(action, ir.Definition) and not (action.is_instanced or action.is_recursive):
                    args = [program.evaluate(arg, values) for arg in node.args if isinstance(arg, ir.Expr)]
                    _split(program, action.body, {**values, **dict(zip(action.params, args, strict=True))})
            case _:
                pass


def _is_known(program: Program, node: ir.Argument, values: Values) -> bool:
    facts = program.analysis.facts(node)
    is_constant = not (facts.reads or facts.primed or facts.impure)
    return isinstance(node, ir.Expr) and is_constant and facts.free <= values.keys()


def _first_fastest(bounds: tuple[ir.Bound, ...]) -> list[ir.Bound]:
    """Reverse the order of a quantifier's bound variables, so that their values are enumerated in TLC's order.

    TLC changes the first variable fastest, whereas Comitia's function `instances` changes the last one fastest.
    """
    return [
        bound if bound.is_tuple else ir.Bound(bound.span, bound.locals[::-1], bound.set) for bound in reversed(bounds)
    ]

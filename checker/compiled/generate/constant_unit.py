"""Translates one expression without variables into a program that reports its value.

The program is a search whose Init evaluates the expression and yields no state.
"""

from __future__ import annotations

from collections.abc import Collection

from ....model.problem import Problem
from ....model.semantics import ir
from ....model.structs import replace
from ....model.values.core import Value
from ...codegen.context import Context
from ...codegen.tree import Name, Return, call, prim
from ...interpreted.program import Program
from ..optimise.effects import Dependence
from ..optimise.folding import Folding
from .cpp import CURRENT_STATE, FALSE, NULLPTR, TRUE, Cpp, global_name, type_of
from .cpp_emitter import CppEmitter
from .memo import has_loop
from .predicates import emit_general_test
from .unit import Unit, kind_of_form
from .unit_base import Function
from .writer import Writer

ARENA_BYTES = 1 << 30
"""The memory limit of an evaluation. Memory is freed only after a closed formula, or an instance of a closed \\A."""


class _LooplessProgram(Program):
    """A `Program` that leaves constant expressions with loops or recursion to C++, unless their values are known.

    It lets `main` evaluate the definitions in `needed_later`, so that they are evaluated only once.
    """

    def __init__(self, main: Program, expr: ir.Expr, needed_later: Collection[object]) -> None:
        model = main.problem
        problem = Problem(
            model.module, model.constants, model.overrides, init=expr, levels=model.levels, strings=model.strings
        )
        super().__init__(problem, registers=main.registers, optimisations=main.optimisations)
        self._folding, self._needed_later = Folding(main), needed_later
        self.offloads = False

    def is_left_to_cpp(self, node: ir.Node) -> bool:
        if not self.analysis.is_closed(node):
            return False
        key = self.constant_key(node)
        if isinstance(key, ir.Definition) and key in self._needed_later:
            self._folding.value(node)
        return self.shared_value(key) is None and has_loop(self, node)

    def constant_value(self, node: ir.Node, *, may_create_strings: bool = False) -> Value | None:
        if self.is_left_to_cpp(node):
            return None
        return super().constant_value(node, may_create_strings=may_create_strings)


class ConstantUnit(Unit):
    """The C++ translation of `expr`. The constant definitions with effects that it uses must have been evaluated."""

    def __init__(
        self, main: Program, expr: ir.Expr, needed_later: Collection[object], *, may_create_strings: bool
    ) -> None:
        self._expr, self._loopless = expr, _LooplessProgram(main, expr, needed_later)
        super().__init__(
            self._loopless,
            coverage=main.coverage,
            dependence=Dependence.ORDER if main.analysis.facts(expr).impure else Dependence.STATE,
            creates_strings=may_create_strings and main.strings.traits(expr, in_constants=True).suggests_creation,
        )
        if not self._is_formula(expr):
            self._once[id(expr)] = (expr, None)  # the value need not outlive Init

    def constant(self, node: ir.Expr) -> Cpp | None:
        if not self._loopless.is_left_to_cpp(node):
            return super().constant(node)
        found = self._evaluated_once(node)
        return Cpp(found.expr, "bool") if found is not None and self._is_formula(node) else found

    def _is_formula(self, node: ir.Expr) -> bool:
        if isinstance(node, ir.Call) and isinstance(target := self.program.constant_key(node), ir.Definition):
            return not target.is_recursive and self._is_formula(target.body)
        return self._is_formula(node.body) if isinstance(node, ir.Let) else kind_of_form(node) == "bool"

    def _write_once(self, node: ir.Expr) -> Name:
        if not self._is_formula(node):
            return super()._write_once(node)
        test, name, writer = self._write_formula(node), self.function_name("once"), Writer()
        with writer.func(name, "bool"):
            writer.return_(writer.let(Name("value", "static const bool"), call("freeing_memory", test)))
        self.add_function(writer)
        return name

    def _write_formula(self, node: ir.Expr) -> Name:
        name, emitter = self.function_name("formula"), CppEmitter(self)
        with emitter.writer.func(name, "bool"):
            if isinstance(node, ir.Quantifier) and self._frees_instances(node, emitter):
                names = [local for bound in node.bounds for local in bound.locals]
                body = emit_general_test(self, node.body, "instance", is_action=False, names=names)
                with emitter.loops(node.bounds, Context({}), []) as inner:
                    values = [emitter.local(local, inner).boxed for local in names]
                    emitter.writer.when(prim("!{}", call("freeing_memory", body, NULLPTR, *values)), Return(FALSE))
                emitter.writer.return_(TRUE)
            else:
                emitter.writer.return_(emitter.test(node, Context({})))
        self.add_function(emitter.writer)
        return name

    def _frees_instances(self, node: ir.Quantifier, emitter: CppEmitter) -> bool:
        """Test whether to free memory after each instance of a quantifier.

        Its sets must be permanent, because lazy elements cache what is computed from them. A loop that an antecedent
        may prune stays whole.
        """
        sets = [bound.set for bound in node.bounds]
        is_implication = isinstance(node.body, ir.Builtin) and node.body.operator.name == "=>"
        if not node.is_forall or (is_implication and any(emitter.is_lazy_set(one, Context({})) for one in sets)):
            return False
        return all(self.constant(one) is not None for one in sets)

    def _write_init(self) -> None:
        emitter = CppEmitter(self)
        with emitter.writer.func(global_name("init"), "void"):
            emitter.writer.do(call("begin_constant", ARENA_BYTES))
            emitter.writer.do(call("report_constant", emitter.value(self._expr, Context({})).boxed))
        self.add_function(emitter.writer)

    def _write_next(self) -> None:
        writer = Writer()
        with writer.func(global_name("next"), "void", [CURRENT_STATE]):
            writer.mark_used(CURRENT_STATE)
        self.add_function(writer)

    def _has_pure_init(self) -> bool:
        return False


class FrugalUnit(ConstantUnit):
    """A translation for an expression that has run out of memory: each round of a closed loop frees what it used.

    The body of such a loop becomes a function, so it cannot prune the loop, and it must not take or return lazy values.
    """

    def __init__(
        self, main: Program, expr: ir.Expr, needed_later: Collection[object], *, may_create_strings: bool
    ) -> None:
        super().__init__(main, expr, needed_later, may_create_strings=may_create_strings)
        self._once.clear()
        self._rounds: set[ir.Definition] = set()

    def _write_once(self, node: ir.Expr) -> Name:
        match node:
            case ir.SetMap():
                node = replace(node, element=self._round(node.element, *node.bounds))
            case ir.SetFilter():
                node = replace(node, predicate=self._round(node.predicate, node.bound))
            case ir.Choose():
                node = replace(node, body=self._round(node.body, node.bound))
            case ir.Quantifier():
                node = replace(node, body=self._round(node.body, *node.bounds))
        self._once[id(node)] = (node, None)
        return super()._write_once(node)

    def _frees_instances(self, node: ir.Quantifier, emitter: CppEmitter) -> bool:
        return not has_loop(self.program, node.body) and super()._frees_instances(node, emitter)

    def _round(self, body: ir.Expr, *bounds: ir.Bound) -> ir.Expr:
        """Return a call of a new definition with this body. It counts as recursive, so that it is never inlined."""
        if not has_loop(self.program, body):
            return body
        names = tuple(local for bound in bounds for local in bound.locals)
        self._rounds.add(definition := ir.Definition("round", names, body.span, "", body, is_recursive=True))
        return ir.Call(body.span, definition, tuple(ir.LocalRef(body.span, name) for name in names))

    def _write_function(self, definition: ir.Definition, function: Function) -> None:
        if definition not in self._rounds:
            return super()._write_function(definition, function)
        emitter = CppEmitter(self)
        writer, (parameters, env) = emitter.writer, emitter.parameters(definition)
        with writer.func(function.name, type_of(function.kind), parameters):
            for local in definition.params:
                writer.do(call("without_lazy_parts", emitter.local(local, Context(env)).boxed))
            writer.construct(Name("scope", "ScratchScope"), writer.let(Name("spare", "static __thread Arena")))
            value = call("without_lazy_parts", emitter.value(definition.body, Context(env)).boxed)
            writer.return_(call("truth" if function.kind == "bool" else "intern", value))
        return self.add_function(writer)

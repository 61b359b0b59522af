r"""Whether a formula in action position has several ways to hold, each of which leads to a state of its own.

A walk does more with such a formula than test it. Of a definition this is found out once, whatever its size.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Protocol

from ...model.semantics import ir
from ...model.structs import Struct
from ..codegen.bindings import Context, Deferred, LocalFunction, Named
from ..operators import native_of

if TYPE_CHECKING:
    from ..codegen.bindings import Binder
    from ..interpreted.program import Program


class Walking(Protocol):
    """A walk of either engine, at some point of it."""

    @property
    def emitter(self) -> Binder[Any]: ...

    def assigns(self, node: ir.Expr, context: Context) -> bool: ...


class Ways(Struct, eq=True):
    """`several`: a walk meets a disjunction, or what may hold one. `names`: the parameters that it walks as formulas or
    operators: they may stand for one."""

    several: bool = False
    names: frozenset[object] = frozenset()

    def __or__(self, other: Ways) -> Ways:
        return Ways(self.several or other.several, self.names | other.names)


_TEST, _SEVERAL = Ways(), Ways(True)


class Branching:
    """Computes and keeps the Ways of formulas and definitions."""

    def __init__(self, program: Program) -> None:
        self._program = program
        self._definitions: dict[ir.Definition, Ways] = {}
        self._reused: set[ir.Definition] = set()
        """Definitions whose ways were looked up. One that is still being computed lies on a cycle of calls."""

    def ways(self, node: ir.Argument) -> Ways:
        match node:
            case ir.Junction():
                return self._all(node.items) if node.is_and else _SEVERAL
            case ir.Quantifier():
                return self.ways(node.body) if node.is_forall else _SEVERAL
            case ir.If():
                return self.ways(node.then) | self.ways(node.otherwise)
            case ir.Case():
                return self._all([*(body for _, body in node.arms), *([] if node.other is None else [node.other])])
            case ir.Let():
                return self.ways(node.body)
            case ir.ActionSubscript() | ir.FunctionApplication():
                return _SEVERAL
            case ir.TemporalOperator() if node.kind == r"\cdot":
                return _SEVERAL
            case ir.Builtin() if node.operator.name == "=>":
                return self.ways(node.args[1])
            case ir.LocalRef():
                return Ways(names=frozenset({node.local}))
            case ir.Lambda():
                return self.ways(node.body)
            case ir.Call() | ir.OperatorRef():
                return self._referring(node.target, getattr(node, "args", ()))
            case _:
                return _TEST

    def _all(self, nodes: list[ir.Expr] | tuple[ir.Expr, ...]) -> Ways:
        found = _TEST
        for node in nodes:
            found |= self.ways(node)
        return found

    def _referring(self, target: object, args: tuple[ir.Argument, ...]) -> Ways:
        if isinstance(target, ir.Local):
            return Ways(names=frozenset({target})) | self._all(args)  # type: ignore[arg-type]
        resolved = self._program.resolve(target) if isinstance(target, (ir.Definition, ir.Constant)) else None
        if not isinstance(resolved, ir.Definition) or native_of(resolved) is not None:
            return _TEST
        body = self._definition(resolved)
        found = Ways(body.several, body.names - frozenset(resolved.params))
        for param, arg in zip(resolved.params, args, strict=False):  # none are given where it is passed as an operator
            if param in body.names:
                found |= self.ways(arg)
        return found

    def _definition(self, definition: ir.Definition) -> Ways:
        found = self._definitions.get(definition)
        if found is not None:
            self._reused.add(definition)
            return found
        found = self._definitions[definition] = _TEST
        while True:
            known = set(self._definitions)
            body = self.ways(definition.body)
            if body == found or definition not in self._reused:
                self._definitions[definition] = body
                return body
            for other in self._definitions.keys() - known:
                del self._definitions[other]  # they may call this one, of which too little was known
            found = self._definitions[definition] = body


def branches(walk: Walking, node: ir.Expr, context: Context) -> bool:
    """Whether walking `node` may do more than test it: it gives variables values, or has several ways to hold."""
    if walk.assigns(node, context):
        return True
    emitter = walk.emitter
    pending: list[tuple[ir.Expr, Context]] = [(node, context)]
    seen: set[object] = set()
    while pending:
        formula, within = pending.pop()
        ways = emitter.program.branching.ways(formula)
        if ways.several:
            return True
        for name in ways.names:
            binding = within.env.get(name)
            if binding is None or binding in seen:
                continue
            seen.add(binding)
            if isinstance(binding, Deferred):
                pending.append((binding.expr, binding.context))
            else:
                operator = emitter.operator(binding)
                if operator is not None:
                    pending.append((operator[1], operator[2]))
    return False


def recursive_operator(program: Program, node: ir.Call, context: Context) -> tuple[ir.Definition, Context] | None:
    """The recursive definition that is called, and what its body sees beside its parameters; None if there is none."""
    binding = context.env.get(node.target)
    if isinstance(binding, LocalFunction):
        return binding.definition, binding.context.joined(context.primed)
    target: object = binding.target if isinstance(binding, Named) else node.target
    if (binding is not None and not isinstance(binding, Named)) or not isinstance(target, (ir.Definition, ir.Constant)):
        return None
    resolved = program.resolve(target)
    if not isinstance(resolved, ir.Definition) or not resolved.is_recursive or native_of(resolved) is not None:
        return None
    return resolved, Context({}, context.primed)

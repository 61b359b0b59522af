r"""Implements `--why`: counts how often each guard of an action is FALSE, and how often it is the only FALSE one.

A search evaluates conjuncts from the left and stops at the first FALSE one, so it cannot tell if the others would have
passed. This module evaluates each guard independently, in every state and for every choice of the enclosing bound
variables. Guards are the conjuncts that read only the current state, and the sets from which an `\E` chooses.

If a disjunction assigns primed variables, each disjunct is a separate branch of the action. The condition of an IF
selects a branch and is not a guard. A guard may fail to evaluate, as `Head(q) = m` does after a FALSE `q # <<>>`. It
then counts as neither TRUE nor FALSE.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence

from ...model.semantics import ir
from ..codegen.bindings import CURRENT
from ..codegen.context import Context, Deferred
from ..codegen.tree import Expr, Name, call, prim
from ..operators import native_of
from ..results.check_result import Guard
from .generate.expressions import Emitter
from .generate.operands import FALSE, TRUE, tuple_of
from .program import Program, State
from .runtime import EVALUATION_FAILURES

Outcome = bool | None
Passed = tuple[tuple[str, Expr], ...]
"""The guards seen so far in one branch of an action, as pairs: a guard's source location, and code for its result."""
Items = list[tuple[ir.Expr, Context]]


def guards(program: Program, action: str, states: Iterable[State]) -> tuple[Guard, ...]:
    """Return the TRUE and FALSE counts for each guard of an action of Next, in source order.

    If `action` is "", the disjuncts of Next that are not inside a named definition are examined.
    """
    tally = _Tally()
    examine = _Paths(program, action, tally).function()
    for state in states:
        examine(state)
        tally.end_state()
    return tally.guards()


class _Tally:
    """Counts how often each guard (enabling condition) of an action was TRUE and how often FALSE.

    In each state, the generated code reports the guards' results once per disjunct of the action and per value of its
    bound variables.
    """

    def __init__(self) -> None:
        self.nodes: dict[str, ir.Expr] = {}
        """The guards, keyed by their spans."""
        self._true: Counter[str] = Counter()
        self._false: Counter[str] = Counter()
        self._alone: Counter[str] = Counter()
        self._alone_here: set[str] = set()

    def add(self, node: ir.Expr) -> str:
        key = str(node.span)
        self.nodes.setdefault(key, node)
        return key

    def report(self, keys: Sequence[str], outcomes: Sequence[Outcome]) -> None:
        refusing: list[str] = []
        for key, outcome in zip(keys, outcomes, strict=True):
            if outcome:
                self._true[key] += 1
            elif outcome is not None:
                self._false[key] += 1
                refusing.append(key)
        if len(refusing) == 1:
            self._alone_here.add(refusing[0])

    def end_state(self) -> None:
        self._alone.update(self._alone_here)
        self._alone_here.clear()

    def guards(self) -> tuple[Guard, ...]:
        found = [
            Guard(node.span, self._true[key], self._false[key], self._alone[key]) for key, node in self.nodes.items()
        ]
        return tuple(sorted(found, key=lambda guard: (guard.span.source.name, guard.span.line, guard.span.column)))


class _Paths:
    """Writes the function that evaluates the guards of an action in a state."""

    def __init__(self, program: Program, action: str, tally: _Tally) -> None:
        self.program = program
        self.action = action
        self.tally = tally
        self.emitter: Emitter = program.emitter(CURRENT, None)
        self.writer = self.emitter.writer
        self.outcome = program.name_of(_outcome)
        self.report_name = program.name_of(tally.report)

    def function(self) -> Callable[[State], None]:
        node = self.program.problem.next
        assert node is not None
        name = self.program.function_name("W")
        self.writer.span = node.span
        with self.writer.function(name, CURRENT):
            self.splitting(node, Context({}), "", ())
        return self.program.install(self.emitter, name)

    # --- finding the action in Next -----------------------------------------------------------------------------------

    def splitting(self, node: ir.Expr, context: Context, name: str, passed: Passed) -> bool:
        """Search `node`, a subexpression of Next, for the action that `--why` names. Return True if it is found.

        When the action is found, write the code that evaluates its guards. `name` is the innermost definition that
        encloses `node`.
        """
        match node:
            case ir.Junction() if not node.is_and:
                paths = [
                    self.path(lambda item=item: self.splitting(item, context, name, passed)) for item in node.items
                ]
                return any(paths)
            case ir.Quantifier() if not node.is_forall:
                return self.choice(node, context, passed, lambda inner: self.splitting(node.body, inner, name, passed))
            case ir.Let():
                return self.splitting(node.body, self.emitter.bind_let(node, context), name, passed)
            case ir.Call() | ir.LocalRef():
                entered = self.entered(node, context)
                if entered is not None:
                    return self.splitting(*entered[:2], entered[2] or name, passed)
            case _:
                pass
        if name != self.action:
            return False
        self.conjuncts([(node, context)], passed)
        return True

    def path(self, emit: Callable[[], bool]) -> bool:
        """Generate one branch of an action as a Python function, so that an evaluation error ends only that branch.

        The callback `emit` writes the function's body. If `emit` returns False, the function is discarded.
        """
        name = self.emitter.name("w")
        with self.writer.capture() as statements, self.writer.function(name):
            found = emit()
        if found:
            self.writer.replay(statements)
            self.writer.do(call(self.outcome, name))
        return found

    def choice(
        self,
        node: ir.Quantifier,
        context: Context,
        passed: Passed,
        then: Callable[[Context], bool],
    ) -> bool:
        r"""Write a loop over the set of an `\E`. The callback `then` writes the loop's body.

        The `\E` itself counts as a guard, which is FALSE if the set is empty.
        """

        def emit() -> bool:
            key, chosen = self.tally.add(node), self.writer.let(self.emitter.name("n"), FALSE)
            with self.emitter.loops(node.bounds, context, [node.body]) as inner:
                self.writer.set(chosen, TRUE)
                found = then(inner)
            with self.writer.if_(chosen):
                self.report([(key, TRUE)])
            with self.writer.else_():
                self.report([*passed, (key, FALSE)])
            return found

        known = set(self.tally.nodes)
        found = self.path(emit)
        if not found:
            for key in set(self.tally.nodes) - known:
                del self.tally.nodes[key]
        return found

    def entered(self, node: ir.Call | ir.LocalRef, context: Context) -> tuple[ir.Expr, Context, str] | None:
        """Expand one call to the body of its definition, or one parameter to its argument.

        Return three things: the resulting expression, the context in which to translate it, and the definition's name.
        The name is "" for a parameter or a LET definition. Return None if `node` cannot be expanded, as for a
        definition that is recursive or implemented in Python.
        """
        binding = context.env.get(node.local if isinstance(node, ir.LocalRef) else node.target)
        if isinstance(binding, Deferred):
            return binding.expr, binding.context, ""
        if isinstance(node, ir.LocalRef):
            return None
        inlined = self.emitter.entered(node, context) if node.target in context.env else None
        if inlined is not None:
            return *inlined, ""
        target = node.target if isinstance(node.target, ir.Local) else self.program.resolve(node.target)
        if not isinstance(target, ir.Definition) or target.is_recursive or native_of(target) is not None:
            return None
        env = self.emitter.arguments(target.params, node.args, context)
        return target.body, context.entering(node, env), target.name

    # --- within the action --------------------------------------------------------------------------------------------

    def conjuncts(self, items: Items, passed: Passed) -> None:
        """Write the code that evaluates the guards in a list of conjuncts, for each branch of its disjunctions."""
        if not items:
            self.report(passed)
            return
        (node, context), rest = items[0], items[1:]
        if isinstance(node, ir.Junction) and node.is_and:
            self.conjuncts([*((item, context) for item in node.items), *rest], passed)
        elif isinstance(node, ir.Let):
            self.conjuncts([(node.body, self.emitter.bind_let(node, context)), *rest], passed)
        elif not self.reads_next(node, context):
            self.guard(node, context, rest, passed)
        else:
            self.effect(node, context, rest, passed)

    def guard(
        self,
        node: ir.Expr,
        context: Context,
        rest: Items,
        passed: Passed,
    ) -> None:
        if self.emitter.analysis.facts(node).impure:
            # skip a guard with side effects: it might evaluate differently now than in the search
            self.conjuncts(rest, passed)
            return
        self.conjuncts(rest, (*passed, (self.tally.add(node), self.truth(node, context))))

    def truth(self, node: ir.Expr, context: Context) -> Name:
        """Write the code that evaluates a condition, and return the Python local that receives the result.

        At run time that local is True or False, or None if the evaluation failed.
        """
        test, name = self.emitter.name("g"), self.emitter.name("q")
        with self.writer.function(test):
            self.writer.return_(call("bool", self.emitter.test(node, context)))
        return self.writer.let(name, call(self.outcome, test))

    def effect(
        self,
        node: ir.Expr,
        context: Context,
        rest: Items,
        passed: Passed,
    ) -> None:
        """Write the code that evaluates the guards nested in `node`, a conjunct that assigns primed variables.

        Also write the code for the guards in `rest`, the conjuncts after `node`.
        """

        def on(expr: ir.Expr, within: Context) -> bool:
            self.conjuncts([(expr, within), *rest], passed)
            return True

        match node:
            case ir.Junction():
                for item in node.items:
                    self.path(lambda item=item: on(item, context))
            case ir.Quantifier() if not node.is_forall:
                self.choice(node, context, passed, lambda inner: on(node.body, inner))
            case ir.If() if not self.reads_next(node.condition, context):
                name = self.truth(node.condition, context)
                with self.writer.if_(name):
                    on(node.then, context)
                with self.writer.elif_(prim("{} is not None", name)):
                    on(node.otherwise, context)
            case ir.Call() | ir.LocalRef() if (entered := self.entered(node, context)) is not None:
                on(*entered[:2])
            case _:
                self.conjuncts(rest, passed)

    def reads_next(self, node: ir.Expr, context: Context) -> bool:
        """Test whether an expression reads primed variables, directly or through parameters and LET definitions."""
        pending: list[tuple[ir.Expr, Context]] = [(node, context)]
        seen: set[int] = set()
        while pending:
            expr, within = pending.pop()
            facts = self.emitter.analysis.facts(expr)
            if facts.primed or within.primed:
                return True
            for name in facts.free:
                binding = within.env.get(name)
                if isinstance(binding, Deferred) and id(binding) not in seen:
                    seen.add(id(binding))
                    pending.append((binding.expr, binding.context))
        return False

    def report(self, outcomes: Sequence[tuple[str, Expr]]) -> None:
        if outcomes:
            keys = self.program.name_of(tuple(key for key, _ in outcomes))
            self.writer.do(call(self.report_name, keys, tuple_of(outcome for _, outcome in outcomes)))


def _outcome(test: Callable[[], Outcome]) -> Outcome:
    """Run a test, and return None if its evaluation fails."""
    try:
        return test()
    except EVALUATION_FAILURES:
        return None

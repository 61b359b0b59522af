"""Init and Next → Python functions that produce states: the walk of `interpreted.walk`, written in Python.

A path that more text follows is a loop of one round, which `continue` leaves.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from ....model.semantics import ir
from ...codegen.bindings import CURRENT, Binding, Context, Evaluated
from ...codegen.coverage import Coverage
from ...codegen.paths import Continuation, Entry, Instances
from ...codegen.tree import Const, Expr, NextValue, StateWord
from ...codegen.walk import LoopBody, Walk
from . import builtins, membership
from .expressions import MAX_LOOPS, Emitter
from .field_prefilter import chosen_from
from .writer import Py


class PythonWalk(Walk):
    """Writes Python."""

    emitter: Emitter

    @property
    def coverage(self) -> Coverage | None:
        return self.emitter.program.coverage

    def statement(self, text: str) -> None:
        self.emitter.writer.write(str(text))

    def call(self, text: str) -> None:
        self.emitter.writer.write(f"if {text}: return True" if self.is_test else str(text))

    def succeed(self) -> None:
        self.emitter.writer.write("return True")

    def leave(self) -> None:
        self.emitter.writer.write("return False" if self.is_test else "return")

    def fail(self) -> list[str]:
        if self.emitter.writer.loops:
            return ["continue"]
        return ["return False" if self.is_test else "return"]

    def failing(self, node: ir.Expr, context: Context) -> None:
        self.emitter.failing(node, context, self.fail())

    def branch(self, emit: Callable[[], None]) -> None:
        if self.is_deep(1):
            name = self.emitter.fresh("f")
            with self.function(name):
                emit()
            self.call(f"{name}()")
            return
        with self.emitter.writer.block("for _ in ONCE:"), self.path():
            emit()

    def last(self, emit: Callable[[], None]) -> None:
        with self.path():
            emit()

    @contextmanager
    def function(self, name: str, values: Sequence[str] = ()) -> Iterator[None]:
        with self.emitter.writer.function(name, ", ".join(map(str, values))), self.path():
            yield
            if self.is_test:
                self.leave()

    def is_deep(self, more: int) -> bool:
        loops = self.emitter.writer.loops
        return loops > 0 and loops + more > MAX_LOOPS

    @contextmanager
    def when(self, condition: str) -> Iterator[None]:
        with self.emitter.writer.block(f"if {condition}:"):
            yield

    @contextmanager
    def otherwise(self) -> Iterator[None]:
        with self.emitter.writer.block("else:"):
            yield

    def declare(self, name: str, text: str) -> None:
        self.emitter.writer.write(f"{name} = {text}")

    def assign(self, index: int, value: Expr | str, then: Continuation) -> None:
        word = re.fullmatch(r"s\[(\d+)\]", str(value))
        super().assign(index, StateWord(CURRENT, int(word[1])) if word else Const(str(value)), then)

    def differ(self, left: Py, right: Py) -> str:
        return f"not {builtins.equality(self.emitter, left, right)}"

    def note_change(self) -> None:
        """Write the test of whether this step changes anything. Values that do not compare count as changed."""
        point, emitter = self.change_point(), self.emitter
        if point is None:
            return
        with self.when(emitter.is_new(point)):
            for index, text in self.assigned.items():
                if text != emitter.component(index, primed=False):
                    after, before = (emitter.variable(index, primed=primed) for primed in (True, False))
                    with self.when(f"is_changed(lambda: {self.differ(after, before)})"):
                        self.record(point, holds=True)

    @contextmanager
    def elements(self, index: int, node: ir.Expr, context: Context, *, of_powerset: bool) -> Iterator[Py]:
        if of_powerset:
            domain = f"iterate(Subset({self.emitter.value(node, context).text}))"
        else:
            domain = membership.loop_domain(self.emitter, node, context)
        element = self.emitter.fresh("e")
        with self.emitter.writer.block(f"for {element} in {domain}:"):
            yield Py(element)

    @contextmanager
    def search_loops(self, bounds: Sequence[ir.Bound], body: ir.Expr, context: Context) -> Iterator[LoopBody]:
        if len(bounds) == 1 and self.emitter.program.runs_in_any_order:
            bounds = [chosen_from(self.emitter, bounds[0], body, context)]
        with self.emitter.loops(bounds, context, [body]) as inner:
            yield inner, body

    def begin_iteration(self) -> None:
        pass  # all rounds are gone through

    def require_member(self, argument: str, domain: Py) -> None:
        self.statement(f"require_member({argument}, {domain.text})")

    @contextmanager
    def reentrant(self, entry: Entry) -> Iterator[None]:
        names = [*entry.parameters, *entry.next_values, entry.then]
        with self.function(entry.name, names):
            yield

    def reenter(self, entry: Entry, arguments: Sequence[str], continuations: Sequence[str]) -> None:
        handed = f"({''.join(f'{name}, ' for name in continuations)})"
        self.call(f"{entry.name}({', '.join(map(str, [*arguments, handed]))})")

    @contextmanager
    def continuation(self, name: str, values: Sequence[str]) -> Iterator[None]:
        with self.function(name, values):
            yield

    def resume(self, then: str, index: int, values: Sequence[str]) -> None:
        self.call(f"{then}[{index}]({', '.join(map(str, values))})")

    def instances(self, node: ir.Quantifier, context: Context) -> Instances:
        emitter, writer = self.emitter, self.emitter.writer
        rows = emitter.fresh("l")
        names = [local for bound in node.bounds for local in bound.locals]
        writer.write(f"{rows} = []")
        with emitter.loops(node.bounds, context, [node.body]) as inner:
            texts = "".join(f"{emitter.local(local, inner).text}, " for local in names)
            writer.write(f"{rows}.append(({texts}))")
        writer.write(f"{rows} = tlc_conjunction_order({rows})")

        def bind(index: str) -> dict[object, Binding]:
            row = emitter.keep(Py(f"{rows}[{index}]"), "k").text
            return {local: Evaluated(Py(f"{row}[{place}]", None, True)) for place, local in enumerate(names)}

        return Instances(f"len({rows})", bind)

    @contextmanager
    def instance_function(self, name: str, index: str) -> Iterator[str]:
        with self.function(name, [index]):
            yield f"{name}({index} + 1)"

    def call_instance(self, name: str, index: str) -> None:
        self.call(f"{name}({index})")

    def count_composed(self) -> None:
        self.emitter.writer.write("registers.composed += 1")


def finish_state(walk: PythonWalk, label: int, *, with_arguments: bool = False) -> None:
    """Write that a state is found: all its values are known, or it is an error naming those that are not."""
    emitter = walk.emitter
    count = emitter.program.variable_count
    missing = [emitter.program.variable_name(i) for i in range(count) if i not in walk.assigned]
    if missing:
        span = walk.disjunct.span if walk.disjunct is not None else emitter.program.labels[label].span
        place = emitter.program.name_of(span)
        emitter.writer.write(f"incomplete({', '.join(missing)!r}, {label}, {place}, {emitter.is_init})")
        return
    walk.note_change()
    values = "".join(f"{_interned(walk.assigned[i])}, " for i in range(count))
    arguments = f", ({''.join(f'{text}, ' for text in _arguments(walk))})" if with_arguments else ""
    emitter.writer.write(f"found((({values}), {label}{arguments}))")


def _arguments(walk: PythonWalk) -> Iterator[str]:
    """The arguments of the action, without those that are operators."""
    if walk.action_call is not None:
        call, context = walk.action_call
        for argument in call.args:
            if not isinstance(argument, (ir.Lambda, ir.OperatorRef)):
                yield walk.emitter.value(argument, context).boxed


def _interned(name: str) -> str:
    """A component of a new state: one taken over unchanged is known already."""
    return f"INTERNED[{name}]" if isinstance(name, NextValue) else name

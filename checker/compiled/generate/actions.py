"""Init and Next → C++ functions that produce states: the walk of `interpreted.walk`, written in C++.

A path that more text follows is a `do { … } while (0)`, which `continue` leaves; functions are lambdas.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager

from ....model.semantics import ir
from ...codegen.bindings import CURRENT, Binding, Context
from ...codegen.coverage import Coverage
from ...codegen.paths import Continuation, Entry, Instances
from ...codegen.tree import Const, Expr, NextValue, Statement, StateWord
from ...codegen.walk import Walk
from ..optimise.layouts import Array, Layout, Values
from ..optimise.subset_pruning import narrowed
from .bit_sets import field_domains, field_loops
from .bits import words_of
from .cpp import Cpp, atom, equality
from .emitter import Emitter
from .encoding import coded, is_direct
from .memo import is_made, recalled
from .outlining import outlined
from .packed import component, fitted
from .printer import lines_of
from .sets import Domain, loop_domain
from .writer import Writer

DECLARATION = re.compile(r"V (v_\d+) = (.*);")


class CppWalk(Walk):
    """Writes C++."""

    emitter: Emitter

    @property
    def coverage(self) -> Coverage | None:
        return self.emitter.unit.coverage

    @property
    def returns(self) -> str:
        """What the functions of the walk return."""
        return "bool" if self.is_test else "void"

    def statement(self, text: str) -> None:
        self.emitter.writer.write(f"{text};")

    def call(self, text: str) -> None:
        self.emitter.writer.declared.setdefault(str(text).partition("(")[0], "auto")  # it may be written further down
        self.emitter.writer.write(f"if ({text}) return true;" if self.is_test else f"{text};")

    def succeed(self) -> None:
        self.emitter.writer.write("return true;")

    def leave(self) -> None:
        self.emitter.writer.write("return false;" if self.is_test else "return;")

    def fail(self) -> str:
        if self.emitter.writer.loops:
            return "continue;"
        return "return false;" if self.is_test else "return;"

    def failing(self, node: ir.Expr, context: Context) -> None:
        self.emitter.writer.write(self.fail())

    def branch(self, emit: Callable[[], None]) -> None:
        writer = self.emitter.writer
        with writer.capture() as lines, writer.block("do", "} while (0);"), self.path():
            emit()
            title = self._title()
        self._hoist_applications(lines)
        if self.is_test or not self._outlined(title, lines):
            writer.replay(lines)

    def _hoist_applications(self, lines: list[Statement]) -> None:
        """Move the applications that begin a disjunct, such as `pc[self]`, before it: later disjuncts reuse them."""
        while (
            lines[0].body
            and (found := DECLARATION.fullmatch(lines_of(lines[0].body[:1])[0]))
            and found[2] in self.emitter.applications
        ):
            self.emitter.writer.replay([lines[0].body.pop(0)], -1)
            self.emitter.writer.remember(found[2], found[1])

    def _title(self) -> str:
        """What the path that is being walked is called in the specification."""
        node = self.disjunct
        while isinstance(node, ir.Quantifier):
            node = node.body
        if isinstance(node, ir.Call) and isinstance(node.target, ir.Definition):
            return node.target.name
        return "path" if self.action is None else self.action.name

    def _outlined(self, hint: str, lines: Sequence[Statement]) -> bool:
        """Whether these lines, a path that is complete, have become a function, and a call of it."""
        unit, writer = self.emitter.unit, self.emitter.writer
        found = outlined(lines, writer.declared)
        if found is None:
            return False
        name = unit.fresh(hint)
        function = Writer()
        with function.function(f"static NOINLINE void {name}({found.parameters})", end="}"):
            function.replay(lines, 1 - writer.indent)
        unit.add_function(function)
        writer.write(f"{name}({found.arguments});")
        return True

    def last(self, emit: Callable[[], None]) -> None:
        self.branch(emit)  # names are declared in it

    @contextmanager
    def function(self, name: str, values: Sequence[str] = ()) -> Iterator[None]:
        with self._lambda(name, [f"{self._type(value)} {value}" for value in values]):
            yield

    def _layout(self, name: str) -> Layout | None:
        """The layout of the next value of that name."""
        return self.emitter.unit.layout(name.variable) if isinstance(name, NextValue) else None

    def _type(self, name: str) -> str:
        """What a next value is held as: the code of one that is some words, and the word of any other."""
        layout = self._layout(name)
        return Cpp("", layout).type if words_of(layout) > 1 else "V"

    @contextmanager
    def _lambda(self, name: str, parameters: Sequence[str]) -> Iterator[None]:
        header = f"auto {name} = [&]({', '.join(parameters)}) -> {self.returns}"
        with self.emitter.writer.function(header), self.path():
            yield
            if self.is_test:
                self.leave()

    def is_deep(self, more: int) -> bool:
        return False

    @contextmanager
    def when(self, condition: str) -> Iterator[None]:
        with self.emitter.writer.block(f"if ({condition})"):
            yield

    @contextmanager
    def otherwise(self) -> Iterator[None]:
        with self.emitter.writer.block("else"):
            yield

    def declare(self, name: str, text: str) -> None:
        self.emitter.writer.write(f"{self._type(name)} {name} = {text};")

    def assign(self, index: int, value: Expr | str, then: Continuation) -> None:
        word = re.fullmatch(r"s\[(\d+)\]", str(value))
        super().assign(index, StateWord(CURRENT, int(word[1])) if word else Const(str(value)), then)

    def differ(self, left: Cpp, right: Cpp) -> str:
        return f"!{equality(left, right)}"

    def argument(self, index: int) -> str:
        is_wide = words_of(self.emitter.unit.layout(index)) > 1
        return self.emitter.variable(index, primed=True).text if is_wide else self.assigned[index]

    def next_value(self, index: int, node: ir.Expr, context: Context) -> str:
        layout = self.emitter.unit.layout(index)

        def emit() -> str:
            if layout is None:
                return self.emitter.value(node, context).boxed
            return component(layout, coded(self.emitter, node, layout, context))

        if layout is not None and (words_of(layout) > 1 or is_direct(self.emitter, node, layout, context)):
            return emit()
        found = recalled(self.emitter, node, context, emit) if is_made(self.emitter.unit, node) else None
        return emit() if found is None else found

    def narrowed(self, bound: ir.Bound, body: ir.Expr, context: Context) -> tuple[ir.Bound, ir.Expr]:
        return narrowed(self.emitter, bound, body, context, self.action_name)

    def stored(self, index: int, value: Cpp) -> str:
        layout = self.emitter.unit.layout(index)
        return value.boxed if layout is None else component(layout, fitted(layout, value))

    @contextmanager
    def elements(self, index: int, node: ir.Expr, context: Context, *, of_powerset: bool) -> Iterator[Cpp]:
        layout = self.emitter.unit.layout(index)
        fields = None if of_powerset or layout is None else field_domains(self.emitter, node, layout, context)
        if fields is not None:
            assert isinstance(layout, Array)
            with field_loops(self.emitter, layout, fields) as element:
                yield element
            return
        if of_powerset:
            domain: Domain = (f"subset_of({self.emitter.value(node, context).boxed})",)
        else:
            domain = loop_domain(self.emitter, node, context)
        with self.emitter.each(domain, "e") as element:
            yield element

    @contextmanager
    def tested_elements(self, index: int, bound: ir.Bound, predicate: ir.Expr, context: Context) -> Iterator[Context]:
        layout = self.emitter.unit.layout(index)
        fields = None if layout is None else field_domains(self.emitter, bound.set, layout, context)
        if fields is None:
            with super().tested_elements(index, bound, predicate, context) as inner:
                yield inner
            return
        assert isinstance(layout, Array)
        self.emitter.prepare_loop([predicate], context)
        with field_loops(self.emitter, layout, fields) as element:
            yield context.bind({bound.locals[0]: atom(element)})

    def begin_iteration(self) -> None:
        if self.emitter.is_init and not self.is_test:
            loop = self.emitter.fresh("round")
            self.emitter.writer.write(f"InitialLoop {loop};")
            self.emitter.writer.write(f"if ({loop}.skips({self.emitter.innermost})) continue;")

    def require_member(self, argument: str, domain: Cpp) -> None:
        self.emitter.writer.write(f"if (!member({argument}, {domain.boxed})) outside_domain();")

    @contextmanager
    def reentrant(self, entry: Entry) -> Iterator[None]:
        parameters = [f"{name.type} {name}" for name in entry.parameters]
        parameters += [f"{self._type(value)} {value}" for value in entry.next_values]
        parameters.append(f"const Continuation<{self.returns}>* {entry.then}")
        with self._lambda(entry.name, [f"auto& {entry.name}", *parameters]):
            self.emitter.writer.write(f"DepthGuard {self.emitter.fresh('deeper')};")
            for name in (*entry.parameters, *entry.next_values, entry.then, entry.name):
                self.emitter.writer.write(f"(void){name};")
            yield

    def reenter(self, entry: Entry, arguments: Sequence[str], continuations: Sequence[str]) -> None:
        handed = self.emitter.fresh("k")
        made = ", ".join(map(str, [*continuations, "nullptr"]))
        self.emitter.writer.write(f"const Continuation<{self.returns}> {handed}[] = {{{made}}};")
        self.call(f"{entry.name}({', '.join(map(str, [entry.name, *arguments, handed]))})")

    @contextmanager
    def continuation(self, name: str, values: Sequence[str]) -> Iterator[None]:
        given = self.emitter.fresh("given")
        with self._lambda(name, [f"[[maybe_unused]] const V* {given}"]):
            index = 0
            for value in values:
                words = words_of(self._layout(value))
                text = f"{given}[{index}]" if words == 1 else f"bits_at<{words}>({given} + {index})"
                self.emitter.writer.write(f"{self._type(value)} {value} = {text};")
                index += words
            yield

    def resume(self, then: str, index: int, values: Sequence[str]) -> None:
        given = self.emitter.fresh("given")
        words = [word for value in values for word in self._words(value)]
        self.emitter.writer.write(f"const V {given}[] = {{{', '.join([*words, 'UNSET'])}}};")
        self.call(f"{then}[{index}]({given})")

    def _words(self, name: str) -> list[str]:
        words = words_of(self._layout(name))
        return [str(name)] if words == 1 else [f"word_of({name}, {word})" for word in range(words)]

    def count_composed(self) -> None:
        self.statement("composed++")

    def instances(self, node: ir.Quantifier, context: Context) -> Instances:
        emitter, writer = self.emitter, self.emitter.writer
        rows = emitter.fresh("l")
        names = [local for bound in node.bounds for local in bound.locals]
        writer.write(f"Collector {rows};")
        kinds: list[Layout | None] = []
        with emitter.loops(node.bounds, context, [node.body]) as inner:
            for local in names:
                element = emitter.local(local, inner)
                kinds.append(element.kind if isinstance(element.kind, Values) else None)
                word = element.boxed if kinds[-1] is None else f"packed({element.text})"
                writer.write(f"{rows}.add({word});")
        width = len(names)
        count = f"{rows}.size / {width}"

        def bind(index: str) -> dict[object, Binding]:
            row = emitter.fresh("row")
            # TLC takes the first instance first, and the others from the last backwards.
            writer.write(f"const V* {row} = {rows}.items + ({index} == 0 ? 0 : {count} - {index}) * {width};")
            return {
                local: atom(_row_item(f"{row}[{place}]", kind))
                for place, (local, kind) in enumerate(zip(names, kinds, strict=True))
            }

        return Instances(count, bind)

    @contextmanager
    def instance_function(self, name: str, index: str) -> Iterator[str]:
        this = self.emitter.fresh("self")
        with self._lambda(name, [f"[[maybe_unused]] auto& {this}", f"u64 {index}"]):
            yield f"{this}({this}, {index} + 1)"

    def call_instance(self, name: str, index: str) -> None:
        self.call(f"{name}({name}, {index})")


def _row_item(text: str, kind: Layout | None) -> Cpp:
    return Cpp(text, None, True) if kind is None else Cpp(f"code_of({text})", kind, True)


def finish_state(walk: CppWalk, label: int) -> None:
    """Write that a state is found: all its values are known, or it is a fault."""
    emitter, writer = walk.emitter, walk.emitter.writer
    count = emitter.program.variable_count
    if any(index not in walk.assigned for index in range(count)):
        writer.write("incomplete();")
        return
    if emitter.is_init:
        writer.write(f"if (skips_initial_state()) {walk.fail()}")
        for index, name in sorted(walk.assigned.items()):
            if isinstance(name, NextValue) and emitter.unit.layout(index) is None:
                writer.write(f"{name} = intern({name});")  # once for all rounds of inner loops
    words = [word for index in range(count) for word in emitter.words_of_state(index, str(walk.assigned[index]))]
    changed = {at: word for at, word in enumerate(words) if word != f"s[{at}]"}
    step = emitter.unit.table("u32", map(str, [label, emitter.unit.hit(walk.change_point()), len(changed), *changed]))
    values = emitter.fresh("next") if changed else "nullptr"
    if changed:
        writer.write(f"V {values}[] = {{{', '.join(changed.values())}}};")
    writer.write(f"found({'nullptr' if emitter.is_init else 's'}, {step}, {values});")

"""A Problem compiled to Python functions: initial states, successors, predicates.

Definitions become functions when first called; closed expressions are evaluated once, at compile time, and embedded.
One `Program` is either fast or checked (see `expressions`); `locate` finds the place in the spec of a failure.
"""

from __future__ import annotations

import linecache
import math
import warnings
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from types import CodeType, TracebackType
from typing import TYPE_CHECKING, Any

from ...model.diagnostics import EvaluationError, SpecError, UnsupportedError
from ...model.problem import Problem
from ...model.semantics import ir
from ...model.semantics.levels import TOO_DEEP
from ...model.semantics.operators import Operator
from ...model.source import Span
from ...model.structs import Struct
from ...model.values import core, set_operators, sets
from ...model.values.core import Value, boolean
from ...model.values.enumeration import announce_enumeration
from ...model.values.order import NewString, frozen_strings, string_count
from ...model.values.text import brief
from ...model.verifier import Verifier, is_verifying
from ..analysis.branching import Branching
from ..analysis.facts import Analysis, Facts
from ..analysis.strings import StringAnalysis
from ..codegen.bindings import LOCAL_FUNCTION, Context, Evaluated
from ..codegen.coverage import HITS, Coverage
from ..codegen.optimisations import Optimisations, configured
from ..operators import row_of
from . import library, runtime
from .closures import detached
from .generate import builtins, nodes
from .generate.expressions import Emitter
from .generate.nesting import compiled
from .generate.writer import Place, Py
from .interning import InternTable
from .runtime import FAILURES

if TYPE_CHECKING:
    from .generate.actions import PythonWalk

State = tuple[Value, ...]
FUNCTION = "F"
"""What the names of functions of definitions begin with."""
MAX_DECIMAL = 1 << 64
"""Integers below this are written in decimal digits into generated code."""
TOO_MANY: Value = object()
"""In place of the value of a constant that has too many elements to expand or build it."""
Values = Mapping[ir.Local, Value]
GENERATED_FILE = "<comitia"
"""How the file names of generated code begin."""
NO_VALUES: Values = {}
Found = Callable[[tuple[State, int]], None]
"""Called with each state found, and the index of the label of the action that found it."""
FoundStep = Callable[[tuple[State, int, tuple[Value, ...]]], None]
"""The same, called with the arguments of the action besides."""
Probe = Callable[[ir.Expr, dict[str, Value], tuple[Value, ...]], None]


class Function(Struct, eq=True):
    """The Python function of a definition: its global name, and the kind of its value where that is known."""

    name: str
    kind: str | None


class Label(Struct, eq=True):
    """An action of Next: the definition that TLC would name, and its place."""

    name: str
    span: Span | None
    parameters: tuple[str, ...] = ()
    """Those that are no operators."""

    @staticmethod
    def of(action: ir.Definition | None) -> Label:
        """The label of a definition; without a name that of what is none."""
        if action is None:
            return Label("", None)
        return Label(action.name, action.span, tuple(one.name for one in action.params if not one.arity))


class Program:
    """Compiles on demand.

    `registers` are those of TLCSet and TLCGet, shared by all code of one run. `probe` is told of every guard that
    fails: the node, the values bound around it by name, and for a relation the values it compares. `coverage` is told
    what held and what failed.
    """

    runs_in_any_order = False
    """Whether `iterate` takes a second argument where the order of the elements does not matter: see `field_tests`."""

    def __init__(
        self,
        problem: Problem,
        *,
        checked: bool = False,
        registers: library.Registers | None = None,
        probe: Probe | None = None,
        coverage: Coverage | None = None,
        optimisations: Optimisations | None = None,
    ) -> None:
        self.problem = problem
        self.optimisations = configured() if optimisations is None else optimisations
        self.checked = checked
        self.probe = probe
        self.coverage = coverage
        self.registers = registers or library.Registers()
        self.registers.describe(problem, self._actions)
        self.analysis = Analysis(self.resolve)
        # With an analysis of its own, verifying cannot change the generated code.
        self._verifier = (Verifier(problem), Analysis(self.resolve)) if is_verifying() else None
        self.strings = StringAnalysis(self.resolve)
        self.branching = Branching(self.resolve)
        self.variable_count = len(problem.module.variables)
        self.own_variables: dict[ir.Variable, ir.Variable] = {}
        """Variables of instanced modules, to which an ENABLED of theirs gives next values: after the problem's."""
        self.labels: list[Label] = []
        self.action_labels: dict[int, None] = {}
        """The labels of steps, in order of appearance in Next."""
        self.interned = InternTable()
        self._counter = 0
        self._files: dict[str, list[Place]] = {}
        self._functions: dict[ir.Definition, Function] = {}
        self._constants: dict[int, tuple[object, Value]] = {}
        """By the node, or by the definition where a node is just its name: TLC evaluates such a definition once."""
        self._names: dict[int, tuple[object, str]] = {}
        self._in_progress: set[int] = set()
        self._postponed: dict[int, int] = {}
        """Constants that would have created a string, with the number of strings at that time."""
        self._oversized = 0
        """How often a constant was met that has too many elements."""
        self.globals: dict[str, Any] = {
            **{name: getattr(runtime, name) for name in dir(runtime) if not name.startswith("_")},
            **{name: getattr(sets, name) for name in dir(sets) if not name.startswith("_")},
            **{name: getattr(set_operators, name) for name in dir(set_operators) if not name.startswith("_")},
            "TRUE": core.TRUE,
            "FALSE": core.FALSE,
            "BOOLEANS": core.BOOLEANS,
            "EMPTY_SEQUENCE": core.EMPTY_SEQUENCE,
            "Bool": core.Bool,
            "ONCE": (0,),
            "ATOMIC": core.ATOMIC,
            "detached": detached,
            "registers": self.registers,
            "incomplete": self._incomplete,
            "refuse": self._refuse,
            "missed": probe,
            HITS: coverage.hits if coverage is not None else None,
            "INTERNED": self.interned,
        }

    # --- names and constants ------------------------------------------------------------------------------------------

    def serial(self) -> int:
        """Return a number that no generated name uses yet."""
        self._counter += 1
        return self._counter

    def fresh(self, hint: str) -> str:
        return f"{hint if hint.isascii() and hint.isidentifier() else 'x'}_{self.serial()}"

    def variable_name(self, index: int) -> str:
        return [*self.problem.module.variables, *self.own_variables.values()][index].name

    def own_variable(self, variable: ir.Variable) -> ir.Variable:
        """The variable to use for one of an instanced module."""
        index = self.variable_count + len(self.own_variables)
        return self.own_variables.setdefault(variable, ir.Variable(variable.name, index, variable.span))

    def _actions(self) -> Iterator[tuple[str, Span | None]]:
        return ((self.labels[index].name, self.labels[index].span) for index in self.action_labels)

    def resolve(self, target: object) -> object:
        """What a definition or constant stands for under the configuration: a definition, or a value."""
        found = self.problem.resolve(target)
        if isinstance(found, ir.Constant):
            raise EvaluationError(f"the constant {found.name} has no value")
        return found

    def verify(self, node: ir.Expr, names: Iterable[object] = (), own: Collection[ir.Variable] = ()) -> None:
        """Verify an expression around which `names` are bound, if the environment asks for it: see `model.verifier`.

        `own` are the variables of the ENABLED whose action it is.
        """
        if self._verifier is not None:
            verifier, analysis = self._verifier
            verifier.verify(node, names, analysis.facts(node).reads)
            if own:
                verifier.verify_next_values(node, own)

    def name_of(self, thing: object) -> str:
        """A global name for a Python object that generated code refers to."""
        found = self._names.get(id(thing))
        if found is None:
            name = f"G{len(self._names)}"
            self._names[id(thing)] = (thing, name)
            self.globals[name] = thing
            return name
        return found[1]

    def embed(self, value: Value) -> Py:
        """Text for a value known at compile time."""
        if value is core.TRUE or value is core.FALSE:
            return Py(value.name, "bool", True)
        if type(value) is int:
            # Python refuses long decimal numbers, but not hexadecimal ones.
            return Py(f"({value if abs(value) < MAX_DECIMAL else hex(value)})", "int", True)
        if type(value) is str:
            return Py(repr(value), "str", True)
        return Py(self.name_of(value), "set" if sets.is_set(value) else None, True)

    def embed_literal(self, value: int | str | bool) -> Py:
        return self.embed(boolean(value) if isinstance(value, bool) else value)

    def is_test(self, operator: Operator) -> bool:
        return (operator.module, operator.name) in builtins.TESTS

    def is_infinite(self, value: Value) -> bool:
        return isinstance(value, sets.LazySet) and not self._is_finite(value)

    def is_lazy_value(self, value: Value) -> bool:
        """Whether a value is a set that is not written out before its elements are asked for."""
        return isinstance(value, sets.LazySet) and not sets.is_reducible(value)

    def is_set(self, value: Value) -> bool:
        return sets.is_set(value)

    def is_finite_set(self, value: Value) -> bool:
        return sets.is_set(value) and self._is_finite(value)

    def _is_finite(self, value: Value) -> bool:
        """Whether a set is finite. One made of what is no set is neither: an error where it is reached."""
        try:
            return sets.is_finite(value)
        except EvaluationError:
            return True

    def expanded_set(self, value: Value) -> frozenset[Value]:
        return sets.as_frozenset(value)

    def constant(self, node: ir.Expr) -> Py | None:
        """Text for the value of a closed expression; None where it is not closed or has no value."""
        if isinstance(node, (ir.Literal, ir.LocalRef, ir.VariableRef)):
            return None
        value = self.constant_value(node)
        if value is None:
            return None
        py = self.embed(value)
        return py if py.kind is not None else py._replace(kind=_kind(node))

    def constant_value(self, node: ir.Node, *, may_create_strings: bool = False) -> Value | None:
        """The value of a closed expression, evaluated once; None where it is not closed or its evaluation fails.

        A failure is not reported here: the expression is then emitted as it stands, and fails where it is reached.
        So is one that would create a string, because the moment of creation decides the order of strings.
        """
        key: object = node
        if isinstance(node, ir.Call) and not node.args and not isinstance(node.target, ir.Local):
            key = self.resolve(node.target)
            if not isinstance(key, ir.Definition):
                return key
        found = self._constants.get(id(key))
        if found is None:
            if id(key) in self._in_progress or not self.analysis.is_closed(node):
                return None
            if isinstance(key, ir.Definition) and self.analysis.body(key).impure:
                may_create_strings = True  # it reads a file or draws at random, which must happen only once
            if not may_create_strings and self._postponed.get(id(key)) == string_count():
                return None
            self._in_progress.add(id(key))
            try:
                value = self._constant(node, may_create_strings)  # type: ignore[arg-type]
            except NewString:
                self._postponed[id(key)] = string_count()
                return None
            except (SpecError, RecursionError, NameError, *FAILURES):
                value = None  # NameError: it calls a recursive definition that is just being compiled
            finally:
                self._in_progress.discard(id(key))
            found = self._constants[id(key)] = (key, value)
        if found[1] is TOO_MANY:
            self._oversized += 1
            return None
        return found[1]

    def adopt_constants(self, other: Program) -> None:
        """Take over the values of the definitions that another program with the same registers has evaluated."""
        self._constants |= {key: one for key, one in other._constants.items() if isinstance(one[0], ir.Definition)}

    def _constant(self, node: ir.Expr, may_create_strings: bool) -> Value | None:
        """The value of a closed expression; TOO_MANY if a part of it has none for that: finding out takes long."""
        before = self._oversized
        evaluate = self.compile_value(node, state=False)
        if self._oversized > before:
            return TOO_MANY
        if isinstance(node, ir.SetMap):
            announce_enumeration(lambda: math.prod(map(self._rounds, node.bounds)))
        try:
            with frozen_strings(not may_create_strings):
                return evaluate()
        except sets.TooManyElements:
            return TOO_MANY

    def _rounds(self, bound: ir.Bound) -> int:
        """How many rounds the loops over a bound have; 0 if that is not known."""
        values = self.constant_value(bound.set)
        size = len(values) if type(values) is frozenset else 0
        if isinstance(values, sets.LazySet) and self._is_finite(values):
            size = values.known_size()
        return size if bound.is_tuple else size ** len(bound.locals)

    # --- functions ----------------------------------------------------------------------------------------------------

    def emitter(self, current: str | None, following: str | dict[int, str] | None) -> Emitter:
        return Emitter(self, current=current, following=following, checked=self.checked)

    @contextmanager
    def _function(self, emitter: Emitter, name: str, parameters: str) -> Iterator[None]:
        """A function being emitted; an error on the way has its place, if no better one, where the emitter had come."""
        try:
            with emitter.writer.function(name, parameters):
                yield
        except SpecError as error:
            error.located(emitter.writer.span)
            raise
        except RecursionError:
            raise UnsupportedError(TOO_DEEP, emitter.writer.span) from None

    def install(self, emitter: Emitter, name: str) -> Callable[..., Any]:
        """Execute what an emitter has written, and return the function of that name."""
        file = f"{GENERATED_FILE} {name} {id(self):x}>"
        text = emitter.writer.text()
        self._files[file] = emitter.writer.places()
        linecache.cache[file] = (len(text), None, text.splitlines(keepends=True), file)
        with warnings.catch_warnings():
            # Python warns of what a wrong spec says, such as applying a string: it fails, located, when it is reached.
            warnings.simplefilter("ignore", SyntaxWarning)
            try:
                code = compiled(emitter.writer.lines, text, file)
            except (SyntaxError, RecursionError, MemoryError) as error:
                raise self._too_deep(error, file) from error
            exec(code, self.globals)
        return self.globals[name]

    def _too_deep(self, error: Exception, file: str) -> Exception:
        """The error for an expression that nests deeper than Python compiles."""
        if isinstance(error, SyntaxError) and not (error.msg or "").startswith("too many"):
            return AssertionError(f"malformed code: {error}")
        places = self._files[file]
        line = error.lineno if isinstance(error, SyntaxError) and error.lineno else len(places)
        span = next((place.span for place in reversed(places[:line]) if place.span is not None), None)
        return UnsupportedError("this is nested too deeply", span, hint="move parts of it into separate definitions")

    def evaluate(self, node: ir.Expr, values: Values = NO_VALUES) -> Value:
        """The value of a constant expression, in which `values` gives those of bound variables."""
        return self.compile_value(node, state=False, values=values)()

    def tabulated(
        self, node: ir.Expr, parameter: ir.Local, arguments: Sequence[Value], values: Values = NO_VALUES
    ) -> list[Value | None]:
        """The value of `node`, which reads no state, for each value of `parameter`; None where its evaluation fails."""
        emitter, name, given = self.emitter(None, None), self.fresh("V").replace("_", ""), self.fresh(parameter.name)
        emitter.writer.span = node.span
        context = self.context(values).bind({parameter: Evaluated(Py(given, None, True))})
        try:
            with self._function(emitter, name, given):
                emitter.writer.write(f"return {emitter.value(node, context).text}")
            function = self.install(emitter, name)
        except (SpecError, RecursionError, NameError, *FAILURES):
            return [None] * len(arguments)
        found: list[Value | None] = []
        with frozen_strings():
            for argument in arguments:
                try:
                    found.append(function(argument))
                except (SpecError, RecursionError, NameError, NewString, *FAILURES):
                    found.append(None)
        return found

    def context(self, values: Values) -> Context:
        """The context in which bound variables have these values."""
        return Context({local: Evaluated(self.embed(value)) for local, value in values.items()})

    def compile_value(
        self, node: ir.Expr, *, state: bool = True, action: bool = False, values: Values = NO_VALUES
    ) -> Callable[..., Value]:
        """A function from the state (where `state`), or from a step (`action`: two states), to the value of `node`.

        `values` gives those of bound variables.
        """
        self.verify(node, values)
        emitter = self.emitter("s" if state else None, "t" if action else None)
        name = self.fresh("V").replace("_", "")
        emitter.writer.span = node.span
        with self._function(emitter, name, "s, t" if action else "s" if state else ""):
            emitter.writer.write(f"return {emitter.value(node, self.context(values)).text}")
        return self.install(emitter, name)

    def compile_test(
        self,
        node: ir.Expr,
        *,
        action: bool = False,
        values: Values = NO_VALUES,
        parameters: Sequence[ir.Local] = (),
    ) -> Callable[..., bool]:
        """A function from the state, or from a step (`action`: two states), to whether `node` is TRUE.

        `values` gives those of variables bound around `node`; those of `parameters` are further arguments.
        """
        self.verify(node, [*values, *parameters])
        emitter = self.emitter("s", "t" if action else None)
        name = self.fresh("P").replace("_", "")
        emitter.writer.span = node.span
        names, context = self._given(parameters, self.context(values))
        with self._function(emitter, name, ", ".join(["s", *(["t"] if action else []), *names])):
            emitter.guard(node, context, ["return False"])
            emitter.writer.write("return True")
        return self.install(emitter, name)

    def compile_init(self, node: ir.Expr) -> Callable[[Found], None]:
        """A function that calls `found((state, label))` for each initial state."""
        emitter = self.emitter(None, {})
        emitter.is_init = True
        return self._compile_walk(emitter, "I0", "found", node, Context({}))

    def compile_next(self, node: ir.Expr) -> Callable[[State, Found], None]:
        """A function that calls `found((state, label))` for each successor of a state; labels index `self.labels`."""
        emitter = self.emitter("s", {})
        return self._compile_walk(emitter, "A0", "s, found", node, Context({}), is_step=True)

    def compile_steps(self, node: ir.Expr) -> Callable[[State, FoundStep], None]:
        """As `compile_next`, with the arguments of the action besides."""
        emitter = self.emitter("s", {})
        return self._compile_walk(emitter, "A1", "s, found", node, Context({}), is_step=True, with_arguments=True)

    def compile_action(self, node: ir.Expr, parameters: Sequence[ir.Local] = ()) -> Callable[..., None]:
        """A function `(state, found, *arguments)`: the successors by one action, its parameters given."""
        emitter = self.emitter("s", {})
        names, context = self._given(parameters, Context({}))
        header = ", ".join(["s", "found", *names])
        return self._compile_walk(emitter, self.fresh("A").replace("_", ""), header, node, context)

    def _given(self, parameters: Sequence[ir.Local], context: Context) -> tuple[list[str], Context]:
        """Names for the parameters of a function, and the context of its body."""
        names = [self.fresh(parameter.name) for parameter in parameters]
        atoms = (Evaluated(Py(name, None, True)) for name in names)
        return names, context.bind(dict(zip(parameters, atoms, strict=True)))

    def _compile_walk(
        self,
        emitter: Emitter,
        name: str,
        parameters: str,
        node: ir.Expr,
        context: Context,
        *,
        is_step: bool = False,
        with_arguments: bool = False,
    ) -> Callable[..., Any]:
        from .generate.actions import PythonWalk, finish_state

        def finish(walk: PythonWalk) -> None:
            finish_state(walk, self._label_index(walk), with_arguments=with_arguments)

        self.verify(node, context.env)
        walk = PythonWalk(emitter, finish, is_step=is_step)
        emitter.writer.span = node.span
        with self._function(emitter, name, parameters):
            walk.run(node, context)
        return self.install(emitter, name)

    def _label_index(self, walk: PythonWalk) -> int:
        label = Label.of(walk.action)
        if label not in self.labels:
            self.labels.append(label)
        index = self.labels.index(label)
        if walk.is_step:
            self.action_labels[index] = None
        return index

    def function(self, definition: ir.Definition, *, checked: bool) -> Function:
        """The function of a definition, compiled when first asked for."""
        found = self._functions.get(definition)
        if found is not None:
            return found
        assert checked == self.checked
        facts = self.analysis.body(definition)
        name = self.fresh(FUNCTION).replace("_", "")
        found = self._functions[definition] = Function(name, _kind(definition.body))
        try:
            self._compile_function(name, definition, facts)
        finally:
            if name not in self.globals:
                self._forget_functions(definition)
        return found

    def _compile_function(self, name: str, definition: ir.Definition, facts: Facts) -> None:
        states = ["s"] * (facts.state or facts.primed) + ["t"] * facts.primed
        emitter = self.emitter("s" if states else None, "t" if facts.primed else None)
        names, env = emitter.parameters(definition)
        emitter.writer.span = definition.body.span
        with self._function(emitter, name, ", ".join([*states, *names])):
            emitter.writer.write(f"return {emitter.value(definition.body, Context(env)).text}")
        self.install(emitter, name)

    def _forget_functions(self, first: ir.Definition) -> None:
        """Undo `function` for one that could not be compiled, and for those compiled meanwhile, which may call it."""
        while first in self._functions:
            self._functions.popitem()

    # --- failures -----------------------------------------------------------------------------------------------------

    def locate(self, traceback: TracebackType | None) -> Span | None:
        """The place in the spec of the innermost generated line of a traceback."""
        lines = list(self._located(traceback))
        return lines[-1][1].span if lines else None

    def calls(self, traceback: TracebackType | None) -> list[Span]:
        """The calls in the spec that led to the innermost generated line of a traceback, from the inside outwards.

        The formula that was to be evaluated, such as Next, is none of them.
        """
        lines = list(self._located(traceback))
        if not lines:
            return []
        evaluated = self._files[lines[0][0].co_filename][0].span
        found: list[Span | None] = []
        for index, (code, place) in enumerate(lines):
            if index and code.co_name.startswith((FUNCTION, LOCAL_FUNCTION)):
                found.append(lines[index - 1][1].span)
            found += [call.span for call in place.calls]
        return [span for span in reversed(list(dict.fromkeys(found))) if span is not None and span is not evaluated]

    def locate_recursion(self, traceback: TracebackType | None) -> Span | None:
        """The place of the outermost call, in a traceback, from generated code that is entered again within it."""
        lines = list(self._located(traceback))
        entered = Counter(code for code, _ in lines)
        return next((place.span for code, place in lines if entered[code] > 1), self.locate(traceback))

    def _located(self, traceback: TracebackType | None) -> Iterator[tuple[CodeType, Place]]:
        """The generated code in a traceback that has a place in the spec, from the outside inwards."""
        while traceback is not None:
            code = traceback.tb_frame.f_code
            places = self._files.get(code.co_filename)
            if places is not None and 0 < traceback.tb_lineno <= len(places):
                place = places[traceback.tb_lineno - 1]
                if place.span is not None:
                    yield code, place
            traceback = traceback.tb_next

    def refusal(self, span: Span | None, message: str, hint: str | None) -> Py:
        """Text that, where it is reached, raises the error that what stands at `span` is not evaluated."""
        error = self.name_of(UnsupportedError(message, span, hint=hint))
        return Py(f"refuse({error})")

    def _refuse(self, error: UnsupportedError) -> None:
        raise UnsupportedError(error.message, error.span, hint=error.hint)

    def _incomplete(self, missing: str, label: int, span: Span | None, is_init: bool) -> None:
        name = self.labels[label].name
        if is_init:
            forms, hint = "`x = e` or `x \\in S`", None
        else:
            forms = "`x' = e`, `x' \\in S` or UNCHANGED"
            hint = f"where values stay as they are, add UNCHANGED <<{missing}>>"
        raise EvaluationError(
            f"{f'`{name}`' if name else 'the formula'} does not give a value to {missing}",
            span,
            expected=f"a value for every variable, by {forms}",
            hint=hint,
        )

    def show_state(self, state: State) -> str:
        names = [variable.name for variable in self.problem.module.variables]
        return "\n".join(f"/\\ {name} = {brief(value)}" for name, value in zip(names, state, strict=True))


def _kind(body: ir.Expr) -> str | None:
    """The kind of a value where the form of the expression tells."""
    if isinstance(body, ir.Tuple):
        return "seq"
    if isinstance(body, ir.Let):
        return _kind(body.body)
    if isinstance(body, ir.If):
        return _common_kind((body.then, body.otherwise))
    if isinstance(body, ir.Case):
        return _common_kind([arm for _, arm in body.arms] + ([] if body.other is None else [body.other]))
    if isinstance(body, (ir.Junction, ir.Quantifier)):
        return "bool"
    if isinstance(body, ir.Builtin):
        key = (body.operator.module, body.operator.name)
        if key in builtins.TESTS:
            return "bool"
        if (row := row_of(body.operator)) is not None and row.home == "runtime":
            return row.kind
    if isinstance(body, (ir.SetEnumeration, ir.SetFilter, ir.SetMap)):
        return "set"
    return None


def _common_kind(parts: Sequence[ir.Expr]) -> str | None:
    kinds = {_kind(part) for part in parts}
    return kinds.pop() if len(kinds) == 1 else None


__all__ = ["FAILURES", "Found", "Function", "Label", "Program", "State", "nodes"]

"""Compiles a model to Python functions: initial states, successors and predicates.

"Compile" here means to generate Python source and execute it (`install`). An *emitter* writes the code of an
expression. A *walk* writes the loops that enumerate the states of Init or an action. A definition becomes a function
when it is first called.

A `Program` generates either fast code, or code that checks every operation in order to locate an error (see
`generate.emitter`).
"""

from __future__ import annotations

import math
import time
import warnings
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import cache, cached_property
from itertools import product
from types import TracebackType
from typing import Any

from ...model.diagnostics import ErrorTag, EvaluationError, SpecError, UnsupportedError, tagged
from ...model.problem import Problem
from ...model.semantics import ir
from ...model.semantics.levels import TOO_DEEP
from ...model.source import Span
from ...model.structs import Struct
from ...model.values import base, core, set_operators, sets, steps
from ...model.values.base import Value, boolean
from ...model.values.core import LazyFunction
from ...model.values.enumeration import announce_enumeration
from ...model.values.order import NewString, frozen_strings, ordered, string_count
from ...model.values.set_operators import candidate_count
from ...model.values.steps import TooCostly, step_limit
from ...model.values.text import brief
from ...model.verifying import is_verifying
from ..analysis.guards import may_be_costly, unguarded
from ..analysis.instances import SplitNext
from ..analysis.problem import AnalysedProblem
from ..analysis.reachable import nodes_of
from ..codegen import scopes
from ..codegen.bindings import CURRENT
from ..codegen.bindings import State as StateCode
from ..codegen.context import Binding, Context, Evaluated, OperatorParameter
from ..codegen.coverage import Coverage
from ..codegen.optimisations import Optimisations, configured
from ..codegen.tree import Const, Name, Role, call, printed
from . import library, runtime
from .choices import choice_of, subset_choice, tentatively
from .generate.actions import PythonWalk, finish_state
from .generate.emitter import PythonEmitter
from .generate.kinds import evident_kind
from .generate.namespace import Function, Label, SharedConstants
from .generate.operands import FALSE, FALSE_VALUE, FOUND, NEXT, TRUE, TRUE_VALUE, Py, literal
from .generate.printer import compiled, lines_of, source_of
from .interning import InternTable
from .runtime import FAILURES, components
from .source_map import FUNCTION, SourceMap

State = tuple[Value, ...]
Values = Mapping[ir.Local, Value]
"""Maps each bound variable that is in scope at an expression to its value."""
NO_VALUES: Values = {}
Found = Callable[[tuple[State, int]], None]
"""A callback that receives each generated state, together with the number of the action that produced it."""
FoundStep = Callable[[tuple[State, int, tuple[Value, ...]]], None]
"""A callback that receives each generated state, the number of its action, and the arguments of that action."""

TOO_MANY: Value = object()
"""A marker that is cached in place of the value of a constant set that has too many elements to be built."""
FEW_CANDIDATES = 10_000
"""A constant filter of at most this many elements is quick to expand."""
MAX_STEPS = 100_000
"""The steps for a guarded constant, which a check may never need. They take some tenths of a second.

The limit counts steps and not time, so that a model is always translated to the same code.
"""
MAX_INNER_STEPS = 1_000
"""The same limit for a part of another constant, which gains little from being known in advance."""

MAX_DECIMAL = 1 << 64
"""Larger integers are written in hexadecimal, because Python refuses to parse very long decimal literals."""


class _Deferred(Struct):
    """A constant that was not evaluated within `steps`. Generated code calls `value` for it."""

    steps: int
    value: Callable[[], Value]


class Program(AnalysedProblem):
    """Compiles expressions on demand, holds the globals of the code, and maps its failures back to the specification.

    With `checked`, the code tests every operation, to locate errors. With `coverage`, it records which conjuncts held
    and which failed. A program that is created `beside` another belongs to the same run, and shares its registers and
    constants.
    """

    keeps_unchanged = False
    """If True, an EXCEPT that changes nothing gives the same object, which a successor need not intern again.

    The program must then define the global functions `with_item` and `successor_value`.
    """
    runs_in_any_order = False
    """True if generated loops may visit elements in any order, and skip records that fail a test on a field.

    Such loops call the global function `iterate`, which must then support both. See `field_prefilter`.
    """

    def __init__(
        self,
        problem: Problem,
        *,
        checked: bool = False,
        beside: Program | None = None,
        coverage: Coverage | None = None,
        optimisations: Optimisations | None = None,
    ) -> None:
        super().__init__(problem)
        self.optimisations = configured() if optimisations is None else optimisations
        self.checked = checked
        self.coverage = coverage
        if beside is None:
            journal = library.Journal()
            self.registers = library.Registers(library.Progress(problem, self.split_next, journal), journal)
        else:
            self.registers = beside.registers
        self.progress = self.registers.progress
        self.shared: SharedConstants | None = None if beside is None else beside.shared

        self._label_indices: dict[Label, int] = {}
        self.labels: list[Label] = []
        self.action_labels: dict[int, None] = {}
        """The indices in `labels` of the actions of Next, in order of appearance."""
        self.interned = InternTable()
        self.non_set_operands: deque[tuple[Value, Span]] = deque(maxlen=2)
        r"""In checked code: the latest operands of `\cup` that were not sets, with their places."""
        self._counter = 0
        self._names: dict[int, Name] = {}

        # Generated code names these in plain text, as in `call("incomplete", ...)`. `name_of` adds further objects.
        self.globals: dict[str, Any] = {
            **_public_names(runtime),
            **_public_names(sets),
            **_public_names(set_operators),
            "DUE": steps.DUE,
            "poll": steps.poll,
            "TRUE": base.TRUE,
            "FALSE": base.FALSE,
            "BOOLEANS": base.BOOLEANS,
            "EMPTY_SEQUENCE": core.EMPTY_SEQUENCE,
            "Bool": base.Bool,
            "ONCE": (0,),
            "ATOMIC": base.ATOMIC,
            "choice_of": choice_of,
            "subset_choice": subset_choice,
            "tentatively": tentatively,
            "registers": self.registers,
            "progress": self.progress,
            "incomplete": self._incomplete,
            "refuse": self._refuse,
            "union_operand": self._union_operand,
            "HITS": coverage.hits if coverage is not None else None,
            "COVERAGE": coverage,
            "INTERNED": self.interned,
        }
        self._constants: dict[int, tuple[object, Value]] = {}
        """Maps the `id` of each `constant_key` to that key, which keeps the `id` valid, and to the cached value.

        All references to one constant definition share an entry, keyed by the definition's `id`, because TLC evaluates
        such a definition only once.
        """
        self._in_progress: set[int] = set()
        """The keys of `_constants` whose evaluation has begun, but not ended."""
        self._postponed: dict[int, int] = {}
        """The constant expressions whose early evaluation was abandoned because it would have created a new string.

        Each key is an expression's `id`, and its value is the number of strings that existed at the time. Once more
        strings exist, the missing string may be among them, so the evaluation is tried again.
        """
        self._deferred: dict[object, _Deferred] = {}
        """The deferred constants, by their `constant_key`."""
        self.offloads = not checked
        """True if slow constants may be evaluated by compiled code."""
        self._oversized = 0
        """How many times constant folding has met a set that is too large to build."""
        self.source_map = SourceMap()
        self._functions: dict[ir.Definition, Function] = {}
        self.next_functions: dict[ir.Expr, Callable[[State, Found], None]] = {}
        """The cached results of `compile_next`."""
        self.next_seconds = 0.0
        """The processor time that generating the last of them took."""
        self.conjunct_tests: dict[tuple[ir.Expr, bool], Callable[..., bool]] = {}
        """The compiled conjuncts of `predicates`. The key also says whether the conjunct is tested on steps."""
        self.open_functions = 0
        """The number of functions that are being written. Until they are done, the program's tables are incomplete."""

    def serial(self) -> int:
        """Return a number that no generated name uses yet."""
        self._counter += 1
        return self._counter

    def function_name(self, prefix: str) -> Name:
        """Return a new name for a top-level function."""
        return Name(f"{prefix}{self.serial()}", role=Role.GLOBAL)

    def name_of(self, thing: object) -> Name:
        """Return a global name for a Python object. The globals keep it alive, so its id stays valid."""
        name = self._names.get(id(thing))
        if name is None:
            identifier = f"G{len(self._names)}"
            name = self._names[id(thing)] = Name(identifier, role=Role.GLOBAL)
            self.globals[identifier] = thing
        return name

    def embed(self, value: Value) -> Py:
        """Return the code for a value that is known at translation time: a literal, or the name of a global."""
        if value is base.TRUE or value is base.FALSE:
            return TRUE_VALUE if value is base.TRUE else FALSE_VALUE
        if type(value) is int:
            return Py(Const(value, f"({value if abs(value) < MAX_DECIMAL else hex(value)})"), "int", True)
        if type(value) is str:
            return Py(literal(value), "str", True)
        return Py(self.name_of(value), "set" if sets.is_set(value) else None, True)

    def label_index(self, action: ir.Definition | None, *, is_step: bool) -> int:
        """Return the index of an action in `labels`, and add the action if it is new.

        `is_step` is True for an action of Next, which is also recorded in `action_labels`.
        """
        return self.add_label(Label.of(action), is_step=is_step)

    def add_label(self, label: Label, *, is_step: bool = False) -> int:
        """Do the same as `label_index` for the label of an action."""
        index = self._label_indices.setdefault(label, len(self.labels))
        if index == len(self.labels):
            self.labels.append(label)
        if is_step:
            self.action_labels[index] = None
        return index

    def refusal(self, span: Span | None, message: str, hint: str | None) -> Py:
        """Return an expression that raises UnsupportedError if it is ever evaluated."""
        return Py(call("refuse", self.name_of(UnsupportedError(message, span, hint=hint))))

    def _union_operand(self, value: Value, span: Span) -> Value:
        r"""Return an operand of `\cup`. Note it if it is no set, so that `mistakes` can point at it after an error."""
        if not sets.is_set(value):
            self.non_set_operands.append((value, span))
        return value

    def _refuse(self, error: UnsupportedError) -> None:
        raise UnsupportedError(error.message, error.span, hint=error.hint)

    def _incomplete(self, missing: str, label: int, span: Span | None, is_init: bool) -> None:
        """Raise the error for a branch of Init or Next that leaves the variables `missing` without a value."""
        name = self.labels[label].name
        if is_init:
            forms = "`x = e` or `x \\in S`"
            hint = None
        else:
            forms = "`x' = e`, `x' \\in S` or UNCHANGED"
            hint = f"if the step does not change them, add UNCHANGED <<{missing}>>"
        subject = f"`{name}`" if name else "the formula"
        error = EvaluationError(
            f"{subject} does not give a value to {missing}",
            span,
            expected=f"a value for every variable, by {forms}",
            hint=hint,
        )
        raise tagged(error, ErrorTag.UNASSIGNED_VARIABLES, *missing.split(", "))

    # --- constant folding ---------------------------------------------------------------------------------------------
    #
    # Evaluates constant expressions at translation time, so that generated code can embed their values.
    #
    # An expression is constant, or *closed*, if it reads no variable and no local name, and has no effect. It is
    # *guarded* if a check may never need it, like the second operand of `x > 9 /\ Cardinality(SUBSET Big) > 0`.
    #
    # An attempt to evaluate a constant in advance (`_cache_constant`) ends in one of five ways:
    #
    #   it has a value              `_constants` holds the value
    #   it fails                    `_constants` holds None; the error is raised if the search reaches the expression
    #   it builds too large a set   `_constants` holds TOO_MANY
    #   it would create a string    it is *postponed*, and tried again once more strings exist
    #   it takes too many steps     it is *deferred* to its first use; a step is a loop iteration or a call

    def constant(self, node: ir.Expr) -> Py | None:
        """Return the code for a constant's value, or None if it is not constant or cannot be evaluated yet."""
        if type(node) in ir.LEAVES:
            return None
        value = self.constant_value(node)
        if value is None:
            return None
        py = self.embed(value)
        return py if py.kind is not None else py._replace(kind=evident_kind(node))

    def deferred(self, node: ir.Expr) -> Py | None:
        """Return the code for a constant that `constant` has left to its first use, or None for any other node."""
        if not self.is_deferred(node):
            return None
        return Py(call(self.name_of(self._deferred[self.constant_key(node)].value)), evident_kind(node))

    def is_deferred(self, node: ir.Node) -> bool:
        """Test whether `constant_value` has left a constant to its first use."""
        return bool(self._deferred) and self.constant_key(node) in self._deferred

    @cached_property
    def _unguarded(self) -> dict[object, bool]:
        return unguarded(self)

    def constant_value(self, node: ir.Node, *, may_create_strings: bool = False) -> Value | None:
        """Evaluate a constant expression, and cache the value. Return None if it is not constant or has no value.

        A failure is not reported now: the expression is translated like any other, and fails if the search reaches it.
        An expression that would create a new string is also left to run time, because strings compare by the order of
        their creation.
        """
        if type(node) is ir.Literal:
            return boolean(node.value) if isinstance(node.value, bool) else node.value
        key = self.constant_key(node)
        if key is not node and not isinstance(key, ir.Definition):
            return key  # the configuration has given this name a value

        if id(key) not in self._constants:
            if id(key) in self._in_progress or not self.analysis.is_closed(node):
                return None
            self._cache_constant(node, key, may_create_strings=may_create_strings)
        _, value = self._constants.get(id(key), (None, None))
        if value is TOO_MANY:
            self._oversized += 1
            return None
        return value

    def _cache_constant(self, node: ir.Node, key: object, *, may_create_strings: bool) -> None:
        """Put the value of a closed expression into `_constants`, unless its evaluation is postponed or deferred."""
        has_effects = self.has_effects_once(node)
        may_reuse = has_effects or (self.coverage is None and self._shares_constants)
        if may_reuse and (value := self.shared_value(key)) is not None:
            self._constants[id(key)] = (key, value)
            return

        if has_effects:
            # This definition reads a file, draws a random value or prints, so it must be evaluated only once. Any
            # other evaluation that creates a string is abandoned and repeated later. Let this one create strings.
            may_create_strings = True
        steps = MAX_INNER_STEPS if self._in_progress else MAX_STEPS
        is_postponed = self._postponed.get(id(key)) == string_count()
        is_too_costly = key in self._deferred and self._deferred[key].steps >= steps
        if not may_create_strings and (is_postponed or is_too_costly):
            return

        self._deferred.pop(key, None)
        self._in_progress.add(id(key))
        try:
            value = self._fold(node, may_create_strings, steps)  # type: ignore[arg-type]
        except TooCostly:
            return
        except NewString:
            self._postponed[id(key)] = string_count()
            return
        except (SpecError, RecursionError, NameError, *FAILURES):
            # A NameError means that the expression calls a recursive definition that is still being compiled.
            value = None
        finally:
            self._in_progress.discard(id(key))

        self._constants[id(key)] = (key, value)
        if self.shared and self._shares_constants and value is not None and value is not TOO_MANY:
            self.shared.values.setdefault(id(key), (key, value))

    @property
    def _shares_constants(self) -> bool:
        """Test whether the constants are those of the check. An explanation also evaluates the model with others."""
        return self.progress.problem.constants is self.problem.constants

    def constant_key(self, node: ir.Node) -> object:
        """Return the definition or value that a name without arguments stands for. Return any other node itself."""
        if isinstance(node, ir.Call) and not node.args and not isinstance(node.target, ir.Local):
            return node if self.analysis.is_drawn_again(node.target) else self.resolve(node.target)
        return node

    def has_effects_once(self, node: ir.Node) -> bool:
        """Test whether a node names a constant definition that reads a file, draws a random value or prints."""
        key = self.constant_key(node)
        return isinstance(key, ir.Definition) and self.analysis.is_closed(node) and bool(self.analysis.body(key).impure)

    def shared_value(self, key: object) -> Value | None:
        """Return the value that any program of this check has computed for a `constant_key`, or None.

        Checked code takes no lazy value, because that may run unchecked code.
        """
        if self.shared is None or id(key) not in self.shared.values:
            return None
        _, value = self.shared.values[id(key)]
        return None if self.checked and _has_lazy_part(value) else value

    def adopt_constants(self, other: Program, *, takes_lazy: bool = True) -> None:
        """Copy the cached values of constant definitions from another `Program` of the same check.

        A lazy value may run the code of `other`, and so record coverage there.
        """
        for key, value in other._constants.values():
            if isinstance(key, ir.Definition) and (takes_lazy or not _has_lazy_part(value)):
                self._constants[id(key)] = (key, value)

    def _fold(self, node: ir.Expr, may_create_strings: bool, steps: int) -> Value | None:
        """Evaluate a constant expression, or return TOO_MANY if it builds a set that is too large.

        If a subexpression has already proved too large, return TOO_MANY without trying again, which would be slow.
        Raise TooCostly if the expression is guarded and takes more than `steps`.
        """
        oversized_before = self._oversized
        evaluate = self.compile_value(node, state=False)
        if self._oversized > oversized_before:
            return TOO_MANY
        if isinstance(node, ir.SetMap):
            announce_enumeration(lambda: math.prod(map(self._iterations, node.bounds)))

        key = self.constant_key(node)
        try:
            # Only a costly constant that the check may never need gets a limit (see `analysis.guards`).
            is_limited = not may_create_strings and may_be_costly(self, node) and not self._unguarded.get(key, True)
            if not is_limited:
                return self.run_constant(node, evaluate, may_create_strings=may_create_strings)
            with frozen_strings(), step_limit(steps):
                return evaluate()
        except TooCostly:
            self._deferred[key] = _Deferred(steps, cache(evaluate))
            raise
        except sets.TooManyElements:
            return TOO_MANY

    def run_constant(self, node: ir.Expr, evaluate: Callable[[], Value], *, may_create_strings: bool) -> Value:
        """Call `evaluate`, the code of `node`. If that takes long, the check may get the value from compiled code."""

        def run() -> Value:
            with frozen_strings(not may_create_strings):
                return evaluate()

        if not self.offloads or self.shared is None or self.shared.offload is None:
            return run()
        return self.shared.offload(self, node, run, may_create_strings)

    def prepare_set(self, node: ir.Expr, value: Value) -> bool:
        """Prepare the value of a constant set for a loop. Return False if it must not be expanded yet."""
        if not sets.is_filter(value) or candidate_count(value) <= FEW_CANDIDATES:
            return True
        if self.strings.traits(node, in_constants=True).suggests_creation or self._reaches_effects(node):
            return True
        if self._in_progress:
            return False  # the expansion counts towards the time of the enclosing constant

        # This is a large lazy filter S. Expand it as the constant `{e : e \in S}`, which compiled code can take over.
        span = node.span
        element = ir.Local("element")
        listed = ir.SetMap(span, element=ir.LocalRef(span, element), bounds=(ir.Bound(span, (element,), node),))
        with suppress(NewString):  # the caller then expands the set, and may create strings
            value.adopt(self.run_constant(listed, value.expand, may_create_strings=False))
        return True

    def _reaches_effects(self, node: ir.Expr) -> bool:
        return any(isinstance(part, ir.Call) and self.has_effects_once(part) for part in nodes_of(self, node))

    def _iterations(self, bound: ir.Bound) -> int:
        r"""Return how many bindings a quantifier clause has, or 0 if unknown. `x, y \in S` has Cardinality(S)^2."""
        values = self.constant_value(bound.set)
        size = len(values) if type(values) is frozenset else 0
        if isinstance(values, sets.LazySet) and not self.is_infinite(values):
            size = values.known_size()
        return size if bound.is_tuple else size ** len(bound.locals)

    # --- compilation --------------------------------------------------------------------------------------------------

    def evaluate(self, node: ir.Expr, values: Values = NO_VALUES) -> Value:
        """Evaluate an expression that reads no state."""
        return self.compile_value(node, state=False, values=values)()

    # --- functions ----------------------------------------------------------------------------------------------------

    def emitter(self, current_state: StateCode, next_state: StateCode) -> PythonEmitter:
        return PythonEmitter(self, current_state, next_state)

    def context(self, values: Values) -> Context:
        """Return a translation context in which each bound variable in `values` stands for its given value."""
        return Context({local: Evaluated(self.embed(value)) for local, value in values.items()})

    @contextmanager
    def _function(
        self, emitter: PythonEmitter, name: Name, parameters: Sequence[Name], body: ir.Expr
    ) -> Iterator[None]:
        """Start a generated Python function for the TLA+ expression `body`. The caller's `with` block writes its code.

        If the `with` block raises an error without a source location, add the location of the expression that was being
        translated.
        """
        emitter.writer.span = body.span
        self.open_functions += 1
        try:
            with emitter.writer.function(name, *parameters):
                yield
        except SpecError as error:
            error.located(emitter.writer.span)
            raise
        except RecursionError:
            raise UnsupportedError(TOO_DEEP, emitter.writer.span) from None
        finally:
            self.open_functions -= 1

    def install(self, emitter: PythonEmitter, name: Name) -> Callable[..., Any]:
        """Execute the Python source that `emitter` has generated, and return the function `name` that it defines."""
        if is_verifying():
            scopes.verify(emitter.writer.statements)
        file = f"<comitia {printed(name)} {id(self):x}>"
        lines = lines_of(emitter.writer.statements)
        # Free the statements now: the emitter may be part of a reference cycle, and so may live on.
        emitter.writer.statements.clear()
        text = source_of(lines)
        self.source_map.add(file, text, [place for _, _, place in lines])

        with warnings.catch_warnings():
            # Python warns about the code generated for some faulty TLA+, such as `"abc"[1]`. Hide the warning, because
            # Comitia reports the error itself if the search reaches the expression.
            warnings.simplefilter("ignore", SyntaxWarning)
            try:
                code = compiled(lines, text, file)
            except (SyntaxError, RecursionError, MemoryError) as error:
                raise self.source_map.compilation_error(error, file) from error
            exec(code, self.globals)
        return self.globals[printed(name)]

    def or_defined(self, native: Callable[..., Value], definition: ir.Definition) -> Callable[..., Value]:
        """Wrap the fast version of a definition, so that the definition is evaluated wherever that version fails."""
        defined = cache(lambda: self.compile_value(definition.body, state=False, parameters=definition.params))

        def operator(*args: Any) -> Value:
            try:
                return native(*args)
            except (EvaluationError, *FAILURES):
                with suppress(EvaluationError, *FAILURES):  # the Python function has the better message
                    return defined()(*args)
                raise

        return operator

    def compile_value(
        self,
        node: ir.Expr,
        *,
        state: bool = True,
        action: bool = False,
        values: Values = NO_VALUES,
        parameters: Sequence[ir.Local] = (),
    ) -> Callable[..., Value]:
        """Compile an expression to a Python function that returns its value.

        The function takes one state by default, two states with `action`, and no argument if `state` is False. A
        value for each of `parameters` follows the states.
        """
        self.verify(node, [*values, *parameters])
        emitter = self.emitter(CURRENT if state else None, NEXT if action else None)
        name = self.function_name("V")
        names, context = _with_parameters(emitter, parameters, self.context(values))
        with self._function(emitter, name, [*state_parameters(state=state, action=action), *names], node):
            emitter.writer.return_(emitter.value(node, context).code)
        return self.install(emitter, name)

    def compile_test(
        self,
        node: ir.Expr,
        *,
        action: bool = False,
        values: Values = NO_VALUES,
        parameters: Sequence[ir.Local] = (),
    ) -> Callable[..., bool]:
        """Compile a formula to a Python function that returns a bool.

        The function takes one state, or two with `action`, followed by a value for each of `parameters`.
        """
        self.verify(node, [*values, *parameters])
        emitter = self.emitter(CURRENT, NEXT if action else None)
        name = self.function_name("P")
        names, context = _with_parameters(emitter, parameters, self.context(values))
        with self._function(emitter, name, [*state_parameters(action=action), *names], node):
            emitter.guard(node, context, lambda: emitter.writer.return_(FALSE))
            emitter.writer.return_(TRUE)
        return self.install(emitter, name)

    def compile_init(self, node: ir.Expr) -> Callable[[Found], None]:
        """Compile Init to a function that calls `found((state, action number))` for each initial state."""
        emitter = self.emitter(None, {})
        emitter.is_init = True
        walk = PythonWalk(emitter, finish_state)
        return self._compile_walk(walk, Name("I0", role=Role.GLOBAL), [FOUND], node, Context({}))

    def compile_next(self, node: ir.Expr) -> Callable[[State, Found], None]:
        """Compile Next to a function that calls `found((successor, action number))` for each successor of a state."""
        if node not in self.next_functions:
            started = time.thread_time()
            walk = PythonWalk(self.emitter(CURRENT, {}), finish_state, is_step=True)
            name = Name("A0", role=Role.GLOBAL)
            self.next_functions[node] = self._compile_walk(walk, name, [CURRENT, FOUND], node, Context({}))
            self.next_seconds = time.thread_time() - started
        return self.next_functions[node]

    def compile_sampled(self, node: ir.Expr) -> Callable[[State, Found], None]:
        """Compile Next like `compile_next`. If a simulation tries one action at a time, evaluate only that one."""
        schedule = self.progress.schedule
        if schedule.split is None:
            return self.compile_next(node)
        self.globals |= {"selected_action": lambda: schedule.taken[-1] + 1, "shuffled": schedule.shuffled}
        walk = PythonWalk(self.emitter(CURRENT, {}), finish_state, is_step=True)
        name = self.function_name("A")
        with self._function(walk.emitter, name, [CURRENT, FOUND], node):
            walk.run_selected(schedule.split, generates=schedule.generates)
        return self.install(walk.emitter, name)

    def with_repeatable_steps(self) -> Program:
        """Return a program whose counts of evaluation steps do not depend on what this one has evaluated so far.

        Only the first use of a deferred constant takes steps. Without one, this program and its code can serve.
        """
        return Program(self.problem, beside=self) if self._deferred else self

    def split_next(self) -> SplitNext | None:
        """List the instances of the actions of Next, if there is one."""
        if self.problem.next is None:
            return None
        scratch = Program(self.problem, beside=self)  # it has no coverage counters
        code = cache(lambda node, names: scratch.compile_value(node, state=False, parameters=names))

        def evaluate(node: ir.Expr | ir.Bound, values: Values) -> Value | None:
            expr = node.set if isinstance(node, ir.Bound) else node
            try:
                value = code(expr, tuple(values))(*values.values())
                return _assignments(node, value) if isinstance(node, ir.Bound) else value
            except (SpecError, RecursionError, *FAILURES):
                return None

        return SplitNext(scratch, self.problem.next, evaluate)

    def compile_steps(self, node: ir.Expr) -> Callable[[State, FoundStep], None]:
        """Compile Next like `compile_next`, but also pass the arguments of each action to `found`."""
        walk = PythonWalk(self.emitter(CURRENT, {}), lambda walk: finish_state(walk, with_arguments=True), is_step=True)
        return self._compile_walk(walk, Name("A1", role=Role.GLOBAL), [CURRENT, FOUND], node, Context({}))

    def compile_action(self, node: ir.Expr, parameters: Sequence[ir.Local] = ()) -> Callable[..., None]:
        """Compile one action to a function `(state, found, *arguments)` that produces its successors."""
        walk = PythonWalk(self.emitter(CURRENT, {}), finish_state)
        names, context = _with_parameters(walk.emitter, parameters, Context({}))
        return self._compile_walk(walk, self.function_name("A"), [CURRENT, FOUND, *names], node, context)

    def _compile_walk(
        self, walk: PythonWalk, name: Name, parameters: Sequence[Name], node: ir.Expr, context: Context
    ) -> Callable[..., Any]:
        self.verify(node, context.env)
        with self._function(walk.emitter, name, parameters, node):
            walk.run(node, context)
        return self.install(walk.emitter, name)

    def function(self, definition: ir.Definition) -> Function:
        """Return the Python function for a TLA+ definition, and generate it if this is its first use."""
        function = self._functions.get(definition)
        if function is not None:
            return function
        facts = self.analysis.body(definition)
        name = self.function_name(FUNCTION)
        function = self._functions[definition] = Function(name, evident_kind(definition.body))
        try:
            self._compile_function(name, definition, state_parameters(state=facts.state, action=facts.primed))
        finally:
            if printed(name) not in self.globals:
                self._forget_functions(definition)
        return function

    def _compile_function(self, name: Name, definition: ir.Definition, states: list[Name]) -> None:
        emitter = self.emitter(CURRENT if states else None, NEXT if NEXT in states else None)
        names, env = emitter.parameters(definition)
        with self._function(emitter, name, [*states, *names], definition.body):
            emitter.writer.return_(emitter.value(definition.body, Context(env)).code)
        self.install(emitter, name)

    def _forget_functions(self, first: ir.Definition) -> None:
        """Drop a function that failed to compile, and the functions compiled since, which may call it."""
        while first in self._functions:
            self._functions.popitem()

    # --- failures -----------------------------------------------------------------------------------------------------

    def locate(self, traceback: TracebackType | None) -> Span | None:
        """Return the span in the specification of the innermost generated line of a traceback."""
        return self.source_map.locate(traceback)

    def show_state(self, state: State) -> str:
        names = [variable.name for variable in self.problem.module.variables]
        return "\n".join(f"/\\ {name} = {brief(value)}" for name, value in zip(names, state, strict=True))


def _assignments(bound: ir.Bound, domain: Value) -> list[tuple[Value, ...]]:
    r"""List the values that the variables of `x, y \in S` or `<<x, y>> \in S` can have, if S is `domain`."""
    elements = ordered(domain)
    width = len(bound.locals)
    if bound.is_tuple:
        return [components(element, width)[1:] for element in elements]
    return list(product(elements, repeat=width))


def state_parameters(*, state: bool = True, action: bool = False) -> list[Name]:
    """Return the parameters through which a generated Python function receives states.

    An action takes the current and the next state, a state function only the current state, and a constant neither.
    """
    if action:
        return [CURRENT, NEXT]
    return [CURRENT] if state else []


def _with_parameters(
    emitter: PythonEmitter, parameters: Sequence[ir.Local], context: Context
) -> tuple[list[Name], Context]:
    """Give each TLA+ parameter a Python name. Return the names, and `context` with the parameters bound to them."""
    names = [emitter.name(parameter.name) for parameter in parameters]
    bindings: dict[object, Binding] = {}
    for parameter, name in zip(parameters, names, strict=True):
        if parameter.arity:
            bindings[parameter] = OperatorParameter(name)
        else:
            bindings[parameter] = Evaluated(emitter.operand(name))
    return names, context.bind(bindings)


def _has_lazy_part(value: Value) -> bool:
    seen: set[int] = set()
    pending = [value]
    while pending:
        part = pending.pop()
        if isinstance(part, sets.LazySet | LazyFunction) and not isinstance(part, sets.Interval):
            return True
        if type(part) in (tuple, frozenset) and id(part) not in seen:
            seen.add(id(part))
            pending += part
    return False


def _public_names(module: object) -> dict[str, Any]:
    return {name: value for name, value in vars(module).items() if not name.startswith("_")}

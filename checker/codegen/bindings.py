"""What names stand for while expressions are emitted, and when it is evaluated: common to the emitters of both engines.

Parameters and LET definitions are `Deferred`: evaluated where first needed, once on each path, as TLC's lazy values
are. A loop that needs one gets a slot before the loop, filled in the first round that asks for it.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Generic, NamedTuple, TypeVar

from ...model.diagnostics import UnsupportedError
from ...model.semantics import ir
from ...model.structs import Struct
from ...model.values.core import Value
from ..analysis.strings import Traits
from ..operators import Trait, has_trait, native_of

if TYPE_CHECKING:
    from ..analysis.facts import Analysis
    from ..interpreted.program import Program

SLOT, THUNK = "?", "&"
"""What stands before the name of a slot, which may still be empty, and of a thunk, among the names of values."""
LOCAL_FUNCTION = "recursive"
"""What the names of functions of recursive operators of a LET begin with."""
INLINE_SIZE = 60
"""Nodes up to which a definition is put in place of its call."""


class Py(NamedTuple):
    """Python text of a value. `kind`: int, bool, str, set, seq (sequence or string), or None where it is not known;
    other emitters have further kinds.

    `simple`: the text may be repeated at no cost.
    """

    text: str
    kind: Any = None
    simple: bool = False

    @property
    def boxed(self) -> str:
        """The text of the value as values are held: here they are held in one way."""
        return self.text


class Atom(Struct, frozen=False):
    """A name bound to a value that exists: a loop variable, an evaluated parameter, a constant."""

    py: Py


class Deferred(Struct, frozen=False):
    """An argument or LET definition, not evaluated yet."""

    expr: ir.Expr
    context: Context


class ThunkParameter(Struct, frozen=False):
    """A parameter of a Python function that may hold a Thunk."""

    name: str


class InlineOperator(Struct, frozen=False):
    """An operator put in place at each call: a LAMBDA, an operator of a LET, an operator passed as argument."""

    params: tuple[ir.Local, ...]
    body: ir.Expr
    context: Context


class PyOperator(Struct, frozen=False):
    """An operator parameter of a Python function: a callable of values."""

    name: str


class LocalFunction(Struct, frozen=False):
    """A recursive operator of a LET, with what its body sees: a Python function within the one being emitted."""

    definition: ir.Definition
    context: Context


class Named(Struct, frozen=False):
    """A definition, constant operator or table row passed as an operator."""

    target: object


Binding = Atom | Deferred | ThunkParameter | InlineOperator | PyOperator | LocalFunction | Named


class Context(NamedTuple):
    """What names stand for at a point, whether it lies under a prime, and the calls in whose bodies it stands, from the
    outside inwards."""

    env: dict[object, Binding]
    primed: bool = False
    calls: tuple[ir.Call, ...] = ()

    def seeing(self, env: dict[object, Binding]) -> Context:
        """The same point with other names."""
        return Context(env, self.primed, self.calls)

    def bind(self, new: dict[object, Binding]) -> Context:
        return self.seeing({**self.env, **new})

    def joined(self, primed: bool) -> Context:
        """The same point, referred to from one that may lie under a prime."""
        return Context(self.env, self.primed or primed, self.calls)

    def under_prime(self) -> Context:
        return self.joined(True)

    def at_step(self) -> Context:
        """The same names, to speak of a step that starts in what is the current state here."""
        return Context(self.env, False, self.calls)

    def entering(self, call: ir.Call, env: dict[object, Binding]) -> Context:
        """Within the body that a call stands for, which sees these names."""
        return Context(env, self.primed, (*self.calls, call))


class Needed(NamedTuple):
    """A value that is evaluated once, under `key`: that of `expr`, which `name` stands for where it is deferred."""

    key: object
    expr: ir.Expr
    context: Context
    name: object = None
    deferred: Deferred | None = None


Part = tuple[ir.Node, Context]
"""An expression, and what it sees."""
T = TypeVar("T")
"""The text of a value: Py, or its like in C++."""


class Binder(ABC, Generic[T]):
    """What an emitter knows of names."""

    program: Program
    analysis: Analysis
    writer: Any
    current: Any
    following: Any
    is_init: bool
    own_variables = 0
    """How many variables the next state has behind those of the problem: within an ENABLED of an instanced module."""

    @abstractmethod
    def fresh(self, hint: str = "w") -> str: ...

    @abstractmethod
    def value(self, node: Any, context: Context) -> T: ...

    @abstractmethod
    def constant(self, node: ir.Expr) -> T | None:
        """Text for the value of a closed expression; None where it is not closed or has no value."""

    def constant_value(self, node: ir.Expr) -> Value | None:
        """The value of a closed expression, if it is known while code is written."""
        return self.program.constant_value(node)

    @abstractmethod
    def shared(self, key: object, emit: Callable[[], T]) -> T:
        """A value evaluated once on each path, under `key`."""

    @abstractmethod
    def callable(self, binding: Binding, arity: int, *, primed: bool = False) -> str:
        """The text of a callable of values for an operator; `primed` where it is applied under a prime."""

    @abstractmethod
    def declare_slot(self, name: str, key: object) -> None:
        """Write a name that holds nothing yet, for the value that is evaluated under `key`."""

    @abstractmethod
    def declare_thunk(self, deferred: Deferred, primed: bool, slot: str | None) -> str:
        """Write a name for a value that is evaluated once, here or in a closure; `slot` may hold it already."""

    def is_held_as_word(self, key: object) -> bool:
        """Whether a thunk can hold the value that is evaluated under `key`."""
        return True

    @abstractmethod
    def known(self, py: Py) -> T:
        """The text of a value that exists, as it was bound."""

    @abstractmethod
    def forced(self, name: str) -> T:
        """The value of a parameter that may be a thunk."""

    def apart(self, emit: Callable[[], str]) -> tuple[str, list[Any], dict[object, str]]:
        """Emit something that is evaluated only under a condition: its text, its statements, what they evaluated."""
        scope: dict[object, str] = {}
        self.writer.scopes.append(scope)
        with self.writer.capture() as lines:
            text = emit()
        self.writer.scopes.pop()
        return text, lines, scope

    @contextmanager
    def another_step(self, *, from_same_state: bool = False) -> Iterator[None]:
        """Text that speaks of another step: what has been evaluated on the way here has other values in it.

        If the step starts in the same state, recursive operators that read only that state keep their functions. So
        one may call itself under ENABLED.
        """
        kept: dict[object, str] = {}
        for scope in self.writer.scopes if from_same_state else ():
            for key, name in scope.items():
                match key:
                    case (LocalFunction(definition=definition, context=context), False):
                        if not self.is_unfinished([definition.body], context):
                            kept[key] = name
        scopes, self.writer.scopes = self.writer.scopes, [kept]
        yield
        self.writer.scopes = scopes

    def local(self, local: ir.Local, context: Context) -> T:
        binding = context.env.get(local)
        if isinstance(binding, Atom):
            return self.known(binding.py)
        if isinstance(binding, Deferred):
            return self.deferred(binding, primed=context.primed)
        assert isinstance(binding, ThunkParameter), f"{local.name} is not bound to a value"
        return self.shared(binding, lambda: self.forced(binding.name))

    def deferred(self, binding: Deferred, *, primed: bool) -> T:
        """The value of an argument or LET definition, evaluated here unless it has been on the way here."""
        context = binding.context.joined(primed)
        if isinstance(binding.expr, (ir.Literal, ir.VariableRef, ir.LocalRef)):
            return self.value(binding.expr, context)
        constant = self.constant(binding.expr)
        if constant is not None:
            return constant
        return self.shared((binding, primed), lambda: self.value(binding.expr, context))

    def prepare_loop(self, nodes: Sequence[ir.Node], context: Context) -> None:
        """Give every deferred value that a loop may need a slot outside it, so that it is evaluated at most once.

        A value of next values that the loop may yet give differs from round to round, and gets none.
        """
        for needed in self._needed(nodes, context):
            if self.writer.find(needed.key) is None and not self.is_unfinished([needed.expr], needed.context):
                name = self.fresh("v")
                self.declare_slot(name, needed.key)
                self.writer.remember(needed.key, f"{SLOT}{name}")

    def prepare_closure(self, nodes: Sequence[ir.Node], context: Context, *, is_thunk: bool = False) -> None:
        """Give every deferred value that a closure may need a thunk outside it, so that it is evaluated at most once.

        `is_thunk`: the closure runs at most once, so what nothing else refers to can stay in it.
        """
        for needed in self._needed(nodes, context):
            if not is_thunk or self.analysis.uses(needed.name) >= 2:
                self._prepare_thunk(needed)

    def _prepare_thunk(self, needed: Needed) -> None:
        found = self.writer.find(needed.key)
        if needed.deferred is None or (found is not None and not found.startswith(SLOT)):
            return
        if self.is_held_as_word(needed.key) and not self.is_unfinished([needed.expr], needed.context):
            name = self.declare_thunk(needed.deferred, needed.context.primed, found and found.removeprefix(SLOT))
            self.writer.remember(needed.key, f"{THUNK}{name}")

    def is_unfinished(self, nodes: Sequence[ir.Node], context: Context) -> bool:
        """Whether what `nodes` say depends on a value that the state being made does not have yet."""
        if not isinstance(self.following, dict) and not isinstance(self.current, dict):
            return False
        return any(self._reads_missing(node, within) for node, within in self._parts(nodes, context))

    def _reads_missing(self, node: ir.Node, within: Context) -> bool:
        facts = self.analysis.facts(node)
        following = facts.reads if within.primed or self.is_init else facts.following
        if isinstance(self.following, dict) and not following <= self.following.keys():
            return True
        return isinstance(self.current, dict) and not facts.reads <= self.current.keys()

    def _needed(self, nodes: Sequence[ir.Node], context: Context) -> Iterator[Needed]:
        """What evaluating `nodes` may need that is evaluated once."""
        seen: set[tuple[object, bool]] = set()
        for node, within in self._parts(nodes, context):
            for name, primed in self._names(node, within):
                binding = within.env.get(name)
                if binding is None or (binding, primed) in seen:
                    continue
                seen.add((binding, primed))
                if isinstance(binding, Deferred):
                    is_trivial = isinstance(binding.expr, (ir.Literal, ir.VariableRef, ir.LocalRef))
                    if not is_trivial and self.constant(binding.expr) is None:
                        inner = binding.context.joined(primed)
                        yield Needed((binding, primed), binding.expr, inner, name, binding)
                elif isinstance(binding, ThunkParameter):
                    yield Needed(binding, ir.Literal(node.span, True), within)
            for definition in sorted(self.analysis.facts(node).shared, key=stable_key):
                body = self.analysis.body(definition)
                if body.state and not body.primed and (definition, within.primed) not in seen:
                    seen.add((definition, within.primed))
                    yield Needed((definition, within.primed), definition.body, Context({}, within.primed))

    def _names(self, node: ir.Node, within: Context) -> Iterator[tuple[object, bool]]:
        """The names that an expression refers to, with whether it does so under a prime; maybe in both ways."""
        facts = self.analysis.facts(node)
        for name in sorted(facts.free, key=stable_key):
            yield name, within.primed
            if name in facts.under_prime and not within.primed:
                yield name, True

    def _parts(self, nodes: Sequence[ir.Node], context: Context) -> Iterator[Part]:
        """What evaluating `nodes` may evaluate: these nodes and what names in them stand for, and so on."""
        seen: set[tuple[object, bool]] = set()
        stack: list[Part] = [(node, context) for node in nodes]
        while stack:
            node, within = stack.pop()
            yield node, within
            for name, primed in self._names(node, within):
                binding = within.env.get(name)
                if binding is None or (binding, primed) in seen:
                    continue
                seen.add((binding, primed))
                if isinstance(binding, Deferred):
                    stack.append((binding.expr, binding.context.joined(primed)))
                    continue
                operator = self.operator(binding)
                if operator is not None:
                    params, body, outer = operator
                    stack.append((body, outer.joined(primed)))
                    if not primed and any(self.analysis.facts(body).primes(param) for param in params):
                        stack.append((node, within.under_prime()))  # with what the operator is given

    def operator(self, binding: Binding) -> tuple[Sequence[ir.Local], ir.Expr, Context] | None:
        """The parameters and the body of an operator that is written out, and what the body sees."""
        match binding:
            case InlineOperator():
                return binding.params, binding.body, binding.context
            case LocalFunction():
                return binding.definition.params, binding.definition.body, binding.context
            case Named(target=ir.Definition() | ir.Constant() as target):
                resolved = self.program.resolve(target)
                if isinstance(resolved, ir.Definition) and native_of(resolved) is None:
                    return resolved.params, resolved.body, Context({})
            case _:
                pass
        return None

    def passed_operator(self, param: ir.Local, arg: ir.Argument, context: Context) -> str:
        """An operator as an argument of a function: a callable of values."""
        binding = self.argument(arg, context)
        operator = self.operator(binding)
        if operator is not None and any(self.analysis.facts(operator[1]).primes(given) for given in operator[0]):
            raise UnsupportedError(
                f"an operator that primes its parameter cannot be passed to a recursive one, as `{param.name}`",
                arg.span,
                hint="prime the argument where the operator is applied",
            )
        return self.callable(binding, param.arity, primed=context.primed)

    def local_function(self, binding: LocalFunction, context: Context) -> str:
        """The name of the function of a recursive operator of a LET, which is written where it is first called.

        One that reads next values is good for as long as they are known: where some are not, the next call needs
        another.
        """
        body, within = binding.definition.body, binding.context.joined(context.primed)
        key = (binding, within.primed)
        name = self.writer.find(key)
        if name is None:
            name, scope = self.fresh(LOCAL_FUNCTION), self.writer.scopes[-1]
            self.prepare_closure([body], within)
            self.writer.remember(key, name)
            self.write_local_function(name, binding.definition, within, key)
            if self.is_unfinished([body], within):
                del scope[key]
        return name

    @abstractmethod
    def write_local_function(self, name: str, definition: ir.Definition, context: Context, key: object) -> None:
        """Write a function of the parameters of a recursive operator; calls within it find it under `key`."""

    def bind_let(self, node: ir.Let, context: Context) -> Context:
        self.analysis.facts(node)  # from here on its definitions are known to be its own, and may be free in something
        env = dict(context.env)
        inner = context.seeing(env)
        for definition in node.definitions:
            if definition.is_recursive:
                env[definition] = LocalFunction(definition, inner)
            elif definition.params:
                env[definition] = InlineOperator(definition.params, definition.body, inner)
            else:
                env[definition] = Deferred(definition.body, inner)
        return inner

    def arguments(
        self, params: Sequence[ir.Local], args: Sequence[ir.Argument], context: Context
    ) -> dict[object, Binding]:
        """Bindings of parameters for a body that is put in place."""
        env: dict[object, Binding] = {}
        for param, arg in zip(params, args, strict=True):
            env[param] = self.argument(arg, context)
        return env

    def argument(self, arg: ir.Argument, context: Context) -> Binding:
        if isinstance(arg, ir.Lambda):
            return InlineOperator(arg.params, arg.body, context)
        if isinstance(arg, ir.OperatorRef):
            if isinstance(arg.target, (ir.Local, ir.Definition)) and arg.target in context.env:
                return context.env[arg.target]
            return Named(arg.target)
        if isinstance(arg, ir.LocalRef) and not context.primed:
            return context.env[arg.local]
        return Deferred(arg, context)

    @abstractmethod
    def is_safe(self, arg: ir.Expr, context: Context) -> bool:
        """Whether evaluating `arg` costs nothing and cannot fail."""

    def inlined(self, node: ir.Call, context: Context) -> tuple[ir.Expr, Context] | None:
        """The body to put in place of a call where that is quicker than to call a function of it, or the only way.

        What a call means cannot depend on this: what does asks for `entered`.
        """
        definition = self._applied(node, context)
        if isinstance(definition, ir.Definition) and not self._is_inlined(definition, node.args, context):
            pairs = zip(definition.params, node.args, strict=True)
            if not any(self.is_enabled_action(definition, param, arg, context) for param, arg in pairs):
                return None
        return self.entered(node, context)

    def is_enabled_action(self, definition: ir.Definition, param: ir.Local, arg: ir.Argument, context: Context) -> bool:
        """Test whether an argument is an action that the definition puts under ENABLED: it has no value of its own."""
        if param not in self.analysis.body(definition).enabled:
            return False
        return any(self.analysis.facts(part).primed for part, _ in self._parts([arg], context))

    def require_value(self, definition: ir.Definition, index: int, arg: ir.Argument, context: Context) -> None:
        """Refuse an argument of a recursive operator that cannot be passed as a value."""
        param = definition.params[index]
        if self.is_enabled_action(definition, param, arg, context):
            raise UnsupportedError(
                f"an action cannot be passed to a recursive operator that uses it under ENABLED, as `{param.name}`",
                arg.span,
                hint="apply ENABLED in the argument",
            )

    def entered(self, node: ir.Call, context: Context) -> tuple[ir.Expr, Context] | None:
        """The body that a call stands for, and what it sees; None where it is recursive, or not written in TLA+."""
        applied = self._applied(node, context)
        if isinstance(applied, InlineOperator):
            env = {**applied.context.env, **self.arguments(applied.params, node.args, context)}
            return applied.body, context.joined(applied.context.primed).entering(node, env)
        if applied is None or applied.is_recursive or native_of(applied) is not None:
            return None
        return applied.body, context.entering(node, self.arguments(applied.params, node.args, context))

    def _applied(self, node: ir.Call, context: Context) -> ir.Definition | InlineOperator | None:
        """The operator that is called; None where it is none that is written out."""
        target: object = node.target
        binding = context.env.get(target)
        if isinstance(binding, Named):
            target, binding = binding.target, None
        if isinstance(binding, InlineOperator):
            return binding
        if binding is not None or not isinstance(target, (ir.Definition, ir.Constant)):
            return None
        resolved = self.program.resolve(target)
        return resolved if isinstance(resolved, ir.Definition) else None

    def is_evaluated_at_startup(self, node: ir.Call, context: Context) -> bool:
        """Test whether a call is of a constant that TLC evaluates before the search: an action sees only its value."""
        definition, module = self._applied(node, context), self.program.problem.module
        if not isinstance(definition, ir.Definition) or definition.name not in module.startup_values:
            return False
        return module.definitions.get(definition.name) is definition and self.analysis.is_closed(node)

    def _is_inlined(self, definition: ir.Definition, args: Sequence[ir.Node], context: Context) -> bool:
        facts = self.analysis.body(definition)
        is_by_name = facts.primed or any(param.arity or facts.primes(param) for param in definition.params)
        if is_by_name or facts.size <= INLINE_SIZE:
            return True
        # A function gets its arguments evaluated in advance, and TLC creates their strings at their first use.
        return any(Traits.CREATION in self.program.strings.traits(part) for part, _ in self._parts(args, context))

    def is_by_rule(self, node: ir.Expr, context: Context) -> bool:
        """Whether a set is one that TLC filters when elements are asked for, and not before (SetPredValue.java)."""
        constant = self.constant_value(node)
        if constant is not None:
            return self.program.is_set_by_rule(constant)
        match node:
            case ir.LocalRef():
                binding = context.env.get(node.local)
                return isinstance(binding, Deferred) and self.is_by_rule(binding.expr, binding.context)
            case ir.Call():
                binding = context.env.get(node.target)
                if isinstance(binding, Deferred):
                    return self.is_by_rule(binding.expr, binding.context)
                entered = self.entered(node, context)
                return entered is not None and self.is_by_rule(*entered)
            case ir.Builtin():
                return has_trait(node, Trait.LAZY)
            case ir.SetFilter():
                return self.is_by_rule(node.bound.set, context)
            case _:
                return isinstance(node, (ir.RecordSet, ir.Times))

    def is_certain_set(self, node: ir.Expr, context: Context) -> bool:
        """Whether evaluating a set costs little and cannot fail: a constant, or a rule over names and constants."""
        constant = self.constant_value(node)
        if constant is not None:
            return self.program.is_set(constant)
        match node:
            case ir.Builtin() if has_trait(node, Trait.LAZY):
                parts = node.args
            case ir.RecordSet():
                parts = tuple(item for _, item in node.fields)
            case ir.Times():
                parts = node.factors
            case ir.SetFilter():
                return self.is_by_rule(node.bound.set, context) and self.is_certain_set(node.bound.set, context)
            case _:
                return False
        return all(not isinstance(part, (ir.Lambda, ir.OperatorRef)) and self.is_safe(part, context) for part in parts)


def stable_key(name: object) -> tuple[str, str]:
    """Sets of names are run through in this order, so that equal problems give equal texts."""
    return getattr(name, "name", ""), str(getattr(name, "span", ""))

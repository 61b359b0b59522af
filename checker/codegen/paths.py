"""The state of a walk through an action, and the statements that each target language must be able to write for it.

`walk.Walk` adds the traversal of formulas. Its helpers (`continuations`, `reentry`, `applications`) need only this.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager
from typing import Any, NamedTuple

from ...model.semantics import ir
from ...model.structs import Struct, field
from .bindings import Binding, Context
from .coverage import Coverage
from .tree import Expr, Name, NextValue, Role

Outcome = frozenset[int]
"""The indices of the variables that have a next value."""


class Continuation(NamedTuple):
    """Writes the code that runs once a formula holds. `weight` is its size in IR nodes."""

    emit: Callable[[], None]
    weight: int


class Instances(NamedTuple):
    """The instances of an `\\A`: their number, and a function that binds the variables of the instance at an index."""

    size: Expr
    bind: Callable[[Name], dict[object, Binding]]


class Entry(Struct, frozen=False):
    """The generated function for the body of a recursive formula (see `reentry`).

    `assigned` holds the next values that are known on entry, by variable. `then` is the parameter that holds the
    continuations, one for each of the `outcomes`.
    """

    name: Name
    parameters: list[Name]
    assigned: dict[int, Expr]
    then: Name
    outcomes: set[Outcome] = field(default_factory=set)

    @property
    def next_values(self) -> list[NextValue]:
        """The next values that are passed as parameters. The other assigned variables are unchanged."""
        return [value for value in self.assigned.values() if isinstance(value, NextValue)]

    def added(self, outcome: Outcome) -> list[int]:
        """Return the variables that the body assigned."""
        return sorted(outcome - self.assigned.keys())

    def ordered(self) -> list[Outcome]:
        return sorted(self.outcomes, key=sorted)


class PathWriter(ABC):
    """Writes the paths through an action into an emitter, and tracks which variables each path has assigned.

    `is_test`: the code only decides if there is a next state, and its functions return the answer.
    `is_step`: the formula is Next, so coverage records its conjuncts.
    """

    def __init__(self, emitter: Any, *, is_test: bool, is_step: bool) -> None:
        self.emitter = emitter
        self.is_test = is_test
        self.is_step = is_step
        self.entries: dict[object, Entry] = {}
        """The recursive bodies that enclose this point."""
        self.functions: dict[Expr, tuple[ir.FunctionConstructor, Context]] = {}
        """The recursive functions among `entries`, with their contexts, by the expression of their value."""
        self.operators: frozenset[object] = frozenset()
        """The recursive operators among `entries`."""
        self.suffix: int | None = None
        """Numbers the next values in the first part of `A \\cdot B`, to tell them from those of the whole step."""
        self.action: ir.Definition | None = None
        self.action_call: tuple[ir.Call, Context] | None = None
        """The call through which the walk entered the action, and its context."""
        self.disjunct: ir.Expr | None = None
        """The innermost enclosing disjunct in the definition of the action."""
        self.is_once = emitter.is_init and not is_test
        """True while the code being written runs only once per search."""
        self.splitting = True
        """True while the walk is in the top-level disjunction, which TLC splits into named actions."""

    @property
    def assigned(self) -> dict[int, Expr]:
        """The next values that the current path has assigned, by variable."""
        assigned = self.emitter.next_state
        assert isinstance(assigned, dict)
        return assigned

    @contextmanager
    def path(self) -> Iterator[None]:
        """Open a path. Its assignments and evaluated values are forgotten when it ends."""
        emitter = self.emitter
        saved = (dict(self.assigned), self.action, self.action_call, self.disjunct, self.splitting)
        emitter.writer.scopes.append({})
        yield
        emitter.writer.scopes.pop()
        emitter.next_state, self.action, self.action_call, self.disjunct, self.splitting = saved

    def function_name(self, hint: str) -> Name:
        """Return a new name for a function of the walk."""
        return self.emitter.name(hint, self.emitter.FUNCTION_TYPE, Role.FUNCTION)

    def fresh_next_value(self, index: int) -> NextValue:
        """Return a new name for the next value of a variable."""
        return NextValue(index, self.emitter.serial(), self.next_type(index))

    def next_type(self, index: int) -> str:
        """Return the type of the next value of a variable in the target language."""
        return self.emitter.VALUE_TYPE

    def continuations_type(self) -> str:
        """Return the type of `Entry.then` in the target language."""
        return ""

    def argument(self, index: int) -> Expr:
        """Return the argument that passes the next value of a variable to a function of the walk."""
        return self.assigned[index]

    # --- the traversal, which `Walk` implements -----------------------------------------------------------------------

    @abstractmethod
    def walk(self, node: ir.Expr, context: Context, then: Continuation) -> None:
        """Write code that runs `then` once for each way in which a formula holds."""

    @abstractmethod
    def check(self, node: ir.Expr, context: Context, then: Continuation) -> None:
        """Write a guard for a formula that assigns no variable, followed by `then`."""

    @abstractmethod
    def assigns(self, node: ir.Expr, context: Context) -> bool:
        """Test whether a formula refers to a variable that has no value yet in the state being built."""

    def branches(self, node: ir.Expr, context: Context) -> bool:
        """Test whether a formula is more than a guard: it assigns a variable, or it can hold in several ways."""
        return self.assigns(node, context) or self.emitter.has_several_ways(node, context)

    # --- the target language ------------------------------------------------------------------------------------------

    @property
    @abstractmethod
    def coverage(self) -> Coverage | None: ...

    @abstractmethod
    def statement(self, effect: Expr) -> None:
        """Write a call as a statement."""

    @abstractmethod
    def call(self, invocation: Expr) -> None:
        """Write a call of a function of the walk. With `is_test`, return at once if it finds a state."""

    @abstractmethod
    def succeed(self) -> None:
        """With `is_test`, write the return that reports a state."""

    @abstractmethod
    def leave(self) -> None:
        """Write the return that reports no state."""

    @abstractmethod
    def fail(self) -> Any:
        """Return the code that abandons the current path, in the form that `emitter.guard` takes."""

    @abstractmethod
    def failing(self, node: ir.Expr, context: Context) -> None:
        """Write the code that abandons the current path because `node` is FALSE."""

    @abstractmethod
    def branch(self, emit: Callable[[], None]) -> None:
        """Write a path that more code follows. Abandoning the path must not skip that code."""

    @abstractmethod
    def last(self, emit: Callable[[], None]) -> None:
        """Write a path that no code follows."""

    @abstractmethod
    def function(self, name: Name, values: Sequence[NextValue] = ()) -> AbstractContextManager[None]:
        """Open a nested function with these parameters. Its body is a new path."""

    @abstractmethod
    def is_deep(self, more: int) -> bool:
        """Test whether `more` further loops would nest so deeply that they need their own function."""

    @abstractmethod
    def when(self, condition: Expr) -> AbstractContextManager[None]: ...

    @abstractmethod
    def otherwise(self) -> AbstractContextManager[None]: ...

    @abstractmethod
    def declare(self, name: NextValue, value: Expr) -> None:
        """Write the declaration of a next value."""

    @abstractmethod
    def differ(self, left: Any, right: Any) -> Expr:
        """Return the condition that two operands differ."""

    @abstractmethod
    def elements(
        self, index: int, node: ir.Expr, context: Context, *, of_powerset: bool
    ) -> AbstractContextManager[Any]:
        """Open a loop over the elements, or the subsets, of a set. Yield the operand of the current one."""

    @abstractmethod
    def begin_iteration(self) -> None:
        """Write the code that starts each iteration of a loop over elements or witnesses."""

    @abstractmethod
    def instances(self, node: ir.Quantifier, context: Context) -> Instances:
        """Write a list with one row for each instance of an `\\A`, which holds the values of its bound variables."""

    @abstractmethod
    def instance_function(self, name: Name, index: Name) -> AbstractContextManager[Expr]:
        """Open a function of the index of an instance. Yield its recursive call for the next index."""

    @abstractmethod
    def call_instance(self, name: Name, index: Expr) -> None:
        """Write the first call of an `instance_function`."""

    @abstractmethod
    def require_member(self, argument: Expr, domain: Any) -> None:
        """Write a check that fails if an argument is outside the domain of a function."""

    @abstractmethod
    def reentrant(self, entry: Entry) -> AbstractContextManager[None]:
        """Open the function of a recursive body."""

    @abstractmethod
    def reenter(self, entry: Entry, arguments: Sequence[Expr], continuations: Sequence[Name]) -> None:
        """Write a call of the function of a recursive body."""

    @abstractmethod
    def continuation(self, name: Name, values: Sequence[NextValue]) -> AbstractContextManager[None]:
        """Open a function with these parameters that is passed to `reenter` as a continuation."""

    @abstractmethod
    def resume(self, then: Name, index: int, values: Sequence[Expr]) -> None:
        """Write a call of the continuation at `index` in the parameter `then`."""

    @abstractmethod
    def count_composed(self) -> None:
        """Write code that counts the intermediate state of a composition as generated."""

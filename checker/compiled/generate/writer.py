"""Builds the statements of a C++ function, and tracks which lazy values each open block has evaluated."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, contextmanager

from ...codegen.tree import (
    Block,
    Do,
    Expr,
    Func,
    If,
    Let,
    Loop,
    Name,
    Return,
    Role,
    Set,
    Statement,
    has_role,
    join,
    prim,
)
from .printer import Closure, Construct, LetArray, Path, When

CLOSURE = "closure"
"""The entry in `Writer.scopes` that marks the body of a lambda that captures by copy.

Such a lambda may outlive the function that creates it.
"""


class Writer:
    """Appends statements to the innermost open block."""

    def __init__(self) -> None:
        self.statements: list[Statement] = []
        self.loops = 0
        """The number of open loops and `do { } while (0)` blocks within the innermost function."""
        self.scopes: list[dict[object, Expr]] = [{}]
        """For each open block, the lazy values that it has evaluated, and the expressions that hold them."""

    def add(self, statement: Statement) -> None:
        self.statements.append(statement)

    def let(self, name: Name, value: Expr | None = None) -> Name:
        """Declare a name with its type, and return it."""
        self.add(Let(name, value))
        return name

    def let_array(self, name: Name, items: Iterable[Expr]) -> Name:
        """Declare an array, whose type is like `V[]` or `const V[]`, and return its name."""
        self.add(LetArray(name, join(", ", items)))
        return name

    def construct(self, name: Name, *arguments: Expr | int) -> Name:
        """Declare an object with the arguments of its constructor, and return its name."""
        self.add(Construct(name, join(", ", arguments)))
        return name

    def set(self, target: Expr, value: Expr) -> None:
        self.add(Set(target, value))

    def do(self, effect: Expr) -> None:
        self.add(Do(effect))

    def mark_used(self, *names: Name) -> None:
        """Suppress the compiler's warnings about unused parameters."""
        for name in names:
            self.do(prim("(void){}", name))

    def return_(self, value: Expr | None = None) -> None:
        self.add(Return(value))

    def when(self, condition: Expr, statement: Statement) -> None:
        """Write `if (condition) statement` on one line."""
        self.add(When(condition, statement))

    def if_(self, condition: Expr) -> AbstractContextManager[None]:
        return self._open(If(condition), self.loops)

    def else_(self) -> AbstractContextManager[None]:
        return self._open(Block(prim("else")), self.loops)

    def loop(self, header: Expr, *names: Name) -> AbstractContextManager[None]:
        """Open `for (header)`. The header declares `names`."""
        return self._open(Loop(header, names), self.loops + 1)

    def count(self, index: Name, limit: Expr | int) -> AbstractContextManager[None]:
        """Open a loop in which `index` runs from 0 to just below `limit`."""
        return self.loop(prim(index.type + " {0} = 0; {0} < {1}; {0}++", index, limit), index)

    def path(self) -> AbstractContextManager[None]:
        """Open a `do { } while (0)` block, which `continue` leaves."""
        return self._open(Path(), self.loops + 1)

    def func(
        self, name: Name, result: str, parameters: Sequence[Name] = (), *, maybe_unused: Collection[Name] = ()
    ) -> AbstractContextManager[None]:
        """Open a top-level function. `result` is its return type, with any attributes."""
        header = prim(f"{result} {{}}({{}})", name, parameter_list(parameters, maybe_unused))
        return self._open(Func(name, header, parameters), 0)

    def closure(
        self,
        name: Name,
        result: str,
        parameters: Sequence[Name] = (),
        *,
        maker: str = "",
        arguments: Sequence[Expr] = (),
        by_reference: bool = False,
        maybe_unused: Collection[Name] = (),
    ) -> AbstractContextManager[None]:
        """Open a lambda that becomes the value of `name`, or the last argument of `maker(arguments..., lambda)`.

        It captures by copy unless `by_reference` is set.
        """
        capture = "&" if by_reference else "="
        value = prim(f"[{capture}]({{}}) -> {result}", parameter_list(parameters, maybe_unused))
        if maker:
            value = prim(maker + "({}", join(", ", [*arguments, value]), op=maker)
        closure = Closure(name, prim(name.type + " {} = {}", name, value), parameters, is_argument=bool(maker))
        return self._open(closure, 0, None if by_reference else name)

    @contextmanager
    def _open(self, block: Block, loops: int, closure: Name | None = None) -> Iterator[None]:
        self.add(block)
        outside = self.statements, self.loops
        self.statements, self.loops = block.statements, loops
        self.scopes.append({} if closure is None else {CLOSURE: closure})
        yield
        self.scopes.pop()
        self.statements, self.loops = outside

    @contextmanager
    def capture(self) -> Iterator[list[Statement]]:
        """Collect the statements written inside the `with` block, so that the caller can append or discard them."""
        outside, self.statements = self.statements, []
        yield self.statements
        self.statements = outside

    def replay(self, statements: Iterable[Statement]) -> None:
        """Append statements that `capture` has collected."""
        self.statements.extend(statements)

    def find(self, key: object) -> Expr | None:
        """Return the C++ expression that holds a lazy value, if an open block has evaluated or declared it.

        Inside a closure, a cache variable from outside the closure is not returned. The closure has only a copy of that
        variable and cannot fill it.
        """
        is_captured = False
        for scope in reversed(self.scopes):
            found = scope.get(key)
            if found is not None and not (is_captured and has_role(found, Role.SLOT)):
                return found
            is_captured = is_captured or CLOSURE in scope
        return None

    def remember(self, key: object, value: Expr) -> None:
        self.scopes[-1][key] = value

    def finished(self) -> Func:
        """Return the one top-level function that has been written."""
        (function,) = self.statements
        assert isinstance(function, Func)
        return function


def unnamed(type_: str) -> Name:
    """Return a parameter that has only a type."""
    return Name("", type_)


def parameter_list(parameters: Sequence[Name], maybe_unused: Collection[Name] = ()) -> Expr:
    """Return the declarations of parameters, separated by commas."""

    def declaration(name: Name) -> Expr:
        if name == unnamed(name.type):
            return prim(name.type)
        return prim(("[[maybe_unused]] " if name in maybe_unused else "") + name.type + " {}", name)

    return join(", ", map(declaration, parameters))

"""Builds a tree of statements, and tracks which lazy values each open block has evaluated."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager

from .tree import Block, Do, Expr, If, Let, Name, Return, Role, Set, Statement, has_role, prim

CLOSURE = "closure"
"""The key that marks the scope of a function that cannot assign to the variables around it."""
ELSE = prim("else")


class _OpenBlock:
    """Returns a writer to the enclosing block on exit. Blocks are frequent, and `contextmanager` is slower."""

    __slots__ = ("loops", "statements", "writer")

    def __init__(self, writer: BaseWriter) -> None:
        self.writer, self.statements, self.loops = writer, writer.statements, writer.loops

    def __enter__(self) -> None:
        return None

    def __exit__(self, error: type[BaseException] | None, *_details: object) -> None:
        if error is None:  # after an error the writer is discarded, and its scopes may be those of another step
            self.writer.scopes.pop()
            self.writer.statements, self.writer.loops = self.statements, self.loops


class BaseWriter:
    """Appends statements to the innermost open block. Each generator adds the statements of its language."""

    def __init__(self) -> None:
        self.statements: list[Statement] = []
        self.loops = 0
        """The number of open loops in the innermost function, including the one-pass loops of paths."""
        self.scopes: list[dict[object, Expr]] = [{}]
        """For each open block, the lazy values that it has evaluated, and the expressions that hold them."""

    def add(self, statement: Statement) -> None:
        self.statements.append(statement)

    def let(self, name: Name, value: Expr | None = None) -> Name:
        """Declare a name, and return it."""
        self.add(Let(name, value))
        return name

    def set(self, target: Expr, value: Expr) -> None:
        self.add(Set(target, value))

    def do(self, effect: Expr) -> None:
        self.add(Do(effect))

    def return_(self, value: Expr | None = None) -> None:
        self.add(Return(value))

    def if_(self, condition: Expr) -> AbstractContextManager[None]:
        return self._open(If(condition), self.loops)

    def else_(self) -> AbstractContextManager[None]:
        return self._open(Block(ELSE), self.loops)

    def _open(self, block: Block, loops: int, closure: Name | None = None) -> AbstractContextManager[None]:
        """Append a block and write into it. Values that are evaluated in it are forgotten when it ends."""
        self.add(block)
        opened = _OpenBlock(self)
        self.statements, self.loops = block.statements, loops
        self.scopes.append({} if closure is None else {CLOSURE: closure})
        return opened

    @contextmanager
    def capture(self) -> Iterator[list[Statement]]:
        """Collect the statements that are written meanwhile, so that the caller can replay or discard them."""
        outside, self.statements = self.statements, []
        yield self.statements
        self.statements = outside

    def replay(self, statements: Iterable[Statement]) -> None:
        """Append captured statements."""
        self.statements.extend(statements)

    def find(self, key: object) -> Expr | None:
        """Return the expression that holds a lazy value, if the path to this point has evaluated or prepared it.

        A slot outside the innermost closure is not returned, because the closure cannot fill it.
        """
        is_outside = False
        for scope in reversed(self.scopes):
            found = scope.get(key)
            if found is not None and not (is_outside and has_role(found, Role.SLOT)):
                return found
            is_outside = is_outside or CLOSURE in scope
        return None

    def remember(self, key: object, value: Expr) -> None:
        self.scopes[-1][key] = value

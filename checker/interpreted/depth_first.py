"""The interpreter's depth-first search, in the order of TLC with one worker and the queue StateDeque.

All successors of a state are generated and checked. The new ones go on a stack, so the last one is expanded next. The
level of a state is the length of the behaviour by which it was first found.
"""

from __future__ import annotations

from collections.abc import Callable

from ...model.structs import field
from .program import State
from .search import Search


class DepthFirstSearch(Search, frozen=False):
    """One depth-first search. `position` counts the states that have been expanded."""

    _stack: list[tuple[int, int]] = field(default_factory=list)
    """The number and the level of each state that waits."""
    counts: dict[int, tuple[int, int]] = field(default_factory=dict)
    """If the graph is recorded: the numbers of distinct and of waiting states after each state's expansion."""

    def _store(self, state: State, parent: int, label: int) -> None:
        self._stack.append((len(self.states), self.level + 1))
        self.stats.depth = max(self.stats.depth, self.level + 1)
        super()._store(state, parent, label)

    def _expand_all(self, successors: Callable[..., None]) -> bool:
        while self._stack and not self.program.progress.must_exit():
            if self._is_stopped() or not self.goes_on(len(self.states)):
                return False
            index, self.level = self._stack.pop()
            self._expand(index, successors)
            if self.graph is not None:
                self.counts[index] = len(self.states), self.waiting
            self.position += 1
            if self.position & 63 == 0:
                self._tick()
        return True

    @property
    def waiting(self) -> int:
        return len(self._stack) - self.is_held

    @property
    def is_filling(self) -> bool:
        return False

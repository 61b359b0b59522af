"""Notices that a copy of a paper core adds messages, which decides the specification that judges it.

A Raft copy names the classes of its messages, so they are known before it runs. That matters, since such a copy may
depart from Raft.tla before it sends one. Nothing marks a class as a message of PBFT. So each copy is also watched: its
first added message raises `FirstAddedMessage`, and the task begins again under the rules for any implementation.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from ...impl.common.paper_cores import ADDED_KINDS
from ...impl.pbft import general_tracing as general_pbft
from ...impl.raft import general_tracing as general_raft
from ...model.warning_kinds import Notice, WarningKind
from .errors import FirstAddedMessage

_INPUTS = "tick", "step", "propose", "executed_batch"
"""The methods of the paper cores that return effects."""


class AddedMessages:
    """The messages that one copy adds. `core` is a subclass of the copy that reports them here."""

    def __init__(self, protocol: str, core: type) -> None:
        self._is_raft = protocol == "raft"
        tracing = general_raft if self._is_raft else general_pbft
        self._is_added = tracing.is_added_kind
        self._module = tracing.SPEC
        self.kinds: set[type] = general_raft.named_added_kinds(core) if self._is_raft else set()
        self._sent: set[type] = set()
        methods = {name: self._watched(getattr(core, name)) for name in _INPUTS if hasattr(core, name)}
        names = {"__module__": core.__module__, "__qualname__": core.__qualname__}
        self.core = type(core.__name__, (core,), {**methods, **names, ADDED_KINDS: self.kinds})

    def _watched(self, method: Callable[..., Any]) -> Callable[..., Any]:
        def call(*arguments: object) -> Any:
            effects = method(*arguments)
            for sent in effects.send:
                self._note(type(sent) if self._is_raft else general_pbft.kind_of_message(sent.message))
            return effects

        return call

    def _note(self, kind: type) -> None:
        if kind in self._sent:
            return
        self._sent.add(kind)
        if self._is_added(kind):
            is_first = not self.kinds
            self.kinds.add(kind)
            if is_first:
                raise FirstAddedMessage

    @property
    def summary(self) -> str:
        names = ", ".join(sorted(kind.__name__ for kind in self.kinds))
        return f"adds messages, so {self._module} judges it: {names}"

    def unsent(self) -> Iterator[Notice]:
        """Yield a doubt for each kind of message that the code names, but that no run has seen."""
        unsent = (kind for kind in self.kinds if not any(issubclass(sent, kind) for sent in self._sent))
        for name in sorted(kind.__name__ for kind in unsent):
            cure = "let `tick`, `step` or `propose` send it, if need be in a subclass for the test"
            yield Notice(WarningKind.UNTESTED, f"no server has sent the message {name}", name, cure=cure)

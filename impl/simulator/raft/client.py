"""A client that proposes each command at most once, follows redirections, and knows what it was promised."""

from __future__ import annotations

import random
from collections import deque
from collections.abc import Collection, Iterable, Mapping

from ...raft import CommittedEntry, Effects
from ...raft.inputs import Proposal
from ..clock import Clock
from ..faults import AnyNode
from ..scenarios import Range

# The delay before a client follows a redirection, and the most redirections that it follows in one attempt.
_REDIRECTION_MS = 5
_MAX_REDIRECTIONS = 2


class Client:
    """Proposes commands one after the other, beginning with a random server each time.

    A command that a server refuses may be proposed again. One that was taken is not, even when its fate is unknown:
    without client sessions a second proposal could be applied twice. So the client avoids the `down_servers`, which
    could swallow all of its last commands.
    """

    def __init__(
        self,
        clock: Clock,
        nodes: Mapping[str, AnyNode],
        random: random.Random,
        interval_ms: Range,
        down_servers: Collection[str] = (),
    ) -> None:
        self.acknowledged: list[bytes] = []
        self._clock = clock
        self._nodes = nodes
        self._contacts = [node_id for node_id in nodes if node_id not in down_servers]
        self._random = random
        self._interval_ms = interval_ms
        self._commands: deque[bytes] = deque()
        # For each server, the proposals that it has accepted but not yet answered. Each maps its log index to its term.
        self._pending: dict[str, dict[int, int]] = {node_id: {} for node_id in nodes}
        # For each server, the commands that it has passed on to its leader. A copy of the paper core may do that.
        self._forwarded: dict[str, set[bytes]] = {node_id: set() for node_id in nodes}
        self._propose_later()

    def set_commands(self, commands: Iterable[bytes]) -> None:
        """Propose `commands` from now on, and no others."""
        self._commands = deque(commands)

    def avoid(self, servers: Collection[str]) -> None:
        """Begin no further attempt with these servers."""
        self._contacts = [node_id for node_id in self._contacts if node_id not in servers]

    def server_crashed(self, node_id: str) -> None:
        """Forget a server's pending proposals. The connection is lost, so their answers will never come."""
        self._pending[node_id].clear()
        self._forwarded[node_id].clear()

    def server_applied(self, node_id: str, committed: CommittedEntry) -> bool:
        """Return True if an entry that a server has applied acknowledges one of this client's commands.

        The term must match too, because another leader may have put a different entry at that index.
        """
        term = self._pending[node_id].pop(committed.index, None)
        command = committed.entry.value
        if not isinstance(command, bytes) or not (term == committed.entry.term or command in self._forwarded[node_id]):
            return False
        self._forwarded[node_id].discard(command)
        self.acknowledged.append(command)
        return True

    def _propose_later(self) -> None:
        def attempt() -> None:
            if self._commands:
                node_id = self._random.choice(self._contacts)
                self._propose(self._commands.popleft(), node_id, _MAX_REDIRECTIONS)
            self._propose_later()

        self._clock.after(self._random.randint(*self._interval_ms), attempt)

    def _propose(self, command: bytes, node_id: str, redirections: int) -> None:
        node = self._nodes[node_id]

        def answered(effects: Effects) -> None:
            if effects.position is not None:
                self._pending[node_id][effects.position.index] = effects.position.term
                return
            if effects.refused is None and effects.send:
                self._forwarded[node_id].add(command)
                return
            assert effects.refused is not None, "a proposal gets neither a position nor a refusal"
            leader = node.core.leader if node.core is not None else None
            if leader is not None and redirections > 0:
                self._clock.after(_REDIRECTION_MS, lambda: self._propose(command, leader, redirections - 1))
            else:
                self._commands.appendleft(command)

        node.take(Proposal(command), answered)

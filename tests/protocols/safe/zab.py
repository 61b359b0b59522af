"""Safe changes of the Zab core."""

from comitia.impl.zab import ZabCore

from .change import SafeChange
from .paxos import COMMIT


class HalfCommits(ZabCore):
    """Commit with half of an even number of servers, as Flexible Paxos allows (Howard et al. 2016).

    It is safe because the majority that elects the next leader meets each half.
    """

    def _is_commit_quorum(self, voters, servers):
        return 2 * len(servers) >= len(voters)


class FlushDelay(ZabCore):
    """Acknowledge a group of proposals two ticks after the first, and count them, like ZooKeeper with `flushDelay`.

    It is safe because the network may delay or lose any acknowledgement.
    """

    _ticks_to_flush = 0
    _messages = 0

    def _receive(self, message):
        self._messages += 1
        super()._receive(message)

    def status(self):
        return {**super().status(), "messages": self._messages}

    def _on_propose(self, proposal):
        owed = self._owes_ack
        super()._on_propose(proposal)
        if self._owes_ack and not owed:
            self._owes_ack = False
            self._ticks_to_flush = self._ticks_to_flush or 2

    def _tick(self, slow_peers):
        if self._ticks_to_flush:
            self._ticks_to_flush -= 1
            self._owes_ack = self._owes_ack or not self._ticks_to_flush
        super()._tick(slow_peers)

    def _start_looking(self):
        self._ticks_to_flush = 0
        super()._start_looking()


CHANGES = (
    SafeChange(HalfCommits, (("Zab.tla", COMMIT, COMMIT + r" \/ 2 * Cardinality(Q) = Cardinality(voters)"),)),
    SafeChange(FlushDelay),
)

"""Safe changes of the Multi-Paxos core."""

from comitia.impl.multipaxos import MultiPaxosCore, Role

from .change import SafeChange
from .paxos import AND_ALL_BUT_ONE, COMMIT, ELECTION, OR_ANY_TWO


class TwoCopies(MultiPaxosCore):
    """Commit with two copies, and elect with all servers but one, as Flexible Paxos allows (Howard et al. 2016).

    It is safe because each election hears from at least one of the two copies.
    """

    def _is_election_quorum(self, voters, servers):
        return super()._is_election_quorum(voters, servers) and len(voters - servers) <= 1

    def _is_commit_quorum(self, voters, servers):
        return super()._is_commit_quorum(voters, servers) or len(servers) >= 2


class Lingers(MultiPaxosCore):
    """Collect commands until there are eight, or the first has waited three ticks, like the batches of PhxPaxos.

    It is safe because a waiting command has had no effect, just as if it were still on its way from the client.
    """

    _batch = ()
    _batch_due = 0

    def handle(self, inputs):
        if len(self._batch) >= 8:
            self._flush()
        return super().handle(inputs)

    @property
    def has_more(self):
        return super().has_more or len(self._batch) >= 8

    def _propose(self, command, context):
        if self.role is not Role.LEADER:
            super()._propose(command, context)
            return
        if not self._batch:
            self._batch_due = self._ticks + 3
        self._batch += ((command, context),)

    def _tick(self, slow_peers):
        super()._tick(slow_peers)
        if self._ticks >= self._batch_due:
            self._flush()

    def _step_down(self):
        self._refused += [context for _, context in self._batch]
        self._batch = ()
        super()._step_down()

    def _flush(self):
        for command, context in self._batch:
            super()._propose(command, context)
        self._batch = ()


class FollowerCountsVotes(MultiPaxosCore):
    """Learn without a commit notice if the leader and this follower are a quorum, as JPaxos does with three servers.

    It is safe because a leader's own vote is durable before it sends the proposal.
    """

    def _on_accept(self, request):
        super()._on_accept(request)
        if request.ballot == self._followed and self.can_commit([self.node_id, request.source]):
            self._learn(request.ballot, self._held)


CHANGES = (
    SafeChange(
        TwoCopies,
        (("MultiPaxos.tla", ELECTION, ELECTION + AND_ALL_BUT_ONE), ("MultiPaxos.tla", COMMIT, COMMIT + OR_ANY_TWO)),
        needs_more_servers=True,
    ),
    SafeChange(Lingers),
    SafeChange(FollowerCountsVotes),
)

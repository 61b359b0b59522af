"""Safe changes of the EPaxos core."""

from comitia.impl.epaxos import EPaxosCore

from .change import SafeChange


class BatchClock(EPaxosCore):
    """Propose the commands that have arrived only at the next tick, like the batching clock of the original EPaxos.

    It is safe because a waiting command has had no effect, just as if it were still on its way from the client.
    """

    _batch = ()

    def _on_proposal(self, command, context):
        self._batch += ((command, context),)

    def _tick(self):
        for command, context in self._batch:
            super()._on_proposal(command, context)
        self._batch = ()
        super()._tick()


CHANGES = (SafeChange(BatchClock),)

"""Safe changes of the EPaxos core."""

from comitia.impl.epaxos import EPaxosCore, PreAccept

from .change import SafeChange


class Thrifty(EPaxosCore):
    """Send a new command only to a fast quorum, and to the others after a timeout, like the thrifty mode of EPaxos.

    It is safe because the network may lose any message.
    """

    def _submit(self, command, context):
        first = len(self._outbox)
        super()._submit(command, context)
        successors = self.members[self.place + 1 :] + self.members[: self.place]
        spared = successors[self.fast_quorum - 1 :]
        self._outbox[first:] = [
            message
            for message in self._outbox[first:]
            if not (isinstance(message, PreAccept) and message.dest in spared)
        ]


CHANGES = (SafeChange(Thrifty),)

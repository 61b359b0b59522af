"""The admission of a server that starts with an empty disk ("Joining" in specs/raft/RaftExtended.tla).

Its name may have been used before, and it cannot know what was promised under that name. So it takes no part until:

1. it has sent its nonce to a leader;
2. the leader has appended the membership again, and has committed that entry without it;
3. the leader has returned the nonce with the position of that entry, which the server stores as `admitted_at`.

From then on it supports only candidates whose log reaches that position, itself included. Their membership is from
after its start, and they have every entry that its predecessor helped to commit.

A server without a nonce skips these steps and trusts the first leader that it hears.
"""

from __future__ import annotations

from .effects import Position
from .messages import AppendRequest, Entry, JoinRequest, JoinResponse, Message, SnapshotRequest
from .replication import Replication
from .roles import Role


class Joining(Replication):
    """Admission, on both the new server's and the leader's side."""

    @property
    def is_empty(self) -> bool:
        """True if this server has no membership, no entry and no admission."""
        return self.admitted_at is None and not self.log.last_index and not self.membership.voters

    @property
    def awaits_admission(self) -> bool:
        """True if this server takes no part yet, because no leader has returned its nonce."""
        return self.nonce is not None and self.is_empty

    @property
    def is_joining(self) -> bool:
        """True until the log of a server that started empty reaches its admission. Its membership may be outdated."""
        return self.is_empty or not self._is_admitted_by(self.log.last_index, self.log.last_term)

    def skip_admission(self) -> None:
        """Go on as if this server had no nonce, for a leader whose release cannot admit it."""
        if self.awaits_admission:
            self.nonce = None
            self._act("SkipAdmission")

    def _await_admission(self, message: Message) -> None:
        """Handle a message before the admission."""
        assert self.nonce is not None
        if isinstance(message, AppendRequest | SnapshotRequest):
            self._outbox.append(JoinRequest(self.node_id, message.source, message.term, self.nonce))
            self._act("AskToJoin", j=message.source)
        elif isinstance(message, JoinResponse) and message.nonce == self.nonce:
            if message.term > self.current_term:
                self._adopt_term(message.term)
            self.admitted_at = Position(message.index, message.term)
            self._act("HandleJoinResponse")

    def _infer_admission(self, request: AppendRequest) -> None:
        """Keep a server without a nonce from acting on the memberships from before it was added.

        The leader that added it names that entry in every request. Under a later leader the commit index stands in,
        with the term 0 for "unknown". Any other entry could be lost, and then no candidate would ever reach it.
        """
        known = Position(0, 0) if self.is_empty else self.admitted_at
        if known is None:
            return
        if request.joined_at and (request.term, request.joined_at) > (known.term, known.index):
            known = Position(request.joined_at, request.term)
        elif not known.term and request.commit_index > max(known.index, self.log.last_index):
            known = Position(request.commit_index, 0)
        self.admitted_at = known

    def _on_join_request(self, request: JoinRequest) -> None:
        """Take the next step of an admission. The new server repeats its request at each heartbeat."""
        peer = request.source
        if self.role is not Role.LEADER or request.term != self.current_term or peer not in self.membership.members:
            return
        if self._flows[peer].nonce == request.nonce:
            index = self._flows[peer].joined_at
            if index <= self.commit_index:
                self._outbox.append(JoinResponse(self.node_id, peer, self.current_term, request.nonce, index))
                self._act("Admit", j=peer, n=index)
        elif self._may_change_membership() and self.transferring_to is None:
            self.log.append([Entry(self.current_term, self.membership)])
            self._meet({peer})
            self._flows[peer].nonce = request.nonce
            self._act("HandleJoinRequest", j=peer)
            self._count_own_copy()

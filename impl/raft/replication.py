"""Replication and commitment (sections 5.3 and 5.4), snapshots (section 7), changes of membership (thesis, chapter
4)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from .effects import MachineSnapshot, Position
from .flow import Flow
from .membership import Membership
from .messages import (
    AppendRequest,
    AppendResponse,
    Entry,
    HeartbeatRequest,
    HeartbeatResponse,
    SnapshotRequest,
    SnapshotResponse,
    TimeoutNow,
)
from .roles import Cause, Role
from .server import Server, entries_of


class Replication(Server):
    """Log replication, on both the leader's and the follower's side."""

    # Requests of a leader ---------------------------------------------------------------------------------------------

    def _send_heartbeats(self) -> None:
        """Rules for leaders: "repeat during idle periods to prevent election timeouts"; this also sends again what may
        have been lost."""
        self._due.update(self.peers)
        self._hand_over()
        if self.config.lease_ticks or self._reads.is_asked or any(flow.snapshot for flow in self._flows.values()):
            self._begin_round()

    def _begin_round(self) -> None:
        number = self._reads.begin_round(self._ticks)
        for peer in self.peers:
            self._outbox.append(HeartbeatRequest(self.node_id, peer, self.current_term, number))
        self._act("BeginRound")
        self._settle_reads()

    def _send_news(self) -> None:
        """Rules for leaders: "If last log index >= nextIndex for a follower: send AppendEntries RPC with log entries
        starting at nextIndex"; also when the follower has not been told how much is committed,
        unless that waits for entries or a heartbeat."""
        if self._reads.needs_round:
            self._begin_round()
        index_to_tell = 0 if self.config.defer_commit_index else self.commit_index
        for peer in self.peers:
            flow = self._flows[peer]
            if peer in self._due:
                self._send_append(peer, flow)
            while flow.has_room and (
                self.next_index[peer] <= self.log.last_index or flow.commit_index_sent < index_to_tell
            ):
                self._send_append(peer, flow)
        self._due.clear()

    def _send_append(self, peer: str, flow: Flow) -> None:
        first = self.next_index[peer]
        if first < self.log.first_index and self._snapshot is not None:
            self._send_snapshot_part(peer, flow, self._snapshot)
            return
        flow.snapshot = None
        # A follower whose window is full still needs heartbeats, so send it a request without entries.
        entries, size = entries_of(self.log, first, self.config) if flow.takes_entries else ((), 0)
        prev = first - 1
        self._outbox.append(
            AppendRequest(
                self.node_id,
                peer,
                self.current_term,
                prev,
                self.log.term_at(prev),
                entries,
                self.commit_index,
                flow.joined_at,
            )
        )
        flow.commit_index_sent = self.commit_index
        if flow.is_probing:
            flow.sent(prev + len(entries), size)
        elif entries:
            flow.sent(prev + len(entries), size)
            self.next_index[peer] = first + len(entries)
        self._act("SendAppendEntries", j=peer, n=len(entries))

    def _send_snapshot_part(self, peer: str, flow: Flow, latest: MachineSnapshot) -> None:
        """Section 7: "the leader must occasionally send snapshots to followers that lag behind", in parts."""
        if flow.snapshot is None:
            flow.begin_snapshot(self._with_members(latest), self._ticks)
        snapshot = flow.snapshot or latest
        if not flow.part_timer.is_due(self._ticks):
            return
        offset = flow.snapshot_offset
        data = snapshot.data[offset : offset + self.config.max_bytes_per_message]
        flow.awaits_part_answer = True
        flow.part_timer.sent(self._ticks, len(data), _PATIENCE * self.config.heartbeat_ticks)
        flow.catch_up.sent(flow.part_timer)
        flow.commit_index_sent = self.commit_index
        self._outbox.append(
            SnapshotRequest(
                self.node_id,
                peer,
                self.current_term,
                snapshot.index,
                snapshot.term,
                snapshot.membership,
                offset,
                data,
                len(snapshot.data),
                flow.joined_at,
            )
        )
        self._act("SendSnapshot", j=peer, n=snapshot.index)

    def _with_members(self, snapshot: MachineSnapshot) -> MachineSnapshot:
        """Repair a snapshot that an earlier release took without a membership. The first change shows the voters."""
        if snapshot.membership.voters:
            return snapshot
        first_change = self.log.memberships_after(snapshot.index)[1]
        return replace(snapshot, membership=Membership(first_change.outgoing or first_change.voters))

    def _entries_to_retain(self, index: int) -> int:
        """Return how many entries before `index` to keep although a snapshot covers them.

        Besides the configured number, these are the entries that followers need to catch up after a snapshot.
        """
        receiving: list[int] = []
        for peer, flow in self._flows.items():
            held = self.match_index[peer] if flow.snapshot is None else flow.snapshot.index
            if held >= self.log.first_index - 1 and flow.catch_up.holds_log(self.log.last_index - held, self._ticks):
                receiving.append(held)
        return max(self.config.retained_entries, index - min(receiving, default=index))

    # Responses to a leader --------------------------------------------------------------------------------------------

    def _on_append_response(self, response: AppendResponse) -> None:
        peer = response.source
        if response.term < self.current_term or self.role is not Role.LEADER or peer not in self._flows:
            self._act("HandleAppendResponse", m=response)
            return
        flow = self._flows[peer]
        if not flow.admits(response) or (not response.success and flow.overlooks_rejection()):
            return
        if response.success:
            # Rules for leaders: "If successful: update nextIndex and matchIndex for follower".
            self.match_index[peer] = self._matched_index(response)
            self.next_index[peer] = max(self.next_index[peer], response.index + 1)
            flow.acknowledged(response.index)
            if flow.snapshot is None:
                flow.catch_up.acknowledged(response.index, self.log.last_index, self._ticks)
            self._act("HandleAppendResponse", m=response)
            self._advance_commit_index()
            if not self._has_handed_over:
                self._hand_over()
            return
        if self._rejects_next(response):
            # "If AppendEntries fails because of log inconsistency: decrement nextIndex and retry".
            self.next_index[peer] = self._index_to_try(response)
            flow.probe()
            self._due.add(peer)
        self._act("HandleAppendResponse", m=response)

    def _index_to_try(self, response: AppendResponse) -> int:
        """Return the index to try after a rejection. The follower's hint saves a request per conflicting entry."""
        if response.conflict_index == 0:
            return response.index
        index = response.conflict_index
        if response.conflict_term:
            # If the leader has entries of the conflicting term, the follower may have the last of them too.
            after_term = self.log.first_index_of_term(response.conflict_term + 1)
            if after_term > self.log.first_index and self.log.term_at(after_term - 1) == response.conflict_term:
                index = after_term
        return max(self.match_index[response.source] + 1, min(index, response.index))

    def _on_snapshot_response(self, response: SnapshotResponse) -> None:
        flow = self._flows.get(response.source)
        if self.role is Role.LEADER and response.term == self.current_term and flow is not None:
            flow.received_part(response.last_index, response.offset, self._ticks)
        self._act("HandleSnapshotResponse", m=response)

    def _on_heartbeat_response(self, response: HeartbeatResponse) -> None:
        if self.role is Role.LEADER and response.term == self.current_term:
            self._reads.answered(response.source, self._round_answered(response))
        self._act("HandleHeartbeatResponse", m=response)
        self._settle_reads()

    def _settle_reads(self) -> None:
        if self.role is Role.LEADER:
            confirmed = self._reads.settle(self.node_id, self.membership.index_held)
            if confirmed:
                self._act("ConfirmReads", r=confirmed)

    # Commitment ------------------------------------------------------------------------------------------------------

    def _own_index(self) -> int:
        """Return the last index at which the leader's own log counts towards a quorum.

        With `overlap_persist` only durable entries count. Otherwise all do, because they are persisted before any other
        effect.
        """
        return self.log.durable_index if self.config.overlap_persist else self.log.last_index

    def _index_held(self, own_index: int) -> int:
        """Return the highest index that a quorum holds, if this leader holds the entries up to `own_index`."""
        return self.membership.index_held({**self.match_index, self.node_id: own_index})

    def _append_membership(self, membership: Membership) -> Position:
        """Append a membership entry. It takes effect at once, before it is committed."""
        new = membership.members - self.membership.members
        self.log.append([Entry(self.current_term, membership)])
        position = Position(self.log.last_index, self.current_term)
        self._follow_membership()
        self._meet(new)
        self._act("ChangeMembership", c=membership)
        self._count_own_copy()
        return position

    def _count_own_copy(self) -> None:
        """Count the leader's newly appended entries towards commitment, unless they must be durable first."""
        if not self.config.overlap_persist:
            self._advance_commit_index()

    def _meet(self, members: Iterable[str]) -> None:
        """Reset the progress of new members, even of those that were members before, and probe their logs at once."""
        for peer in self.peers:
            if peer in members:
                self.next_index[peer] = self.log.last_index + 1
                self.match_index[peer] = 0
                self._flows[peer] = Flow(self.config, joined_at=self.log.last_index)
                self._due.add(peer)

    def _advance_commit_index(self) -> None:
        """Rules for leaders: "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and
        log[N].term == currentTerm: set commitIndex = N"."""
        index = self._index_held(self._own_index())
        if index <= self.commit_index or not self._may_commit_by_count(index):
            return
        is_news = self.commit_index < self.log.membership_index <= index
        self.commit_index = index
        self._act("AdvanceCommitIndex")
        if is_news:
            # This is the last chance to tell removed members that their removal is committed.
            self._due.update(self.peers)
        if self.membership.is_joint and self.log.membership_index <= index:
            # Thesis, section 4.3: once the joint configuration is committed, the leader appends the new one.
            self._append_membership(self.membership.without_outgoing())

    # Handing over (thesis, section 3.10) -----------------------------------------------------------------------------

    def _hand_over(self) -> None:
        """Ask the successor to start an election once its log is complete. Each heartbeat repeats the request."""
        successor = self.transferring_to
        if successor is not None and self.match_index.get(successor) == self.log.last_index:
            self._send_timeout_now(successor)

    def _send_timeout_now(self, successor: str) -> None:
        self._has_handed_over = True
        self._outbox.append(TimeoutNow(self.node_id, successor, self.current_term))
        self._act("SendTimeoutNow", j=successor)

    def _resign(self) -> None:
        self.leader = None
        self._become(Cause.RESIGNATION)
        self._act("Resign")

    def _resign_if_removed(self) -> None:
        """Thesis, section 4.2.2: a leader that is no member "steps down once the C_new entry is committed"."""
        membership = self.membership
        if membership.may_vote(self.node_id) or self.log.membership_index > self.commit_index:
            return
        self._send_timeout_now(max(sorted(membership.voters), key=lambda voter: self.match_index[voter]))
        self._resign()

    # The follower -----------------------------------------------------------------------------------------------------

    def _on_append_request(self, request: AppendRequest) -> None:
        if self._is_stale(request):
            self._answer_append(request, False, request.prev_log_index)
        else:
            self._follow(request.source)
            if self._matches_previous(request):
                truncation_point = self._truncation_point(request)
                if truncation_point is not None:
                    self.log.truncate_from(truncation_point)
                # AppendEntries RPC, receiver 4: "Append any new entries not already in the log".
                self.log.append(request.entries[self.log.last_index - request.prev_log_index :])
                self.commit_index = self._index_to_commit(request)
                self._answer_append(request, True, self._index_to_acknowledge(request))
            else:
                self._answer_append(request, False, request.prev_log_index, *self._conflict(request.prev_log_index))
        self._act("HandleAppendRequest", m=request)

    def _conflict(self, index: int) -> tuple[int, int]:
        """Return the conflict index and term for a rejection at `index`; see `AppendResponse`.

        If the log is too short, the index follows its end. Otherwise it is the start of the conflicting entry's term.
        """
        if not self.config.conflict_hints:
            return 0, 0
        if index > self.log.last_index:
            return self.log.last_index + 1, 0
        term = self.log.term_at(index)
        return max(self.log.first_index_of_term(term), self.commit_index + 1), term

    def _answer_append(self, request: AppendRequest, success: bool, index: int, *conflict: int) -> None:
        self._outbox.append(
            AppendResponse(
                self.node_id, request.source, self.current_term, success, index, *conflict, joined_at=request.joined_at
            )
        )

    def _on_heartbeat_request(self, request: HeartbeatRequest) -> None:
        """Answer a round of the current term only.

        An answer to an earlier term's round would bear the current term. If the sender leads again, it would take that
        for an answer to its new round with the same number, and could confirm a stale read.
        """
        if request.term < self.current_term:
            return
        self._follow(request.source)
        self._outbox.append(HeartbeatResponse(self.node_id, request.source, self.current_term, request.round))
        self._act("HandleHeartbeatRequest", m=request)

    def _on_snapshot_request(self, request: SnapshotRequest) -> None:
        """InstallSnapshot RPC (thesis, figure 5.3): store the parts; with the last one the snapshot takes the place of
        the entries that it covers."""
        header = self.node_id, request.source, self.current_term
        if request.term < self.current_term:
            self._outbox.append(SnapshotResponse(*header, request.last_index, 0))
            self._act("HandleSnapshotPart", m=request)
            return
        self._follow(request.source)
        if request.last_index > self.commit_index:
            offset = self._parts.add(request)
            if offset < request.total:
                self._outbox.append(SnapshotResponse(*header, request.last_index, offset))
                self._act("HandleSnapshotPart", m=request)
                return
            self._install(
                MachineSnapshot(request.last_index, request.last_term, request.membership, self._parts.take())
            )
        self._outbox.append(AppendResponse(*header, True, request.last_index, joined_at=request.joined_at))
        self._act("HandleSnapshotRequest", m=request)

    def _install(self, snapshot: MachineSnapshot) -> None:
        self.log.install(snapshot.index, snapshot.term, snapshot.membership)
        self.commit_index = self.last_applied = snapshot.index
        self._snapshot = self._snapshot_to_persist = self._restore = snapshot


_PATIENCE = 4
"""The minimum number of heartbeats after which an unanswered snapshot part is sent again."""

"""Variants of the Raft core that each lack one guard that services need, to prove that a missing guard is noticed.

Each comes with a scenario of the simulator in which the specification refuses what the variant does within few seeds.
Three have none: they matter in moments that few runs come to, but `comitia verify raft` finds them.
"""

from __future__ import annotations

from comitia.impl.raft import HeartbeatResponse, MachineSnapshot, Membership, RaftCore

from .seeded import SeededBug


class WithoutReadOwnTerm(RaftCore):
    """Reads what is committed as far as it knows, though it has not committed anything in its term (etcd#7331)."""

    def _index_to_read(self) -> int:
        return self.commit_index


class WithoutCountRound(RaftCore):
    """Takes the answer to an earlier question for one to the last (etcd#20418)."""

    def _round_answered(self, response: HeartbeatResponse) -> int:
        return self._reads.round


class WithoutJointMembership(RaftCore):
    """Changes all voters in one step."""

    def _first_step(self, target: Membership) -> Membership:
        return target


class WithoutOneChange(RaftCore):
    """Takes a change before the last one is committed."""

    def _may_change_membership(self) -> bool:
        return not self.membership.is_joint


class WithoutKeepSuffix(RaftCore):
    """Lets a snapshot remove entries that follow it."""

    def _install(self, snapshot: MachineSnapshot) -> None:
        if self.log.first_index <= snapshot.index < self.log.last_index:
            self.log.truncate_from(snapshot.index + 1)
        super()._install(snapshot)


class WithoutKeepVoteOnResigning(RaftCore):
    """Forgets its vote when it gives up its term (CCF#8094)."""

    def _resign(self) -> None:
        super()._resign()
        self.voted_for = None


class WithoutLoyalty(RaftCore):
    """Votes for candidates while it hears from a leader, whose lease then does not protect it."""

    def _is_loyal(self) -> bool:
        return False


class WithoutLeaseEndingOnTransfer(RaftCore):
    """Keeps its lease although it has asked another server to take over (raft-rs#234)."""

    def _has_lease(self) -> bool:
        return self._reads.has_lease(self._ticks, self.config.lease_ticks)


class WithoutCountSaved(RaftCore):
    """Counts its own copy of an entry before it is on the disk (etcd#14370)."""

    def _own_index(self) -> int:
        return self.log.last_index


class WithoutLeaseLimit(RaftCore):
    """Holds its lease twice as long as its followers have promised."""

    def _has_lease(self) -> bool:
        return not self._has_handed_over and self._reads.has_lease(self._ticks, 2 * self.config.lease_ticks)


SERVICE_BUGS = (
    SeededBug("ReadOwnTerm", WithoutReadOwnTerm, "service"),
    SeededBug("CountRound", WithoutCountRound, "service"),
    SeededBug("JointMembership", WithoutJointMembership, "membership"),
    SeededBug("OneChange", WithoutOneChange, "membership"),
    SeededBug("KeepSuffix", WithoutKeepSuffix, None),
    SeededBug("KeepVoteOnResigning", WithoutKeepVoteOnResigning, "service"),
    SeededBug("Loyalty", WithoutLoyalty, None),
    SeededBug("LeaseEndingOnTransfer", WithoutLeaseEndingOnTransfer, None),
    SeededBug("CountSaved", WithoutCountSaved, "membership"),
)

"""The settings of a Raft server. Every server of a cluster should be configured alike."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Config:
    """Settings of one server. The defaults are the protocol of the paper; `service` has everything that a service
    needs.

    heartbeat_ticks          a leader sends a heartbeat that often
    max_entries_per_message  and
    max_bytes_per_message    what a message carries at most, but at least one entry; also the size of a part of a
                             snapshot
    max_inflight_messages    requests on the way to one follower at a time; with 1 the next leaves when the last is
                             answered
    max_inflight_bytes       and what they carry together
    max_entries_per_apply    entries that one `Effects` has the driver apply; the following inputs bring the rest
    max_snapshot_bytes       a larger snapshot is refused
    retained_entries         entries kept in memory that a snapshot covers, for followers that are a little behind
    conflict_hints           a follower says where its log departs from the leader's, instead of being asked entry by
                             entry
    pre_vote                 a server asks whether it could win before it starts an election (Ongaro's thesis, section
                             9.6)
    check_quorum             a leader that hears from no quorum for `election_ticks` steps down, and whoever hears from
                             a leader ignores candidates (sections 6.2 and 4.2.3)
    election_ticks           the least number of ticks that a server waits for a leader
    lease_ticks              for so long after a quorum has answered, a leader serves reads without asking again; 0:
                             never
    overlap_persist          effects tell what need not wait for the disk (see effects.py)
    defer_commit_index       a leader tells followers how much is committed with the next entries or heartbeat, instead
                             of at once: fewer messages, and followers apply later
    membership_changes       members may come and go; messages of servers that are not known yet are taken

    A lease rests on clocks: `lease_ticks` ticks of any server must take less time than `election_ticks - 1` ticks of
    any other. All ticks that are due have to be given before a read, also after the process was stopped for a while.
    """

    heartbeat_ticks: int = 1
    max_entries_per_message: int = 64
    max_bytes_per_message: int = 2**20
    max_inflight_messages: int = 1
    max_inflight_bytes: int = 2**24
    max_entries_per_apply: int = 4096
    max_snapshot_bytes: int = 2**30
    retained_entries: int = 1024
    conflict_hints: bool = False
    pre_vote: bool = False
    check_quorum: bool = False
    election_ticks: int = 0
    lease_ticks: int = 0
    overlap_persist: bool = False
    defer_commit_index: bool = False
    membership_changes: bool = False

    def __post_init__(self) -> None:
        at_least_0 = ("retained_entries", "election_ticks", "lease_ticks")
        for name in self.__dataclass_fields__:
            value = getattr(self, name)
            if isinstance(value, bool) or name in at_least_0:
                continue
            if value < 1:
                raise ValueError(f"every setting must be at least 1: {self}")
        if min(getattr(self, name) for name in at_least_0) < 0:
            raise ValueError(f"{', '.join(at_least_0)} must not be negative: {self}")
        if self.check_quorum and self.election_ticks <= self.heartbeat_ticks:
            raise ValueError("check_quorum needs election_ticks, more than heartbeat_ticks")
        if self.lease_ticks and not (self.check_quorum and self.lease_ticks < self.election_ticks - 1):
            raise ValueError("a lease needs check_quorum, and lease_ticks less than election_ticks - 1")

    @classmethod
    def service(cls, heartbeat_ticks: int = 2, election_ticks: int = 10, lease_ticks: int = 0) -> Config:
        """Return the settings for a replicated service: all protocol extensions, and pipelining."""
        return cls(
            heartbeat_ticks=heartbeat_ticks,
            max_entries_per_message=1024,
            max_inflight_messages=64,
            conflict_hints=True,
            pre_vote=True,
            check_quorum=True,
            election_ticks=election_ticks,
            lease_ticks=lease_ticks,
            overlap_persist=True,
            defer_commit_index=True,
            membership_changes=True,
        )

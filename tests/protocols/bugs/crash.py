"""Known bugs of the crash-tolerant cores, each as edits of a core's source."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from comitia.impl.common.transfers import CatchUp
from comitia.impl.epaxos import EPaxosCore as EPaxos
from comitia.impl.epaxos.timers import Timers
from comitia.impl.multipaxos import MultiPaxosCore as MultiPaxos
from comitia.impl.paxos import PaxosCore, PaxosLog
from comitia.impl.raft import RaftCore
from comitia.impl.raft.flow import Flow
from comitia.impl.raft.log import Log as RaftLog
from comitia.impl.zab import ZabCore as Zab
from comitia.impl.zab.synchronisation import Follower

from .bug import Bug, Edit


def _bug(seed: int, failure: str, *edits: Edit, suits: Callable[[Any], bool] = lambda _: True) -> Bug:
    return Bug(edits[0][0].__module__.split(".")[2], seed, failure, edits, suits=suits)


def _has(feature: str) -> Callable[[Any], bool]:
    return lambda scenario: bool(getattr(scenario, feature, False))


def _is_contended(scenario: Any) -> bool:
    return scenario.workload.chaos_servers is not None


def _has_backlog(scenario: Any) -> bool:
    return hasattr(scenario, "workload") and scenario.workload.max_restores is not None


_DROPS_BACKLOG = (CatchUp.holds_log, "lag <= self._max_lag", "self._max_lag == math.inf")
_IGNORE = "return\n    self._follow(request.source)"
_ANSWER = "pass\n    else:\n        self._follow(request.source)"
_NO_BARRIERS = (EPaxos._compact, "not self._is_ordered", "False")

BUGS = {
    # Bugs that the cores have had.
    "epaxos-reuses-read-rounds": _bug(55, "linearizability", (EPaxos.__init__, "self.log.last_round", "0")),
    "epaxos-starves-execution": _bug(
        33,
        "progress",
        (EPaxos._is_blocked, "or self._is_committed(", "or 0 and ("),
        suits=lambda one: one.link.delay_ms[0] > 1 and not one.clients,
    ),
    "epaxos-drops-needed-entries": _bug(11, "liveness", _NO_BARRIERS, suits=_has("commutes")),
    "epaxos-refuses-incomparable-snapshots": _bug(
        11,
        "liveness",
        _NO_BARRIERS,
        (EPaxos._install_commuting, "executed, self.log.floor", "executed, self.executed"),
        suits=_has("commutes"),
    ),
    "epaxos-proposes-without-limit": _bug(
        31, "progress", (EPaxos._room, "self._max_in_flight", "self._window"), suits=lambda one: one.workload.flood > 0
    ),
    "epaxos-collapses-under-recoveries": _bug(
        42, "progress", (Timers.note_message, "True", "False"), suits=lambda one: one.workload.is_heavy
    ),
    "multipaxos-obeys-deaf-candidates": _bug(
        0, "stability", (MultiPaxos._on_prepare, "self._has_other_leader(request.source)", "False")
    ),
    "multipaxos-outbids-a-distant-leader": _bug(
        383, "traffic", (MultiPaxos._obeys, "self.role is Role.CANDIDATE", "False"), suits=_has_backlog
    ),
    "multipaxos-floods-slow-links": _bug(
        82, "progress", (MultiPaxos._may_be_in_flight, "< number", "< 0"), suits=_has_backlog
    ),
    "raft-compacts-the-backlog": Bug("raft", 139, "traffic", (_DROPS_BACKLOG,), suits=_has_backlog),
    "zab-compacts-the-backlog": Bug("zab", 177, "traffic", (_DROPS_BACKLOG,), suits=_has_backlog),
    "raft-resends-after-reordering": _bug(
        82, "progress", (Flow.overlooks_rejection, "MAX_REORDERED", "0"), suits=_has_backlog
    ),
    "raft-counts-a-wiped-member": _bug(
        44,
        "log matching",
        (Flow.admits, "return response", "return True or response"),
        (RaftCore._ignores, "not self._fits_incarnations(message)", "False"),
        suits=_has("rejoins"),
    ),
    "raft-wiped-member-leads-alone": _bug(
        32, "state-machine safety", (RaftCore._may_campaign, "not self.is_joining and ", ""), suits=_has("rejoins")
    ),
    "raft-wiped-member-needs-no-admission": _bug(
        32, "state-machine safety", (RaftCore._on_message, "self.awaits_admission", "False"), suits=_has("rejoins")
    ),
    "raft-snapshot-without-members": _bug(
        43, "membership", (RaftLog.knows_membership_at, "return ", "return True or "), suits=_has("spares")
    ),
    "raft-answers-old-rounds": _bug(
        529, "refusals", (RaftCore._on_heartbeat_request, _IGNORE, _ANSWER), suits=_has("lease_ticks")
    ),
    "zab-restarts-transfers": _bug(
        242,
        "progress",
        (Follower.acknowledged, "last >= self._until", "True"),
        (Zab._ping, "not follower.is_synchronising", "True"),
        (Zab._serve, " if follower.is_in_broadcast", ""),
        suits=lambda one: one.workload.snapshot_bytes > 0,
    ),
    "zab-floods-slow-links": _bug(
        330, "progress", (Follower.repeat, "BYTES_PER_BACKOFF", "math.inf"), suits=lambda one: one.workload.burst > 0
    ),
    # Bugs that an earlier simulator missed.
    "multipaxos-confirms-reads-alone": _bug(
        34, "linearizability", (MultiPaxos._round_answered, "self._is_commit_quorum", "lambda *_: True")
    ),
    "multipaxos-reads-before-recovery": _bug(9, "linearizability", (MultiPaxos._read, "self._recovered", "0")),
    "multipaxos-claims-old-votes": _bug(7, "trace", (MultiPaxos._obeys, "self._held = 0", "pass")),
    "zab-reads-before-recovery": _bug(0, "trace", (Zab._read, "self._initial_last", "0")),
    "zab-keeps-the-read-round": _bug(0, "trace", (Zab._follow, "self._round = 0", "pass")),
    "paxos-keeps-old-votes": _bug(0, "trace", (PaxosCore._start_ballot, "self._votes = set()", "pass")),
    "paxos-reuses-tags": _bug(1, "trace", (PaxosLog._begin_attempt, "self._start,", "1,")),
    "raft-votes-during-a-lease": _bug(
        220, "lease", (RaftCore.__init__, "0 if config.lease_ticks else ", ""), suits=_has("lease_ticks")
    ),
    "raft-keeps-a-cut-membership": _bug(
        123, "membership", (RaftLog._forget_memberships_from, ">= index", "> index"), suits=_has("spares")
    ),
    "epaxos-counts-old-votes": _bug(
        271, "trace", (EPaxos._on_accepted, "attempt.ballot == vote.ballot", "True"), suits=_is_contended
    ),
    "epaxos-prefers-joined-ballots": _bug(
        205, "trace", (EPaxos._choose, "entry.voted", "entry.ballot"), suits=_is_contended
    ),
    "epaxos-yields-too-early": _bug(40, "trace", (EPaxos._yields, "> most", ">= most"), suits=_has("duel_interval_ms")),
}

"""Known bugs of the crash-tolerant cores, each as edits of a core's source."""

from __future__ import annotations

from comitia.impl.epaxos import EPaxosCore as EPaxos
from comitia.impl.multipaxos import MultiPaxosCore as MultiPaxos
from comitia.impl.paxos import PaxosCore, PaxosLog
from comitia.impl.raft.flow import Flow
from comitia.impl.raft.log import Log as RaftLog
from comitia.impl.raft.server import Server as RaftServer
from comitia.impl.zab import ZabCore as Zab
from comitia.impl.zab.synchronisation import Follower

from .bug import Bug, Edit


def _bug(seed: int, failure: str, *edits: Edit) -> Bug:
    return Bug(edits[0][0].__module__.split(".")[2], seed, failure, edits)


BUGS = {
    # Bugs that the cores have had.
    "epaxos-reuses-read-rounds": _bug(47, "linearizability", (EPaxos.__init__, "self.log.last_round", "0")),
    "epaxos-starves-execution": _bug(
        31, "progress", (EPaxos._is_blocked, "return self._is_committed(", "return 0 and (")
    ),
    "multipaxos-obeys-deaf-candidates": _bug(
        29, "progress", (MultiPaxos._on_prepare, "self._has_other_leader(request.source)", "False")
    ),
    "raft-counts-a-wiped-member": _bug(
        133, "log matching", (Flow.admits, "return response", "return True or response")
    ),
    "zab-restarts-transfers": _bug(
        213,
        "progress",
        (Follower.acknowledged, "last >= self._until", "True"),
        (Zab._ping, "not follower.is_synchronising", "True"),
        (Zab._serve, " if follower.is_in_broadcast", ""),
    ),
    # Bugs that an earlier simulator missed.
    "multipaxos-confirms-reads-alone": _bug(
        2, "linearizability", (MultiPaxos._round_answered, "index_held_by_majority", "max")
    ),
    "multipaxos-reads-before-recovery": _bug(9, "linearizability", (MultiPaxos._read, "self._recovered", "0")),
    "multipaxos-claims-old-votes": _bug(
        76, "trace", (MultiPaxos._obeys, "request.ballot, 0", "request.ballot, self._held")
    ),
    "zab-reads-before-recovery": _bug(2, "trace", (Zab._read, "self._initial_last", "0")),
    "zab-keeps-the-read-round": _bug(113, "linearizability", (Zab._follow, "self._round = 0", "pass")),
    "paxos-keeps-old-votes": _bug(2, "trace", (PaxosCore._start_ballot, "self._votes = set()", "pass")),
    "paxos-reuses-tags": _bug(32, "linearizability", (PaxosLog._propose, "self._start,", "1,")),
    "raft-votes-during-a-lease": _bug(63, "lease", (RaftServer.__init__, "0 if config.lease_ticks else ", "")),
    "raft-keeps-a-cut-membership": _bug(46, "membership", (RaftLog._forget_memberships_from, ">= index", "> index")),
}

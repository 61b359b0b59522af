"""Bugs of the crash-tolerant cores that the scenario `random` must find by itself, each with the first seed that does.

    python -m tests.conformance.known_bugs [NAME ...]

searches the first 500 seeds for each bug. Run it after a change to a core or the simulator, and update the seeds here.
"""

from __future__ import annotations

import argparse
import inspect
import sys
import textwrap
from collections.abc import Callable, Iterable
from contextlib import ExitStack
from dataclasses import dataclass
from typing import Any
from unittest.mock import patch

from comitia.impl.epaxos import EPaxosCore as EPaxos
from comitia.impl.multipaxos import MultiPaxosCore as MultiPaxos
from comitia.impl.paxos import PaxosCore, PaxosLog
from comitia.impl.raft.flow import Flow
from comitia.impl.raft.log import Log as RaftLog
from comitia.impl.raft.server import Server as RaftServer
from comitia.impl.transfers import SnapshotTransfers
from comitia.impl.zab import ZabCore as Zab
from comitia.impl.zab.synchronisation import Follower

from .campaign import Outcome, first_failure, run_seeds

Edit = tuple[Callable[..., Any], str, str]
"""A method, a piece of its source, and the replacement for that piece."""


@dataclass(frozen=True)
class Bug:
    """Edits that break a core. `failure` is the `Outcome.failure` of `seed`; `trace` means trace validation."""

    protocol: str
    seed: int
    failure: str
    edits: tuple[Edit, ...]

    def search(self, seeds: Iterable[int]) -> Outcome | None:
        """Return the first run that fails with the edits in place. Traces are validated only if this bug needs it."""
        with ExitStack() as stack:
            for method, old, new in self.edits:
                source = textwrap.dedent(inspect.getsource(method))
                assert source.count(old) == 1, f"{method.__qualname__} has changed"
                defined: dict[str, Any] = {}
                exec(source.replace(old, new), method.__globals__, defined)
                owner = method.__globals__[method.__qualname__.partition(".")[0]]
                stack.enter_context(patch.object(owner, method.__name__, defined[method.__name__]))
            return first_failure(run_seeds(self.protocol, seeds, validate=self.failure == "trace"))


def _bug(protocol: str, seed: int, failure: str, *edits: Edit) -> Bug:
    return Bug(protocol, seed, failure, edits)


_NO_EPAXOS_WINDOW = (EPaxos._window_end, "self._window", "2**30")

BUGS = {
    # Bugs that the cores have had.
    "epaxos-reuses-read-rounds": _bug("epaxos", 0, "", (EPaxos.__init__, "self.log.last_round", "0")),
    "epaxos-starves-execution": _bug(
        "epaxos", 0, "", (EPaxos._is_blocked, "return self._is_committed(", "return False and (")
    ),
    "epaxos-drops-needed-entries": _bug("epaxos", 0, "", (EPaxos._compact, "not self._is_ordered", "False")),
    "epaxos-forgets-dependencies": _bug(
        "epaxos", 0, "", (EPaxos.__init__, "self._mention(with_own(entry.deps or self.log.base, id, id[1]))", "pass")
    ),
    "epaxos-has-no-window": _bug("epaxos", 0, "", _NO_EPAXOS_WINDOW),
    "epaxos-has-no-backoff": _bug("epaxos", 0, "", (EPaxos._restart_timer, " * factor", "")),
    "multipaxos-obeys-deaf-candidates": _bug(
        "multipaxos", 0, "", (MultiPaxos._on_prepare, "self._has_other_leader(request.source)", "False")
    ),
    "paxos-resends-snapshots": _bug("paxos", 0, "", (SnapshotTransfers.begin, "not timer.is_due(now)", "False")),
    "multipaxos-resends-entries": _bug("multipaxos", 0, "", (MultiPaxos._resend, "self._ticks >= due", "True")),
    "multipaxos-has-no-window": _bug("multipaxos", 0, "", (MultiPaxos._is_far_ahead, "self._window", "2**30")),
    "paxos-starves-a-server": _bug("paxos", 0, "", (PaxosLog._learn, "self._defeats += 1", "pass")),
    "raft-counts-a-wiped-member": _bug(
        "raft", 0, "", (Flow.admits, "return response.joined_at ==", "return 1 or 0 ==")
    ),
    "zab-restarts-transfers": _bug(
        "zab",
        0,
        "",
        (Follower.acknowledged, "last >= self._until", "True"),
        (Zab._ping, "not follower.is_synchronising", "True"),
        (Zab._serve, " if follower.is_in_broadcast", ""),
    ),
    # Bugs that an earlier simulator missed.
    "multipaxos-confirms-reads-alone": _bug(
        "multipaxos", 0, "", (MultiPaxos._round_answered, "index_held_by_majority", "max")
    ),
    "multipaxos-reads-before-recovery": _bug("multipaxos", 0, "", (MultiPaxos._read, "self._recovered", "0")),
    "multipaxos-claims-old-votes": _bug(
        "multipaxos", 0, "", (MultiPaxos._obeys, "request.ballot, 0", "request.ballot, self._held")
    ),
    "zab-reads-before-recovery": _bug("zab", 0, "", (Zab._read, "self._initial_last", "0")),
    "zab-keeps-the-read-round": _bug("zab", 0, "", (Zab._follow, "self._round = 0", "pass")),
    "paxos-keeps-old-votes": _bug("paxos", 0, "", (PaxosCore._start_ballot, "self._votes = set()", "pass")),
    "paxos-reuses-tags": _bug("paxos", 0, "", (PaxosLog._propose, "self._start,", "1,")),
    "raft-votes-during-a-lease": _bug("raft", 0, "", (RaftServer.__init__, "0 if config.lease_ticks else ", "")),
    "raft-keeps-a-cut-membership": _bug("raft", 0, "", (RaftLog._forget_memberships_from, ">= index", "> index")),
    "epaxos-counts-old-votes": _bug("epaxos", 0, "", (EPaxos._on_accepted, "attempt.ballot == vote.ballot", "True")),
    "epaxos-prefers-joined-ballots": _bug("epaxos", 0, "", (EPaxos._choose, "entry.voted", "entry.ballot")),
    "epaxos-yields-too-early": _bug("epaxos", 0, "", (EPaxos._yields, "> most", ">= most")),
}


def main() -> int:
    """Print the first seed that finds each bug. Return 1 if a bug is not found."""
    parser = argparse.ArgumentParser(prog="python -m tests.conformance.known_bugs", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="the bugs to search for (all)")
    parser.add_argument("--runs", type=int, default=500, metavar="N", help="number of seeds (500)")
    arguments = parser.parse_args()
    if unknown := set(arguments.names) - set(BUGS):
        parser.error(f"unknown bug {min(unknown)!r}")
    is_missed = False
    for name in arguments.names or BUGS:
        found = BUGS[name].search(range(arguments.runs))
        print(f"{name}: {'not found' if found is None else f'seed {found.seed}, {found.failure}'}", flush=True)
        is_missed |= found is None
    return int(is_missed)


if __name__ == "__main__":
    sys.exit(main())

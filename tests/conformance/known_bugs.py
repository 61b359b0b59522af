"""Bugs of the crash-tolerant cores that the scenario `random` must find by itself, each with a seed that does.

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
from comitia.impl.zab import ZabCore as Zab
from comitia.impl.zab.synchronisation import Follower

from .campaign import Outcome, first_failure, run_seeds

Edit = tuple[Callable[..., Any], str, str]
"""A method, a piece of its source, and the replacement for that piece."""


@dataclass(frozen=True)
class Bug:
    """Edits that break a core. `failure` is the `Outcome.failure` of `seed`; `trace` means trace validation.

    `seed` is None if no seed is known to find the bug.
    """

    seed: int | None
    failure: str
    edits: tuple[Edit, ...]

    @property
    def protocol(self) -> str:
        return self.edits[0][0].__module__.split(".")[2]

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


def _bug(seed: int | None, failure: str, *edits: Edit) -> Bug:
    return Bug(seed, failure, edits)


BUGS = {
    # Bugs that the cores have had.
    "epaxos-reuses-read-rounds": _bug(47, "linearizability", (EPaxos.__init__, "self.log.last_round", "0")),
    "epaxos-starves-execution": _bug(
        31, "progress", (EPaxos._is_blocked, "return self._is_committed(", "return 0 and (")
    ),
    "epaxos-drops-needed-entries": _bug(None, "liveness", (EPaxos._compact, "not self._is_ordered", "False")),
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
    "epaxos-counts-old-votes": _bug(None, "trace", (EPaxos._on_accepted, "attempt.ballot == vote.ballot", "True")),
    "epaxos-prefers-joined-ballots": _bug(None, "trace", (EPaxos._choose, "entry.voted", "entry.ballot")),
    "epaxos-yields-too-early": _bug(None, "trace", (EPaxos._yields, "> most", ">= most")),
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

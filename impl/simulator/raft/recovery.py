"""Short runs that test whether a bare majority recovers from any state that faults leave behind.

They are for copies of the paper core that add messages. In figure 2, any timeout starts an election that resets all
else. A pre-vote or a hand-over can instead wait for ever, if one message is lost or the only helpful server is down.
In the other scenarios all servers return after the faults, and hide such a stall.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from itertools import permutations

from ...quorum import majority
from ...raft import Snapshot
from ..scenarios import LinkConditions, parameters_of
from .scenarios import RaftScenario

RECOVERY = "recovery"
"""The name of these scenarios."""
MAX_FAULTS_MS = 2000


@dataclass(frozen=True, slots=True)
class RecoveryScenario(RaftScenario):
    """A run in which some servers, `lost_servers` in number, crash for good when the other faults end.

    With `ends_in_outage`, all servers crash then and all messages are lost. The faults first go on until there is a
    `crossed_pair`, for a limited time. Such a pair always survives.
    """

    lost_servers: int = 0
    ends_in_outage: bool = False


def recovery_scenario(seed: int, *, loses_servers: bool = True) -> RecoveryScenario:
    random = parameters_of(seed)
    nodes = random.choice((3, 3, 3, 4, 5))
    lost = random.choice((0, 1, 1)) * (nodes - majority(nodes))
    link = LinkConditions(
        lost_share=random.choice((0.0, 0.1, 0.3)),
        selective_share=random.choice((0.0, 0.2, 0.4)),
        selective_ms=random.choice((150, 400)),
    )
    return RecoveryScenario(
        name=RECOVERY,
        nodes=nodes,
        safety_phase_ms=random.randint(250, 900),
        link=link,
        command_interval_ms=(20, 60),
        crash_interval_ms=random.choice((None, (150, 400))),
        partition_interval_ms=random.choice((None, (100, 300), (100, 300))),
        commands=60,
        lost_servers=lost if loses_servers else 0,
        ends_in_outage=bool(lost) and random.random() < 0.7,
    )


def crossed_pair(states: Mapping[str, Snapshot]) -> tuple[str, ...]:
    """Return two servers of which one has the later term and the other the better log, if there are any.

    Neither can win the other's vote until it has learnt something from it.
    """
    for first, second in permutations(states, 2):
        if states[first].current_term > states[second].current_term and _log_end(states[first]) < _log_end(
            states[second]
        ):
            return first, second
    return ()


def _log_end(state: Snapshot) -> tuple[int, int]:
    return state.entries[-1].term if state.entries else 0, len(state.entries)

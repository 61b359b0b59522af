"""The simulator that PBFT, Tendermint and HotStuff share: runs in which some members are faulty.

Each protocol supplies its nodes, oracles, attacks and trace events by subclassing `AttackSimulation`.

- `run` has that class, its phases and the methods to implement. `scenarios` has the parameters and themes.
- `delivery` routes the messages between the members of a `cluster`.
- `behaviours` has the deviations of faulty replicas, `attacker` applies them, and `mutations` alters messages for them.
- `node`, `clients` and `service` are the simulated replicas, clients and application.
- `oracles` checks results and transfers. `conduct` checks refusals and costs.
"""

from .attacker import Attacker, Tampering
from .behaviours import (
    MEMORY,
    Arsenal,
    Behaviour,
    Censorship,
    Collusion,
    Delay,
    Flooding,
    Garbling,
    Halting,
    Mutation,
    Nagging,
    Replay,
    Silence,
    Unicast,
)
from .conduct import Budget
from .run import AttackSimulation
from .scenarios import NEVER_TICKS, AttackScenario, Theme, vary_attack, with_long_delays, without_faults

__all__ = [
    "MEMORY",
    "NEVER_TICKS",
    "Arsenal",
    "AttackScenario",
    "AttackSimulation",
    "Attacker",
    "Behaviour",
    "Budget",
    "Censorship",
    "Collusion",
    "Delay",
    "Flooding",
    "Garbling",
    "Halting",
    "Mutation",
    "Nagging",
    "Replay",
    "Silence",
    "Tampering",
    "Theme",
    "Unicast",
    "vary_attack",
    "with_long_delays",
    "without_faults",
]

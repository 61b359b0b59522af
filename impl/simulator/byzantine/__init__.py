"""The simulator that PBFT, Tendermint and HotStuff share: runs in which some members are faulty.

Each protocol supplies its nodes, oracles, attacks and trace events by subclassing `AttackSimulation`.
"""

from .behaviours import (
    MEMORY,
    Arsenal,
    Attacker,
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
    Tampering,
    Unicast,
)
from .run import AttackSimulation
from .scenarios import AttackScenario, vary_attack

__all__ = [
    "MEMORY",
    "Arsenal",
    "AttackScenario",
    "AttackSimulation",
    "Attacker",
    "Behaviour",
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
    "Unicast",
    "vary_attack",
]

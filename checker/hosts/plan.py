"""The data that passes between a test and the interpreter of one run: a plan, and its record."""

from __future__ import annotations

import math
import random
from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field

PARTITION, PAUSE, CRASH = KINDS = "partition", "pause", "crash"
FAULTY_SHARE = 0.65
"""The first part of a run, in which faults begin. The rest gives the hosts time to make progress."""
PLAN, RECORD, TRACE, OUTPUT = "plan.pickle", "record.pickle", "run.ndjson", "output.txt"


@dataclass(frozen=True)
class Fault:
    """A fault that begins at the time `at`, and lasts for `seconds`. A partition cuts `hosts` off from the others."""

    number: int
    kind: str
    hosts: tuple[str, ...]
    at: float
    seconds: float
    patience: float = 0
    """The fault waits up to this long for its first host to change and send something, and strikes right then."""
    awaits_vote: bool = False
    """True if only a Raft's new term, vote or role counts as that change. Otherwise a change is mostly a new entry."""


def draw_faults(seed: int, names: Sequence[str], kinds: Sequence[str], seconds: float) -> list[Fault]:
    """Return the faults of a seed. Their pace and their durations are in proportion to the length of the run."""
    draw, pace, now, faults = random.Random(f"{seed} faults"), seconds / 20, 0.0, list[Fault]()
    while kinds and (now := now + pace * draw.uniform(0.1, 1.3)) < seconds * FAULTY_SHARE:
        kind = draw.choice(kinds)
        hosts = draw.sample(names, draw.randint(1, max(1, len(names) // 2)) if kind == PARTITION else 1)
        duration = pace * draw.choice((0.5, 1, 2) if kind != CRASH else (0.02, 0.02, 0.5, 1.5))
        patience = pace * draw.choice((0, 1, 2))
        faults.append(Fault(len(faults) + 1, kind, tuple(hosts), now, duration, patience, patience > pace))
    return faults


@dataclass(frozen=True)
class Command:
    """A program's command line. `target` is the path of a script, or else the name of a module."""

    target: str
    is_module: bool
    arguments: tuple[str, ...]
    variables: dict[str, str]


@dataclass(frozen=True, kw_only=True)
class Plan:
    """The description of one run. Functions are pickled, so that each process binds them to its own modules."""

    programs: dict[str, Command | bytes]
    node: str | None
    node_module: str | None
    functions: bytes
    """The functions `state`, `propose` and `progress`."""
    events: str | None
    progress: str | None
    """The text that an event must contain."""
    is_raft: bool
    """True if the trace is derived from the states."""
    keeps_states: bool
    own: tuple[str, ...]
    native: tuple[str, ...]
    path: tuple[str, ...]
    seconds: float
    seed: int = 0
    faults: tuple[Fault, ...] = ()
    until: float = math.inf
    """The time at which the run is cut short. It then need not make progress."""
    is_traced: bool = False
    """True if the run also looks for mistakes that the programs catch, which is slower."""
    has_terminal: bool = False


@dataclass
class Record:
    """The outcome of one run, besides its trace and its output."""

    refusal: str | None = None
    """Why the programs cannot be simulated."""
    gap: str | None = None
    """Why the run has checked too little. A broken rule takes precedence."""
    digest: str = ""
    times: list[float] = field(default_factory=list)
    """The time of each line of the trace."""
    states: list[tuple[float, str, dict[str, bytes]]] = field(default_factory=list)
    """The time and the host of each change, and the pickled states of all running hosts after it."""
    faults: dict[int, tuple[float, str]] = field(default_factory=dict)
    """The time and the description of each fault that has struck, by its number."""
    exceptions: Counter[str] = field(default_factory=Counter)
    shared: set[str] = field(default_factory=set)
    """The installed packages that the programs have imported."""

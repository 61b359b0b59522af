"""Draws the starts and the moves of Raft's runs. A move is a list of recipes; see `raft_peers`.

The odds only decide how soon a bug shows. Any recipe is legal at any time.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random

from ....impl.raft import RaftCore, Role
from .harness import Json
from .raft_logs import COMMANDS, NEW_TERM, OTHERS, OWN
from .raft_peers import ANSWERED_REQUESTS

WEIGHTS = {
    # The weights for a follower, for a server that asks for votes, and for a leader.
    "entries": (24, 5, 1.5),
    "snapshot": (8, 1, 0.4),
    "heartbeat": (5, 2, 0.3),
    "request to take over": (2, 1, 0.1),
    "vote request": (14, 4, 1),
    "pre-vote request": (5, 2, 1),
    "vote": (1, 40, 1),
    "pre-vote": (1, 4, 0.5),
    "acknowledgement": (2, 1, 36),
    "heartbeat answer": (0.5, 0.5, 14),
    "old answer": (1, 5, 4),
    "duplicate": (6, 5, 4),
    "join request": (0.2, 0.2, 4),
    "admission": (0.5, 0, 0),
    "ticks": (8, 2, 9),
    "proposal": (0.5, 0.5, 8),
    "read": (0.5, 0.5, 14),
    "change": (0.2, 0.2, 7),
    "transfer": (0.2, 0.2, 3),
    "compaction": (5, 1, 5),
    "restart": (3, 1, 0.5),
    "silence": (12, 3, 1),
}
WHOLE_MOVES = "restart", "silence"
"""These recipes are never part of a batch."""
SNAPSHOT_PARTS = [0, 4], [4, 6], [6, 8]


def draw_start(rng: Random) -> Json:
    has_lease = rng.random() < 0.35
    has_changes = rng.random() < 0.7
    settings = _some(
        rng,
        pre_vote=(0.4, True),
        overlap_persist=(0.65, True),
        check_quorum=(1 if has_lease else 0.2, True),
        lease_ticks=(has_lease, rng.choice([2, 4])),
        membership_changes=(has_changes, True),
        conflict_hints=(0.5, True),
        defer_commit_index=(0.6, True),
        max_entries_per_message=(0.4, rng.randint(1, 2)),
        max_bytes_per_message=(0.25, 4),
        max_inflight_messages=(0.5, 3),
        max_entries_per_apply=(0.4, 1),
        retained_entries=(0.85, rng.choice([0, 0, 1, 2])),
    )
    # A change of the voters takes two entries.
    log = [_membership(rng)] * 2 if rng.random() < 0.5 else []
    for _ in range(rng.choice([0, 1, 1, 2, 2, 3])):
        log += [NEW_TERM, *_words(rng, has_changes)]
    return {"settings": settings, "log": log} | _some(
        rng,
        snapshot=(0.5, rng.randint(1, len(log) + 1)),
        idle_terms=(0.5, rng.randint(1, 2)),
        vote=(0.5, rng.choice("abc")),
        joins=(0.2 * has_changes, rng.choice(["waiting", "admitted"])),
        lacks=(0.8, rng.randint(1, 5)),
        favours=(1, rng.sample(list(WEIGHTS), 4)),
    )


def draw_move(rng: Random, core: RaftCore, favoured: list[str]) -> Json:
    """Draw a batch. Each run favours a few kinds of input, so that it repeats and combines them."""
    column = 2 if core.role is Role.LEADER else int(bool(core.pre_votes or core.votes_granted))
    weights = {kind: row[column] * (3 if kind in favoured else 1) for kind, row in WEIGHTS.items()}
    if core.pre_votes:
        weights["vote"], weights["pre-vote"] = weights["pre-vote"], weights["vote"]
    if not core.config.pre_vote:
        weights["pre-vote"] = weights["pre-vote request"] = 0
    if not core.config.membership_changes:
        weights["change"] = weights["join request"] = weights["admission"] = 0
    if core.awaits_admission:
        weights["admission"] = 40

    kinds = rng.choices(list(weights), list(weights.values()), k=rng.choice([1, 1, 1, 2, 3, 4]))
    if kinds[0] == "restart":
        return [{"kind": "restart"}]
    if kinds[0] == "silence":
        noise = rng.choice(["entries", "snapshot", "heartbeat", "vote request", "old answer"])
        return [{"kind": "silence"} | _some(rng, noise=(0.25, noise))]
    move = [recipe for kind in kinds if kind not in WHOLE_MOVES for recipe in _recipes(rng, core, kind)]
    move[-1] |= _some(rng, hurries=(0.25, True))
    return move


def _recipes(rng: Random, core: RaftCore, kind: str) -> Iterator[Json]:
    """Yield one recipe, or several that belong together."""
    peers = core.peers if core.peers and rng.random() < 0.9 else OTHERS
    count = rng.randint(1, len(peers)) if kind in ANSWERED_REQUESTS else 1
    for peer in rng.sample(peers, count):
        recipe = {"kind": kind, "from": peer} | _details(rng, core, kind) | _some(rng, is_misaddressed=(0.01, True))
        yield recipe
        if "bytes" in recipe:
            for part in SNAPSHOT_PARTS[1:]:
                for _ in range(rng.choice([0, 1, 1, 1, 2])):
                    rival = _some(rng, later=(0.15, 1), omits=(0.1, 1))
                    yield {"kind": kind, "bytes": part, "omits": recipe.get("omits", 0)} | rival


def _details(rng: Random, core: RaftCore, kind: str) -> Json:
    has_changes = core.config.membership_changes
    few = rng.choice([1, 1, 2, 3])
    match kind:
        case "entries" | "snapshot" | "heartbeat" | "request to take over":
            return _branch(rng, has_changes, 0.45) | _some(
                rng,
                appends=(0.6, _words(rng, has_changes)),
                shift=(0.45, rng.choice([-4, -2, -1, -1, 1, 1, 2])),
                omits=(0.5, rng.choice([1, 1, 2, 3, 5])),
                uncommitted=(0.5, rng.choice([0, 0, 1, 2, 4])),
                bytes=(0.4 * (kind == "snapshot"), rng.choice([SNAPSHOT_PARTS[0], rng.choice(SNAPSHOT_PARTS)])),
                round=(0.5, few),
            )
        case "vote request" | "pre-vote request":
            return _branch(rng, has_changes, 0.6) | _some(rng, is_transfer=(0.2, True), is_old=(0.5, True))
        case "vote" | "pre-vote" | "acknowledgement" | "heartbeat answer":
            hint = [rng.randint(1, core.log.last_index + 1), rng.choice([0, rng.randint(0, core.current_term)])]
            return _some(
                rng, age=(0.2, few), refuses=(0.2, True), later=(0.1, 1), hint=(core.config.conflict_hints, hint)
            )
        case "old answer":
            leads = core.role is Role.LEADER
            request = rng.choice(["entries", "entries", "heartbeat", "snapshot"] if leads else ["vote", "pre-vote"])
            return _some(rng, to=(1, request), omits=(0.4, few), round=(0.5, few), refuses=(0.3, True))
        case "duplicate":
            return _some(rng, age=(0.7, rng.randint(1, 10)))
        case "admission":
            return _some(rng, is_old=(0.4, True))
        case "ticks":
            return _some(rng, count=(0.8, rng.choice([2, 2, 3, 4, 5, 5, 6, 10])), is_slow=(0.2, True))
        case "proposal":
            return _some(rng, is_pair=(0.25, True))
        case "change":
            voters = core.membership.voters ^ {rng.choice(OWN + OTHERS)}
            return {"to": rng.choice([_membership(rng), "".join(sorted(voters)) or OWN])}
        case "compaction":
            return _some(rng, omits=(0.4, few))
    return {}


def _branch(rng: Random, has_changes: bool, odds_of_other_term: float) -> Json:
    return _some(
        rng,
        later=(odds_of_other_term, rng.choice([-2, -1, -1, 1, 1, 1, 1, 2])),
        lacks=(0.55, rng.choice([1, 1, 2, 3, 5])),
        missed=(0.35, _words(rng, has_changes)),
    )


def _some(rng: Random, **options: tuple[float, object]) -> dict[str, Json]:
    """Return some of the options. Each is given as its probability and its value."""
    return {name: value for name, (odds, value) in options.items() if rng.random() < odds}


def _words(rng: Random, has_changes: bool) -> list[str]:
    count = rng.choice([0, 1, 1, 2, 3])
    return [_membership(rng) if has_changes and rng.random() < 0.3 else rng.choice(COMMANDS) for _ in range(count)]


def _membership(rng: Random) -> str:
    others = rng.sample(OTHERS, rng.choice([0, 1, 1, 2, 2, 3, 4]))
    voters = others if others and rng.random() < 0.15 else [OWN, *others]
    learners = [name for name in OWN + OTHERS if name not in voters and rng.random() < 0.35]
    return f"{''.join(sorted(voters))}/{''.join(learners)}"

"""Checks how correct members treat each message, and what a command costs when the network is flawless.

acceptance  a correct member never refuses a message of another correct member as invalid, or as conflicting
rejection   it refuses every malformed message as such, and every message whose sender has not signed it
cost        without faults, a command takes no more messages and delays than `comitia measure` states
failover    with one replica down or one link broken, only a few commands wait, each as long as the timeouts imply
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import Enum
from typing import Any

from ...agreement.snapshots import is_checkpoint_message
from ...signing import Authentication, Signed
from ..violations import Finding, over_budget
from .mutations import kind_of

# The acceptable answers to a malformed message. These are names, because PBFT has its own `Refusal` enumeration.
_SHAPE_REFUSALS = frozenset({"MALFORMED", "OVERSIZED", "RECOVERING"})
_INVALID = (
    "MALFORMED",
    "OVERSIZED",
    "BAD_",
    "WRONG_VALUE",
    "WRONG_STATE",
    "NOT_PRIMARY",
    "NOT_PROPOSER",
    "PRIMARY_PREPARE",
    "UNKNOWN_CLIENT",
)
"""The prefixes of the names of those refusals that only a faulty sender can cause."""


def check_accepted(member: str, source: str, message: Any, refusal: Enum | None) -> Finding | None:
    """Check the answer of `member` to a message from the correct member `source`."""
    if refusal is None:
        return None
    # A correct member may forward the conflicting statement of a faulty one.
    is_own = isinstance(message, Signed) and message.sender == source
    blames_sender = refusal.name.startswith(_INVALID) or (is_own and refusal.name == "CONFLICTING")
    if not blames_sender:
        return None
    return Finding("acceptance", f"{member} refuses a {kind_of(message).__name__} of {source} as {refusal.name}")


def check_malformed(member: str, message: Any, refusal: Enum | None) -> Finding | None:
    """Check the answer to a message that is malformed by construction.

    A message about checkpoints may be refused for another reason first, such as that checkpoints are off.
    """
    if refusal is not None and (refusal.name in _SHAPE_REFUSALS or is_checkpoint_message(message)):
        return None
    answer = "accepts" if refusal is None else f"answers {refusal.name} to"
    # A changed core may refuse it for another reason first, such as a rate limit.
    return Finding("rejection", f"{member} {answer} the malformed {repr(message)[:400]}", is_budget=refusal is not None)


def check_signed(keys: Authentication, claim: Signed[Any]) -> Finding | None:
    """Check the signed part of a message that the owner of `keys` has accepted."""
    if keys.is_authentic(claim):
        return None
    return Finding("rejection", f"{keys.keyring.member} accepts a forged {kind_of(claim).__name__} of {claim.sender}")


@dataclass(frozen=True, slots=True)
class Budget:
    """The allowed cost of the commands of one client, on a network with a fixed delay and no faults.

    A command takes at most `delays` message delays. At most `waits` commands may also wait for a timeout, which takes
    from `wait_ticks[0]` to `wait_ticks[1]` ticks. `messages` limits the messages between replicas per command.
    """

    delays: float
    messages: float = float("inf")
    waits: int = 0
    wait_ticks: tuple[int, int] = (0, 0)

    def check(self, latencies_ms: list[int], messages: int, delay_ms: int, tick_ms: int) -> Finding | None:
        """Check the latencies of all commands of a run, and the number of messages between its replicas."""
        oracle = "failover" if self.waits else "cost"
        fast_ms = self.delays * delay_ms
        slow = [latency for latency in latencies_ms if latency > fast_ms]
        if len(slow) > self.waits:
            return over_budget(oracle, f"more than {self.waits} commands take over {fast_ms} ms: {latencies_ms}")

        least_ticks, most_ticks = self.wait_ticks
        least_ms = least_ticks * tick_ms
        most_ms = most_ticks * tick_ms + fast_ms
        # A later command may arrive while a timer is already running, and then waits only for the rest of it.
        if slow and (slow[0] < least_ms or max(slow) > most_ms):
            return over_budget(
                oracle, f"a timeout should take {least_ms} to {most_ms} ms; commands take {latencies_ms}"
            )
        if messages > self.messages * len(latencies_ms):
            return over_budget(
                oracle, f"{len(latencies_ms)} commands take {messages} messages, not {self.messages} each"
            )
        return None

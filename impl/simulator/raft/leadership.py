"""Checks the rules of leases and of leadership transfers, at the step that breaks one.

The specification has no clocks, and leaves transfers free. A stale read would need several rare events together.

lease     a server supports no candidate while a lease that it has confirmed may last. A leader reads by its lease only
          while a quorum is bound like that, and never after it has asked another server to take over
transfer  a leader asks only a successor that has its whole log, and the successor starts an election at once
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from ...raft import Message, RaftCore
from ...raft.messages import AppendResponse, HeartbeatResponse, PreVoteResponse
from ...trace import Event
from ..violations import Finding
from .scenarios import ServiceScenario


class Leadership:
    """Watches the messages and the steps of one run."""

    def __init__(self, scenario: ServiceScenario) -> None:
        self._scenario = scenario
        # For each follower, the end of the last lease that it has confirmed.
        self._leased_until_ms = dict.fromkeys(scenario.all_ids, 0)
        # For each leader, the time of each follower's last answer to it.
        self._answered_ms: dict[str, dict[str, int]] = {name: {} for name in scenario.all_ids}
        # The servers that have asked for a successor since they last became leader.
        self._handed_over: set[str] = set()

    def sent(self, core: RaftCore | None, message: Message, now_ms: int) -> Finding | None:
        """Check a message that `core` sends."""
        source = message.source
        dest = message.dest
        is_following = core is not None and core.leader == dest
        # A follower is loyal after any request of its leader, so a changed core may renew its lease by entries too.
        if isinstance(message, HeartbeatResponse) or (is_following and isinstance(message, AppendResponse)):
            self._answered_ms[dest][source] = now_ms
        if is_following and isinstance(message, HeartbeatResponse):
            self._leased_until_ms[source] = now_ms + self._scenario.lease_ticks * self._scenario.tick_ms
        if isinstance(message, PreVoteResponse) and message.vote_granted and now_ms < self._leased_until_ms[source]:
            return Finding("lease", f"{source} supports {dest} during a lease that it gave")
        return None

    def stepped(self, core: RaftCore, events: Sequence[Event], now_ms: int, resumed_ms: int) -> Iterator[Finding]:
        """Check the steps of one batch. Changes of the membership have exceptions, so those runs are not checked.

        All clocks stand still until `resumed_ms`; see `quiet`.
        """
        if core.config.membership_changes:
            return
        name = core.node_id
        for event in events:
            match event.action, event.args:
                case "BecomeLeader", _:
                    self._handed_over.discard(name)
                case "SendTimeoutNow", {"j": successor}:
                    self._handed_over.add(name)
                    matched = event.observations.get(f"matchIndex[{name}][{successor}]")
                    if matched != event.observations[f"lastIndex[{name}]"]:
                        yield Finding("transfer", f"{name} hands over to {successor}, which may lack entries")
                case "HandleTimeoutNow", {"m": {"mterm": term}} if term == core.current_term and core._may_campaign():
                    # An election would have raised the term.
                    yield Finding("transfer", f"{name} is asked to take over, but starts no election")
                case "ReadByLease", _ if name in self._handed_over:
                    yield Finding("lease", f"{name} reads by its lease after it has handed over")
                case "ReadByLease", _ if not core.can_commit(self._loyal_to(name, now_ms, resumed_ms)):
                    yield Finding("lease", f"{name} reads by its lease, although a quorum may elect another")

    def _loyal_to(self, leader: str, now_ms: int, resumed_ms: int) -> list[str]:
        """Return the leader, and the followers whose election timeout cannot have expired since they answered it."""
        shortest_timeout_ms = self._scenario.election_timeout_ticks[0] * self._scenario.tick_ms
        answers = self._answered_ms[leader].items()
        loyal = [name for name, time_ms in answers if now_ms <= max(time_ms, resumed_ms) + shortest_timeout_ms]
        return [leader, *loyal]

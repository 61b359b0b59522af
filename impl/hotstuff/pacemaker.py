"""View synchronisation for HotStuff. Only liveness depends on it.

A view ends with a certificate: a quorum has either voted for its block or timed out. Every proposal and timeout carries
proof that the previous view has ended, so a single message brings a lagging replica into the current view.

A leader seems to be down if its view timed out and it has neither proposed nor voted since. Replicas skip its later
views by timing out at once. The order of leaders stays fixed, so replicas need not agree on who is down, and a wrong
guess costs at most a view. Once every replica has led twice without a decision, no view is skipped until the next
decision. Liveness therefore does not depend on the guesses. Among 3f + 1 replicas of which f are down, three others
always lead in a row, which is enough to commit.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from dataclasses import replace

from ..agreement import Application
from ..agreement.certificates import Certificate
from ..signing import Authentication, Signature, Signed, make_votes
from .config import Config
from .effects import DurableState
from .messages import NewView, QuorumCertificate, Timeout, ViewCertificate
from .safety import SafetyRules

BYPASS_TURNS = 64
"""A collector that has failed to form a certificate is bypassed for this many of its turns."""


class Pacemaker(SafetyRules):
    """The part of a replica that runs the view timer and changes views."""

    def __init__(
        self,
        replica_id: str,
        config: Config,
        authentication: Authentication,
        application: Application,
        durable: DurableState,
    ) -> None:
        super().__init__(replica_id, config, authentication, application, durable)
        self._view_ticks = 0
        # The latest timeout of each replica.
        self._timeouts: dict[str, Signed[Timeout]] = {}
        # The last view in which each replica has proposed or voted, and the last of its own views that has timed out.
        self._active = dict.fromkeys(config.replicas, 0)
        self._missed = dict.fromkeys(config.replicas, 0)
        # The view until which the votes for each collector go to all replicas.
        self._bypassed_until = dict.fromkeys(config.replicas, 0)

    def collector(self, view: int) -> str:
        """Return the replica that collects the votes of `view`."""
        return self.config.leader(view + 1)

    @property
    def _views_overdue(self) -> int:
        """The number of views without a decision beyond two turns of every replica."""
        return max(0, self.position.view - self._tree.root_view - 2 * len(self.config.replicas))

    @property
    def _timeout_ticks(self) -> int:
        """The view timeout in ticks. It grows while a decision is overdue."""
        return self.config.view_ticks + self.config.growth_ticks * self._views_overdue

    def _has_begun(self) -> bool:
        """Return True if some replica wants a decision. Until then, the view does not time out."""
        return (
            self.application.has_work()
            or any(block.value for block in self._tree)
            or any(timeout.content.view >= self.position.view for timeout in self._timeouts.values())
        )

    def _ends_view(self, certificate: ViewCertificate) -> bool:
        """Return True if the certificate ends its view, as every certificate does in chained HotStuff."""
        return True

    def _enter_view(self, certificate: ViewCertificate) -> None:
        """Enter the view after the certificate's, if the certificate ends its view and the replica is not past it."""
        if certificate.vote.view >= self.position.view and self._ends_view(certificate):
            self.position = replace(self.position, view=certificate.vote.view + 1, entry=certificate)
            self._view_ticks = 0
            self._record_step("EnterView")
            if isinstance(certificate.vote, Timeout):
                self._missed[self.config.leader(certificate.vote.view)] = certificate.vote.view

    def _proves_entry(self, view: int, certified: QuorumCertificate, entry: ViewCertificate | None) -> bool:
        """Return True if one of the certificates ends the view before `view`. The caller has verified `certified`."""
        if self._is_entry(view, certified):
            return True
        return entry is not None and self._is_entry(view, entry) and self._is_certified(entry)

    def _is_entry(self, view: int, certificate: ViewCertificate) -> bool:
        return certificate.vote.view == view - 1 and self._ends_view(certificate)

    def _entry_proof(self, certified: QuorumCertificate) -> ViewCertificate | None:
        """Return the proof of entry into the current view, or None if `certified` already is that proof."""
        return None if self._is_entry(self.position.view, certified) else self.position.entry

    # Skipping leaders that are down ----------------------------------------------------------------------------------

    def _heard_from(self, replica: str, view: int) -> None:
        """Record an authentic proposal or vote. Timeouts do not count: a replica that hears nobody sends them too."""
        self._active[replica] = max(self._active[replica], view)

    def _seems_down(self, replica: str) -> bool:
        return replica != self.replica_id and self._missed[replica] > self._active[replica] and not self._views_overdue

    def _is_bypassed(self, collector: str) -> bool:
        """Return True if the votes that `collector` should collect go to all replicas."""
        return self._seems_down(collector) or self.position.view < self._bypassed_until[collector]

    def _skip(self) -> bool:
        """Time out at once if the leader seems to be down and there is work."""
        view = self.position.view
        if not self._seems_down(self.config.leader(view)) or self.position.voted >= view or not self._has_begun():
            return False
        self._time_out()
        return True

    # Timeouts --------------------------------------------------------------------------------------------------------

    def _expire(self) -> None:
        """Advance the view timer. Once it has expired, send a timeout every `view_ticks`."""
        if self._view_ticks < self.config.pause_ticks or self._has_begun():
            self._view_ticks += 1
        waited = self._view_ticks - self._timeout_ticks
        if waited >= 0 and waited % self.config.view_ticks == 0:
            self._time_out()

    def _time_out(self) -> None:
        view, vote = self.position.view, self.position.vote
        if vote is not None and vote.content.view == view:
            self._bypassed_until[self.collector(view)] = view + BYPASS_TURNS * len(self.config.replicas)
        timeout = self._timeouts[self.replica_id] = self._sign_timeout()
        high = self.position.high
        self._send(NewView(timeout, high, self.position.vote, self._entry_proof(high)), *self.others)

    def _has_timed_out(self, sender: str, view: int) -> bool:
        known = self._timeouts.get(sender)
        return known is not None and known.content.view >= view

    def _may_join(self, voters: Collection[str]) -> bool:
        """Return True if `voters` must include a correct replica, so that this replica may time out with them."""
        return self.config.has_correct(voters)

    def _is_given_up(self, voters: Collection[str]) -> bool:
        return self.config.is_quorum(voters)

    def _count_timeouts(self) -> bool:
        """Time out when f + 1 other replicas have, and leave the view when a quorum has."""
        signatures: defaultdict[int, dict[str, bytes]] = defaultdict(dict)
        for sender, timeout in self._timeouts.items():
            if timeout.content.view >= self.position.view and isinstance(timeout.proof, Signature):
                signatures[timeout.content.view][sender] = timeout.proof.value
        for view, voters in sorted(signatures.items(), reverse=True):
            if self._is_given_up(voters):
                self._enter_view(Certificate(Timeout(view), make_votes(self.config, voters)))
                return True
            if view == self.position.view and self.replica_id not in voters and self._may_join(voters):
                self._time_out()
                return True
        return False

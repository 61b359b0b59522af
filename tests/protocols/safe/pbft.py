"""Safe changes of the PBFT core, modelled on BFT-SMaRt."""

from dataclasses import replace

from comitia.impl.pbft import Commit, PbftCore, Prepare, Refusal
from comitia.impl.pbft.messages import Proposal, Request, Signed

from .change import SafeChange


class BatchTimer(PbftCore):
    """The primary proposes when a batch is full or has waited for three ticks, as BFT-SMaRt's batch timeout does.

    It is safe because the specification lets a primary propose at any time.
    """

    DELAY_TICKS = 3
    _waited_ticks = 0

    def _propose(self):
        if self._waited_ticks >= self.DELAY_TICKS or len(self.clients.pending) >= self.config.max_batch:
            super()._propose()

    def _is_timer_running(self):
        self._waited_ticks = self._waited_ticks + 1 if self.is_primary and self.clients.pending else 0
        self._propose()
        self._waited_ticks %= self.DELAY_TICKS
        return super()._is_timer_running()


class IgnoresLiars(PbftCore):
    """Counts no more votes of a replica that has signed two conflicting ones. BFT-SMaRt ignores only the second vote.

    It is safe because fewer votes form no new quorum, and the correct replicas are a quorum by themselves.
    """

    _liars = frozenset()

    def _count(self, votes, sender, digest, signature):
        if sender in self._liars:
            return Refusal.NOT_WANTED
        refusal = super()._count(votes, sender, digest, signature)
        if refusal is Refusal.CONFLICTING:
            self._liars |= {sender}
        return refusal


class KeepsEarlyMessages(PbftCore):
    """Keeps proposals and votes until their view or window begins, like BFT-SMaRt's out-of-context messages.

    It is safe because the network could have delayed them just as long.
    """

    EARLY = Refusal.FUTURE_VIEW, Refusal.VIEW_CHANGING, Refusal.OUTSIDE_WATER_MARKS
    MAX_KEPT = 16
    _early = ()

    def _on_proposal(self, proposal):
        return self._keep(proposal, super()._on_proposal(proposal))

    def _on_signed(self, message):
        refusal = super()._on_signed(message)
        return self._keep(message, refusal) if isinstance(message.content, Prepare | Commit) else refusal

    def _keep(self, message, refusal):
        if refusal in self.EARLY and message not in self._early:
            self._early = (*self._early, message)[-self.MAX_KEPT :]
        return refusal

    def _retry(self):
        early, self._early = self._early, ()
        for message in early:
            if isinstance(message, Proposal):
                self._on_proposal(message)
            else:
                self._on_signed(message)

    def _enter(self, new_view, plan):
        super()._enter(new_view, plan)
        self._retry()

    def _reach(self, certificate):
        super()._reach(certificate)
        self._retry()


class ForwardsBeforeSuspecting(PbftCore):
    """A backup forwards a request after one timeout, and leaves the view only after a second, as in BFT-SMaRt.

    It is safe because no safety rule depends on time, or on who delivers a request.
    """

    @property
    def timeout_ticks(self):
        return 2 * super().timeout_ticks if self.is_active else super().timeout_ticks

    def _send(self, message, *dests):
        is_forwarded = isinstance(message, Signed) and isinstance(message.content, Request)
        if not is_forwarded or 2 * self._elapsed_ticks >= self.timeout_ticks:
            super()._send(message, *dests)


class OneInstanceAtATime(PbftCore):
    """The primary has one batch in flight, and proposes nothing while it fetches a state, as in BFT-SMaRt.

    It is safe because it only postpones proposals.
    """

    def __init__(self, replica_id, config, authentication, durable=None):
        super().__init__(replica_id, replace(config, max_in_flight=1), authentication, durable)

    def _propose(self):
        if self._checkpoints.wanted is None:
            super()._propose()


CHANGES = tuple(
    map(SafeChange, (BatchTimer, IgnoresLiars, KeepsEarlyMessages, ForwardsBeforeSuspecting, OneInstanceAtATime))
)

"""Basic HotStuff: one block at a time.

A view has up to four phases. The leader proposes a block, and the replicas vote for it three times, each time for the
certificate of the votes before, which the leader has sent to all (Yin et al. 2019, algorithms 1 and 2):

  prepare      a replica votes for the block, if its lock allows that
  pre-commit   for the certificate of the first votes
  commit       for that of the second, and is locked on the block
  decide       with the certificate of the third, the block is committed, and the view is over

Then the replicas show the last certificate to the next leader. All else is as in chained HotStuff: messages, locks,
timeouts, and how replicas that are behind catch up. A decision takes more time, and 8(n - 1) messages instead of
2(n - 1); but it does not wait for blocks after it.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

from .core import HotStuffCore
from .messages import COMMIT, PRE_COMMIT, QuorumCertificate, ViewCertificate, Vote


class BasicHotStuffCore(HotStuffCore):
    """One replica of basic HotStuff. All replicas of a cluster must be of this kind."""

    last_phase = COMMIT

    def _ends_view(self, certificate: ViewCertificate) -> bool:
        return not isinstance(certificate.vote, Vote) or certificate.vote.phase == COMMIT or certificate.vote.view == 0

    def _learn(self, certificate: QuorumCertificate) -> None:
        """A quorum has voted for a block that is here, in one of the phases."""
        vote, before = certificate.vote, self.position
        block = self._tree.get(vote.block)
        if block is None:
            return
        if vote.place > before.high.vote.place:
            self.position = replace(self.position, high=certificate)
        if self._is_locked_by(vote) and vote.view > before.locked.vote.view:
            self.position = replace(self.position, locked=certificate)
        if self.position != before:
            self._did("Learn", block)
        if self._is_final(vote):
            self._commit(block, certificate)

    def _is_locked_by(self, vote: Vote) -> bool:
        """Whether the replica is locked on what a quorum has voted for like that: it has seen the first certificate."""
        return vote.phase >= PRE_COMMIT

    def _is_final(self, vote: Vote) -> bool:
        """Whether a block is committed when a quorum has voted for it like that."""
        return vote.phase == COMMIT

    def _may_confirm(self, vote: Vote) -> bool:
        """Once in a phase, and not in a view that is over or given up.

        Unlike in the paper, a replica confirms only a block that it has voted for. Safety does not need this, but
        accountability does: a vote of any phase then shows that the signer's lock allowed the block.
        """
        last = self.position.vote
        if last is None or last.content.block != vote.block:
            return False
        return vote.view == self.position.view > self.position.given_up and last.content.place < vote.place

    def _enter_view(self, certificate: ViewCertificate) -> None:
        """The next leader may not have heard of the decision."""
        view = self.position.view
        super()._enter_view(certificate)
        leader = self.config.leader(self.position.view)
        if self.position.view > view and isinstance(certificate.vote, Vote) and leader != self.replica_id:
            self._send(certificate, leader)

    def _announce(self, certificate: QuorumCertificate) -> None:
        if self._may_propose(self.replica_id, certificate.vote.view):
            self._send(certificate, *self.others)

    def _rules(self) -> tuple[Callable[[], bool], ...]:
        # What is decided comes first: the next leader proposes nothing if there is no more work.
        return self._decide, self._confirm, *super()._rules()

    def _confirm(self) -> bool:
        """Vote in the phase after that of the highest certificate."""
        high = self.position.high.vote
        vote = replace(high, phase=high.phase + 1)
        if high.phase == COMMIT or not self._may_confirm(vote):
            return False
        self._send_vote(vote)
        return True

    def collector(self, view: int) -> str:
        return self.config.leader(view)

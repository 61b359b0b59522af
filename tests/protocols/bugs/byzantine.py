"""Known bugs of the Byzantine cores, each as a variant of a core.

Most variants revert a fix. The others drop a check that simulation once failed to reach.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from dataclasses import replace
from typing import Any

from comitia.impl import pbft, tendermint
from comitia.impl.common.encoding import digest_of
from comitia.impl.hotstuff import HotStuffCore, Refusal
from comitia.impl.hotstuff import core as hotstuff_module
from comitia.impl.pbft import PbftCore
from comitia.impl.tendermint import TendermintCore
from comitia.impl.tendermint import core as tendermint_module
from comitia.impl.tendermint.messages import NEW
from comitia.impl.tendermint.votes import Ballots

from .bug import Bug


class CountsOnlyThisView(PbftCore):
    """Stops its timer when a replica's request for a later view replaces that for the current one."""

    def _is_timer_running(self) -> bool:
        has_quorum = self.is_active or len(self._view_changes.of(self.view)) >= self.config.quorum
        return has_quorum and super()._is_timer_running()


class SendsStateEveryTime(PbftCore):
    """Answers requests for its state at a fixed rate."""

    def _may_send_state(self, peer: str, sequence: int) -> bool:
        return self._may_answer(f"{peer} state")


class AnyExecutionRestartsTimer(PbftCore):
    """Restarts its timer with every execution, so the primary can ignore one client by serving another."""

    def _restarts_timer(self, oldest: Any) -> bool:
        return True


class AnswersReplayedStatus(PbftCore):
    """Answers the first status of a peer in each period, even a replayed one."""

    def _status_to_answer(self, peer: str, status: Any) -> Any:
        return status if self._may_answer(peer) else None


class LosesCheckpoint(PbftCore):
    """Does not restore, after a restart, the state of a checkpoint that it has voted for."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._owes_checkpoint = False

    def _execute_next(self) -> None:
        slot = self.log.get(self.executed + 1)
        if slot is not None and slot.is_committed:
            super()._execute_next()


class RebuildsViewChange(PbftCore):
    """Signs a second VIEW-CHANGE after a restart, which differs if a checkpoint has become stable since the first."""

    def _vote_again(self, view_change: Any) -> None:
        super()._vote_again(None)


class RefusesOvertakenState(PbftCore):
    """Refuses a state if a later checkpoint has become stable while it was in transit."""

    def _on_state_body(self, message: Any) -> Any:
        wanted = self._checkpoints.wanted
        is_overtaken = wanted is not None and message.certificate.sequence < wanted.sequence
        return pbft.Refusal.NOT_WANTED if is_overtaken else super()._on_state_body(message)


class AnswersReplayedHeight(TendermintCore):
    """Has one rate limit for all statuses of a peer, which replayed ones can use up."""

    def _on_status(self, message: Any, status: Any) -> Refusal | None:
        self._reported.clear()
        return super()._on_status(message, status)


class NeverSkips(HotStuffCore):
    """Waits for a whole timeout in each view of a leader that is down."""

    def _seems_down(self, replica: str) -> bool:
        return False


class ForgetsEntry(TendermintCore):
    """Forgets in a restart the precommits that ended the previous round."""

    def __init__(self, replica_id: str, config: Any, authentication: Any, application: Any, durable: Any) -> None:
        forgetful = replace(durable, position=replace(durable.position, entry=()))
        super().__init__(replica_id, config, authentication, application, forgetful)


class _LeakyBallots(Ballots):
    def add(self, vote: Any, current_round: int) -> None:
        places = [*self._votes, (type(vote.content), vote.content.round)]
        super().add(vote, current_round)
        for place in places:
            self._votes.setdefault(place, {})


class KeepsEmptyRounds(TendermintCore):
    """Keeps an empty entry for each future round whose votes it has dropped."""

    def _forget_height(self) -> None:
        super()._forget_height()
        self._ballots = _LeakyBallots()


class AnyPolkaUnlocks(TendermintCore):
    """Votes against its lock for a value with any polka, even an older one."""

    def _lock_allows(self, digest: bytes, proof_round: int) -> bool:
        return proof_round != NEW or super()._lock_allows(digest, proof_round)


class TwoThirdsAreAQuorum(TendermintCore):
    """Takes exactly two thirds of the weight for a polka or a commit."""

    def _is_polka(self, voters: Collection[str]) -> bool:
        return 3 * self.config.weight_of(voters) >= 2 * self.config.weight_of(self.config.replicas)

    _is_commit = _is_polka


class PolkaOfAnyRound(TendermintCore):
    """Does not compare the round of a proposal's polka with the round that the proposal states."""

    def _is_proven(self, proposal: tendermint.messages.Proposal) -> bool:
        propose, polka = proposal.propose, proposal.polka
        if polka is not None and propose.content.proof_round != NEW:
            propose = replace(propose, content=replace(propose.content, proof_round=polka.vote.round))
        return super()._is_proven(replace(proposal, propose=propose))


def _trusting(module: Any, digests: dict[bytes, Any], handle: Callable[[], Any]) -> Any:
    """Call `handle` while `module` takes each value in `digests` to have the digest that the message claims."""
    module.digest_of = lambda value: digests[value] if value in digests else digest_of(value)
    try:
        return handle()
    finally:
        module.digest_of = digest_of


class TrustsCertifiedValue(TendermintCore):
    """Does not compare a certified value with its digest."""

    def _on_certified(self, certified: Any) -> Refusal | None:
        claimed = {certified.value: certified.certificate.vote.digest}
        return _trusting(tendermint_module, claimed, lambda: TendermintCore._on_certified(self, certified))


class NeverBypasses(HotStuffCore):
    """Sends its votes to all only if their collector seems to be down, so a broken link costs timeouts for ever."""

    def _is_bypassed(self, collector: str) -> bool:
        return self._seems_down(collector)


class CallsLatePartsWrong(HotStuffCore):
    """Refuses a repeated or late part of a snapshot as invalid."""

    def objection_to_part(self, part: Any) -> Refusal | None:
        refusal = super().objection_to_part(part)
        return Refusal.WRONG_VALUE if refusal and self._download and self._download.parts else refusal


class DropsLateVotes(NeverBypasses):
    """Loses the votes of a view that ends before the voter's timeout is counted. Bypassing would hide this bug."""

    def _on_vote(self, vote: Any) -> Refusal | None:
        return Refusal.STALE if vote.content.view < self.position.view else super()._on_vote(vote)


class IgnoresEntry(HotStuffCore):
    """Does not learn a certificate that arrives only as proof that a view has ended."""

    def _follow(self, view: int, certified: Any, entry: Any) -> None:
        self._take_certificate(certified)
        if entry is not None and self.position.view < view:
            self._enter_view(entry)


class TrustsFetchedValues(HotStuffCore):
    """Does not compare the values of fetched blocks with their digests."""

    def _on_chain(self, blocks: Any) -> Refusal | None:
        claimed = {block.value: block.header.payload for block in blocks}
        return _trusting(hotstuff_module, claimed, lambda: HotStuffCore._on_chain(self, blocks))


class DoesNotTellLeader(HotStuffCore):
    """Does not send the next leader the certificate that begins its view."""

    _entering: Any = None

    def _enter_view(self, certificate: Any) -> None:
        self._entering = certificate
        super()._enter_view(certificate)
        self._entering = None

    def _send(self, message: Any, *dests: str) -> None:
        if message is not self._entering:
            super()._send(message, *dests)


class SendsNoHeartbeats(HotStuffCore):
    """Is silent while idle, so a replica that has missed the last decisions stays behind."""

    def __init__(self, replica_id: str, config: Any, *arguments: Any) -> None:
        super().__init__(replica_id, replace(config, heartbeat_ticks=None), *arguments)


class RestartsFetch(HotStuffCore):
    """Fetches all undecided blocks again with every new certificate, and in every period without progress."""

    def _take_certificate(self, certificate: Any) -> None:
        super()._take_certificate(certificate)
        if self._missing is certificate:
            self._missing_ticks = self.config.status_ticks

    def _ask(self) -> None:
        if self._recent_attempts == 0:
            self._missing_ticks = self.config.status_ticks
        self._recent_attempts = 1
        super()._ask()

    def _fetch(self, wanted: Any) -> None:
        self._continued = set()
        super()._fetch(wanted)


class TrustsNewView(HotStuffCore):
    """Does not verify the highest certificate in a timeout."""

    _trusted: Any = None

    def _on_timeout(self, message: Any) -> Refusal | None:
        self._trusted = message.high
        refusal = super()._on_timeout(message)
        self._trusted = None
        return refusal

    def _is_certified(self, certificate: Any) -> bool:
        return certificate is self._trusted or super()._is_certified(certificate)


def under(*attacks: str) -> Callable[[Any], bool]:
    """Return the test that a faulty replica of a scenario mounts one of these attacks."""
    return lambda one: one.faulty > 0 and any(kind.value in attacks for kind in (one.attack, *one.other_attacks))


def _has_old_polkas(scenario: Any) -> bool:
    return scenario.faulty > 0 and scenario.attack.value == "old-proofs"


def _fetches_slowly(scenario: Any) -> bool:
    return scenario.checkpoints is None and scenario.value_bytes > 0 < scenario.link.bytes_per_ms


def _bug(protocol: str, make_core: type, seed: int, failure: str, suits: Callable[[Any], bool] = lambda _: True) -> Bug:
    return Bug(protocol, seed, failure, make_core=make_core, suits=suits)


_VARIANTS = (
    _bug("pbft", CountsOnlyThisView, 41, "progress"),
    _bug("pbft", SendsStateEveryTime, 153, "transfer", lambda one: one.state_bytes > 200 * one.link.bytes_per_ms > 0),
    _bug("pbft", AnyExecutionRestartsTimer, 71, "progress", under("censorship")),
    _bug("pbft", AnswersReplayedStatus, 171, "progress", under("nagging")),
    _bug("pbft", LosesCheckpoint, 8, "durability"),
    _bug("pbft", RebuildsViewChange, 168, "trace"),
    _bug("pbft", RefusesOvertakenState, 302, "transfer", lambda one: one.state_bytes > 0 < one.link.bytes_per_ms),
    _bug("tendermint", AnswersReplayedHeight, 34, "progress", under("nagging")),
    _bug("hotstuff", NeverSkips, 1, "failover", lambda one: one.has_budget),
    _bug("tendermint", ForgetsEntry, 67, "progress", under("staggering")),
    _bug("tendermint", KeepsEmptyRounds, 267, "memory", under("flooding")),
    _bug("tendermint", AnyPolkaUnlocks, 192, "trace", _has_old_polkas),
    _bug(
        "tendermint", TwoThirdsAreAQuorum, 45, "certificates", lambda one: (sum(one.weights) or one.replicas) % 3 == 0
    ),
    _bug("tendermint", PolkaOfAnyRound, 318, "trace", _has_old_polkas),
    _bug("tendermint", TrustsCertifiedValue, 386, "agreement", under("mutation", "mixed")),
    _bug("hotstuff", NeverBypasses, 40, "failover", lambda one: one.has_broken_link),
    _bug("hotstuff", CallsLatePartsWrong, 90, "acceptance", lambda one: one.checkpoints is not None),
    _bug("hotstuff", DropsLateVotes, 371, "progress", under("early-timeouts")),
    _bug("hotstuff", IgnoresEntry, 246, "progress", under("old-proofs")),
    _bug("hotstuff", TrustsFetchedValues, 4, "agreement", under("garbling")),
    _bug("hotstuff", DoesNotTellLeader, 175, "progress", under("staggering")),
    _bug("hotstuff", SendsNoHeartbeats, 73, "progress", lambda one: not (one.is_busy or one.last_commands)),
    _bug("hotstuff", RestartsFetch, 230, "transfer", _fetches_slowly),
    _bug("hotstuff", TrustsNewView, 32, "acceptance", under("garbling", "mutation")),
)
BUGS = {bug.make_core.__name__: bug for bug in _VARIANTS if bug.make_core}

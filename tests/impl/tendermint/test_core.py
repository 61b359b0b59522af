"""Tests each rule of Tendermint with one scenario."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import comitia
import pytest
from comitia.impl.common.encoding import digest_of
from comitia.impl.signing import Votes, make_votes
from comitia.impl.tendermint import Config, ContractError, Refusal, TendermintCore, is_convincing
from comitia.impl.tendermint.messages import (
    Certificate,
    Certified,
    Missed,
    Precommit,
    Prevote,
    Status,
)

from ..replicas import BAD, REPLICAS, Ledger, keys
from .support import QUICK, Cluster, alone, propose, sent, vote


def certified(kind: type, round_: int, value: bytes) -> Certificate:
    """Return a valid certificate of b, c and d at height 1."""
    content = kind(1, round_, digest_of(value))
    return Certificate(content, make_votes(QUICK, {name: keys(name).sign(content).proof.value for name in "bcd"}))


def test_a_decision_costs_what_the_closed_form_says() -> None:
    cluster = Cluster(QUICK)
    cluster.run(1)
    assert cluster.decided() == [[b"b.1"]] * 4
    assert len(cluster.sent) == (4 - 1) * (2 * 4 + 1)


def test_the_proposer_of_a_value_that_is_too_large_gets_an_error() -> None:
    with pytest.raises(ContractError, match=r"returned 3 bytes, and Config\.max_value_bytes allows 2"):
        Cluster(replace(QUICK, max_value_bytes=2)).run(1)


def test_one_of_four_may_be_silent() -> None:
    cluster = Cluster(QUICK, faulty=["b"])
    cluster.run(25)
    decided = cluster.decided()
    assert decided[0] == decided[1] == decided[2]
    assert len(decided[0]) >= 3


def test_a_height_begins_when_one_replica_has_work() -> None:
    cluster = Cluster(QUICK)
    for ledger in cluster.ledgers.values():
        ledger.is_idle = True
    cluster.run(20)
    assert cluster.decided() == [[]] * 4
    assert {core.position.round for core in cluster.cores.values()} == {0}
    # b proposes, and decides at once.
    cluster.ledgers["b"].is_idle = False
    cluster.got_work("b")
    cluster.deliver()
    assert cluster.decided() == [[b"b.1"]] * 4
    # c is the next proposer but has no work. It proposes once b has timed out and voted.
    cluster.run(20)
    assert cluster.decided()[0][:2] == [b"b.1", b"c.2"]


def test_two_silent_replicas_of_four_stop_all_decisions() -> None:
    cluster = Cluster(QUICK, faulty=["b", "c"])
    cluster.run(25)
    assert cluster.decided() == [[], []]


def test_votes_have_weights() -> None:
    cluster = Cluster(replace(QUICK, weights=(5, 1, 1, 1)), faulty=["b", "c"])
    cluster.run(25)
    assert len(cluster.decided()[0]) >= 2
    assert cluster.decided()[0] == cluster.decided()[1]


def test_a_replica_is_locked_on_what_it_has_precommitted() -> None:
    core = alone()
    core.step(propose("b", 0, b"x"))
    core.step(vote("b", Prevote, 0, b"x"))
    assert sent(core.step(vote("c", Prevote, 0, b"x")), Precommit) == [Precommit(1, 0, digest_of(b"x"))]
    for other in "bc":
        core.step(vote(other, Precommit, 1, None))  # f + 1 are in round 1
    assert core.position.round == 1
    assert sent(core.step(propose("c", 1, b"y")), Prevote) == [Prevote(1, 1, None)]


def test_a_later_polka_unlocks() -> None:
    core = alone()
    core.step(propose("b", 0, b"x"))
    core.step(vote("b", Prevote, 0, b"x"))
    core.step(vote("c", Prevote, 0, b"x"))
    for other in "bc":
        core.step(vote(other, Precommit, 2, None))
    assert core.position.round == 2
    prevote = Prevote(1, 1, digest_of(b"y"))
    signatures = tuple(keys(name).sign(prevote).proof.value for name in "bcd")
    polka = Certificate(prevote, Votes(0b1110, signatures))
    too_few = Certificate(prevote, Votes(0b0110, signatures[:2]))
    assert core.step(propose("d", 2, b"y", 1, too_few)).refused is Refusal.BAD_PROOF
    assert core.step(propose("d", 2, b"y", 1, None)).refused is Refusal.BAD_PROOF
    assert sent(core.step(propose("d", 2, b"y", 1, polka)), Prevote) == [Prevote(1, 2, digest_of(b"y"))]


def test_a_polka_from_before_the_lock_does_not_unlock() -> None:
    core = alone()
    core.step(propose("c", 1, b"x"))
    for other in "bc":
        core.step(vote(other, Prevote, 1, b"x"))
    assert core.position.locked is not None
    assert core.position.locked.round == 1
    for other in "bc":
        core.step(vote(other, Precommit, 2, None))
    assert sent(core.step(propose("d", 2, b"y", 0, certified(Prevote, 0, b"y"))), Prevote) == [Prevote(1, 2, None)]


@pytest.mark.parametrize(
    ("config", "silent"),
    [(replace(QUICK, replicas=REPLICAS[:3]), "c"), (replace(QUICK, weights=(1, 1, 2, 2)), "d")],
)
def test_exactly_two_thirds_are_no_quorum(config: Config, silent: str) -> None:
    cluster = Cluster(config, faulty=silent)
    cluster.run(25)
    assert not any(cluster.decided())


def test_an_invalid_value_gets_no_vote() -> None:
    assert sent(alone().step(propose("b", 0, BAD)), Prevote) == [Prevote(1, 0, None)]


def test_nothing_is_signed_twice_after_a_restart() -> None:
    cluster = Cluster(QUICK)
    cluster.passes = lambda packet: False
    cluster.give("a", propose("b", 0, b"x"))
    cluster.restart("a")
    effects = cluster.give("a", propose("b", 0, b"y"))
    assert not sent(effects, Prevote)
    assert cluster.cores["a"].position.step == "prevote"
    assert [one.content.digest for one in cluster.cores["a"].position.votes] == [digest_of(b"x")]


def test_a_proposer_that_restarts_proposes_nothing_else() -> None:
    cluster = Cluster(QUICK)
    cluster.passes = lambda packet: False
    cluster.tick("b")
    assert cluster.cores["b"].position.proposal is not None
    cluster.restart("b").application.propose = None  # type: ignore[method-assign]
    cluster.tick("b")


def test_equivocation_leaves_evidence() -> None:
    core = alone()
    core.step(vote("b", Prevote, 0, b"x"))
    effects = core.step(vote("b", Prevote, 0, b"y"))
    assert effects.refused is Refusal.CONFLICTING
    (evidence,) = effects.evidence
    assert evidence.culprit == "b"
    assert is_convincing(keys("d"), evidence)
    assert not is_convincing(keys("d", "another cluster"), evidence)
    assert not is_convincing(keys("d"), replace(evidence, second=evidence.first))


def test_two_proposals_for_a_round_leave_evidence() -> None:
    core = alone()
    core.step(propose("b", 0, b"x"))
    (evidence,) = core.step(propose("b", 0, b"y")).evidence
    assert is_convincing(keys("c"), evidence)


def test_a_lagging_replica_catches_up() -> None:
    cluster = Cluster(QUICK)
    cluster.passes = lambda packet: "d" not in (packet.source, packet.dest)
    cluster.run(40)
    assert len(cluster.decided()[0]) > 8
    assert cluster.decided()[3] == []
    cluster.heal()
    cluster.run(12)
    assert cluster.decided()[3] == cluster.decided()[0][: len(cluster.decided()[3])]
    assert len(cluster.decided()[3]) >= len(cluster.decided()[0]) - 4


def test_signatures_count_in_their_own_cluster_only() -> None:
    foreign = keys("b", "another cluster").sign(Prevote(1, 0, None))
    assert alone().step(foreign).refused is Refusal.BAD_SIGNATURE
    with pytest.raises(ValueError, match="name of the cluster"):
        TendermintCore("a", QUICK, keys("a", ""), Ledger("a"))


def test_a_round_is_not_joined_for_the_sake_of_faulty_replicas() -> None:
    core = alone()
    core.step(vote("b", Prevote, 7, None))
    assert core.position.round == 0
    core.step(vote("c", Precommit, 7, None))
    assert core.position.round == 7


@pytest.mark.parametrize(
    ("message", "refusal"),
    [
        ("hello", Refusal.MALFORMED),
        (vote("b", Prevote, -1, None), Refusal.MALFORMED),
        (Missed(("x",)), Refusal.MALFORMED),  # type: ignore[arg-type]
        (propose("b", 0, b"x" * ((1 << 20) + 1)), Refusal.OVERSIZED),
        (vote("a", Prevote, 0, None), Refusal.UNKNOWN_REPLICA),
        (replace(vote("b", Prevote, 0, None), sender="c"), Refusal.BAD_SIGNATURE),
        (vote("b", Prevote, 0, None, height=3), Refusal.TOO_EARLY),
        (propose("c", 0, b"x"), Refusal.NOT_PROPOSER),
        (replace(propose("b", 0, b"x"), value=b"y"), Refusal.WRONG_VALUE),
        (replace(keys("b").sign(Status(1, 0)), sender="c"), Refusal.BAD_SIGNATURE),
        (Certified(Certificate(Precommit(1, 0, digest_of(b"x")), Votes(0, ())), b"x"), Refusal.BAD_CERTIFICATE),
        (propose("d", 2, b"x", 1, certified(Prevote, 0, b"x")), Refusal.BAD_PROOF),
        (propose("d", 2, b"x", 1, certified(Prevote, 1, b"y")), Refusal.BAD_PROOF),
        (Certified(certified(Precommit, 0, b"x"), b"y"), Refusal.WRONG_VALUE),
        (Certified(certified(Prevote, 0, b"x"), b"y"), Refusal.WRONG_VALUE),
        (Certified(Certificate(Precommit(1, 0, None), Votes(0, ())), b"x"), Refusal.MALFORMED),
    ],
)
def test_refusals_change_nothing(message: Any, refusal: Refusal) -> None:
    core = alone()
    before = core.position
    effects = core.step(message)
    assert (effects.refused, effects.persist, effects.send) == (refusal, None, ())
    assert core.position == before
    assert core.refusals[refusal] == 1


def test_votes_of_rounds_to_come_are_bounded() -> None:
    core = alone()
    for round_ in range(1, 50):
        core.step(vote("b", Prevote, round_, None))
    assert core.votes_stored == 2


@pytest.mark.parametrize(
    "settings",
    [
        {"replicas": ()},
        {"replicas": ("a", "a")},
        {"weights": (1, 1)},
        {"weights": (0, 1, 1, 1)},
        {"proposers": ("x",)},
        {"vote_ticks": 0},
        {"growth_ticks": -1},
    ],
)
def test_bad_settings_are_refused(settings: dict[str, Any]) -> None:
    with pytest.raises(ValueError, match=r"\S+ \S+"):
        replace(QUICK, **settings)


def test_a_second_precommit_for_an_earlier_height_is_traced() -> None:
    class Echoes(TendermintCore):
        def _on_vote(self, vote):
            content = vote.content
            if isinstance(content, Prevote) and content.height < self.position.height:
                self._publish(self.authentication.sign(Precommit(content.height, content.round, content.digest)))
            return super()._on_vote(vote)

    cluster = comitia.Cluster("tendermint", "abcd", core=Echoes)
    cluster.mark_faulty("d")
    cluster.crash("d")
    cluster.execute(b"x")
    cluster.execute(b"y")
    assert cluster.validate()
    cluster.send("d", "abc", cluster.sign("d", Prevote(1, 0, digest_of(b"other"))))
    cluster.deliver()
    assert "SendPrecommit" in cluster.validate().report.splitlines()[0]

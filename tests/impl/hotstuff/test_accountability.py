"""Tests that the culprits of a HotStuff fork across views are identified."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

import pytest
from comitia.impl.common.encoding import digest_of
from comitia.impl.hotstuff import BasicHotStuffCore, Block
from comitia.impl.hotstuff.accountability import Amnesia, Commitment, evidence_of, is_committed, is_convincing
from comitia.impl.hotstuff.messages import COMMIT, Chain, Proposal

from ..replicas import keys
from .support import QUICK, Cluster, Ledger, certified, child, vote_for


def commitment(views: Iterable[int], voters: str, before: Block | None = None) -> Commitment:
    """Return a commitment of blocks in these views that extends `before`. The last three views are consecutive."""
    blocks: list[Block] = []
    for view in views:
        parent = blocks[-1] if blocks else before
        blocks.append(child(view, voters.encode(), parent, voters if blocks else "bcd"))
    header = None if before is None else before.header
    return Commitment(header, tuple(blocks), certified(vote_for(blocks[-1]), voters))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second"),
    [
        ((2, 3, 4), (5, 6, 7)),
        ((2, 3, 4, 6, 7, 8), (9, 11, 12, 13)),
        ((2, 4, 5, 6), (3, 7, 8, 9)),
        ((6, 7, 8), (2, 9, 10, 11)),
    ],
)
def test_a_replica_that_votes_against_its_lock_is_convicted(first: Iterable[int], second: Iterable[int]) -> None:
    for before in (None, child(1, b"common")):
        one, other = commitment(first, "abc", before), commitment(second, "bcd", before)
        assert is_committed(keys("a"), QUICK, one)
        assert is_committed(keys("a"), QUICK, other)
        for proofs in (evidence_of(QUICK, one, other), evidence_of(QUICK, other, one)):
            assert [proof.culprit for proof in proofs] == ["b", "c"]
            assert all(isinstance(proof, Amnesia) and is_convincing(keys("d"), proof) for proof in proofs)


def test_a_core_proves_each_of_its_decisions() -> None:
    cluster = Cluster(QUICK)
    cluster.run(12)
    for core in cluster.cores.values():
        for height in range(1, len(core.decisions) + 1):
            proof = core.commitment(height)
            assert proof.blocks[0] == core.decisions[height - 1]
            assert is_committed(keys("a"), QUICK, proof)


def test_there_is_no_evidence_without_a_fork() -> None:
    one = commitment((2, 3, 4), "abc")
    assert evidence_of(QUICK, one, one) == ()
    assert evidence_of(QUICK, one, commitment((5, 6, 7), "bcd", one.blocks[0])) == ()


def test_what_correct_replicas_sign_convicts_nobody() -> None:
    (proof, _) = evidence_of(QUICK, commitment((2, 3, 4), "abc"), commitment((5, 6, 7), "bcd"))
    assert isinstance(proof, Amnesia)
    later = child(5, b"later", child(4, b"parent"))  # The parent is newer than the lock, so this vote is allowed.
    vote = keys("b").sign(vote_for(later))
    parent = child(4, b"parent").header
    assert digest_of(parent) == later.header.parent
    assert not is_convincing(keys("d"), replace(proof, second=vote, conflicting=later.header, parent=parent))
    assert not is_convincing(keys("d"), replace(proof, second=vote))
    assert not is_convincing(keys("d"), replace(proof, first=replace(proof.first, sender="d")))
    assert not is_convincing(keys("d", "another cluster"), proof)


def test_a_commitment_needs_three_consecutive_views() -> None:
    one = commitment((2, 3, 4), "abc")
    assert not is_committed(keys("a"), QUICK, replace(one, blocks=one.blocks[:2]))
    assert not is_committed(keys("a"), QUICK, replace(one, certificate=certified(one.certificate.vote, "ab")))
    blocks = [child(2, b"x")]
    blocks.append(child(4, b"", blocks[-1]))
    blocks.append(child(5, b"", blocks[-1]))
    assert not is_committed(keys("a"), QUICK, Commitment(None, tuple(blocks), certified(vote_for(blocks[-1]))))


def basic_commitment(views: Iterable[int], voters: str) -> Commitment:
    chain = commitment(views, voters)
    return replace(chain, certificate=certified(replace(chain.certificate.vote, phase=COMMIT), voters))


@pytest.mark.parametrize(
    ("first", "second"), [((2,), (2,)), ((2,), (3,)), ((2,), (2, 5)), ((3,), (2, 4, 7)), ((1, 4), (2, 3, 5))]
)
def test_every_fork_of_basic_hotstuff_convicts(first: Iterable[int], second: Iterable[int]) -> None:
    one, other = basic_commitment(first, "abc"), basic_commitment(second, "bcd")
    assert all(is_committed(keys("a"), QUICK, proof, is_basic=True) for proof in (one, other))
    for proofs in (evidence_of(QUICK, one, other), evidence_of(QUICK, other, one)):
        assert [proof.culprit for proof in proofs] == ["b", "c"]
        assert all(is_convincing(keys("d"), proof, is_basic=True) for proof in proofs)


def test_three_blocks_neither_lock_nor_commit_in_basic_hotstuff() -> None:
    one = commitment((2, 3, 4), "abc")
    (proof, _) = evidence_of(QUICK, one, commitment((5, 6, 7), "bcd"))
    assert not is_convincing(keys("d"), proof, is_basic=True)
    assert not is_convincing(keys("d"), replace(proof, locking=proof.locking[-1:]), is_basic=True)
    assert not is_committed(keys("d"), QUICK, one, is_basic=True)


def test_a_replica_confirms_only_the_block_that_it_has_voted_for() -> None:
    core = BasicHotStuffCore("a", QUICK, keys("a"), Ledger("a"))
    own, other = child(1, b"x"), child(1, b"y")
    core.step(Proposal(keys("b").sign(own.header), own.value, own.justify, None))
    core.step(certified(vote_for(other)))
    core.step(Chain((other,)))
    assert core.position.high.vote == vote_for(other)
    assert core.position.vote.content == vote_for(own)

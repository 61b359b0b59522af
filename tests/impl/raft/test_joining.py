"""Tests servers that start with an empty disk, under a new name or a used one."""

import comitia
import pytest
from comitia.impl.raft import (
    AppendRequest,
    Change,
    CompactionAt,
    Config,
    DurableState,
    JoinResponse,
    Membership,
    Persist,
    Proposal,
    RaftCore,
    Receipt,
    Refusal,
    Role,
    VoteRequest,
)

from .support import JOINED_WITHOUT_NONCE, without_nonce


class Cluster(comitia.Cluster):
    """Servers that the first founder leads. A message takes one tick."""

    def __init__(self, founders, has_nonces=True):
        core = RaftCore if has_nonces else without_nonce
        super().__init__("raft", founders, core=core, config=Config.service(), seed=1)
        self.run(40, clocks=founders[0])

    def observe(self, name, effects):
        assert not any(isinstance(outcome, Refusal) for outcome in effects.outcomes)

    def run(self, ticks, clocks=None):
        for _ in range(ticks):
            self.deliver(self.in_flight)
            self.tick(clocks)

    def until(self, condition):
        for _ in range(100):
            if condition():
                return
            self.run(1)
        raise AssertionError("the condition is not reached")

    @property
    def leaders(self):
        return [name for name, core in self.cores.items() if core.role is Role.LEADER]

    def change(self, voters, learners="", ticks=30):
        self.give(self.leaders[0], Change(Membership(frozenset(voters), frozenset(learners))))
        self.run(ticks)

    def write_more_than_a_request_holds(self):
        for _ in range(1100):
            self.give(self.leaders[0], Proposal(b"x"))
        self.run(12)


@pytest.mark.full(but=["False"])
@pytest.mark.parametrize("has_nonces", [True, False])
def test_a_returning_founder_does_not_lead_by_an_old_membership_even_after_a_restart(has_nonces):
    cluster = Cluster("a", has_nonces)
    cluster.join("b")
    cluster.change("a", "b")
    cluster.write_more_than_a_request_holds()
    cluster.change("b")
    cluster.join("a")
    cluster.change("b", "a", ticks=0)
    cluster.until(lambda: cluster.cores["a"].membership.voters == {"a"})
    cluster.partition("a")
    for _ in range(2):
        cluster.run(40)
        assert cluster.leaders == ["b"]
        cluster.restart("a")
    cluster.heal()
    cluster.change("a")
    assert cluster.leaders == ["a"]


@pytest.mark.slow
@pytest.mark.parametrize(("has_nonces", "is_admitted"), [(True, False), (True, True), (False, True)])
def test_a_member_that_has_missed_the_removal_does_not_count_the_new_server(has_nonces, is_admitted):
    cluster = Cluster("abc", has_nonces)
    cluster.partition("c")
    cluster.change("a")
    cluster.join("b")
    if is_admitted:
        cluster.change("a", "b", ticks=0)
        cluster.until(lambda: cluster.cores["b"].admitted_at not in (None, JOINED_WITHOUT_NONCE.admitted_at))
    cluster.partition("bc")
    cluster.run(80)
    assert cluster.leaders == ["a"]


@pytest.mark.parametrize(("last_index", "votes"), [(2, []), (3, [True])])
def test_a_server_without_a_nonce_requires_only_committed_entries_of_a_candidate(last_index, votes):
    core = RaftCore("d", [], Config(membership_changes=True), lambda: 10, JOINED_WITHOUT_NONCE, Membership(frozenset()))
    core.step(AppendRequest("a", "d", 2, prev_log_index=4, prev_log_term=1, entries=(), commit_index=3))
    assert [one.vote_granted for one in core.step(VoteRequest("b", "d", 3, last_index, 1)).send] == votes


@pytest.mark.parametrize("first", [{"commit_index": 3}, {"commit_index": 1, "joined_at": 3}])
def test_a_late_request_does_not_lower_the_admission_of_a_server_without_a_nonce(first):
    core = RaftCore("d", [], Config(membership_changes=True), lambda: 10, JOINED_WITHOUT_NONCE, Membership(frozenset()))
    for fields in (first, first | {"commit_index": 1}):
        core.step(AppendRequest("a", "d", 2, prev_log_index=4, prev_log_term=2, entries=(), **fields))
    assert not core.step(VoteRequest("b", "d", 3, 2, 2)).send
    assert core.step(VoteRequest("b", "d", 3, 3, 2)).send[0].vote_granted


def test_a_deposed_leader_admits_nobody():
    cluster = Cluster("abc")
    cluster.partition("a")
    cluster.run(80, clocks="bc")
    cluster.join("b")
    cluster.partition("ab")
    assert "a" in cluster.leaders
    cluster.run(40)
    assert cluster.cores["b"].awaits_admission
    assert cluster.cores["a"].commit_index == 1
    assert "a" not in cluster.leaders


def test_the_admission_of_a_predecessor_is_ignored():
    cluster = Cluster("abc")
    cluster.join("b")
    cluster.until(lambda: not cluster.cores["b"].is_joining)
    cluster.join("b")
    cluster.give(
        "b", Receipt(next(packet.message for packet in cluster.sent if isinstance(packet.message, JoinResponse)))
    )
    assert cluster.cores["b"].awaits_admission
    cluster.until(lambda: not cluster.cores["b"].is_joining)


def test_a_new_server_takes_no_snapshot_before_it_knows_a_membership():
    cluster = Cluster("a")
    cluster.join("b")
    cluster.change("a", "b")
    cluster.give("b", CompactionAt(1, b""))
    assert cluster.disks["b"].snapshot is None
    cluster.give("b", CompactionAt(2, b""))
    assert cluster.disks["b"].snapshot.membership.voters == {"a"}


def test_objects_that_an_earlier_release_has_pickled_have_no_admission():
    durable, persist = object.__new__(DurableState), object.__new__(Persist)
    durable.__setstate__([1, None, (), None])
    persist.__setstate__([2, None, None, (), None])
    assert durable.after(persist) == DurableState(2)
    assert RaftCore("a", [], Config(), lambda: 10, durable).admitted_at is None


@pytest.mark.parametrize("nonce", [-1, 2**63, b"x"])
def test_a_nonce_that_no_leader_would_accept_is_refused(nonce):
    with pytest.raises(ValueError, match="a nonce is an integer"):
        RaftCore("a", [], Config(), lambda: 10, nonce=nonce)

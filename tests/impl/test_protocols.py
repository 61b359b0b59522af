"""Tests the registry of protocols, and the contract that all their cores share."""

from collections import defaultdict

import comitia
import pytest
from comitia.impl.protocols import REGISTERED, find_protocol
from comitia.impl.replication import Proposal, Read, Receipt, Tick

from .clusters import with_timeouts


@pytest.mark.slow
def test_each_registered_protocol_describes_itself() -> None:
    for name in REGISTERED:
        assert find_protocol(name).name == name


def test_an_unknown_name() -> None:
    with pytest.raises(KeyError):
        find_protocol("trace")


def test_a_proposal_copies_a_buffer_and_refuses_text() -> None:
    assert type(Proposal(bytearray(b"x")).command) is bytes
    with pytest.raises(TypeError, match="a command is bytes, not str"):
        Proposal("x")


class Cluster(comitia.Cluster):
    """Three cores on a network with a fixed delay. Server a has the shortest timeout."""

    def __init__(self, name, delay=1, **settings):
        core = with_timeouts(find_protocol(name).make_core, {"a": 10, "b": 17, "c": 20})
        super().__init__(name, "abc", core=core, config=settings)
        self.delay, self.now, self.reads, self.due = delay, 0, [], defaultdict(list)

    def observe(self, name, effects):
        self.reads += effects.reads

    def advance(self, *requests, away="", copies=1):
        self.now += 1
        for node in sorted(set("abc") - {away}):
            for cause in [Tick(), *self.due.pop((self.now, node), ()), *(requests if node == "a" else ())]:
                self.give(node, cause)
        for packet in self.drop():
            self.due[self.now + self.delay, packet.dest] += [Receipt(packet.message)] * copies


def test_epaxos_answers_steady_reads_when_a_round_trip_exceeds_the_timeout() -> None:
    cluster = Cluster("epaxos", delay=11)
    for number in range(200):
        cluster.advance(Read(number))
    assert sorted(cluster.reads)[:130] == list(range(130))


@pytest.mark.slow
@pytest.mark.parametrize("name", REGISTERED)
def test_duplicates_do_not_multiply_the_traffic_of_a_catch_up(name) -> None:
    settings = {"window": 4} if name == "epaxos" else {"max_message_bytes": 10}
    cluster = Cluster(name, **settings)
    for tick in range(350):
        cluster.advance(*[Proposal(bytes(20))] * (30 <= tick < 330 and tick % 10 == 0), away="c")
    cluster.sent.clear()
    for _ in range(200):
        cluster.advance(copies=2)
        assert len(cluster.sent) < 2000
    assert cluster.cores["c"].status()["applied"] == 30

"""Tests the registry of protocols, and the contract that all their cores share."""

from collections import defaultdict

import pytest
from comitia.impl.protocols import REGISTERED, find_protocol
from comitia.impl.replication import Proposal, Read, Receipt, Tick

from .timed_cluster import adapters_of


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


class Cluster:
    """Three cores on a network with a fixed delay. Server a has the shortest timeout."""

    def __init__(self, name, delay=1, **settings):
        make = find_protocol(name).make_core
        self.cores = {
            node: make(node, sorted(set("abc") - {node}), lambda ticks=ticks: ticks, **settings)
            for node, ticks in {"a": 10, "b": 17, "c": 20}.items()
        }
        self.delay, self.now, self.sent, self.reads, self.due = delay, 0, 0, [], defaultdict(list)
        self._adapters = adapters_of(self.cores, self._send, lambda _, effects: self.reads.extend(effects.reads))

    def tick(self, *requests, away="", copies=1):
        self.now, self._copies = self.now + 1, copies
        for node in sorted(set("abc") - {away}):
            for cause in [Tick(), *self.due.pop((self.now, node), ()), *(requests if node == "a" else ())]:
                self._adapters[node].give(cause)

    def _send(self, message):
        self.sent += 1
        self.due[self.now + self.delay, message.dest] += [Receipt(message)] * self._copies


def test_epaxos_answers_steady_reads_when_a_round_trip_exceeds_the_timeout() -> None:
    cluster = Cluster("epaxos", delay=11)
    for number in range(200):
        cluster.tick(Read(number))
    assert sorted(cluster.reads)[:130] == list(range(130))


@pytest.mark.parametrize("name", REGISTERED)
def test_duplicates_do_not_multiply_the_traffic_of_a_catch_up(name) -> None:
    settings = {"window": 4} if name == "epaxos" else {"max_message_bytes": 10}
    cluster = Cluster(name, **settings)
    for tick in range(350):
        cluster.tick(*[Proposal(bytes(20))] * (30 <= tick < 330 and tick % 10 == 0), away="c")
    cluster.sent = 0
    for _ in range(200):
        cluster.tick(copies=2)
        assert cluster.sent < 2000
    assert cluster.cores["c"].status()["applied"] == 30

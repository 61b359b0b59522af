"""Tests EPaxos* reads across restarts, and catch-up from snapshots."""

from __future__ import annotations

from dataclasses import replace

import msgspec
import pytest
from comitia.impl.epaxos import DurableState, EPaxosCore, Persist
from comitia.impl.epaxos.core import MAX_FETCHED
from comitia.impl.epaxos.log import FORMAT, ROUND_BLOCK
from comitia.impl.epaxos.messages import Commit, Fetch, Known, Recover, Snapshot
from comitia.impl.replication import Compaction, Proposal, Read, Receipt, Tick

from ..timed_cluster import TimedCluster


@pytest.mark.parametrize("is_from_earlier_release", [False, True])
def test_an_answer_from_before_a_restart_confirms_no_later_read(is_from_earlier_release: bool) -> None:
    cluster = TimedCluster("epaxos")
    cluster.isolate("a")
    question = cluster.give("a", Read("before")).send[0]
    (late,) = cluster.give("b", Receipt(replace(question, round=1) if is_from_earlier_release else question)).send
    cluster.give("b", Proposal(b"x"))
    cluster.run(5)
    cluster.restart("a")
    cluster.heal()
    cluster.give("a", Read("after"))
    cluster.give("a", Receipt(late))
    cluster.run(50)
    assert cluster.reads == {"after": [b"x"]}


def test_only_the_first_read_after_a_start_writes_to_the_disk() -> None:
    core = EPaxosCore("a", ["b", "c"], lambda: 10)
    before = core.durable_state()
    assert before.after(core.handle([Read(1)]).persist) == core.durable_state() != before
    assert core.handle([Read(2)]).persist is None


@pytest.mark.slow
@pytest.mark.parametrize(("compactions", "restarts"), [(1, False), (1, True), (2, False)])
@pytest.mark.parametrize("own_commands", [1, MAX_FETCHED + 5])
def test_a_server_catches_up_although_it_has_compacted_other_commands(
    own_commands: int, compactions: int, restarts: bool
) -> None:
    cluster = TimedCluster("epaxos", keys=lambda command: [command[:1]])
    cluster.isolate("a")
    for command in (b"y1", b"y2"):
        cluster.give("b", Proposal(command))
        cluster.run(4)
        cluster.compact("b")
        cluster.compact("c")
    cluster.heal()
    own = [b"x%d" % number for number in range(own_commands)]
    cluster.give("a", *map(Proposal, own))
    cluster.run(2)
    assert cluster.machines["a"] == own
    for _ in range(compactions):
        cluster.compact("a")
    if restarts:
        cluster.restart("a")
    cluster.give("a", Read("read"))
    cluster.run(40)
    assert sorted(cluster.reads["read"]) == sorted([b"y1", b"y2", *own])

    cluster.isolate("a")
    cluster.restart("a")
    cluster.run(1)
    assert sorted(cluster.machines["a"]) == sorted([b"y1", b"y2", *own])


def test_two_servers_that_have_compacted_different_commands_catch_up_without_the_third() -> None:
    cluster = TimedCluster("epaxos", keys=lambda command: [command[:1]])
    cluster.passes = lambda packet: {packet.source, packet.dest} != {"a", "b"} and not isinstance(packet.message, Known)
    for name in "ab":
        cluster.give(name, Proposal(name.encode()))
    cluster.run(3)
    assert (cluster.machines["a"], cluster.machines["b"]) == ([b"a"], [b"b"])
    cluster.isolate("c")
    for name in "ab":
        cluster.compact(name)
        cluster.restart(name)
    cluster.run(100)
    assert sorted(cluster.machines["a"]) == sorted(cluster.machines["b"]) == [b"a", b"b"]


def test_a_fetch_continues_after_commands_that_cannot_be_executed_yet() -> None:
    core = EPaxosCore("a", ["b", "c"], lambda: 10)
    core.handle([])
    known = Receipt(Known("b", "a", 0, (0, 2, 1), (0, 2, 1)))
    assert core.handle([known, known]).send == (Fetch("a", "b", (0, 0, 0)),)
    core.handle([Receipt(Commit("b", "a", (1, 1), b"x", (0, 0, 1)))])
    assert core.handle([known]).send == (Fetch("a", "b", (0, 1, 0)),)


def test_state_saved_before_a_snapshot_arrived_does_not_overwrite_it() -> None:
    core = EPaxosCore("a", ["b", "c"], lambda: 10)
    core.handle([Receipt(Snapshot("b", "a", (0, 1, 0), 1, {}, {}, b"newer")), Compaction(b"older")])
    assert core.durable_state().snapshot == b"newer"


def test_a_command_known_only_as_a_dependency_is_recovered_after_a_restart() -> None:
    core = EPaxosCore("a", ["b", "c"], lambda: 10)
    core.handle([Receipt(Commit("b", "a", (1, 1), b"x", (0, 0, 1)))])
    core = EPaxosCore("a", ["b", "c"], lambda: 10, core.durable_state())
    assert {message.id for message in core.handle([Tick()] * 10).send if isinstance(message, Recover)} == {(2, 1)}


RELEASED_CHECKPOINT = bytes.fromhex(
    "86a7656e747269657380a4626173659101a76170706c69656401a5686561726481c4009101a4646f6e6581c4009101a8736e617073686f74"
    "c4096166746572206f6e65"
)
RELEASED_RECORD = bytes.fromhex(
    "86a7656e74726965738192000287a5706861736503a662616c6c6f7400a5766f74656400a769735f6e6f6f70c2a7636f6d6d616e64c40374"
    "776fa4646570739101a56f6666657290a46261736590a76170706c69656400a5686561726480a4646f6e6580a8736e617073686f74c0"
)
"""A snapshot after the command `one`, and the command `two`, written in format 1 by release 0.2.0."""


def test_a_state_of_the_first_format_is_migrated() -> None:
    durable = msgspec.msgpack.decode(RELEASED_CHECKPOINT, type=DurableState)
    durable = durable.after(msgspec.msgpack.decode(RELEASED_RECORD, type=Persist))
    assert durable.format == 1
    core = EPaxosCore("a", [], lambda: 10, durable)
    effects = core.handle([Read("read")])
    assert (effects.restore, [one.command for one in effects.apply]) == (b"after one", [b"two"])
    assert effects.reads == ("read",)
    migrated = durable.after(effects.persist)
    assert migrated == core.durable_state()
    assert (migrated.format, migrated.reserved_rounds) == (FORMAT, 2 * ROUND_BLOCK)


def test_a_state_of_a_later_format_is_refused() -> None:
    with pytest.raises(ValueError, match="has format 3"):
        EPaxosCore("a", [], lambda: 10, DurableState().after(Persist({}, format=FORMAT + 1)))

"""Tests how a store that loses data shows: in the trace of a restart, and in the refusals of a follower."""

from dataclasses import replace
from pathlib import Path

import comitia
import pytest
from comitia.impl.codec import codec_for
from comitia.impl.raft import (
    Change,
    Compaction,
    Config,
    DurableState,
    IncarnationTracer,
    Membership,
    Position,
    Proposal,
    RaftCore,
    Receipt,
    Refusal,
    Tick,
    Tracer,
    make_extended_header,
)
from comitia.impl.trace import TraceRecorder

FOUNDERS = Membership(frozenset("abc"))
CODEC = codec_for("raft")


class Servers:
    """Servers with disks and tracers. Only a gets ticks, so it leads."""

    def __init__(self, names, config=None, tracer=Tracer):
        self.config, self.tracer = config or Config.service(), tracer
        self.cores, self.tracers, self.disks, self.events, self.delivered = {}, {}, {}, [], []
        for name in names:
            self.start(name, joins=name not in "abc")
        self.tick(10)

    def start(self, name, joins=False, **damage):
        is_restart = name in self.disks
        durable = self.disks[name] = replace(self.disks.get(name, DurableState()), **damage)
        if joins:
            core = RaftCore.joining(name, self.config, lambda: 10, durable, nonce=len(self.events))
        else:
            core = RaftCore(name, sorted(set("abc") - {name}), self.config, lambda: 10, durable)
        self.cores[name], self.tracers[name] = core, self.tracer(core, is_restart)
        self.events += self.tracers[name].take()

    def give(self, name, cause):
        queue = [(name, cause)]
        for at, given in queue:
            effects = self.cores[at].handle([given])
            self.events += self.tracers[at].take()
            self.disks[at] = self.disks[at].after(effects.persist)
            if effects.persist or effects.send:
                self.events += self.tracers[at].saved()
            messages = [CODEC.decode_message(CODEC.encode_message(one)) for one in effects.early + effects.send]
            self.delivered += messages
            queue += [(message.dest, Receipt(message)) for message in messages]

    def tick(self, ticks):
        for _ in range(ticks):
            self.give("a", Tick())

    def validate(self):
        header = make_extended_header(sorted(self.cores), [b"x"], FOUNDERS, config=self.config)
        return comitia.validate(TraceRecorder(header, self.events), spec="raft")


def grown():
    servers = Servers("abcd")
    servers.give("a", Change(Membership(frozenset("abcd"))))
    servers.tick(6)
    servers.give("c", Compaction(b"state"))
    return servers


@pytest.mark.slow
def test_whole_restarts_conform():
    servers = grown()
    for name in "bcd":
        servers.start(name, joins=name == "d")
    assert servers.validate()


@pytest.mark.slow
@pytest.mark.parametrize(
    "restart",
    [
        lambda all: all.start("c", snapshot=replace(all.disks["c"].snapshot, membership=FOUNDERS)),
        lambda all: all.start("c", snapshot=replace(all.disks["c"].snapshot, term=0)),
        lambda all: all.start("c", snapshot=None),
        lambda all: all.start("d", joins=True, admitted_at=None),
        lambda all: all.start("d", joins=True, admitted_at=Position(all.disks["d"].admitted_at.index, 0)),
        lambda all: all.start("d", joins=False),
    ],
    ids=["membership", "term of the snapshot", "snapshot", "admission", "term of the admission", "as a founder"],
)
def test_a_restart_with_less_breaks_a_rule(restart):
    servers = grown()
    restart(servers)
    result = servers.validate()
    assert not result and result.report.splitlines()[1].startswith("  PersistState:")


@pytest.mark.slow
def test_a_trace_of_release_0_10_conforms():
    path = Path(__file__).parents[2] / "testdata/conformance/raft-0.10.0.ndjson"
    restarts = [line for line in path.read_text(encoding="utf-8").splitlines() if '"Restart"' in line]
    assert len(restarts) == 2 and "admitted" not in "".join(restarts)
    assert comitia.validate(path, spec="raft")


@pytest.mark.slow
@pytest.mark.parametrize(("crashes", "rule"), [(False, "SaveBeforeSend"), (True, "ReceiveWhatWasSent")])
def test_a_send_before_a_save_is_named(crashes, rule):
    servers = Servers("abc")
    request, _ = servers.cores["a"].propose(b"x").early
    (answer,) = servers.cores["b"].step(request).send
    servers.events += servers.tracers["a"].take() + servers.tracers["b"].take()
    if crashes:
        servers.start("b")
    servers.give("a", Receipt(answer))
    explanation = servers.validate().report.splitlines()[1]
    assert explanation.startswith(f"  {rule}:") and "save" in explanation


def with_short_follower(config):
    servers = Servers("abc", config, IncarnationTracer)
    servers.give("a", Proposal(b"x"))
    servers.start("c", entries=servers.disks["c"].entries[:-1])
    servers.tick(20)
    return servers


@pytest.mark.parametrize("config", [Config(), Config.service()], ids=["paper", "service"])
def test_a_follower_that_has_lost_entries_says_so_and_takes_no_part(config):
    servers = with_short_follower(config)
    assert [name for name, core in servers.cores.items() if core.has_lost_entries] == ["c"]
    short = servers.cores["c"]
    assert not short.handle([Tick()] * 50).send
    request = servers.cores["b"].handle([Tick()] * 10).send[-1]
    assert short.step(request).refused is Refusal.LOST_ENTRIES


@pytest.mark.parametrize("lost", [0, 1])
def test_a_snapshot_hides_no_loss_and_blames_no_follower_that_only_lags(lost):
    servers = Servers("abc", replace(Config.service(), retained_entries=0))
    servers.give("a", Proposal(b"x"))
    leader = servers.cores["a"]
    request, _ = leader.propose(b"y").early
    leader.handle(map(Receipt, servers.cores["b"].step(request).send))
    leader.compact(leader.last_applied, b"xy")
    servers.start("c", entries=servers.disks["c"].entries[: 2 - lost])
    follower = servers.cores["c"]
    for _ in range(10):
        for request in leader.tick().send:
            if request.dest == "c":
                answers = follower.step(CODEC.decode_message(CODEC.encode_message(request))).send
                for again in leader.handle(map(Receipt, answers)).send:
                    follower.step(again)
    assert follower.has_lost_entries == bool(lost)
    assert follower.log.snapshot_index == (0 if lost else 3)


def test_joining_again_cures_the_loss_and_a_late_request_does_not_blame_the_new_server():
    servers = with_short_follower(Config.service())
    late = [message for message in servers.delivered if getattr(message, "was_acknowledged", False)][-1]
    del servers.disks["c"]
    servers.start("c", joins=True)
    for _ in range(10):
        servers.tick(1)
        servers.give("c", Receipt(late))
    assert not servers.cores["c"].has_lost_entries
    assert servers.cores["c"].commit_index == servers.cores["a"].commit_index


def test_late_rejections_blame_no_follower():
    servers = Servers("abc")
    entries = servers.disks["c"].entries
    servers.give("a", Proposal(b"x"))
    heartbeat = servers.cores["a"].handle([Tick()] * 2).send[-1]
    (rejection,) = (
        RaftCore("c", ["a", "b"], servers.config, lambda: 10, DurableState(1, None, entries)).step(heartbeat).send
    )
    servers.cores["a"].handle([Receipt(rejection)] * 20)
    servers.tick(4)
    assert any(getattr(message, "was_acknowledged", False) for message in servers.delivered)
    assert not servers.cores["c"].has_lost_entries

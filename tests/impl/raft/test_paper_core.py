"""Tests `PaperRaft`: its simulated runs, alone and beside `RaftCore`, and what it refuses."""

import inspect
import re
from dataclasses import fields, replace
from importlib.resources import files

import comitia
import pytest
from comitia.impl.raft import (
    AppendRequest,
    Config,
    DurableState,
    Effects,
    Entry,
    HeartbeatRequest,
    MachineSnapshot,
    Membership,
    PaperRaft,
    Position,
    RaftCore,
    Refusal,
    Role,
    TimeoutNow,
    VoteRequest,
    VoteResponse,
)
from comitia.impl.simulator.raft import SCENARIOS, RaftScenario, simulate

MIXES = [name for name, scenario in SCENARIOS.items() if type(scenario) is RaftScenario]
MEMBERS = Membership(frozenset("abc"))
TIMEOUT_TICKS = 5


def server(config=None, durable=None, peers=("b", "c")):
    return PaperRaft("a", peers, config or Config(heartbeat_ticks=2), lambda: TIMEOUT_TICKS, durable)


def ticks_until_it_sends(core):
    return next(ticks for ticks in range(1, 100) if core.tick().send)


@pytest.mark.full(but=["default", "lossy", "elections"])
@pytest.mark.parametrize("mix", MIXES)
def test_its_runs_conform(mix):
    run = simulate(0, mix, make_core=PaperRaft)
    assert run.acknowledged
    assert comitia.validate(run.recorder, "raft")


@pytest.mark.slow
def test_it_works_in_one_cluster_with_the_full_core():
    def make_core(name, *arguments):
        return (PaperRaft if name == "n1" else RaftCore)(name, *arguments)

    run = simulate(0, "hand-over", make_core=make_core)
    leaders = {event.node for event in run.recorder.events if event.action == "BecomeLeader"}
    assert "n1" in leaders and len(leaders) > 1
    assert comitia.validate(run.recorder, "raft")


def test_it_names_each_action_of_the_specification_and_only_true_names():
    specification = files("comitia.specs").joinpath("raft/Raft.tla").read_text(encoding="utf-8")
    named = set(re.findall(r" \[([A-Z]\w+)\]", inspect.getsource(PaperRaft)))
    assert named <= set(re.findall(r"(?m)^(\w+)(?:\(.*\))? +==", specification))
    actions = set(re.findall(r":\s+(\w+)\(", specification.split("\nNext ==")[1].split("\n\n")[0]))
    assert actions - named == {"Crash", "Lose"}


def test_a_cluster_of_one_commits_by_itself():
    core = server(peers=())
    for _ in range(TIMEOUT_TICKS):
        core.tick()
    effects = core.propose(b"x")
    assert effects.position == Position(2, 1)
    assert [committed.entry for committed in effects.apply] == list(effects.persist.entries) == [Entry(1, b"x")]


@pytest.mark.parametrize(
    ("message", "restarts_timer"),
    [
        (AppendRequest("b", "a", 2, 0, 0, (), 0), True),
        (AppendRequest("b", "a", 2, 5, 2, (), 0), True),
        (AppendRequest("b", "a", 1, 0, 0, (), 0), False),
        (VoteRequest("b", "a", 3, 1, 1), True),
        (VoteRequest("b", "a", 3, 0, 0), False),
    ],
    ids=["leader", "leader with another log", "earlier leader", "granted vote", "refused vote"],
)
def test_only_the_leader_and_a_granted_vote_put_off_an_election(message, restarts_timer):
    core = server(durable=DurableState(2, None, (Entry(1, b"x"),)))
    core.tick()
    core.step(message)
    assert ticks_until_it_sends(core) == (TIMEOUT_TICKS if restarts_timer else TIMEOUT_TICKS - 1)


def test_a_deposed_leader_waits_for_a_whole_election_timeout():
    core = server()
    ticks_until_it_sends(core)
    core.step(VoteResponse("b", "a", 1, True))
    assert core.role is Role.LEADER and ticks_until_it_sends(core) == 2
    core.step(VoteResponse("c", "a", 2, False))
    assert ticks_until_it_sends(core) == TIMEOUT_TICKS


@pytest.mark.parametrize(
    ("message", "refusal"),
    [
        ("hello", Refusal.UNSUPPORTED),
        (HeartbeatRequest("b", "a", 1, 1), Refusal.UNSUPPORTED),
        (TimeoutNow("b", "a", 1), Refusal.UNSUPPORTED),
        (AppendRequest("b", "a", 1, 0, 0, (Entry(1, MEMBERS),), 0), Refusal.UNSUPPORTED),
        (VoteRequest("b", "c", 1, 0, 0), Refusal.WRONG_DESTINATION),
        (VoteRequest("z", "a", 1, 0, 0), Refusal.UNKNOWN_SENDER),
    ],
)
def test_a_refused_message_changes_nothing(message, refusal):
    core = server()
    before = core.snapshot()
    assert core.step(message) == Effects(refused=refusal)
    assert core.snapshot() == before


def test_only_a_leader_takes_a_command_and_only_bytes():
    assert server().propose(b"x") == Effects(refused=Refusal.NOT_LEADER)
    with pytest.raises(TypeError, match="a command is bytes"):
        server().propose("x")


def test_each_other_setting_is_refused():
    needs = {"check_quorum": {"election_ticks": 5}, "lease_ticks": {"check_quorum": True, "election_ticks": 5}}
    for field in fields(Config)[2:]:
        changed = True if field.default is False else field.default + 1
        with pytest.raises(ValueError, match="figure 2 has no settings but"):
            server(Config(**{field.name: changed}, **needs.get(field.name, {})))


@pytest.mark.parametrize(
    "durable",
    [
        DurableState(1, snapshot=MachineSnapshot(1, 1, MEMBERS, b"")),
        DurableState(1, entries=(Entry(1, MEMBERS),)),
        DurableState(1, admitted_at=Position(1, 1)),
    ],
)
def test_the_disk_of_an_extension_is_refused(durable):
    with pytest.raises(ValueError, match="figure 2 cannot start from"):
        server(durable=durable)


@pytest.mark.parametrize("peers", ["bc", ("a", "b"), ("b", "b")])
def test_the_peers_are_distinct_others(peers):
    with pytest.raises(ValueError, match="distinct others"):
        server(peers=peers)


@pytest.mark.parametrize("scenario", ["service", replace(SCENARIOS["calm"], is_extended=True)])
def test_the_simulator_refuses_a_scenario_with_extensions(scenario):
    with pytest.raises(ValueError, match="needs RaftCore; a core of figure 2 can run default, calm"):
        simulate(0, scenario, make_core=PaperRaft)

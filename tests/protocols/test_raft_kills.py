"""Tests Raft nodes that are killed after they have saved a state, and before they have logged it."""

import pytest
from comitia.checker.validation.jobs.batch import Judge
from comitia.checker.validation.runs.result import Verdict

from ..checker.validation.support import SHORT_RUNS
from ..support import worded
from .node_files import splitting_judge
from .raft_states import COMMITTED, ELECTED, RESTART, TWO, X, Y, record_states

pytestmark = pytest.mark.slow

KILLED = {**RESTART, "role": "follower"}
COPY = ("b", {"log": [X]})
JOINT = (1, None, "ab", "abc")
PAIR = (1, None, "ab")
ALONE = (1, None, "a")
NO_OP = (2, "")
WRITING = [*ELECTED[:2], ("a", {"role": "leader", "log": [X], "durable": (1, "a", 0)})]
SUCCESSOR = [("b", {"term": 2, "vote": "b", "role": "candidate"}), ("c", {"term": 2, "vote": "b"})]

# Each case has a run, the copy that completes a majority, and the disk of the leader `a`.
NEEDS_MAJORITY = {
    "a commit index": (ELECTED, COPY, {"commit": 1}),
    "a commit index and an entry": (ELECTED, COPY, {"commit": 1, "log": [X, Y]}),
    "a commit index and a later term": (ELECTED, COPY, {"commit": 1, "term": 2, "vote": None}),
    "a snapshot": (ELECTED, COPY, {"snapshot": (1, 1), "log": []}),
    "a state machine": (ELECTED, COPY, {"applied": 1, "durable_machine": True}),
    "an asynchronous write": (WRITING, COPY, {"commit": 1, "durable": (1, "a", 1)}),
    "a change of one voter": (ELECTED, COPY, {"log": [X, PAIR]}),
    "the end of joint consensus": (
        [*COMMITTED, ("a", {"log": [X, JOINT]})],
        ("b", {"log": [X, JOINT]}),
        {"log": [X, JOINT, PAIR]},
    ),
}
CONFORMING = {
    "a campaign": ([], "a", {"term": 1, "vote": "a"}),
    "an election and a later term": (ELECTED[:2], "a", {"term": 2, "vote": None, "log": [X]}),
    "an election": (ELECTED[:2], "a", {"log": [X]}),
    "a rival's entry": ([("c", {"term": 1, "vote": "c", "role": "candidate"}), *ELECTED], "c", {"log": [X]}),
    "the entry of a rival whose file comes later": (
        [("a", {"term": 2, "vote": "a", "role": "candidate"}), *SUCCESSOR, ("b", {"role": "leader", "log": [NO_OP]})],
        "a",
        {"log": [NO_OP]},
    ),
    "a follower's entries and commit": (TWO, "c", {"log": [X, Y], "commit": 2, "applied": 2, "durable_machine": True}),
    "an installed snapshot": (TWO, "c", {"snapshot": (2, 1), "log": []}),
    "the start of joint consensus": (ELECTED, "a", {"log": [X, JOINT]}),
    "unchanged voters": (ELECTED, "a", {"log": [X, (1, None, "abc")]}),
    "a successor's entry and commit": (
        [
            *ELECTED,
            *SUCCESSOR,
            ("b", {"role": "leader", "log": [NO_OP]}),
            ("c", {"log": [NO_OP]}),
            ("b", {"commit": 1}),
        ],
        "a",
        {"term": 2, "vote": None, "log": [NO_OP], "commit": 1},
    ),
    "a lone voter's whole term": (
        [
            *COMMITTED,
            *((node, {"log": [X, PAIR]}) for node in "ab"),
            ("a", {"commit": 2, "log": [X, PAIR, ALONE]}),
            ("a", KILLED),
        ],
        "a",
        {"term": 2, "log": [X, PAIR, ALONE, NO_OP], "commit": 4},
    ),
}
REELECTED = [*ELECTED, ("a", {"term": 2, "role": "candidate"}), ("b", {"term": 2}), ("a", {"role": "leader"})]
REFUSED = {
    "CommitAfterLeader": ([*ELECTED, COPY], "b", {"commit": 1}),
    "CommitWithinLog": ([*ELECTED, COPY], "a", {"commit": 2}),
    "CommitOwnTerm": ([*REELECTED, COPY], "a", {"commit": 1}),
    "LoadEntryExactly": ([*ELECTED, COPY], "a", {"commit": 1, "log": [Y]}),
    "KeepPromisedVote": ([*ELECTED, COPY], "a", {"commit": 1, "vote": None}),
    "WinByQuorum": (ELECTED[:1], "a", {"log": [X]}),
}


@pytest.fixture(scope="module")
def judge(tmp_path_factory):
    path = tmp_path_factory.mktemp("kills") / "run.ndjson"
    judge_file = Judge("raft/RaftGeneral", hint_seconds=0, accepted=(*SHORT_RUNS, "left_out field index_zero"))
    return lambda run, node, disk: judge_file(record_states([*run, (node, KILLED | disk)], path))


@pytest.mark.full(but=["a commit index and a later term", "an asynchronous write", "the end of joint consensus"])
@pytest.mark.parametrize("name", NEEDS_MAJORITY)
def test_a_saved_commit_conforms_only_with_a_majority(name, judge):
    run, copy, disk = NEEDS_MAJORITY[name]
    result = judge([*run, copy], "a", disk)
    assert result.exit_code == 0, result.text
    assert judge(run, "a", disk).rules == ["CommitOnQuorum"]


@pytest.mark.full(
    but=[
        "a campaign",
        "an election and a later term",
        "unchanged voters",
        "a successor's entry and commit",
        "a lone voter's whole term",
    ]
)
@pytest.mark.parametrize("name", CONFORMING)
def test_a_saved_step_conforms(name, judge):
    result = judge(*CONFORMING[name])
    assert result.exit_code == 0, result.text


@pytest.mark.parametrize("rule", REFUSED)
def test_a_kill_excuses_no_broken_rule(rule, judge):
    assert judge(*REFUSED[rule]).rules == [rule]


@pytest.mark.full
@pytest.mark.parametrize("skew", [0, 2])
def test_a_file_for_each_node_gives_the_same_verdicts(skew, tmp_path):
    judge_parts = splitting_judge("raft/RaftGeneral", tmp_path, skew)

    def check(verdict, run, node, disk):
        result = judge_parts(record_states([*run, (node, KILLED | disk)], tmp_path / "all.ndjson"))
        assert result.verdict is verdict, result.text
        assert not [warning for warning in worded(result.warnings) if "nothing" in warning]

    steps_down = (ELECTED, COPY, {"commit": 1, "term": 2, "vote": None, "restarted": False})
    for run, copy, disk in (*NEEDS_MAJORITY.values(), steps_down):
        check(Verdict.CONFORMS, [*run, copy], "a", disk)
        check(Verdict.DOES_NOT_CONFORM, run, "a", disk)
    for case in CONFORMING.values():
        check(Verdict.CONFORMS, *case)
    for case in REFUSED.values():
        check(Verdict.DOES_NOT_CONFORM, *case)

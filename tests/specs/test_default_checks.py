"""Tests that `comitia check PROTOCOL` passes the protocol, and notices each of its seeded bugs."""

import shutil

import comitia
import pytest
from comitia.checker.common.targets.catalog import hunt_target, specs_folder
from comitia.checker.common.targets.loading import load_problem
from comitia.checker.common.targets.lookup import find_target
from comitia.checker.common.targets.protocol_folders import FOLLOWED_MODULES
from comitia.checker.design import lemmas
from comitia.checker.design.sampling.sampling import Hunts

pytestmark = [pytest.mark.slow, pytest.mark.protocol, pytest.mark.usefixtures("optimised")]

GUARDS = {
    "raft": (
        "OneVotePerTerm KeepVoteInTerm UpToDateLog TermBeforeLength CountVotesOfTerm Majority PersistTerm "
        "PersistVote PersistLog RefuseStaleLeader MatchPrevious TruncateOnConflictOnly AckVerifiedOnly "
        "MatchMonotone IgnoreStaleRejection CommitOwnTerm CommitVerifiedOnly CommitMonotone"
    ),
    "pbft": (
        "QuorumOfAll CommitQuorum PrimaryNoBackup SameDigest VoteOnce EnterFirst StopInOldView NewViewQuorum "
        "ReportsCount ReportsProven HighestView NullFill BackupsCheck LowMark"
    ),
    "paxos": (
        "AdoptLatestVote AdoptVote CountPromisesOfBallot CountVotesOfBallot Majority OneProposal PersistPromise "
        "PersistVote RaiseOnAccept RefuseOldAccept RefuseOldPrepare"
    ),
    "multipaxos": (
        "AdoptLatestVote FillGaps LearnOwnBallot PromiseFetched RaiseOnAccept RecoverAll RefuseOldAccept ReportLearnt"
    ),
    "zab": (
        "AckEpochOnce CommitByQuorum EpochBeforeLength HistoryBeforeEpoch Majority NewEpoch NoGap PersistEpoch "
        "PersistHistory RecentLeader RefuseOldLeader Truncate"
    ),
    "epaxos": (
        "AwaitDependencies DependOnSharedKey FastIfAgreed KeepVotedBallot PersistFastCommit RefuseOldAccept "
        "UniteAnswers Validate"
    ),
    "tendermint": ("Lock PolkaFirst PrecommitQuorum PrevoteOnce PrevoteQuorum StayInRound"),
    "hotstuff": ("ParentCertified Quorum StayInView VoteOnce"),
}
FAILING_WORKERS = 1
"""With more, later hunts would begin in vain, and take processors from other tests."""
WITNESSES = {
    "raft": "NoCommandCommitted",
    "pbft": "NothingPreparedSurvives",
    "paxos": "NothingChosen",
    "multipaxos": "NothingChosenLater",
    "zab": "NothingInherited",
    "epaxos": "NothingRecovered",
    "tendermint": "NothingCommits",
    "hotstuff": "NothingCommits",
}

FINDING_HUNTS = {
    "learner-confirms-a-read": "Plan <- TwoLearners",
    "answers-of-an-earlier-term": "PreVote = TRUE",
    "recovery-takes-any-vote": "Submitter = {r1}",
    "raft-extended-two-copies-of-five": "Plan <- LoseOne",
}
"""For each edit that only a late hunt finds, a constant of that hunt."""


@pytest.fixture
def stops_at_a_lemma(monkeypatch):
    """A violated lemma settles that a bug is noticed, and the search for its harm takes most of the time."""
    monkeypatch.setattr(lemmas, "look_for_harm", lambda failed, _: failed)


@pytest.fixture
def skips_to_the_finding_hunt(request, monkeypatch):
    """Run only the hunts that FINDING_HUNTS names for this case, if any. They keep their seeds and steps."""
    constant = FINDING_HUNTS.get(request.node.callspec.id)
    survey = Hunts.survey

    def survey_and_select(self, observer):
        survey(self, observer)
        self._queue = [(hunt, steps) for hunt, steps in self._queue if constant in hunt.constants]

    if constant is not None:
        monkeypatch.setattr(Hunts, "survey", survey_and_select)
        monkeypatch.setattr(Hunts, "_follow_edits", lambda *_: None)


@pytest.mark.full
@pytest.mark.parametrize("protocol", GUARDS)
def test_the_protocol_passes(protocol):
    result = comitia.check(protocol)
    assert result.passed
    assert not result.checked.left_out
    modules, further_scopes = next(iter(result.checked.sampled_modules.items()))
    assert FOLLOWED_MODULES[protocol] in modules.split(", ")
    for scopes in (result.checked.sampled, further_scopes):
        sizes = {int(scope.split()[0]) for scope in scopes}
        assert 5 in sizes
        assert any(size % 2 == 0 for size in sizes)
    assert str(specs_folder()) not in result.report


@pytest.mark.full(but=["raft-NoCommandCommitted"])
@pytest.mark.parametrize(("protocol", "witness"), WITNESSES.items())
def test_the_complete_search_decides_something(protocol, witness):
    assert comitia.check(protocol, invariants=[witness], engine="interpreted").violated == witness


@pytest.mark.full(but=["paxos-CountVotesOfBallot"])
@pytest.mark.parametrize(
    ("protocol", "guard"), [(protocol, guard) for protocol, guards in GUARDS.items() for guard in guards.split()]
)
def test_a_dropped_guard_is_noticed(protocol, guard, stops_at_a_lemma):
    result = comitia.check(protocol, constants={"DroppedGuards": f'{{"{guard}"}}'}, workers=FAILING_WORKERS)
    assert result.verdict in ("invariant", "action")


@pytest.mark.full(
    but=[
        "match-index-never-reset",
        "one-prepare-too-many",
        "fast-majority",
        "epoch-acknowledged-twice",
        "reports-to-a-rival",
        "snapshot-of-an-unchosen-slot",
    ]
)
@pytest.mark.parametrize(
    ("file", "definition", "old", "new"),
    [
        ("pbft/PBFTReplicas.tla", "Quorum ==", r"(N + F) \div 2 + 1", r"(N + F + 1) \div 2"),
        ("raft/Raft.tla", "HandleAppendResponse(i, m) ==", "m.mterm = currentTerm[i]", "TRUE"),
        ("raft/Raft.tla", "LeaveOffice(i) ==", r"[matchIndex EXCEPT ![i] = [j \in Server |-> 0]]", "matchIndex"),
        ("pbft/PBFTCore.tla", "Prepared(v, n, d) ==", "QuorumSize - 1\n", "QuorumSize\n"),
        ("epaxos/EPaxos.tla", "\nE ==", r"ELSE (N + 1 - F) \div 2", "ELSE F"),
        (
            "raft/RaftExtended.tla",
            "IsConfirmed(i, read) ==",
            'Without("AskQuorum")',
            r"LET c == Latest(i).members IN c.outgoing = {} /\ "
            r"HasMajority(c.voters \cup c.learners, {j \in Server : j = i \/ answered[i][j] >= read.round})",
        ),
        ("raft/Raft.tla", "\nCommitQuorumRule(", "== isMajority", r"== isMajority \/ Cardinality(Q) >= 3"),
        ("pbft/PBFT.tla", 'Dropped("WeakReplies")', "ELSE WeakQuorum", "ELSE 2"),
        ("raft/RaftExtended.tla", "StopReading(i) ==", "[answered EXCEPT ![i] = NoAnswers]", "answered"),
        ("epaxos/EPaxos.tla", "Recover(id, b) ==", "q.voted <= p.voted", "TRUE"),
        ("epaxos/EPaxos.tla", "Agreeing(P, offer) ==", r'"preaccepted" /\ p.deps = offer.deps}', '"preaccepted"}'),
        ("raft/RaftExtended.tla", "ReadLaterByLease(i, n) ==", "n >= IndexToRead(i)", "n >= commitIndex[i]"),
        ("zab/Zab.tla", "Acknowledge(s, l, e) ==", "THEN e > acceptedEpoch[s]", "THEN e >= acceptedEpoch[s]"),
        ("zab/Zab.tla", "Establish(l, e) ==", "/\\ r.leader = l\n", "/\\ TRUE\n"),
        ("multipaxos/MultiPaxos.tla", "Install(a, n) ==", "+ 1)..n :", "+ 1)..(n - 1) :"),
    ],
    ids=[
        "quorum-rounded-down",
        "acknowledgement-of-an-earlier-term",
        "match-index-never-reset",
        "one-prepare-too-many",
        "fast-majority",
        "learner-confirms-a-read",
        "three-copies",
        "two-replies",
        "answers-of-an-earlier-term",
        "recovery-takes-any-vote",
        "recovery-counts-other-dependencies",
        "stale-read-in-an-optional-step",
        "epoch-acknowledged-twice",
        "reports-to-a-rival",
        "snapshot-of-an-unchosen-slot",
    ],
)
@pytest.mark.usefixtures("skips_to_the_finding_hunt")
def test_an_edited_rule_is_noticed(file, definition, old, new, tmp_path, stops_at_a_lemma):
    module = tmp_path / file
    shutil.copytree(specs_folder() / module.parent.name, module.parent, copy_function=shutil.copyfile)
    before, after = module.read_text().split(definition, 1)
    module.write_text(before + definition + after.replace(old, new))
    assert comitia.check(module.parent, workers=FAILING_WORKERS).verdict in ("invariant", "assumption")


@pytest.mark.full
def test_a_tentative_reply_of_pbft_violates_a_safety_property(tmp_path):
    copy = tmp_path / "pbft"
    shutil.copytree(specs_folder() / "pbft", copy, copy_function=shutil.copyfile)
    commit = r"messages \cup {Commit(i, view[i], n, b)}"
    replies = r"""\cup LET h == IF executed[i] = n - 1 THEN Apply(history[i], b) ELSE history[i]
        IN {Reply(i, h[k], k) : k \in (Len(history[i]) + 1)..Len(h)}"""
    (copy / "PBFT.tla").write_text((copy / "PBFT.tla").read_text().replace(commit, f"{commit} {replies}"))
    config = (copy / "MCPBFTFeatures.cfg").read_text().partition("INVARIANTS")[0]
    (copy / "MCPBFTFeatures.cfg").write_text(f"{config}INVARIANT AnswersMatchHistory")
    constants = {"Client": "{c, d}", "MaxView": 1, "Result": "1..2"}
    result = comitia.check(copy / "MCPBFTFeatures.tla", constants=constants, search="hunt", max_states=2_000_000)
    assert result.violated == "AnswersMatchHistory"


@pytest.mark.full(only=["raft", "pbft", "zab"])
@pytest.mark.parametrize("protocol", GUARDS)
def test_a_hunt_reads_the_module_that_the_code_follows(protocol):
    target = find_target(f"{protocol}/standard")
    problem = load_problem(hunt_target(target, target.model.hunts[-1]))
    assert FOLLOWED_MODULES[protocol] in problem.module.module_names
    lemmas.require_defined(target.model, problem)


@pytest.mark.full
@pytest.mark.parametrize(
    ("file", "old", "new", "violated"),
    [
        ("pbft/PBFT.tla", "low[i], Reports(i))", "low[i], {})", "CoreAgreement"),
        ("raft/Raft.tla", "SufficeToCommit(holders(k))", "Cardinality(holders(k)) >= 2", "LeaderCompleteness"),
        (
            "raft/RaftExtended.tla",
            "SufficeToCommit(i, holders(k))",
            r"SufficeToCommit(i, holders(k)) \/ 5 * Cardinality(holders(k)) = 2 * Cardinality(Server)",
            "LeaderCompleteness",
        ),
        (
            "raft/RaftExtended.tla",
            r'\/ Without("JointMembership")',
            r"\/ \E j \in Server : c.voters \ {j} = latest.members.voters \ {j}",
            "LeaderCompleteness",
        ),
        ("pbft/PBFT.tla", r"Replica \ {Primary(v)} : Exists(Prepare", "Replica : Exists(Prepare", "CoreAgreement"),
        ("pbft/PBFT.tla", "c[1] <= b[1]", "c[1] >= b[1]", "CoreAgreement"),
    ],
    ids=[
        "pbft-empty-view-change",
        "raft-two-copies",
        "raft-extended-two-copies-of-five",
        "raft-single-server-change",
        "pbft-primary-prepares",
        "pbft-earliest-certificate",
    ],
)
@pytest.mark.usefixtures("skips_to_the_finding_hunt")
def test_an_unsafe_edit_is_shown_with_its_harm(file, old, new, violated, tmp_path):
    module = tmp_path / file
    shutil.copytree(specs_folder() / module.parent.name, module.parent, copy_function=shutil.copyfile)
    module.write_text(module.read_text().replace(old, new))
    result = comitia.check(module.parent)
    assert (result.violated, result.lemmas.has_harm) == (violated, True)


@pytest.mark.full
def test_a_tendermint_lock_that_keeps_its_round_is_shown_with_its_harm_after_its_lemma_is_restated(tmp_path):
    copy = tmp_path / "tendermint"
    shutil.copytree(specs_folder() / "tendermint", copy, copy_function=shutil.copyfile)
    for file, old, new in (
        ("Tendermint.tla", "[locked EXCEPT ![i] = <<round", "[locked EXCEPT ![i] = IF @[2] = v THEN @ ELSE <<round"),
        ("MCTendermintLemmas.tla", "b[1] <= locked[i][1]", r"b[1] <= locked[i][1] \/ b[2] = locked[i][2]"),
    ):
        (copy / file).write_text((copy / file).read_text().replace(old, new))
    assert comitia.check(copy, workers=FAILING_WORKERS).violated == "Agreement"


@pytest.mark.full
@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("/\\ c.agreeing = Cardinality(c.quorum) - E\n     /\\ \\E x", "/\\ \\E x"),
        ("N - E\n      /\\ fast'", "N - F\n      /\\ fast'"),
    ],
    ids=["a refutation without a count", "a smaller fast quorum"],
)
def test_a_hunt_with_more_replicas_finds_harm_in_epaxos(old, new, tmp_path):
    module = shutil.copytree(specs_folder() / "epaxos", tmp_path / "mine", copy_function=shutil.copyfile) / "EPaxos.tla"
    module.write_text(module.read_text().replace(old, new))
    result = comitia.check(module.parent)
    assert result.violated == "Agreement"
    assert result.hunted_in.startswith("7 replicas")

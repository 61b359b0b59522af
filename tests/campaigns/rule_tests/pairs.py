"""Pairs each rule of RaftGeneral and PBFTGeneral with seeded bugs, and each bug with the situation that exposes it."""

from typing import NamedTuple


class Pair(NamedTuple):
    rule: str
    bug: str
    situation: str
    """The situation that tests the rule."""
    coarse: str | None = None
    """A situation that only says that the bug's part of the protocol has run. It is measured for comparison."""
    log: str | None = None
    """The form of the log, if not the protocol's first."""
    focus: str | None = None
    """A key of `FOCUSES`, if the usual runs seldom reach the situation."""
    seed: int = 0
    """A seed that reaches the situation, and with which the bug breaks the rule."""
    evidence: str | None = None
    """The rule of an optional event, if that refuses the bug before `rule` can."""


UNREACHABLE = ["OldMessageIgnored"]
"""The situations that no log can show, so that their rules never count as tested."""
FOCUSES = {
    None: {},
    "five": {"size": 5, "twins": 0, "load": 0.4},
    "crashes": {"size": 3, "crashes": 0.1, "partition_ticks": 10, "changes_voters": False},
    "delays": {"size": 3, "stragglers": 0.8, "loss": 0, "longest_timeout": 20, "changes_voters": False},
    "conflicts": {"size": 3, "batch": 1, "load": 0.5, "snapshot_interval": 1000, "changes_voters": False},
    "return": {"size": 5, "lets_leader_return": True, "crashes": 0, "batch": 50, "changes_voters": False},
}


def _miscount(rule, bug, situation, seed=0):
    return Pair(rule, bug, situation, log="evidence", seed=seed, evidence="CountRealSenders")


RAFT = [
    Pair("FoundersAgree", "founders list only their peers", "FoundersCompared", log="events"),
    Pair("BootstrapOnce", "a restart bootstraps again", "RestartWithEntries", log="events", seed=2),
    Pair("CampaignAfterBootstrap", "an empty node campaigns", "NewcomerJoined", "VotersChanged", seed=2),
    Pair("CampaignInNewTerm", "a voter campaigns in the same term", "VoterCampaigned", "LeaderChanged"),
    Pair(
        "NameTrueLastEntry", "a candidate names its term as its last entry's", "CampaignedWithOlderEntry", log="events"
    ),
    Pair("OneVotePerTerm", "a follower votes twice", "RivalRefused", "RivalCandidates"),
    Pair("VoteForUpToDateLog", "a voter compares only the last terms", "ShorterLogRefused", "StaleCandidate"),
    Pair("VoteForUpToDateLog", "a voter compares the lengths first", "OlderLogRefused", "LongStaleCandidate", seed=16),
    Pair("VoteOnRequest", "requests of earlier terms get votes", "OldMessageIgnored", "LeaderChanged", seed=1),
    Pair(
        "WinAsCandidate", "a follower counts votes", "FollowerGotVotes", "RestartAsCandidate", "events", focus="crashes"
    ),
    Pair("WinByQuorum", "votes of earlier terms count", "LateVote", "LeaderReturned", focus="delays", seed=70),
    Pair("WinByQuorum", "half of the votes suffice", "HalfVoted", "EvenVoters", seed=2),
    Pair("WinByQuorum", "two votes suffice", "TwoVotesTooFew", "ManyVoters"),
    Pair("ActInCurrentTerm", "an old leader lowers the term", "DeposedLeaderRefused", "DeposedLeaderAppended"),
    Pair("LeaderHasEntry", "an old leader's entries are stored", "DeposedLeaderRefused", "DeposedLeaderAppended"),
    Pair(
        "PromiseInOrder",
        "an old leader gets an acknowledgement",
        "DeposedLeaderUnanswered",
        "LeaderChanged",
        "events",
        seed=2,
    ),
    Pair("LeaderKeepsItsLog", "a new leader drops uncommitted entries", "ElectedWithUncommitted", "LeaderChanged"),
    Pair("CopyValueExactly", "a copied command is cut short", "SecondCommandCopied"),
    Pair("LeaderAppendsAtEnd", "a command goes after the commit index", "SecondCommandCopied"),
    Pair("KeepEntryTerm", "a copy gets the current term", "OlderEntryCopied", "LeaderChanged"),
    Pair("AppendWithoutGap", "a gap is not noticed", "OlderEntryCopied", log="events", seed=1),
    Pair("TruncateWithinLog", "a mismatch truncates beyond the log", "OlderEntryCopied", log="events"),
    Pair("MatchPrevious", "the previous term is not compared", "OlderConflictReplaced", "EntriesOverwritten", seed=7),
    Pair(
        "AcknowledgeStored",
        "the whole log is acknowledged",
        "StaleEntriesUnacknowledged",
        "EntriesOverwritten",
        "events",
        seed=138,
    ),
    Pair("KeepAcknowledged", "each request truncates the log", "OldRequestAccepted", log="events", seed=3),
    Pair("KeepCommitted", "each request truncates the log", "OldRequestAccepted", log="events", seed=5),
    Pair("CommitOnQuorum", "half of the copies suffice", "HalfAcknowledged", "EvenVoters", seed=2),
    Pair("CommitOnQuorum", "two copies suffice", "TwoCopiesTooFew", "ManyVoters", seed=1),
    Pair(
        "CommitOnQuorum",
        "a leader keeps its old match indexes",
        "OldMatchOutdated",
        "LeaderReturned",
        focus="return",
        seed=3,
    ),
    Pair(
        "CommitOwnTerm", "copies commit an earlier term's entry", "EarlierTermHeldBack", "EarlierTermOnQuorum", seed=13
    ),
    Pair(
        "CommitAfterLeader",
        "a follower commits entries beyond the request",
        "StaleEntriesUncommitted",
        "EntriesOverwritten",
        focus="conflicts",
        seed=44,
    ),
    Pair("CommitWithinLog", "a follower takes the leader's commit index", "CommitStoppedAtEnd"),
    Pair("CommitIndexGrows", "a request lowers the commit index", "VoterCommittedMore", "LeaderChanged", seed=4),
    Pair(
        "KeepPromisedTerm", "the term is saved only with a vote", "RestartInUnvotedTerm", "RestartWithEntries", seed=12
    ),
    Pair(
        "SaveTermFirst",
        "the term is saved only with a vote",
        "RestartBeforeAnswer",
        "RestartWithEntries",
        "events",
        focus="crashes",
        seed=15,
    ),
    Pair(
        "KeepPromisedVote", "the vote is saved only with entries", "RestartDuringElection", "RestartAfterVote", seed=4
    ),
    Pair("KeepPromisedVote", "a candidate does not save its vote", "CandidateRestarted", seed=7),
    Pair("KeepPromisedVote", "stepping down erases the vote", "CandidateSteppedDown", "RivalCandidates"),
    Pair("KeepAcknowledged", "the last entry is not saved", "RestartWithEntries", seed=4),
    Pair(
        "LoadRealEntries", "loaded entries get the current term", "RestartWithOlderEntry", "RestartWithEntries", seed=4
    ),
    Pair("LoadEntryExactly", "a loaded command is cut short", "CommandReloaded", "RestartWithEntries", seed=5),
    Pair(
        "ApplyLoggedCommand",
        "the last committed command is applied",
        "CommandsAppliedInTurn",
        "CommandApplied",
        "events",
    ),
    Pair("ApplyOnce", "the last applied entry is applied again", "CommandsAppliedInTurn", "CommandApplied", "events"),
    Pair(
        "ApplyInOrder", "only the last committed entry is applied", "CommandsAppliedInTurn", "CommandApplied", "events"
    ),
    Pair("ReplayAfterRestart", "a restart keeps the applied index", "CommandReplayed", "RestartWithEntries", seed=4),
    Pair(
        "SnapshotAfterApply",
        "a snapshot is labelled with the commit index",
        "SnapshotBehindCommit",
        "CommandApplied",
        seed=1,
    ),
    Pair("SnapshotOwnLog", "a snapshot is labelled with the current term", "OlderSnapshotTaken", log="events", seed=1),
    Pair(
        "InstallCommitted",
        "a sent snapshot has the leader's term",
        "OlderSnapshotInstalled",
        "SnapshotInstalled",
        seed=1,
    ),
    Pair(
        "DropLogAtSnapshot",
        "a snapshot keeps conflicting entries",
        "ConflictDroppedAtSnapshot",
        "SnapshotInstalled",
        seed=2,
    ),
    Pair("InstallNewerSnapshot", "an old snapshot is installed", "OldMessageIgnored", "SnapshotInstalled", seed=10),
    Pair("CopyMembershipExactly", "a copied change keeps the old voters", "ChangeCopied", "VotersChanged", seed=2),
    Pair("OneChangeAtATime", "changes overlap", "ChangesInARow", "VotersChanged", seed=2),
    Pair("ChangeBySafeStep", "several voters change at once", "ChangesInARow", "VotersChanged", seed=2),
    Pair("CommitBeforeChange", "a new leader changes the voters", "ChangeAfterFirstCommit", "VotersChanged", seed=2),
]
PBFT = [
    Pair("VoteOnce", "a second proposal is accepted", "PrimaryEquivocated", seed=6),
    Pair("VoteOnce", "a restart forgets the votes", "ProposerRestarted", seed=16),
    Pair("NewViewOnQuorum", "one VIEW-CHANGE too few suffices", "NewViewOneShort", "ViewChanged", seed=96),
    Pair("NewViewOnQuorum", "2f + 1 VIEW-CHANGEs suffice", "LargerNewViewOneShort", focus="five", seed=1),
    Pair("CarryOverPrepared", "a new view ignores the reports", "CarryOverForced", "PreparedCarriedOver", seed=1),
    Pair("CarryOverPrepared", "one report is too few", "LoneCertificateKept", "PreparedCarriedOver", seed=7),
    Pair(
        "CarryOverPrepared", "a new view clears the certificates", "OldCertificateKept", "PreparedCarriedOver", seed=14
    ),
    Pair("CarryOverPrepared", "the oldest certificate wins", "RivalsDecided", "RivalsPrepared", seed=50),
    Pair("CommitOnQuorum", "one vote too few suffices", "OneVoteShort", "CommitOnExactQuorum", seed=1),
    Pair("CommitOnQuorum", "2f + 1 votes suffice", "LargerQuorumOneShort", "LargerQuorum", seed=1),
    Pair("CommitOnQuorum", "votes for any digest count", "MinorityOutvoted", "PrimaryEquivocated", seed=6),
    Pair("StopInOldView", "an old view still commits", "PreparedAfterLeaving", "ViewChanged", seed=25),
    Pair("DecideOnQuorum", "one COMMIT too few suffices", "CommitsOneShort", "OneCommitShort", seed=60),
    Pair("OnePrimary", "a deposed primary goes on proposing", "DeposedPrimaryVoted", "ViewChanged", seed=3),
    Pair("PrepareProposed", "a backup keeps its earlier digest", "OwnVoteReplaced", "ProposalReplaced", seed=1),
    Pair("ExecuteInOrder", "a batch is executed before its turn", "CommitsOutOfOrder"),
    Pair(
        "ExecuteInOrder", "a new view executes a batch again", "ExecutedCommittedAgain", "PreparedCarriedOver", seed=4
    ),
    Pair("SkipOnlyExecuted", "a restart takes votes for executed", "RestartBeforeDecision", seed=1),
    Pair("SameState", "the state includes the time", "StatesCompared"),
    Pair("ReportEveryCommit", "only executed requests are reported", "UndecidedReported", log="evidence", seed=1),
    Pair("CountRealSenders", "one vote too few suffices", "SendersCounted", log="evidence"),
    Pair("ReportEveryCommit", "executed requests are not reported", "ExecutedReported", log="evidence", seed=4),
    Pair("ReportEveryCommit", "a new view clears the certificates", "OldCertificateReported", log="evidence", seed=1),
    Pair("ReportEveryCommit", "the first certificate is reported", "LaterCertificateReported", log="evidence", seed=1),
    Pair("ReportEveryCommit", "a restart forgets the certificates", "RestartWhilePrepared", log="evidence", seed=4),
    _miscount("CommitOnQuorum", "votes of earlier views count", "OldVoteLeftOut", seed=1),
    _miscount("CommitOnQuorum", "votes for the batch before count", "OtherVoteLeftOut"),
    _miscount("DecideOnQuorum", "COMMITs of earlier views count", "OldCommitLeftOut", seed=4),
    _miscount("DecideOnQuorum", "COMMITs for the batch before count", "OtherCommitLeftOut"),
    _miscount("DecideOnQuorum", "2f + 1 COMMITs suffice", "LargerCommitQuorumCounted"),
]

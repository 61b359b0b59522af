"""Safe changes of the Paxos core."""

from comitia.impl.paxos import PaxosCore

from .change import SafeChange

ELECTION = "ElectionQuorumRule(voters, Q, isMajority) == isMajority"
COMMIT = "CommitQuorumRule(voters, Q, isMajority) == isMajority"
OR_ANY_TWO = r" \/ Cardinality(Q) >= 2"
AND_ALL_BUT_ONE = r" /\ Cardinality(voters \ Q) <= 1"


class TwoPromises(PaxosCore):
    """Propose after two promises, and choose with all votes but one, as Flexible Paxos allows (Howard et al. 2016).

    It is safe because any two servers include a voter, and phase 1 need meet only phase 2.
    """

    def _is_election_quorum(self, voters, servers):
        return super()._is_election_quorum(voters, servers) or len(servers) >= 2

    def _is_commit_quorum(self, voters, servers):
        return super()._is_commit_quorum(voters, servers) and len(voters - servers) <= 1


CHANGES = (
    SafeChange(
        TwoPromises,
        (("Paxos.tla", ELECTION, ELECTION + OR_ANY_TWO), ("Paxos.tla", COMMIT, COMMIT + AND_ALL_BUT_ONE)),
        needs_more_servers=True,
    ),
)

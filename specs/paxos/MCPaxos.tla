------------------------------ MODULE MCPaxos ------------------------------
(*****************************************************************************)
(* Finite models of Paxos. models.toml has their constants and expected      *)
(* results.                                                                  *)
(*****************************************************************************)
EXTENDS Paxos, TLC

CONSTANT MaxBallot  \* The last ballot.

ASSUME BoundsAssumption == MaxBallot \in Nat

MCBallot == 1..MaxBallot
Symmetry == Permutations(Acceptor) \cup Permutations(Value)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Liveness. If no ballot follows the last one, and its proposer and a       *)
(* quorum keep taking steps, a value is chosen, whatever the earlier ballots *)
(* do. One acceptor may stop at any time.                                    *)
(*****************************************************************************)
Survivors ==
  LET Q == Acceptor \ {CHOOSE a \in Acceptor : TRUE}
  IN  IF Q \in ElectionQuorums /\ Q \in CommitQuorums THEN Q ELSE Acceptor

FairSpec ==
  /\ Spec
  /\ \A a \in Survivors :
        /\ WF_vars(Promise(a, MaxBallot))
        /\ WF_vars(\E p \in proposals : p.ballot = MaxBallot /\ Accept(a, p))
  /\ WF_vars(\E v \in Value : Propose(MaxBallot, v))

Progress == <>(Chosen # {})
=============================================================================

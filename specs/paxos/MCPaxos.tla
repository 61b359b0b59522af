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
(* Liveness. If no ballot follows the last one, and its proposer and the     *)
(* acceptors keep taking steps, a value is chosen, whatever the earlier      *)
(* ballots do.                                                               *)
(*****************************************************************************)
FairSpec ==
  /\ Spec
  /\ \A a \in Acceptor :
        /\ WF_vars(Promise(a, MaxBallot))
        /\ WF_vars(\E p \in proposals : p.ballot = MaxBallot /\ Accept(a, p))
  /\ WF_vars(\E v \in Value : Propose(MaxBallot, v))

Progress == <>(Chosen # {})
=============================================================================

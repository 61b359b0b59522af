---------------------------- MODULE MCMultiPaxos ----------------------------
(*****************************************************************************)
(* Finite models of Multi-Paxos. models.toml has their constants and         *)
(* expected results.                                                         *)
(*****************************************************************************)
EXTENDS MultiPaxos, TLC

CONSTANTS
  MaxBallot,  \* The last ballot.
  MaxSlot     \* The last slot.

ASSUME BoundsAssumption == {MaxBallot, MaxSlot} \subseteq Nat

MCBallot == 1..MaxBallot
MCSlot   == 1..MaxSlot
Symmetry == Permutations(Acceptor) \cup Permutations(Value)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Liveness. If no ballot follows the last one, and its leader and a quorum  *)
(* keep taking steps, a value is chosen for each slot and that quorum learns *)
(* it, whatever the earlier ballots do. One acceptor may stop at any time.   *)
(*****************************************************************************)
Survivors ==
  LET Q == Acceptor \ {CHOOSE a \in Acceptor : TRUE}
  IN  IF Q \in ElectionQuorums /\ Q \in CommitQuorums THEN Q ELSE Acceptor

FairSpec ==
  /\ Spec
  /\ \A a \in Survivors :
        /\ WF_vars(Promise(a, MaxBallot))
        /\ WF_vars(\E p \in proposals : p.ballot = MaxBallot /\ Accept(a, p))
        /\ WF_vars(\E p \in proposals : Learn(a, p) \/ Fetch(a, p))
  /\ WF_vars(Elect(MaxBallot))
  /\ WF_vars(\E s \in Slot, v \in Value : Propose(MaxBallot, s, v))

AllChosen == \A s \in Slot : <>(Chosen(s) # {})
AllLearnt == \A a \in Survivors : <>(learnt[a] = MaxSlot)
=============================================================================

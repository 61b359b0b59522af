------------------------- MODULE MCMultiPaxosLemmas -------------------------
(*****************************************************************************)
(* Lemmas about learning, which models check together with the inductive     *)
(* invariant. A wrong rule breaks a lemma within smaller bounds than it      *)
(* breaks Agreement.                                                         *)
(*****************************************************************************)
EXTENDS MultiPaxosProof

(*****************************************************************************)
(* Every slot that an acceptor has learnt is chosen, and its value is in the *)
(* acceptor's snapshot or log.                                               *)
(*****************************************************************************)
LearntIsStored ==
  \A a \in Acceptor : \A s \in 1..learnt[a] :
     /\ Chosen(s) # {}
     /\ s <= trimmed[a] \/ VotesIn(accepted[a], s) # {}

(*****************************************************************************)
(* A leader skips only slots that an earlier ballot has chosen.              *)
(*****************************************************************************)
SkippedIsChosen ==
  \A l \in leaders : \A s \in 1..l.start :
     \E b \in Ballot : b < l.ballot /\ IsChosen(b, s)
=============================================================================

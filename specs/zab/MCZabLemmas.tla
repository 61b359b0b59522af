----------------------------- MODULE MCZabLemmas ----------------------------
(*****************************************************************************)
(* A lemma that models check together with those of the inductive invariant. *)
(* A wrong rule breaks a lemma within smaller bounds than it breaks          *)
(* TotalOrder.                                                               *)
(*****************************************************************************)
EXTENDS ZabProof

(*****************************************************************************)
(* At most one candidate gets a quorum for an epoch. Establish relies on     *)
(* this when it discards the reports to the others, so OneLeader cannot show *)
(* it.                                                                       *)
(*****************************************************************************)
OneQuorumPerEpoch ==
  \A e \in Epoch :
     LET Backers(l) ==
           {r.server : r \in {r \in reports : r.epoch = e /\ r.leader = l}}
     IN  Cardinality({l \in Server : SufficeToElect(Backers(l))}) <= 1
=============================================================================

---------------------------- MODULE PBFTCoreProof ---------------------------
(*****************************************************************************)
(* An inductive invariant of PBFT's core, which implies Agreement. `comitia  *)
(* prove inductive pbft/core-agreement' checks it for the constants of a     *)
(* model.                                                                    *)
(*                                                                           *)
(* Once a quorum has left a view, only requests that one of its correct      *)
(* members has prepared can still be committed there. Every NEW-VIEW hears   *)
(* from such a quorum, and so carries these requests over.                   *)
(*****************************************************************************)
EXTENDS MCPBFTCore
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A replica sends COMMIT only in its current view.                          *)
(*****************************************************************************)
NoLateCommits == \A i \in Correct : late[i] = {}

(*****************************************************************************)
(* A replica votes only in a view that it has entered, and its view never    *)
(* decreases. So it enters each view without votes, which VoteUnique needs.  *)
(*****************************************************************************)
VotesInEnteredViews ==
  \A i \in Correct : \A b \in votes[i] :
     b[1] < view[i] \/ (b[1] = view[i] /\ active[i])

(*****************************************************************************)
(* A replica sends COMMIT only with a prepared certificate. The certificate  *)
(* stays valid, because votes are never withdrawn.                           *)
(*****************************************************************************)
CommitsArePrepared ==
  \A i \in Correct : \A b \in commits[i] :
     b \in votes[i] /\ Prepared(b[1], b[2], b[3])
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The request d is committed at n in view v, or still may be: each correct  *)
(* member of some quorum has sent its COMMIT or has not left v. No step      *)
(* makes this true, so no step adds a case to the three lemmas below in this *)
(* way.                                                                      *)
(*****************************************************************************)
Committable(v, n, d) ==
  Cardinality(Byzantine \cup
              {i \in Correct : <<v, n, d>> \in commits[i] \/ view[i] <= v})
    >= CommitQuorumSize

CommittableBefore(w) ==
  {b \in Ballot : b[1] < w /\ Committable(b[1], b[2], b[3])}

(*****************************************************************************)
(* A NEW-VIEW assigns again every request that is committable in an earlier  *)
(* view v, unless its checkpoint covers the sequence number. The senders of  *)
(* its VIEW-CHANGEs have left v, so a correct one among them has sent the    *)
(* COMMIT and reports it. Any report from v or a later view has a prepared   *)
(* certificate, and therefore names the same request: by VoteUnique in v,    *)
(* and by VotesAreSafe after v.                                              *)
(*****************************************************************************)
NewViewsCarryOver ==
  \A m \in newViews : \A b \in CommittableBefore(m.view) :
     \/ b[2] <= m.base
     \/ b[2] \in DOMAIN m.order /\ m.order[b[2]] = b[3]

(*****************************************************************************)
(* A replica that has entered a view has voted for all these requests above  *)
(* its low water mark, because it votes for the whole NEW-VIEW. If the       *)
(* primary is faulty, the replica has verified the NEW-VIEW itself, and the  *)
(* argument for NewViewsCarryOver applies.                                   *)
(*****************************************************************************)
ReplicasCarryOver ==
  \A i \in Correct :
     active[i] => \A b \in CommittableBefore(view[i]) :
                     b[2] <= low[i] \/ <<view[i], b[2], b[3]>> \in votes[i]

(*****************************************************************************)
(* No vote conflicts with a request that is committable in an earlier view.  *)
(* By ReplicasCarryOver, a replica has used or discarded that sequence       *)
(* number before it can vote for a new request.                              *)
(*****************************************************************************)
VotesAreSafe ==
  \A i \in Correct : \A c \in votes[i] : \A b \in CommittableBefore(c[1]) :
     b[2] = c[2] => b[3] = c[3]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A committed request is committable, and a correct replica has voted for   *)
(* it. So two requests committed at one sequence number are equal: by        *)
(* VotesAreSafe in different views, and by VoteUnique in the same view.      *)
(*****************************************************************************)
Inv == /\ CoreTypeOK
       /\ NoLateCommits
       /\ VotesInEnteredViews
       /\ VoteUnique
       /\ CommitsArePrepared
       /\ NewViewsCarryOver
       /\ ReplicasCarryOver
       /\ VotesAreSafe
=============================================================================

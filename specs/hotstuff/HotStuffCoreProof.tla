-------------------------- MODULE HotStuffCoreProof -------------------------
(*****************************************************************************)
(* An inductive invariant of chained HotStuff's core, which implies          *)
(* Agreement. `comitia prove inductive hotstuff/core-agreement' checks it    *)
(* for the constants of a model.                                             *)
(*                                                                           *)
(* Each lemma records one guard of Vote, and is about the votes of one       *)
(* replica. Quorums are needed only to derive Agreement.                     *)
(*****************************************************************************)
EXTENDS MCHotStuffCore
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A replica votes at most once in a view.                                   *)
(*****************************************************************************)
OneVotePerView ==
  \A i \in Correct : \A b, c \in votes[i] : ViewOf[b] = ViewOf[c] => b = c

(*****************************************************************************)
(* A replica votes only for children of certified blocks. A certificate      *)
(* stays valid, because votes are never withdrawn.                           *)
(*****************************************************************************)
ParentsAreCertified ==
  \A i \in Correct : \A b \in votes[i] : Certified(Parent[b])

(*****************************************************************************)
(* A vote for b locks the replica on First[b]. It votes in the order of the  *)
(* views, so no block that it votes for in a later view has an older parent. *)
(*****************************************************************************)
LocksAreRespected ==
  \A i \in Correct : \A b, c \in votes[i] :
     ViewOf[b] < ViewOf[c] => ViewOf[First[b]] <= ViewOf[Parent[c]]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Two quorums share a correct replica, so at most one block is certified in *)
(* a view. Let the certificate of b commit First[b], and let c be the oldest *)
(* certified block that is newer than First[b] and does not extend it. The   *)
(* chain of b has a certified block in each view from First[b] to b, so c is *)
(* newer than b. A correct replica has voted for both, so the parent of c is *)
(* no older than First[b]. That parent is certified and older than c. It     *)
(* therefore extends First[b], and so does c. This contradiction proves      *)
(* ChosenSafe, and with it Agreement.                                        *)
(*****************************************************************************)
Inv == /\ CoreTypeOK
       /\ OneVotePerView
       /\ ParentsAreCertified
       /\ LocksAreRespected
=============================================================================

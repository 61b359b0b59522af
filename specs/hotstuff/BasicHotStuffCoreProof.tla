----------------------- MODULE BasicHotStuffCoreProof -----------------------
(*****************************************************************************)
(* An inductive invariant of basic HotStuff's core, which implies Agreement. *)
(* `comitia prove inductive hotstuff/basic-agreement' checks it for the      *)
(* constants of a model.                                                     *)
(*****************************************************************************)
EXTENDS MCBasicHotStuffCore
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A replica votes at most once in each phase of a view.                     *)
(*****************************************************************************)
OneVotePerPhase ==
  \A i \in Correct : \A b, c \in votes[i] :
     b[1] = c[1] /\ b[2] = c[2] => b[3] = c[3]

(*****************************************************************************)
(* A vote after the first phase follows a certificate of the previous phase. *)
(* A certificate stays valid, because votes are never withdrawn.             *)
(*****************************************************************************)
PhasesAreCertified ==
  \A i \in Correct : \A b \in votes[i] :
     b[2] > 1 => Certified(b[1], b[2] - 1, b[3])

(*****************************************************************************)
(* After a vote to commit a value, a replica prepares another value x only   *)
(* if a quorum has prepared x since. LockAllows demands this for the last    *)
(* lock, unless that lock is on x. In that case a quorum prepared x in the   *)
(* view of the lock, by PhasesAreCertified.                                  *)
(*****************************************************************************)
LocksAreRespected ==
  \A i \in Correct : \A b, c \in votes[i] : ~ ForgetsLock(b, c)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Two quorums share a correct replica, so at most one value is certified in *)
(* a phase. Let x be decided in view v, and let w be the first later view in *)
(* which a quorum prepares another value y. A correct replica has voted to   *)
(* commit x in v and to prepare y in w. So a quorum prepared y between v and *)
(* w, and w is not the first such view. This contradiction proves            *)
(* ChosenSafe, and with it Agreement.                                        *)
(*****************************************************************************)
Inv == /\ BasicTypeOK
       /\ OneVotePerPhase
       /\ PhasesAreCertified
       /\ LocksAreRespected
=============================================================================

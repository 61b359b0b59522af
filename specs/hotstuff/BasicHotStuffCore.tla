-------------------------- MODULE BasicHotStuffCore --------------------------
(*****************************************************************************)
(* The core of basic HotStuff: replicas, of which fewer than a third are     *)
(* faulty, decide one value. Each view has three voting phases: prepare,     *)
(* pre-commit and commit. After the first phase, replicas vote for the value *)
(* that a quorum voted for in the previous phase. A value is decided when a  *)
(* quorum votes to commit it in one view. A replica that votes to commit a   *)
(* value locks on it. In later views it prepares another value only if a     *)
(* quorum has prepared that value since.                                     *)
(*                                                                           *)
(* Source:                                                                   *)
(*                                                                           *)
(*   [H]  M. Yin, D. Malkhi, M. K. Reiter, G. Golan Gueta, I. Abraham.       *)
(*        HotStuff: BFT consensus with linearity and responsiveness. PODC    *)
(*        2019. Numbers refer to its algorithms.                             *)
(*                                                                           *)
(* As in HotStuffCore, the state consists of the correct replicas' votes. A  *)
(* value stands for a branch of the block tree.                              *)
(*****************************************************************************)
EXTENDS HotStuffReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Value,    \* The set of values that may be decided.
  View      \* The set of views: numbers from 1 on.

(*****************************************************************************)
(* The guards of this module: see HotStuffReplicas. BasicHotStuffViews has a *)
(* guard whose absence shows only after more views.                          *)
(*****************************************************************************)
BasicGuards ==
  { "PrepareQuorum",    \* Preparing a value needs a quorum,
    "CommitQuorum",     \*   and so does committing it.
    "PhaseInVote",      \* A vote names its phase.
    "Lock" }            \* Votes to prepare respect the lock.

ASSUME BasicAssumption == View \subseteq Nat \ {0}

Phase == 1..3
  (***************************************************************************)
  (* Prepare, pre-commit and commit.                                         *)
  (***************************************************************************)

VARIABLE votes  \* votes[i] is the set of all <<v, p, x>> such that i has voted
                \*   for the value x in phase p of view v.

BasicTypeOK == votes \in [Correct -> SUBSET (View \X Phase \X Value)]

BasicInit == votes = [i \in Correct |-> {}]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A quorum, counting the faulty replicas, has voted for x in phase p of     *)
(* view v.                                                                   *)
(*****************************************************************************)
IsShort(p) == \/ p = 1 /\ Dropped("PrepareQuorum")
              \/ p = 3 /\ Dropped("CommitQuorum")

Certified(v, p, x) ==
  LET phases == IF Dropped("PhaseInVote") /\ p = 3 THEN {2, 3} ELSE {p}
      voters == {i \in Correct : \E q \in phases : <<v, q, x>> \in votes[i]}
  IN  Cardinality(voters \cup Byzantine) >= IF IsShort(p) THEN Quorum - 1
                                                          ELSE Quorum

Decided(x) == \E v \in View : Certified(v, 3, x)

(*****************************************************************************)
(* Replica i votes once per phase, and never in a phase or view that it has  *)
(* left.                                                                     *)
(*****************************************************************************)
IsNext(i, v, p) ==
  \A b \in votes[i] : b[1] < v \/ (b[1] = v /\ b[2] < p)

(*****************************************************************************)
(* Replica i is locked on the last value that it voted to commit. It may     *)
(* prepare x in view v if it has no lock, if it is locked on x, or if a      *)
(* quorum has prepared x since the lock ([H] 1, 2).                          *)
(*****************************************************************************)
LockAllows(i, v, x) ==
  LET locks == {b \in votes[i] : b[2] = 3}
  IN  IF locks = {} \/ Dropped("Lock")
        THEN TRUE
        ELSE LET lock == CHOOSE b \in locks : \A c \in locks : c[1] <= b[1]
             IN  \/ lock[3] = x
                 \/ \E q \in View : lock[1] < q /\ q < v /\ Certified(q, 1, x)

(*****************************************************************************)
(* Replica i votes for x in phase p of view v.                               *)
(*****************************************************************************)
MayVote(i, v, p, x) ==
  /\ IsNext(i, v, p)
  /\ IF p = 1 THEN LockAllows(i, v, x) ELSE Certified(v, p - 1, x)

Vote(i, v, p, x) == /\ MayVote(i, v, p, x)
                    /\ votes' = [votes EXCEPT ![i] = @ \cup {<<v, p, x>>}]

BasicNext ==
  \E i \in Correct, v \in View, p \in Phase, x \in Value : Vote(i, v, p, x)

BasicSpec == BasicInit /\ [][BasicNext]_votes
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties. Agreement: at most one value is decided, across all views.    *)
(*****************************************************************************)
Agreement == Cardinality({x \in Value : Decided(x)}) <= 1

(*****************************************************************************)
(* A quorum votes for only one value in each phase.                          *)
(*****************************************************************************)
OneCertificate ==
  \A v \in View, p \in Phase :
     Cardinality({x \in Value : Certified(v, p, x)}) <= 1

(*****************************************************************************)
(* In the view in which a value is decided, and in all later ones, no quorum *)
(* prepares another.                                                         *)
(*****************************************************************************)
ChosenSafe ==
  \A v, w \in View, x, y \in Value :
     v <= w /\ Certified(v, 3, x) /\ Certified(w, 1, y) => x = y

(*****************************************************************************)
(* A correct replica's votes never prove it faulty, however many others are  *)
(* faulty. Signed votes can prove two kinds of fault. Equivocation is voting *)
(* twice in a phase. Amnesia is preparing a value against an earlier vote to *)
(* commit, although no quorum has prepared that value since.                 *)
(*****************************************************************************)
ForgetsLock(b, c) ==
  /\ b[2] = 3 /\ c[2] = 1 /\ b[1] < c[1] /\ b[3] # c[3]
  /\ ~ \E q \in View : b[1] < q /\ q < c[1] /\ Certified(q, 1, c[3])

Innocent ==
  \A i \in Correct : \A b, c \in votes[i] :
     /\ <<b[1], b[2]>> = <<c[1], c[2]>> => b = c
     /\ ~ ForgetsLock(b, c)
=============================================================================

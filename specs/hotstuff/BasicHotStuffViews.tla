------------------------- MODULE BasicHotStuffViews -------------------------
(*****************************************************************************)
(* Basic HotStuff's core with one step per view, which allows checking more  *)
(* views than BasicHotStuffCore. The past is summarised by the prepared      *)
(* values, the lock of each correct replica, and the decided values.         *)
(*                                                                           *)
(* Votes for a value that no quorum prepares have no effect, and are         *)
(* omitted. Every summary that BasicHotStuffCore can reach is reachable      *)
(* here; MCBasicHotStuffCore checks that.                                    *)
(*****************************************************************************)
EXTENDS HotStuffReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Value,    \* The set of values that may be decided.
  Nil       \* The absence of a value.

(*****************************************************************************)
(* The guard whose absence shows only after three views: see                 *)
(* HotStuffReplicas. BasicHotStuffCore has the others.                       *)
(*****************************************************************************)
BasicViewsGuards ==
  { "NewerThanLock" }  \* Only a certificate newer than the lock unlocks.

(*****************************************************************************)
(* The summary of past views. `prepared' has each <<v, x>> such that a       *)
(* quorum prepared x in view v. `locks' has the last <<v, x>> that each      *)
(* correct replica voted to commit. `decided' is the set of decided values.  *)
(*****************************************************************************)
Beginning == [prepared |-> {},
              locks    |-> [i \in Correct |-> <<0, Nil>>],
              decided  |-> {}]

LockAllows(past, i, x) ==
  LET lock == past.locks[i]
  IN  \/ lock[2] \in {x, Nil}
      \/ \E b \in past.prepared :
            b[2] = x /\ (Kept("NewerThanLock") => b[1] > lock[1])

Certifies(S) == Cardinality(S \cup Byzantine) >= Quorum

(*****************************************************************************)
(* The summary after a quorum has prepared x in view v, and the replicas in  *)
(* S have voted to commit it.                                                *)
(*****************************************************************************)
Add(past, v, x, S) ==
  [prepared |-> past.prepared \cup {<<v, x>>},
   locks    |-> [i \in Correct |-> IF i \in S THEN <<v, x>> ELSE past.locks[i]],
   decided  |-> IF Certifies(S) THEN past.decided \cup {x} ELSE past.decided]

(*****************************************************************************)
(* The possible summaries after view v, in which at most one value is        *)
(* prepared.                                                                 *)
(*****************************************************************************)
After(past, v) ==
  {past} \cup
    {Add(past, v, x, S) :
       x \in {x \in Value : Certifies({i \in Correct : LockAllows(past, i, x)})},
       S \in SUBSET Correct}

RECURSIVE Known(_)
Known(v) == IF v = 0 THEN {Beginning}
                     ELSE UNION {After(past, v) : past \in Known(v - 1)}
=============================================================================

----------------------------- MODULE PaxosReads -----------------------------
(*****************************************************************************)
(* PaxosLog with linearizable reads. Without a leader, a server orders a     *)
(* read by getting a value of its own chosen. The value may hold no          *)
(* commands. Once the server has applied that slot, it answers the reads     *)
(* that arrived before it made the value.                                    *)
(*                                                                           *)
(* The value is new, so it cannot be chosen in a slot that was decided when  *)
(* the read arrived. Servers apply slots in order, so its slot follows all   *)
(* that were applied by then. A unique tag makes each value new, also across *)
(* restarts.                                                                 *)
(*****************************************************************************)
EXTENDS PaxosLog, Sequences
-----------------------------------------------------------------------------
CONSTANT DroppedRules  \* The rules for reads to leave out; normally empty.

Rules ==
  { "UniqueTag",   \* No tag, and so no value, is made twice.
    "LaterValue",  \* A read waits for a value made after the read arrived.
    "InOrder" }    \* A slot is applied only when all earlier ones are decided.

ASSUME RulesAssumption == DroppedRules \subseteq Rules

Obeys(rule) == rule \notin DroppedRules

Tag        == STRING
ReadNumber == Nat \ {0}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A waiting read is a record:                                               *)
(*                                                                           *)
(*   server, number  identify it;                                            *)
(*   first           the position in `made' of the next value to be made;    *)
(*   floor           `applied' when the read arrived, for the invariant.     *)
(*****************************************************************************)
VARIABLES
  learnt,   \* The set of slots whose value a server has learnt.
  applied,  \* The last slot that a server has applied.
  made,     \* The sequence of the values that servers have made.
  used,     \* The set of tags and values that were made or proposed.
  reads     \* The set of waiting reads.

readVars == <<learnt, applied, made, used, reads>>
allVars  == <<vars, logVars, readVars>>

ReadsInit ==
  LogInit /\ learnt = {} /\ applied = 0 /\ made = <<>> /\ used = {} /\ reads = {}

(*****************************************************************************)
(* A step of PaxosLog.tla.                                                   *)
(*****************************************************************************)
LogStep ==
  /\ LogNext
  /\ used' = used \cup {p.value : p \in proposals'}
  /\ UNCHANGED <<learnt, applied, made, reads>>

(*****************************************************************************)
(* A server learns the value of the current slot.                            *)
(*****************************************************************************)
Learn ==
  /\ Chosen # {}
  /\ learnt' = learnt \cup {slot}
  /\ UNCHANGED <<vars, logVars, applied, made, used, reads>>

(*****************************************************************************)
(* A server has applied the slots up to n, and may acknowledge their writes. *)
(*****************************************************************************)
Apply(n) ==
  /\ n \in learnt
  /\ Obeys("InOrder") => (applied + 1)..n \subseteq learnt
  /\ applied' = IF n > applied THEN n ELSE applied
  /\ UNCHANGED <<vars, logVars, learnt, made, used, reads>>

(*****************************************************************************)
(* A server makes the value v, which begins with the tag t.                  *)
(*****************************************************************************)
Make(t, v) ==
  /\ Obeys("UniqueTag") => t \notin used /\ v \notin used
  /\ made' = Append(made, v)
  /\ used' = used \cup {t, v}
  /\ UNCHANGED <<vars, logVars, learnt, applied, reads>>

Named(a, k) == {read \in reads : read.server = a /\ read.number = k}

(*****************************************************************************)
(* Read k arrives at server a. It replaces any read with that number which a *)
(* crash has left unanswered.                                                *)
(*****************************************************************************)
AskRead(a, k) ==
  /\ reads' = (reads \ Named(a, k)) \cup
                {[server |-> a, number |-> k, first |-> Len(made) + 1,
                  floor |-> applied]}
  /\ UNCHANGED <<vars, logVars, learnt, applied, made, used>>

(*****************************************************************************)
(* The value chosen in the current slot was made after the read arrived.     *)
(*****************************************************************************)
IsOrdered(read) ==
  LET first == IF Obeys("LaterValue") THEN read.first ELSE 1
  IN  Chosen \cap {made[n] : n \in first..Len(made)} # {}

(*****************************************************************************)
(* Server a has applied the current slot, and answers read k.                *)
(*****************************************************************************)
AnswerRead(a, k) ==
  /\ \E read \in Named(a, k) : IsOrdered(read)
  /\ reads' = reads \ Named(a, k)
  /\ UNCHANGED <<vars, logVars, learnt, applied, made, used>>

ReadsNext ==
  \/ LogStep
  \/ Learn
  \/ \E n \in Slot : Apply(n)
  \/ \E t \in Tag, v \in Value : Make(t, v)
  \/ \E a \in Acceptor, k \in ReadNumber : AskRead(a, k) \/ AnswerRead(a, k)

ReadsSpec == ReadsInit /\ [][ReadsNext]_allVars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A read is never answered from a slot before one that was applied when the *)
(* read arrived.                                                             *)
(*****************************************************************************)
ReadsAreCurrent == \A read \in reads : slot < read.floor => ~ IsOrdered(read)

(*****************************************************************************)
(* A witness, which must be violated: a read can be answered after an        *)
(* earlier write.                                                            *)
(*****************************************************************************)
NoReadAfterWrite == \A read \in reads : read.floor > 0 => ~ IsOrdered(read)
=============================================================================

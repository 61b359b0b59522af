------------------------------ MODULE ZabReads ------------------------------
(*****************************************************************************)
(* Zab with linearizable reads that need no log entry, as in section 6.4 of  *)
(* D. Ongaro, Consensus: Bridging Theory and Practice (2014).                *)
(*                                                                           *)
(* When a read arrives, the leader notes how much of the log it needs. The   *)
(* leader then runs a confirmation round. If a quorum still follows it, no   *)
(* later leader had committed anything when the read arrived. The leader     *)
(* answers once it has applied that much of the log.                         *)
(*                                                                           *)
(* Only leaders answer clients, so a write counts as acknowledged once a     *)
(* leader knows that it is committed.                                        *)
(*****************************************************************************)
EXTENDS Zab
-----------------------------------------------------------------------------
CONSTANT DroppedRules  \* The rules for reads to leave out; normally empty.

Rules ==
  { "ReadCommitted",  \* A read sees what its leader has committed,
    "ReadRecovered",  \*   and what earlier leaders may have committed.
    "AskQuorum",      \* A quorum must confirm the leader.
    "CountRound",     \* A round that began before the read does not count.
    "FollowLeader" }  \* Only a current follower confirms a leader.

ASSUME RulesAssumption == DroppedRules \subseteq Rules

Obeys(rule) == rule \notin DroppedRules

Round == Nat \ {0}

MaxOf(S) == CHOOSE k \in S : \A l \in S : l <= k
-----------------------------------------------------------------------------
(*****************************************************************************)
(* office[e] is the state of the leader of epoch e, a record:                *)
(*                                                                           *)
(*   recovered  the last place that it took over from earlier leaders;       *)
(*   committed  the last place that it knows to be committed;                *)
(*   round      the number of confirmation rounds that it has begun;         *)
(*   answered   answered[s] is the last round that s has answered.           *)
(*                                                                           *)
(* A waiting read is a record:                                               *)
(*                                                                           *)
(*   epoch      its leader's epoch;                                          *)
(*   round      the first round that can confirm it;                         *)
(*   index      the last place that it must see;                             *)
(*   floor      the last place that any leader had committed when the read   *)
(*              arrived. Only the invariant uses this field.                 *)
(*****************************************************************************)
VARIABLES office, reads

allVars == <<vars, office, reads>>

ReadsInit == Init /\ office = <<>> /\ reads = {}

(*****************************************************************************)
(* A step of Zab.tla. A new leader gets an office.                           *)
(*****************************************************************************)
LogStep ==
  /\ Next
  /\ office' =
       IF leaders' = leaders
         THEN office
         ELSE [e \in DOMAIN leaders' |->
                 IF e \in DOMAIN office
                   THEN office[e]
                   ELSE [recovered |-> Len(proposed'[e]),
                         committed |-> 0, round |-> 0,
                         answered |-> [s \in Server |-> 0]]]
  /\ UNCHANGED reads

(*****************************************************************************)
(* The leader of epoch e learns that all places up to n are committed, and   *)
(* may acknowledge their writes.                                             *)
(*****************************************************************************)
Commit(e, n) ==
  /\ n > office[e].committed
  /\ {d \in DOMAIN proposed : d <= e /\ n <= CommittedLength(d)} # {}
  /\ office' = [office EXCEPT ![e].committed = n]
  /\ UNCHANGED <<vars, reads>>

LastCommitted == MaxOf({0} \cup {office[e].committed : e \in DOMAIN office})

(*****************************************************************************)
(* A read arrives at the leader of epoch e, which decides that the read must *)
(* see the places up to n.                                                   *)
(*****************************************************************************)
AskRead(e, n) ==
  /\ Obeys("ReadCommitted") => n >= office[e].committed
  /\ Obeys("ReadRecovered") => n >= office[e].recovered
  /\ reads' = reads \cup {[epoch |-> e, round |-> office[e].round + 1,
                           index |-> n, floor |-> LastCommitted]}
  /\ UNCHANGED <<vars, office>>

(*****************************************************************************)
(* Server s, the leader of epoch e, begins round r and answers it itself.    *)
(*****************************************************************************)
BeginRound(s, e, r) ==
  /\ Leads(s, e) /\ acceptedEpoch[s] = e
  /\ r = office[e].round + 1
  /\ office' = [office EXCEPT ![e].round = r, ![e].answered[s] = r]
  /\ UNCHANGED <<vars, reads>>

(*****************************************************************************)
(* Server s confirms that it still follows the leader of epoch e after round *)
(* r began.                                                                  *)
(*****************************************************************************)
AnswerRound(s, e, r) ==
  /\ Obeys("FollowLeader") => acceptedEpoch[s] = e
  /\ r <= office[e].round
  /\ office' = [office EXCEPT ![e].answered[s] = MaxOf({@, r})]
  /\ UNCHANGED <<vars, reads>>

IsConfirmed(read) ==
  LET first == IF Obeys("CountRound") THEN read.round ELSE 1
      Q == {s \in Server : office[read.epoch].answered[s] >= first}
  IN  IF Obeys("AskQuorum") THEN SufficeToCommit(Q) ELSE Q # {}

(*****************************************************************************)
(* The leader of epoch e has applied the places up to `applied', and answers *)
(* the reads with round r and index n.                                       *)
(*****************************************************************************)
AnswerReads(e, r, n, applied) ==
  LET answered == {read \in reads :
                     read.epoch = e /\ read.round = r /\ read.index = n}
  IN  /\ answered # {}
      /\ \A read \in answered : IsConfirmed(read)
      /\ n <= applied /\ applied <= office[e].committed
      /\ reads' = reads \ answered
      /\ UNCHANGED <<vars, office>>

ReadsNext ==
  \/ LogStep
  \/ \E e \in DOMAIN office :
       \/ \E n \in {0} \cup Place : Commit(e, n) \/ AskRead(e, n)
       \/ \E s \in Server, r \in Round :
            BeginRound(s, e, r) \/ AnswerRound(s, e, r)
       \/ \E r \in Round, n, applied \in {0} \cup Place :
            AnswerReads(e, r, n, applied)

ReadsSpec == ReadsInit /\ [][ReadsNext]_allVars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A confirmed read sees every write that was acknowledged before the read   *)
(* arrived.                                                                  *)
(*****************************************************************************)
ReadsAreCurrent == \A read \in reads : IsConfirmed(read) => read.floor <= read.index

(*****************************************************************************)
(* A witness, which must be violated: a leader confirms a read that needs a  *)
(* write which an earlier leader acknowledged.                               *)
(*****************************************************************************)
NoInheritedRead ==
  \A read \in reads :
     IsConfirmed(read) => read.floor <= office[read.epoch].committed
=============================================================================

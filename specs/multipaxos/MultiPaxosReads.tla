--------------------------- MODULE MultiPaxosReads --------------------------
(*****************************************************************************)
(* Multi-Paxos with linearizable reads that need no log entry, as in section *)
(* 6.4 of D. Ongaro, Consensus: Bridging Theory and Practice (2014).         *)
(*                                                                           *)
(* When a read arrives, the leader notes how much of the log it needs. The   *)
(* leader then runs a confirmation round. If a quorum still follows it, no   *)
(* later leader had committed anything when the read arrived. The leader     *)
(* answers once it has applied that much of the log.                         *)
(*                                                                           *)
(* Only leaders answer clients, so a write counts as acknowledged once a     *)
(* leader knows that it is chosen.                                           *)
(*****************************************************************************)
EXTENDS MultiPaxos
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
-----------------------------------------------------------------------------
(*****************************************************************************)
(* office[b] is the state of the leader of ballot b, a record:               *)
(*                                                                           *)
(*   recovered  the last slot that it took over from earlier leaders;        *)
(*   committed  the last slot that it knows to be chosen;                    *)
(*   round      the number of confirmation rounds that it has begun;         *)
(*   answered   answered[a] is the last round that a has answered.           *)
(*                                                                           *)
(* A waiting read is a record:                                               *)
(*                                                                           *)
(*   ballot     its leader's ballot;                                         *)
(*   round      the first round that can confirm it;                         *)
(*   index      the last slot that it must see;                              *)
(*   floor      the last slot that any leader had committed when the read    *)
(*              arrived. Only the invariant uses this field.                 *)
(*****************************************************************************)
VARIABLES office, reads

allVars == <<vars, office, reads>>

ReadsInit == Init /\ office = <<>> /\ reads = {}

LastProposed(b) ==
  MaxOf({Start(b)} \cup {p.slot : p \in {p \in proposals : p.ballot = b}})

(*****************************************************************************)
(* A step of MultiPaxos.tla. A new leader gets an office.                    *)
(*****************************************************************************)
LogStep ==
  /\ Next
  /\ office' =
       IF leaders' = leaders
         THEN office
         ELSE [b \in {l.ballot : l \in leaders'} |->
                 IF b \in DOMAIN office
                   THEN office[b]
                   ELSE [recovered |-> LastProposed(b)',
                         committed |-> 0, round |-> 0,
                         answered |-> [a \in Acceptor |-> 0]]]
  /\ UNCHANGED reads

(*****************************************************************************)
(* The leader of ballot b learns that all slots up to n are chosen, and may  *)
(* acknowledge their writes.                                                 *)
(*****************************************************************************)
Commit(b, n) ==
  /\ n > office[b].committed
  /\ {s \in (office[b].committed + 1)..n : ~ IsKnown(b, s)} = {}
  /\ office' = [office EXCEPT ![b].committed = n]
  /\ UNCHANGED <<vars, reads>>

LastCommitted == MaxOf({0} \cup {office[b].committed : b \in DOMAIN office})

(*****************************************************************************)
(* A read arrives at the leader of ballot b, which decides that the read     *)
(* must see the slots up to n.                                               *)
(*****************************************************************************)
AskRead(b, n) ==
  /\ Obeys("ReadCommitted") => n >= office[b].committed
  /\ Obeys("ReadRecovered") => n >= office[b].recovered
  /\ reads' = reads \cup {[ballot |-> b, round |-> office[b].round + 1,
                           index |-> n, floor |-> LastCommitted]}
  /\ UNCHANGED <<vars, office>>

(*****************************************************************************)
(* Server a, the leader of ballot b, begins round r and answers it itself.   *)
(*****************************************************************************)
BeginRound(a, b, r) ==
  /\ promised[a] = b
  /\ r = office[b].round + 1
  /\ office' = [office EXCEPT ![b].round = r, ![b].answered[a] = r]
  /\ UNCHANGED <<vars, reads>>

(*****************************************************************************)
(* Server a confirms that it still follows the leader of ballot b after      *)
(* round r began.                                                            *)
(*****************************************************************************)
AnswerRound(a, b, r) ==
  /\ Obeys("FollowLeader") => promised[a] = b
  /\ r <= office[b].round
  /\ office' = [office EXCEPT ![b].answered[a] = MaxOf({@, r})]
  /\ UNCHANGED <<vars, reads>>

IsConfirmed(read) ==
  LET first == IF Obeys("CountRound") THEN read.round ELSE 1
      Q == {a \in Acceptor : office[read.ballot].answered[a] >= first}
  IN  IF Obeys("AskQuorum") THEN Q \in CommitQuorums ELSE Q # {}

(*****************************************************************************)
(* The leader of ballot b has applied the slots up to `applied', and answers *)
(* the reads with round r and index n.                                       *)
(*****************************************************************************)
AnswerReads(b, r, n, applied) ==
  LET answered == {read \in reads :
                     read.ballot = b /\ read.round = r /\ read.index = n}
  IN  /\ answered # {}
      /\ \A read \in answered : IsConfirmed(read)
      /\ n <= applied /\ applied <= office[b].committed
      /\ reads' = reads \ answered
      /\ UNCHANGED <<vars, office>>

ReadsNext ==
  \/ LogStep
  \/ \E b \in DOMAIN office :
       \/ \E n \in {0} \cup Slot : Commit(b, n) \/ AskRead(b, n)
       \/ \E a \in Acceptor, r \in Round :
            BeginRound(a, b, r) \/ AnswerRound(a, b, r)
       \/ \E r \in Round, n, applied \in {0} \cup Slot :
            AnswerReads(b, r, n, applied)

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
     IsConfirmed(read) => read.floor <= office[read.ballot].committed
=============================================================================

--------------------------- MODULE MCPBFTSchedule ---------------------------
(*****************************************************************************)
(* Deep, narrow models of PBFT. A schedule is a sequence of stages. A stage  *)
(* says which correct replicas vote, commit, take a checkpoint or leave      *)
(* their view, in any order. The contents of these messages, the other steps *)
(* of replicas and all that the faulty replica does remain free.             *)
(*                                                                           *)
(* The schedule is only a state constraint on the unchanged specification,   *)
(* so every state is reachable. A step that leaves the schedule is still     *)
(* checked against all properties, but the search does not continue after    *)
(* it.                                                                       *)
(*****************************************************************************)
EXTENDS MCPBFT, PBFTLemmas

CONSTANTS c, d,  \* Two clients.
  Schedule

Votes(S, v, numbers) == {"vote"} \X S \X {v} \X numbers
Commits(S, v, n)     == {"commit"} \X S \X {v} \X {n}
Saves(S, n)          == {"checkpoint"} \X S \X {0} \X {n}
Leaves(S, v)         == {"view change"} \X S \X {v} \X {0}

Events ==
  {<<"vote", m.sender, m.view, m.seqno>> : m \in Sent({"PRE-PREPARE", "PREPARE"})}
    \cup {<<"commit", m.sender, m.view, m.seqno>> : m \in Sent({"COMMIT"})}
    \cup {<<"checkpoint", m.sender, 0, m.seqno>> : m \in Sent({"CHECKPOINT"})}
    \cup {<<"view change", m.sender, m.view, 0>> : m \in Sent({"VIEW-CHANGE"})}

EventsUpTo == [k \in 0..Len(Schedule) |-> UNION {Schedule[j] : j \in 1..k}]

(*****************************************************************************)
(* Clients sign all requests first. No replica depends on an answer, so the  *)
(* search ends at the first one.                                             *)
(*****************************************************************************)
OnSchedule ==
  /\ messages # {} => requests = Request
  /\ answers = {}
  /\ \E events \in {Events}, k \in 1..Len(Schedule) :
        EventsUpTo[k - 1] \subseteq events /\ events \subseteq EventsUpTo[k]

(*****************************************************************************)
(* A witness: it must be violated.                                           *)
(*****************************************************************************)
ScheduleNeverEnds == Events # EventsUpTo[Len(Schedule)]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* r0 alone prepares a batch in view 0. View 1 may miss it and commit        *)
(* another. Then the faulty primary r2 holds a certificate for each.         *)
(*****************************************************************************)
ThreeViews ==
  << Votes({r0, r3}, 0, {1}), Commits({r0}, 0, 1),
     Leaves({r1, r3}, 1), Votes({r0, r1}, 1, {1}), Commits({r0, r1}, 1, 1),
     Leaves({r0, r3}, 2), Votes({r0, r3}, 2, {1}), Commits({r0, r3}, 2, 1) >>

(*****************************************************************************)
(* The faulty primary r0 gets a batch committed at 2 and none at 1. View 1   *)
(* fills the gap. View 2 starts from reports of a different view for each    *)
(* number.                                                                   *)
(*****************************************************************************)
Gap ==
  << Votes({r1, r2}, 0, {2}), Commits({r1, r2}, 0, 2), Votes({r3}, 0, {1}),
     Leaves({r1, r2}, 1), Votes({r1, r2}, 1, {1, 2}), Commits({r1, r2}, 1, 1),
     Leaves({r2, r3}, 2) >>

(*****************************************************************************)
(* r1 misses a checkpoint at 1, and a batch at 2 that only r3 prepares. As   *)
(* the next primary, it assigns 2 to that batch or to a new one.             *)
(*****************************************************************************)
LaggingPrimary ==
  << Votes({r2, r3}, 0, {1}), Commits({r2, r3}, 0, 1), Saves({r2, r3}, 1),
     Votes({r2, r3}, 0, {2}), Commits({r3}, 0, 2),
     Leaves({r1, r2}, 1), Votes({r1}, 1, {2}) >>

(*****************************************************************************)
(* r3 misses a checkpoint at 1, and a batch that is committed at 2. The      *)
(* faulty primary r1 starts view 1 with or without that checkpoint.          *)
(*****************************************************************************)
LaggingBackup ==
  << Votes({r0, r2}, 0, {1}), Commits({r0, r2}, 0, 1), Saves({r0, r2}, 1),
     Votes({r0, r2}, 0, {2}), Commits({r0, r2}, 0, 2),
     Leaves({r2, r3}, 1), Votes({r2, r3}, 1, {2}) >>

(*****************************************************************************)
(* The checkpoint at 1 is not stable, and only the faulty primary r1 holds   *)
(* the certificate for 2. It may show that to a backup, or propose another   *)
(* batch.                                                                    *)
(*****************************************************************************)
Equivocation ==
  << Votes({r0, r2}, 0, {1}), Commits({r0, r2}, 0, 1), Saves({r2}, 1),
     Votes({r0, r2}, 0, {2}), Leaves({r2, r3}, 1), Votes({r2, r3}, 1, {1, 2}) >>

(*****************************************************************************)
(* No replica is faulty. r3 takes the first checkpoint and misses the        *)
(* second. It may learn of that from a NEW-VIEW after a restart has undone   *)
(* the first.                                                                *)
(*****************************************************************************)
TwoCheckpoints ==
  LET S == {r0, r1, r3}
      T == {r0, r1, r2}
  IN  << Votes(Replica, 0, {1}), Commits(Replica, 0, 1), Saves(S, 1),
         Votes(T, 0, {2}), Commits(T, 0, 2), Saves(T, 2),
         Leaves({r0}, 1), Leaves({r2}, 1), Leaves({r1}, 1) >>

(*****************************************************************************)
(* r1 and r2 take a checkpoint. They may restart before they learn that it   *)
(* is stable, from its votes or in a view change.                            *)
(*****************************************************************************)
Recovery ==
  << Votes({r1, r2}, 0, {1}), Commits({r1, r2}, 0, 1), Saves({r1, r2}, 1),
     Leaves({r1, r3}, 1) >>

(*****************************************************************************)
(* The faulty primary r0 fills the window with batches that repeat and       *)
(* reorder the requests of two clients. A checkpoint follows.                *)
(*****************************************************************************)
FullWindow ==
  << Votes({r1, r2}, 0, {2}), Commits({r1, r2}, 0, 2),
     Votes({r1, r2}, 0, {1}), Commits({r1, r2}, 0, 1), Saves({r1, r2}, 2) >>

MixedBatches ==
  LET request(client, t) ==
        CHOOSE r \in Request : r.client = client /\ r.timestamp = t
  IN  {Null, <<request(c, 1), request(d, 1)>>, <<request(c, 2)>>}
=============================================================================

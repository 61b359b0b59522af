---------------------------- MODULE PipelinedRaft ----------------------------
(* Raft as PySyncObj runs it.  Its leader advances nextIndex when it sends *)
(* entries, not when they are acknowledged, and after a rejection it jumps *)
(* back by many entries at once.  One more action allows both.             *)
EXTENDS Raft

Aim(i, j, k) ==
  /\ role[i] = "Leader"
  /\ nextIndex' = [nextIndex EXCEPT ![i][j] = k]
  /\ UNCHANGED <<stableVars, role, votesGranted, matchIndex, commitVars,
                 messages, elected>>

PipelinedNext ==
  \/ Next
  \/ \E i \in Server : \E j \in Server \ {i} :
       \E k \in (matchIndex[i][j] + 1)..(Len(log[i]) + 1) : Aim(i, j, k)
=============================================================================

--------------------------- MODULE PBFTCheckpoint ---------------------------
(*****************************************************************************)
(* Adds execution and checkpoints to PBFTCore. Replicas execute committed    *)
(* requests and take checkpoints of their state. Once a quorum has the same  *)
(* checkpoint, they discard the log up to it, so the water marks bound the   *)
(* log. A lagging replica fetches a stable checkpoint from others ([O]       *)
(* section 4.3, [T] section 4.6).                                            *)
(*                                                                           *)
(* As in PBFTCore, messages are not modelled. A correct replica has sent its *)
(* CHECKPOINT for m once it has executed m. A faulty replica may have sent   *)
(* any CHECKPOINT.                                                           *)
(*****************************************************************************)
EXTENDS PBFTCore
-----------------------------------------------------------------------------
CONSTANT LogSize  \* The distance between the water marks.

(*****************************************************************************)
(* The guards that a model may drop, in addition to those of PBFTCore.       *)
(*****************************************************************************)
CheckpointGuards ==
  { "CheckpointQuorum",  \* A checkpoint is stable once a quorum has it.
    "ExecuteInOrder" }   \* Requests are executed in sequence order.

ASSUME CheckpointAssumption == /\ LogSize \in Nat
                               /\ DroppedGuards \subseteq
                                    CoreGuards \cup CheckpointGuards

VARIABLE done  \* done[i] is the sequence of digests that i has executed.

vars == <<coreVars, done>>

State == UNION {[1..m -> Digest] : m \in 0..MaxSeqno}
  (***************************************************************************)
  (* The state at m is the sequence of the first m digests executed.         *)
  (***************************************************************************)

TypeOK == CoreTypeOK /\ done \in [Correct -> State]

InWindow(i, n) == n <= low[i] + LogSize

StateAt(i, m) == SubSeq(done[i], 1, m)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Replica i executes the next request, once that is committed.              *)
(*****************************************************************************)
Execute(i, n) ==
  /\ n > low[i]
  /\ IF Kept("ExecuteInOrder") THEN n = Len(done[i]) + 1 ELSE n > Len(done[i])
  /\ \E b \in commits[i] : /\ b[2] = n
                           /\ Committed(b[1], b[2], b[3])
                           /\ done' = [done EXCEPT ![i] = Append(@, b[3])]
  /\ UNCHANGED coreVars

(*****************************************************************************)
(* A quorum has this state at m.                                             *)
(*****************************************************************************)
Stable(m, state) ==
  Cardinality(Byzantine \cup {i \in Correct : /\ Len(done[i]) >= m
                                             /\ StateAt(i, m) = state})
    >= IF Dropped("CheckpointQuorum") THEN WeakQuorum - 1
                                      ELSE CheckpointQuorumSize

StableStates(m) == {state \in [1..m -> Digest] : Stable(m, state)}

Bases == {0} \cup {m \in Checkpoint : StableStates(m) # {}}

(*****************************************************************************)
(* Replica i learns that its checkpoint at m is stable.                      *)
(*****************************************************************************)
CollectStable(i, m) ==
  /\ Len(done[i]) >= m
  /\ Stable(m, StateAt(i, m))
  /\ m > low[i]
  /\ low' = [low EXCEPT ![i] = m]
  /\ UNCHANGED <<view, active, votes, commits, late, newViews, done>>

(*****************************************************************************)
(* Replica i has not executed m yet, and fetches the state at m.             *)
(*****************************************************************************)
Transfer(i, m) ==
  /\ Len(done[i]) < m
  /\ m >= low[i]
  /\ \E state \in StableStates(m) : done' = [done EXCEPT ![i] = state]
  /\ low' = [low EXCEPT ![i] = m]
  /\ UNCHANGED <<view, active, votes, commits, late, newViews>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The other steps are those of PBFTCore, with both water marks.             *)
(*****************************************************************************)
ProposeInWindow(i, n, d) == InWindow(i, n) /\ Propose(i, n, d) /\ UNCHANGED done
VoteInWindow(i, n, d)    == InWindow(i, n) /\ Vote(i, n, d) /\ UNCHANGED done
SendCommit(i, v, n, d)   == Commit(i, v, n, d) /\ UNCHANGED done
SendViewChange(i, v)     == ViewChange(i, v) /\ UNCHANGED done
SendNewView(i)           == Announce(i, Bases) /\ UNCHANGED done
AcceptNewView(i, v)      == Accept(i, v, Bases) /\ UNCHANGED done

Init == CoreInit /\ done = [i \in Correct |-> <<>>]

Next ==
  \/ \E i \in Correct, n \in Seqno, d \in Value : ProposeInWindow(i, n, d)
  \/ \E i \in Correct, n \in Seqno, d \in Value : VoteInWindow(i, n, d)
  \/ \E i \in Correct, v \in View, n \in Seqno, d \in Digest :
        SendCommit(i, v, n, d)
  \/ \E i \in Correct, n \in Seqno : Execute(i, n)
  \/ \E i \in Correct, m \in Checkpoint : CollectStable(i, m)
  \/ \E i \in Correct, m \in Checkpoint : Transfer(i, m)
  \/ \E i \in Correct, v \in View : SendViewChange(i, v)
  \/ \E i \in Correct : SendNewView(i)
  \/ \E i \in Correct, v \in View : AcceptNewView(i, v)

Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Correct replicas execute the same requests in the same order.             *)
(*****************************************************************************)
SameHistory ==
  \A i, j \in Correct :
     Len(done[i]) <= Len(done[j]) => StateAt(j, Len(done[i])) = done[i]

(*****************************************************************************)
(* A stable checkpoint matches the state of every correct replica that has   *)
(* reached it.                                                               *)
(*****************************************************************************)
CheckpointSafety ==
  \A m \in Checkpoint : \A state \in StableStates(m) :
     \A i \in Correct : Len(done[i]) >= m => StateAt(i, m) = state

(*****************************************************************************)
(* No replica discards a request before F + 1 correct replicas have executed *)
(* it.                                                                       *)
(*****************************************************************************)
NothingLost ==
  \A i \in Correct :
     low[i] > 0 => Cardinality({j \in Correct : Len(done[j]) >= low[i]})
                     >= WeakQuorum
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses, which must be violated: see PBFTCore.                          *)
(*****************************************************************************)
NothingCollected == \A i \in Correct : low[i] = 0

NothingBehindCheckpoint ==
  \A i \in Correct : \A b \in commits[i] : b[2] <= LogSize

NoViewFromCheckpoint == \A m \in newViews : m.base = 0

NothingFetched ==
  [][\A i \in Correct : Len(done'[i]) > Len(done[i]) => low'[i] = low[i]]_vars
=============================================================================

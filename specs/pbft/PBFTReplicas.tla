---------------------------- MODULE PBFTReplicas ----------------------------
(*****************************************************************************)
(* Definitions shared by the PBFT specifications: replicas, primaries,       *)
(* quorums and the switches for seeded bugs.                                 *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets, Sequences
-----------------------------------------------------------------------------
CONSTANTS
  Replicas,      \* The replicas, in the order in which they become primary.
  Byzantine,     \* The set of faulty replicas.
  DroppedGuards  \* The guards to drop. It is empty for correct PBFT.

(*****************************************************************************)
(* Each rule that prevents an error is a named guard. A model seeds a bug by *)
(* listing the guard in DroppedGuards, and must then violate a property.     *)
(*****************************************************************************)
Dropped(guard) == guard \in DroppedGuards
Kept(guard) == ~ Dropped(guard)
  (***************************************************************************)
  (* True if the model drops this guard, or keeps it.                        *)
  (***************************************************************************)

N == Len(Replicas)
F == (N - 1) \div 3
  (***************************************************************************)
  (* The number of replicas, and the number of faults that they tolerate.    *)
  (***************************************************************************)

Replica == {Replicas[k] : k \in 1..N}
Correct == Replica \ Byzantine

ASSUME ReplicaAssumption == /\ N > 0
                            /\ Cardinality(Replica) = N
                            /\ Byzantine \subseteq Replica

Primary(v) == Replicas[(v % N) + 1]
  (***************************************************************************)
  (* The primary of view v; the other replicas are its backups.              *)
  (***************************************************************************)

(*****************************************************************************)
(* Any two quorums share a correct replica, and the correct replicas form a  *)
(* quorum. With N = 3F + 1 the size is the usual 2F + 1, which is too small  *)
(* for N = 3F + 2 or more. `comitia prove quorums' proves this for all N. A  *)
(* weak quorum, F + 1 replicas, contains a correct one.                      *)
(*****************************************************************************)
Quorum == IF Dropped("QuorumOfAll") THEN 2 * F + 1
                                    ELSE (N + F) \div 2 + 1

WeakQuorum == F + 1

(*****************************************************************************)
(* The quorum of each phase. A prepare quorum includes the primary.          *)
(* Agreement needs a correct replica in common between any two prepare       *)
(* quorums, and between any commit quorum and any view-change quorum.        *)
(* Progress needs each size to be at most N - F.                             *)
(*****************************************************************************)
PrepareQuorumSize == Quorum
CommitQuorumSize == Quorum
ViewChangeQuorumSize == Quorum
CheckpointQuorumSize == Quorum

MaxOf(S) == CHOOSE k \in S : \A l \in S : l <= k
  (***************************************************************************)
  (* The maximum of a finite, non-empty set of numbers.                      *)
  (***************************************************************************)
=============================================================================

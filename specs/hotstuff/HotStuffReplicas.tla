-------------------------- MODULE HotStuffReplicas --------------------------
(*****************************************************************************)
(* Definitions shared by the HotStuff specifications: replicas, leaders,     *)
(* quorums and the switches for seeded bugs.                                 *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets, Sequences
-----------------------------------------------------------------------------
CONSTANTS
  Replicas,      \* The replicas, in the order in which they lead.
  Byzantine,     \* The set of faulty replicas.
  DroppedGuards  \* The guards to drop. It is empty for correct HotStuff.

(*****************************************************************************)
(* Each rule that prevents an error is a named guard. A model seeds a bug by *)
(* listing the guard in DroppedGuards, and must then violate a property.     *)
(*****************************************************************************)
Dropped(guard) == guard \in DroppedGuards
Kept(guard) == ~ Dropped(guard)

N       == Len(Replicas)
Replica == {Replicas[k] : k \in 1..N}
Correct == Replica \ Byzantine

ASSUME ReplicaAssumption == /\ N > 0
                            /\ Cardinality(Replica) = N
                            /\ Byzantine \subseteq Replica

Leader(v) == Replicas[(v % N) + 1]

(*****************************************************************************)
(* N replicas tolerate F faults. Any two quorums then share a correct        *)
(* replica, and the correct replicas form a quorum. With N = 3F + 1, a       *)
(* quorum has 2F + 1 replicas.                                               *)
(*****************************************************************************)
F      == (N - 1) \div 3
Quorum == (N + F) \div 2 + 1
=============================================================================

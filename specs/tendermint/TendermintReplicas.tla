------------------------- MODULE TendermintReplicas -------------------------
(*****************************************************************************)
(* Definitions shared by the Tendermint specifications: replicas, voting     *)
(* weights, quorums and the switches for seeded bugs.                        *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets
-----------------------------------------------------------------------------
CONSTANTS
  Replica,       \* The set of replicas.
  Weight,        \* Weight[i] is the voting weight of replica i.
  Byzantine,     \* The set of faulty replicas.
  DroppedGuards  \* The guards to drop. It is empty for correct Tendermint.

(*****************************************************************************)
(* Each rule that prevents an error is a named guard. A model seeds a bug by *)
(* listing the guard in DroppedGuards, and must then violate a property.     *)
(*****************************************************************************)
Dropped(guard) == guard \in DroppedGuards
Kept(guard) == ~ Dropped(guard)

Correct == Replica \ Byzantine

ASSUME ReplicaAssumption == /\ IsFiniteSet(Replica)
                            /\ Weight \in [Replica -> Nat]
                            /\ Byzantine \subseteq Replica

(*****************************************************************************)
(* The sum of the weights of a set of replicas.                              *)
(*****************************************************************************)
RECURSIVE Power(_)
Power(S) == IF S = {} THEN 0
                      ELSE LET i == CHOOSE i \in S : TRUE
                           IN  Weight[i] + Power(S \ {i})

(*****************************************************************************)
(* A quorum has more than two thirds of the total weight. If the faulty      *)
(* replicas have less than a third, any two quorums share a correct replica, *)
(* and the correct replicas form a quorum. Of 3F + 1 replicas with equal     *)
(* weights, 2F + 1 are a quorum.                                             *)
(*****************************************************************************)
IsQuorum(S) == 3 * Power(S) > 2 * Power(Replica)

(*****************************************************************************)
(* A set with more than a third of the total weight contains a correct       *)
(* replica.                                                                  *)
(*****************************************************************************)
HasCorrect(S) == 3 * Power(S) > Power(Replica)

MaxOf(S) == CHOOSE k \in S : \A l \in S : l <= k
  (***************************************************************************)
  (* The maximum of a finite, non-empty set of numbers.                      *)
  (***************************************************************************)
=============================================================================

--------------------------- MODULE MCHotStuffCore ---------------------------
(*****************************************************************************)
(* Finite models of chained HotStuff's core. models.toml has their constants *)
(* and expected results.                                                     *)
(*****************************************************************************)
EXTENDS HotStuffCore, TLC

CONSTANTS r1, r2, r3, r4,
  MaxView   \* The last view.

ASSUME GuardsAssumption == DroppedGuards \subseteq CoreGuards

MCView       == 1..MaxView
FourReplicas == <<r1, r2, r3, r4>>

Symmetry == Permutations(Correct)

-----------------------------------------------------------------------------
(*****************************************************************************)
(* The votes of a view depend only on earlier views. Casting all votes for a *)
(* block in one step, in view order, therefore reaches the same states with  *)
(* fewer transitions.                                                        *)
(*****************************************************************************)
Rank[b \in Block] == IF b = Genesis THEN 0 ELSE 2^ViewOf[b] + Rank[Parent[b]]

BlockByBlock ==
  \E b \in Block \ {Genesis} :
     /\ \A i \in Correct : \A c \in votes[i] : Rank[c] < Rank[b]
     /\ \E S \in SUBSET {i \in Correct : MayVote(i, b)} :
           /\ S # {}
           /\ votes' = [i \in Correct |-> IF i \in S THEN votes[i] \cup {b}
                                                    ELSE votes[i]]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* HotStuffViews reaches every set of certified blocks that the core         *)
(* reaches, with locks that are no higher.                                   *)
(*****************************************************************************)
Views == INSTANCE HotStuffViews

KnownAtLast == Views!Known(MaxView)

KnownByViews ==
  \E known \in KnownAtLast :
     /\ known.certified = AllCertified
     /\ \A i \in Correct : known.locks[i] <= LockedView(i)
=============================================================================

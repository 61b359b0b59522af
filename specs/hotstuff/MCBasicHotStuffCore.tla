------------------------- MODULE MCBasicHotStuffCore -------------------------
(*****************************************************************************)
(* Finite models of basic HotStuff's core. models.toml has their constants   *)
(* and expected results.                                                     *)
(*****************************************************************************)
EXTENDS BasicHotStuffCore, TLC

CONSTANTS r1, r2, r3, r4,
  Nil,      \* For BasicHotStuffViews.
  MaxView   \* The last view.

ASSUME GuardsAssumption == DroppedGuards \subseteq BasicGuards

MCView       == 1..MaxView
FourReplicas == <<r1, r2, r3, r4>>
Symmetry     == Permutations(Correct) \cup Permutations(Value)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The votes of a phase depend only on earlier phases. Casting all votes for *)
(* a value in one step, in phase order, therefore reaches the same states    *)
(* with fewer transitions.                                                   *)
(*****************************************************************************)
PhaseByPhase ==
  \E v \in View, p \in Phase, x \in Value :
     /\ \A i \in Correct : \A b \in votes[i] :
           b[1] < v \/ (b[1] = v /\ (b[2] < p \/ (b[2] = p /\ b[3] # x)))
     /\ \E S \in SUBSET {i \in Correct : MayVote(i, v, p, x)} :
           /\ S # {}
           /\ votes' = [i \in Correct |->
                          IF i \in S THEN votes[i] \cup {<<v, p, x>>} ELSE votes[i]]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* BasicHotStuffViews reaches the summary of every state that the core       *)
(* reaches.                                                                  *)
(*****************************************************************************)
Views == INSTANCE BasicHotStuffViews

KnownAtLast == Views!Known(MaxView)

LastLock(i) ==
  LET locks == {b \in votes[i] : b[2] = 3} \cup {<<0, 3, Nil>>}
      last  == CHOOSE b \in locks : \A c \in locks : c[1] <= b[1]
  IN  <<last[1], last[3]>>

KnownByViews ==
  [prepared |-> {b \in View \X Value : Certified(b[1], 1, b[2])},
   locks    |-> [i \in Correct |-> LastLock(i)],
   decided  |-> {x \in Value : Decided(x)}]
     \in KnownAtLast
=============================================================================

------------------------ MODULE MCBasicHotStuffViews ------------------------
(*****************************************************************************)
(* Finite models of basic HotStuff with one step per view. models.toml has   *)
(* their constants and expected results.                                     *)
(*****************************************************************************)
EXTENDS BasicHotStuffViews, TLC

CONSTANTS r1, r2, r3, r4,
  MaxView   \* The last view.

VARIABLES view,    \* The last completed view.
          known    \* The summary of completed views: see Beginning.

ASSUME GuardsAssumption == DroppedGuards \subseteq BasicViewsGuards

FourReplicas == <<r1, r2, r3, r4>>
Symmetry     == Permutations(Correct) \cup Permutations(Value)

Init == view = 0 /\ known = Beginning

NextView == /\ view < MaxView
            /\ view' = view + 1
            /\ known' \in After(known, view + 1)

Spec == Init /\ [][NextView]_<<view, known>>

TypeOK ==
  /\ view \in 0..MaxView
  /\ known \in [prepared : SUBSET ((1..MaxView) \X Value),
                locks    : [Correct -> (0..MaxView) \X (Value \cup {Nil})],
                decided  : SUBSET Value]
-----------------------------------------------------------------------------
Agreement == Cardinality(known.decided) <= 1
=============================================================================

--------------------------- MODULE MCHotStuffViews ---------------------------
(*****************************************************************************)
(* Finite models of chained HotStuff with one step per view. models.toml has *)
(* their constants and expected results.                                     *)
(*****************************************************************************)
EXTENDS HotStuffViews, TLC

CONSTANTS r1, r2, r3, r4,
  MaxView   \* The last view.

VARIABLES view,    \* The last completed view.
          known    \* The summary of completed views: see Beginning.

ASSUME GuardsAssumption == DroppedGuards \subseteq BlockGuards

MCView       == 1..MaxView
FourReplicas == <<r1, r2, r3, r4>>
Symmetry     == Permutations(Correct)

Init == view = 0 /\ known = Beginning

NextView == /\ view < MaxView
            /\ view' = view + 1
            /\ known' \in After(known, view + 1)

Spec == Init /\ [][NextView]_<<view, known>>

TypeOK ==
  /\ view \in 0..MaxView
  /\ known \in [certified : SUBSET Block, locks : [Correct -> 0..MaxView]]
-----------------------------------------------------------------------------
Agreement      == IsOneChain(known.certified)
ChosenSafe     == IsChosenSafe(known.certified)
OneCertificate == IsOneAView(known.certified)
=============================================================================

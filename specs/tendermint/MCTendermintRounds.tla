------------------------- MODULE MCTendermintRounds -------------------------
(*****************************************************************************)
(* Finite models of Tendermint with one step per round. models.toml has      *)
(* their constants and expected results.                                     *)
(*****************************************************************************)
EXTENDS TendermintRounds, TLC

CONSTANT MaxRound  \* The last round.

VARIABLES round,   \* The next round.
          known    \* The summary of earlier rounds: see Beginning.

ASSUME GuardsAssumption == DroppedGuards \subseteq RoundsGuards

EqualWeight == [i \in Replica |-> 1]
Symmetry    == Permutations(Correct) \cup Permutations(Value)

Init == round = 0 /\ known = Beginning

NextRound == /\ round <= MaxRound
             /\ round' = round + 1
             /\ known' \in After(known, round)

Spec == Init /\ [][NextRound]_<<round, known>>
-----------------------------------------------------------------------------
Agreement == Cardinality(known.committed) <= 1

(*****************************************************************************)
(* Only one value can get a polka in a round.                                *)
(*****************************************************************************)
OnePolka == \A b, c \in known.polkas : b[1] = c[1] => b = c
=============================================================================

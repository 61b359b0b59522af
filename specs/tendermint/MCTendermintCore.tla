-------------------------- MODULE MCTendermintCore --------------------------
(*****************************************************************************)
(* Finite models of Tendermint's core. models.toml has their constants and   *)
(* expected results.                                                         *)
(*****************************************************************************)
EXTENDS TendermintCore, TLC

CONSTANTS
  MaxRound,  \* The last round.
  Nil        \* For TendermintRounds.

ASSUME GuardsAssumption == DroppedGuards \subseteq CoreGuards

MCRound     == 0..MaxRound
EqualWeight == [i \in Replica |-> 1]

Symmetry == Permutations(Correct) \cup Permutations(Value)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* TendermintRounds reaches the summary of every state that the core         *)
(* reaches.                                                                  *)
(*****************************************************************************)
Rounds == INSTANCE TendermintRounds

KnownAtLast == Rounds!Known(MaxRound + 1)

KnownByRounds ==
  [polkas    |-> {b \in Round \X Value : Polka(b[1], b[2])},
   locks     |-> [i \in Correct |->
                    IF precommits[i] = {}
                      THEN Rounds!NoLock
                      ELSE CHOOSE b \in precommits[i] : b[1] = LockedRound(i)],
   ever      |-> [i \in Correct |-> {}],
   committed |-> {v \in Value : \E r \in Round : Committed(r, v)}]
     \in KnownAtLast
=============================================================================

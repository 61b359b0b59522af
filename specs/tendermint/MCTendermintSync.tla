-------------------------- MODULE MCTendermintSync --------------------------
(*****************************************************************************)
(* Finite models of Tendermint's round synchronisation; see models.toml.     *)
(*****************************************************************************)
EXTENDS TendermintSync

CONSTANTS r1, r2, r3, r4,
  MCValue,   \* The set of values.
  MaxRound   \* The last round.

MCRound     == 0..MaxRound
EqualWeight == [i \in Replica |-> 1]

(*****************************************************************************)
(* Round 0 has the proposer r4, round 1 has r1, and so on.                   *)
(*****************************************************************************)
FourthFirst == <<r3, r4, r1, r2>>
=============================================================================

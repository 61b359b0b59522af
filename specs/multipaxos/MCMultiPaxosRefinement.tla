----------------------- MODULE MCMultiPaxosRefinement -----------------------
(*****************************************************************************)
(* Finite models of MultiPaxosRefinement. models.toml has their constants    *)
(* and expected results.                                                     *)
(*****************************************************************************)
EXTENDS MultiPaxosRefinement, TLC

CONSTANTS
  MaxBallot,  \* The last ballot.
  MaxSlot     \* The last slot.

MCBallot == 1..MaxBallot
MCSlot   == 1..MaxSlot
Symmetry == Permutations(Acceptor) \cup Permutations(Value)
=============================================================================

-------------------------- MODULE MCPBFTCheckpoint --------------------------
(*****************************************************************************)
(* Finite models of PBFT with checkpoints. models.toml has their constants   *)
(* and expected results.                                                     *)
(*****************************************************************************)
EXTENDS PBFTCheckpoint, TLC

CONSTANTS r0, r1, r2, r3

FourReplicas == <<r0, r1, r2, r3>>

Symmetry == Permutations(Value)
=============================================================================

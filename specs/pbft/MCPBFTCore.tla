----------------------------- MODULE MCPBFTCore -----------------------------
(*****************************************************************************)
(* Finite models of PBFT's core. models.toml has their constants and         *)
(* expected results.                                                         *)
(*                                                                           *)
(* Requests are symmetric. Replicas are not, because they become primary in  *)
(* a fixed order.                                                            *)
(*****************************************************************************)
EXTENDS PBFTCore, TLC

CONSTANTS r0, r1, r2, r3, r4

FourReplicas == <<r0, r1, r2, r3>>
FiveReplicas == <<r0, r1, r2, r3, r4>>

ASSUME GuardsAssumption == DroppedGuards \subseteq CoreGuards

Symmetry == Permutations(Value)
=============================================================================

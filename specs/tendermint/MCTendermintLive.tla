-------------------------- MODULE MCTendermintLive --------------------------
(*****************************************************************************)
(* Finite models of Tendermint's liveness. models.toml has their constants   *)
(* and expected results.                                                     *)
(*****************************************************************************)
EXTENDS TendermintLive

EqualWeight == [i \in Replica |-> 1]
=============================================================================

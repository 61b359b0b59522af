---------------------------- MODULE MCPaxosReads ----------------------------
(*****************************************************************************)
(* Finite models of PaxosReads. models.toml has their constants and expected *)
(* results.                                                                  *)
(*                                                                           *)
(* Reads depend only on which values are chosen, not on how. The models of   *)
(* MCPaxos check that, so these have a single acceptor and a single ballot.  *)
(*****************************************************************************)
EXTENDS PaxosReads

MCBallot     == {1}
MCSlot       == 1..2
MCTag        == {"t1", "t2"}
MCReadNumber == {1}

FewValues == Len(made) <= Cardinality(Value)
=============================================================================

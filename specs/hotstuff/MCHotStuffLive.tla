--------------------------- MODULE MCHotStuffLive ---------------------------
(*****************************************************************************)
(* Finite models of basic HotStuff's liveness. models.toml has their         *)
(* constants and expected results.                                           *)
(*****************************************************************************)
EXTENDS HotStuffLive

CONSTANTS r1, r2, r3, r4

FaultyFirst == <<r4, r1, r2, r3>>
=============================================================================

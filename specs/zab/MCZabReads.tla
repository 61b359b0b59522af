----------------------------- MODULE MCZabReads -----------------------------
(*****************************************************************************)
(* Finite models of ZabReads. models.toml has their constants and expected   *)
(* results.                                                                  *)
(*****************************************************************************)
EXTENDS ZabReads, TLC

CONSTANTS
  MaxEpoch,  \* The last epoch.
  MaxPlace,  \* The last place.
  MaxRound   \* The last confirmation round of a leader.

MCEpoch == 1..MaxEpoch
MCPlace == 1..MaxPlace
MCRound == 1..MaxRound

Symmetry == Permutations(Server)

(*****************************************************************************)
(* Reads do not affect each other, so one waiting read and one leader that   *)
(* runs rounds are enough.                                                   *)
(*****************************************************************************)
OneReader ==
  /\ Cardinality(reads) <= 1
  /\ Cardinality({read.epoch : read \in reads} \cup
                 {e \in DOMAIN office : office[e].round > 0}) <= 1
=============================================================================

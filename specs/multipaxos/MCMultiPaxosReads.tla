-------------------------- MODULE MCMultiPaxosReads -------------------------
(*****************************************************************************)
(* Finite models of MultiPaxosReads. models.toml has their constants and     *)
(* expected results.                                                         *)
(*****************************************************************************)
EXTENDS MultiPaxosReads, TLC

CONSTANTS
  MaxBallot,  \* The last ballot.
  MaxSlot,    \* The last slot.
  MaxRound    \* The last confirmation round of a leader.

MCBallot == 1..MaxBallot
MCSlot == 1..MaxSlot
MCRound == 1..MaxRound

Symmetry == Permutations(Acceptor)

(*****************************************************************************)
(* Reads do not affect each other, so one waiting read and one leader that   *)
(* runs rounds are enough.                                                   *)
(*****************************************************************************)
OneReader ==
  /\ Cardinality(reads) <= 1
  /\ Cardinality({read.ballot : read \in reads} \cup
                 {b \in DOMAIN office : office[b].round > 0}) <= 1
=============================================================================

---------------------------- MODULE MCTendermint ----------------------------
(*****************************************************************************)
(* Finite models of Tendermint at the level of messages. models.toml has     *)
(* their constants and expected results.                                     *)
(*****************************************************************************)
EXTENDS Tendermint, TLC

CONSTANTS r1, r2, r3,
  MCValue,   \* The set of values.
  MaxRound   \* The last round.

MCRound == 0..MaxRound

(*****************************************************************************)
(* Three replicas, of which r1 has twice the weight of the others. A quorum  *)
(* is r1 and at least one other replica. The proposers of rounds 0 and 1 are *)
(* r3 and r2.                                                                *)
(*****************************************************************************)
HeavyFirst == [i \in Replica |-> IF i = r1 THEN 2 ELSE 1]
ThirdFirst == <<r1, r3, r2>>

EqualWeight == [i \in Replica |-> 1]

Symmetry == Permutations(MCValue \ Invalid)

(*****************************************************************************)
(* Replicas stop after their first or second decision.                       *)
(*****************************************************************************)
OneHeight  == \A m \in messages : m.height = 1
TwoHeights == \A m \in messages : m.height <= 2
-----------------------------------------------------------------------------
Core == INSTANCE TendermintCore WITH
  prevotes   <- VotesFor("PREVOTE", 1),
  precommits <- VotesFor("PRECOMMIT", 1)

CoreSpec       == Core!CoreSpec
CoreChosenSafe == Core!ChosenSafe
CoreInnocent   == Core!Innocent

SecondCore == INSTANCE TendermintCore WITH
  prevotes   <- VotesFor("PREVOTE", 2),
  precommits <- VotesFor("PRECOMMIT", 2)

SecondCoreSpec == SecondCore!CoreSpec

(*****************************************************************************)
(* A witness, which must be violated: no replica decides twice.              *)
(*****************************************************************************)
NoSecondDecision == \A i \in Correct : Len(decided[i]) < 2
=============================================================================

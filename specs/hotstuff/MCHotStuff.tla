----------------------------- MODULE MCHotStuff -----------------------------
(*****************************************************************************)
(* Finite models of HotStuff at the level of messages. models.toml has their *)
(* constants and expected results.                                           *)
(*****************************************************************************)
EXTENDS HotStuff, TLC

CONSTANTS r1, r2, r3, r4,
  MaxView   \* The last view.

MCView  == 1..MaxView
MCBlock == SUBSET MCView

(*****************************************************************************)
(* Replica r3 is correct but silent. It leads none of the first three views. *)
(*****************************************************************************)
ThirdFirst == <<r3, r1, r4, r2>>
Active     == {r1, r2} \ Byzantine

(*****************************************************************************)
(* The leaders of six views: three correct ones, which can commit a block,   *)
(* and then three faulty ones, which can try to commit a fork.               *)
(*****************************************************************************)
FaultyLast(v) == <<r1, r2, r1, r4, r4, r4>>[v]

(*****************************************************************************)
(* The name of a block is the set of the views of its chain.                 *)
(*****************************************************************************)
NoViews     == {}
Chain(v, p) == {p \cup {v}}

(*****************************************************************************)
(* Replicas time out only in the first view.                                 *)
(*****************************************************************************)
OneTimeout == \A i \in Correct : timeouts[i] \subseteq {1}

(*****************************************************************************)
(* Replicas never time out, so every view ends with a certified block.       *)
(*****************************************************************************)
NoTimeout == \A i \in Correct : timeouts[i] = {}
-----------------------------------------------------------------------------
Core  == INSTANCE HotStuffCore WITH votes <- CoreVotes, ChainLength <- 3
Basic == INSTANCE BasicHotStuffCore WITH
           votes <- BasicVotes,
           Value <- {{v} : v \in View}

(*****************************************************************************)
(* These are equivalent to Core!CoreSpec and Basic!BasicSpec, but faster to  *)
(* check: the checker need not look for a core action in steps that leave    *)
(* the core's state unchanged.                                               *)
(*****************************************************************************)
CoreSpec ==
  Core!CoreInit /\ [][CoreVotes' = CoreVotes \/ Core!CoreNext]_CoreVotes

BasicSpec ==
  Basic!BasicInit /\ [][BasicVotes' = BasicVotes \/ Basic!BasicNext]_BasicVotes

CoreChosenSafe  == Core!ChosenSafe
CoreInnocent    == Core!Innocent
BasicChosenSafe == Basic!ChosenSafe
=============================================================================

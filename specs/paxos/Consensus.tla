----------------------------- MODULE Consensus -----------------------------
(*****************************************************************************)
(* The consensus problem: one of the proposed values is chosen, and stays    *)
(* chosen. Voting and Paxos implement this module.                           *)
(*****************************************************************************)
EXTENDS Naturals
-----------------------------------------------------------------------------
CONSTANT Value   \* The set of values that may be chosen.
VARIABLE chosen  \* The set of values that have been chosen: one at most.

ConsensusInit == chosen = {}
ConsensusNext == chosen = {} /\ \E v \in Value : chosen' = {v}

ConsensusSpec == ConsensusInit /\ [][ConsensusNext]_chosen
=============================================================================

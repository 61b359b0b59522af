---------------------------- MODULE MCEPaxosReads ---------------------------
(*****************************************************************************)
(* Finite models of EPaxosReads, with one command and one round of reads.    *)
(* models.toml has their constants and expected results.                     *)
(*****************************************************************************)
EXTENDS EPaxosReads

CONSTANTS
  Submitter,  \* The replica that is given the command.
  Reader      \* The replica that reads.

MCId     == [owner : {Submitter}, number : {1}]
MCDeps   == [Replica -> 0..1]
MCBallot == {}
MCRound  == {1}

OneReader == \A r \in Replica \ {Reader} : lastRound[r] = 0
=============================================================================

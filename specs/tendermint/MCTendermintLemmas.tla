------------------------- MODULE MCTendermintLemmas -------------------------
(*****************************************************************************)
(* Lemmas that relate a replica's variables to the messages sent. A wrong    *)
(* rule breaks a lemma within smaller bounds than it breaks Agreement.       *)
(*****************************************************************************)
EXTENDS MCTendermint

(*****************************************************************************)
(* The core at any height.                                                   *)
(*****************************************************************************)
At(h) == INSTANCE TendermintCore WITH
  prevotes   <- VotesFor("PREVOTE", h),
  precommits <- VotesFor("PRECOMMIT", h)

ThreeHeights == \A m \in messages : m.height <= 3
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A correct replica signs one message of each type in a round. Unlike the   *)
(* core, this covers proposals and votes for nil.                            *)
(*****************************************************************************)
NoEquivocation ==
  \A m, n \in messages :
     <<m.sender, m.type, m.height, m.round>> =
       <<n.sender, n.type, n.height, n.round>> => m = n

(*****************************************************************************)
(* A replica is locked on its last precommit for a value at its height.      *)
(*****************************************************************************)
LockIsLastPrecommit ==
  \A i \in Correct :
     LET cast == VotesFor("PRECOMMIT", HeightOf(i))[i] \cup {None}
     IN  locked[i] \in cast /\ \A b \in cast : b[1] <= locked[i][1]

(*****************************************************************************)
(* The value that a replica would propose has a polka, which is no older     *)
(* than its lock.                                                            *)
(*****************************************************************************)
ValidHasPolka ==
  \A i \in Correct :
     /\ locked[i][1] <= valid[i][1]
     /\ valid[i] # None => At(HeightOf(i))!Polka(valid[i][1], valid[i][2])

(*****************************************************************************)
(* Others can verify a correct replica's proposal.                           *)
(*****************************************************************************)
ProposalsAreJustified ==
  \A m \in messages :
     m.type = "PROPOSAL" =>
       /\ m.value \notin Invalid
       /\ m.proof >= 0 => At(m.height)!Polka(m.proof, m.value)

(*****************************************************************************)
(* In the round of a correct proposer, only its value gets votes.            *)
(*****************************************************************************)
VotesFollowProposer ==
  \A m \in messages :
     m.value # Nil /\ Proposer(m.height, m.round) \in Correct =>
       \E p \in messages :
          /\ p.type = "PROPOSAL"
          /\ <<p.height, p.round, p.value>> = <<m.height, m.round, m.value>>

DecidedIsCommitted ==
  \A i \in Correct : \A h \in DOMAIN decided[i] :
     \E r \in Round : At(h)!Committed(r, decided[i][h])

(*****************************************************************************)
(* Faulty replicas cannot rush a correct one through the rounds: a correct   *)
(* replica has finished each round that it has left. This needs them to have *)
(* at most a third of the weight.                                            *)
(*****************************************************************************)
NoRoundSkipped ==
  \A i \in Correct : \A r \in 0..(round[i] - 1) :
     \E m \in messages :
        m.type = "PRECOMMIT" /\ m.height = HeightOf(i) /\ m.round = r
=============================================================================

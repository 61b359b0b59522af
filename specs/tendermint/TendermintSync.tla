--------------------------- MODULE TendermintSync ---------------------------
(*****************************************************************************)
(* Liveness of Tendermint with the round synchronisation of                  *)
(* impl/tendermint/core.py, up to the first decision. Every step is a step   *)
(* of Tendermint.                                                            *)
(*                                                                           *)
(* Time is modelled by priorities. In rounds before Good, a timer may expire *)
(* at any moment. From round Good on, timeouts are longer than message       *)
(* delays: a timer expires only when no correct replica can act on a message *)
(* that is sure to arrive. Timers expire in any order, and replicas may be   *)
(* in different rounds at any time.                                          *)
(*                                                                           *)
(* Faulty replicas may help any step to happen, but fairness applies only to *)
(* steps that do not need their help.                                        *)
(*                                                                           *)
(* Any message may be lost. A message is sure to arrive only while a correct *)
(* replica stores it durably, and so keeps sending it. A replica stores its  *)
(* proposal of the current round, its votes of the current and the previous  *)
(* round, its latest polka, and the precommits on which it entered its       *)
(* round.                                                                    *)
(*****************************************************************************)
EXTENDS Tendermint
-----------------------------------------------------------------------------
CONSTANT Good  \* The first round whose timeouts are long enough.

(*****************************************************************************)
(* The guards that a model may drop: see TendermintReplicas.                 *)
(*****************************************************************************)
SyncGuards ==
  { "PersistEntry",  \* The precommits that ended a round survive a restart.
    "Jump" }         \* A replica skips to a round that a correct one is in.

(*****************************************************************************)
(* The values that faulty proposers offer. A model may replace this with a   *)
(* smaller set.                                                              *)
(*****************************************************************************)
Offered == Value

VARIABLE entry  \* entry[i] is TRUE iff i stores a quorum of precommits of the
                \*   round before its own.

syncVars == <<vars, entry>>

Done == \E i \in Correct : decided[i] # <<>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The stored votes of round r, and the correct replicas that cast one of    *)
(* these types, or cast one for v.                                           *)
(*****************************************************************************)
Stored(r) ==
  {m \in messages : m.round = r /\ m.type # "PROPOSAL" /\ round[m.sender] <= r + 1}

Senders(types, r) == {m.sender : m \in {m \in Stored(r) : m.type \in types}}

Backers(type, r, v) ==
  {m.sender : m \in {m \in Stored(r) : m.type = type /\ m.value = v}}

HasProposal(r) ==
  \E m \in messages : m.type = "PROPOSAL" /\ m.round = r /\ round[m.sender] = r

(*****************************************************************************)
(* Every replica is sure to get the polka for v in round r, with the value.  *)
(*****************************************************************************)
HasPolka(r, v) ==
  \/ \E j \in Correct : valid[j] = <<r, v>>
  \/ HasProposal(r) /\ IsQuorum(Backers("PREVOTE", r, v))

(*****************************************************************************)
(* Every replica is sure to get a quorum of precommits of round r.           *)
(*****************************************************************************)
HasEnded(r) ==
  \/ IsQuorum(Senders({"PRECOMMIT"}, r))
  \/ \E j \in Correct : round[j] = r + 1 /\ entry[j]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Replica i prevotes for the proposal of its round, or for nil if its lock  *)
(* forbids that.                                                             *)
(*****************************************************************************)
Answer(i) ==
  IF \E v \in Value : MayPrevote(i, v)
    THEN \E v \in Value : SendPrevote(i, v)
    ELSE SendPrevote(i, Nil)

(*****************************************************************************)
(* Replica i learns a polka that it cannot precommit now.                    *)
(*****************************************************************************)
Learn(i, r, v) == <<r, "prevote">> # <<round[i], step[i]>> /\ LearnPolka(i, r, v)

(*****************************************************************************)
(* Replica i leaves its round when its precommit timer expires ([T] 65), or  *)
(* skips to a round in which it has seen the vote of a correct replica ([T]  *)
(* 55).                                                                      *)
(*****************************************************************************)
Leave(i) == /\ round[i] + 1 \in Round
            /\ StartRound(i, round[i] + 1)
            /\ entry' = [entry EXCEPT ![i] = TRUE]

Jump(i, r) == /\ Kept("Jump")
              /\ StartRound(i, r)
              /\ entry' = [entry EXCEPT ![i] = FALSE]

(*****************************************************************************)
(* The steps that i takes on messages that are sure to arrive. Precommit     *)
(* timers have the same length everywhere, so once one of them has expired,  *)
(* the others expire within a message delay.                                 *)
(*****************************************************************************)
ReactSurely(i) ==
  LET r == round[i]
  IN  \/ /\ \/ \E v \in Value : SendProposal(i, v)
            \/ HasProposal(r) /\ Answer(i)
            \/ \E v \in Value : HasPolka(r, v) = TRUE /\ SendPrecommit(i, v)
            \/ IsQuorum(Backers("PREVOTE", r, Nil)) /\ SendPrecommit(i, Nil)
            \/ \E q \in Round, v \in Value :
                  \/ HasPolka(q, v) = TRUE /\ Learn(i, q, v)
                  \/ IsQuorum(Backers("PRECOMMIT", q, v)) /\ Decide(i, q, v)
         /\ UNCHANGED entry
      \/ \E q \in Round :
            HasCorrect(Senders({"PREVOTE", "PRECOMMIT"}, q)) /\ Jump(i, q)
      \/ HasEnded(r) = TRUE /\ (\E j \in Correct : round[j] > r) = TRUE /\ Leave(i)

(*****************************************************************************)
(* The steps that i takes on other messages: those of faulty replicas, and   *)
(* delayed ones.                                                             *)
(*****************************************************************************)
React(i) ==
  LET r == round[i]
  IN  \/ /\ \/ IF Proposer(1, r) \in Byzantine
                 THEN \E v \in Offered \cup {Nil} : SendPrevote(i, v)
                 ELSE (\E v \in Value : IsProposed(1, r, v)) = TRUE /\ Answer(i)
            \/ \E v \in Value : SendPrecommit(i, v)
            \/ Polka(1, r, Nil) /\ SendPrecommit(i, Nil)
            \/ \E q \in Round, v \in Value : Learn(i, q, v)
         /\ UNCHANGED entry
      \/ \E q \in Round :
            HasCorrect(Heard({"PREVOTE", "PRECOMMIT"}, 1, q)) /\ Jump(i, q)
-----------------------------------------------------------------------------
IsQuiet == ~ ENABLED \E i \in Correct : ReactSurely(i)

(*****************************************************************************)
(* A timer of i expires ([T] 57, 61, 65). The prevote and precommit timers   *)
(* start only once i has a quorum of such votes.                             *)
(*****************************************************************************)
Expire(i, hasPrevotes, hasPrecommits) ==
  /\ round[i] >= Good => IsQuiet
  /\ \/ SendPrevote(i, Nil) /\ UNCHANGED entry
     \/ hasPrevotes = TRUE /\ SendPrecommit(i, Nil) /\ UNCHANGED entry
     \/ hasPrecommits = TRUE /\ Leave(i)

(*****************************************************************************)
(* Replica i restarts. That matters only if it loses the precommits on which *)
(* it entered its round.                                                     *)
(*****************************************************************************)
Forget(i) == /\ Dropped("PersistEntry")
             /\ Restart(i)
             /\ entry' = [entry EXCEPT ![i] = FALSE]

SureStep ==
  /\ ~ Done
  /\ \E i \in Correct :
        \/ ReactSurely(i)
        \/ Expire(i, IsQuorum(Senders({"PREVOTE"}, round[i])), HasEnded(round[i]))

SyncNext ==
  /\ ~ Done
  /\ \E i \in Correct :
        \/ ReactSurely(i)
        \/ React(i)
        \/ Expire(i, TRUE, IsQuorum(Heard({"PRECOMMIT"}, 1, round[i])))
        \/ Forget(i)

SyncInit == Init /\ entry = [i \in Correct |-> FALSE]

(*****************************************************************************)
(* A model bounds the rounds, so every behaviour has finitely many steps,    *)
(* and one fairness condition is enough for all replicas.                    *)
(*****************************************************************************)
SyncSpec == SyncInit /\ [][SyncNext]_syncVars /\ WF_syncVars(SureStep)
-----------------------------------------------------------------------------
Progress == <>Done

(*****************************************************************************)
(* Behaviours are finite, so Progress is equivalent to this invariant, which *)
(* random simulation can check with larger bounds.                           *)
(*****************************************************************************)
NeverStuck == Done \/ ENABLED SureStep
=============================================================================

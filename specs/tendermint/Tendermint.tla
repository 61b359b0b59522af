----------------------------- MODULE Tendermint -----------------------------
(*****************************************************************************)
(* Tendermint at the level of messages. Replicas decide a sequence of        *)
(* values, one per height. In each round of a height, one replica proposes a *)
(* value and all vote on it twice. A value that a quorum precommits is       *)
(* decided. At each height this module refines TendermintCore, by the        *)
(* mapping below.                                                            *)
(*                                                                           *)
(* Source:                                                                   *)
(*                                                                           *)
(*   [T]  E. Buchman, J. Kwon, Z. Milosevic. The latest gossip on BFT        *)
(*        consensus. 2018. Numbers refer to the lines of its algorithm 1.    *)
(*                                                                           *)
(* Signatures cannot be forged. A correct replica's message exists iff the   *)
(* replica has sent it. A faulty replica's message exists whenever a step    *)
(* needs it, whatever its content. That covers equivocation, forged          *)
(* certificates and silence. Any replica may receive a message at any time   *)
(* after it was sent, or never.                                              *)
(*                                                                           *)
(* Each action is one step of one replica, with the message that it sends.   *)
(* The replica persists its votes and its lock before it sends the message,  *)
(* and recovers them after a crash. A read is ordered like any other         *)
(* command.                                                                  *)
(*                                                                           *)
(* Time is not modelled: a timer may expire at any moment. TendermintSync    *)
(* adds timing assumptions.                                                  *)
(*****************************************************************************)
EXTENDS TendermintReplicas, Integers, Sequences
-----------------------------------------------------------------------------
CONSTANTS
  Proposers,     \* The replicas, in the order in which they propose.
  Invalid,       \* The set of values that the application refuses.
  Nil            \* The vote for no value.

(*****************************************************************************)
(* The guards that a model may drop: see TendermintReplicas.                 *)
(*****************************************************************************)
Guards ==
  { "CheckValue",     \* Replicas prevote only what the application accepts.
    "CheckProof",     \* A proposal's polka is verified.
    "PersistVotes" }  \* A replica's votes and lock survive a restart.

(*****************************************************************************)
(* A model replaces these sets with finite ones.                             *)
(*****************************************************************************)
Round  == Nat
Height == Nat \ {0}
Value  == STRING

ASSUME ProtocolAssumption ==
  /\ \A k \in DOMAIN Proposers : Proposers[k] \in Replica
  /\ DroppedGuards \subseteq Guards

Proposer(h, r) == Proposers[((h + r) % Len(Proposers)) + 1]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The messages. A proposal's `proof' is the round in which a quorum         *)
(* prevoted its value, or -1 for a new value.                                *)
(*****************************************************************************)
Proposal(h, r, v, proof) ==
  [type |-> "PROPOSAL", height |-> h, round |-> r, value |-> v,
   proof |-> proof, sender |-> Proposer(h, r)]

Vote(type, i, h, r, v) ==
  [type |-> type, height |-> h, round |-> r, value |-> v, sender |-> i]
-----------------------------------------------------------------------------
VARIABLES
  decided,   \* decided[i] is the sequence of values that i has decided.
  round,     \* round[i] is its round,
  step,      \*   and step[i] its step: "propose", "prevote", "precommit".
  locked,    \* locked[i] is the last <<r, v>> that it has precommitted,
  valid,     \* valid[i] is the last <<r, v>> for which it knows a polka.
  messages   \* The set of all messages that correct replicas have sent.

vars == <<decided, round, step, locked, valid, messages>>

None == <<-1, Nil>>
  (***************************************************************************)
  (* The lock of a replica that is not locked.                               *)
  (***************************************************************************)

TypeOK ==
  /\ decided \in [Correct -> Seq(Value)]
  /\ round \in [Correct -> Round]
  /\ step \in [Correct -> {"propose", "prevote", "precommit"}]
  /\ locked \in [Correct -> (Round \X Value) \cup {None}]
  /\ valid \in [Correct -> (Round \X Value) \cup {None}]
  /\ \A m \in messages :
        \/ m \in [type : {"PROPOSAL"}, height : Height, round : Round,
                  value : Value, proof : {-1} \cup Round, sender : Correct]
        \/ m \in [type : {"PREVOTE", "PRECOMMIT"}, height : Height,
                  round : Round, value : Value \cup {Nil}, sender : Correct]

HeightOf(i) == Len(decided[i]) + 1
  (***************************************************************************)
  (* The height of i is that of its next decision.                           *)
  (***************************************************************************)

Init ==
  /\ decided = [i \in Correct |-> <<>>]
  /\ round = [i \in Correct |-> 0]
  /\ step = [i \in Correct |-> "propose"]
  /\ locked = [i \in Correct |-> None]
  /\ valid = [i \in Correct |-> None]
  /\ messages = {}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A message exists if it has been sent, or if a faulty replica can send it. *)
(*****************************************************************************)
Exists(m) == m.sender \in Byzantine \/ m \in messages

IsProposed(h, r, v) ==
  \E proof \in -1..(r - 1) : Exists(Proposal(h, r, v, proof))

Voters(type, h, r, v) == {i \in Replica : Exists(Vote(type, i, h, r, v))}

Polka(h, r, v)     == IsQuorum(Voters("PREVOTE", h, r, v))
Committed(h, r, v) == IsQuorum(Voters("PRECOMMIT", h, r, v))

(*****************************************************************************)
(* The replicas that have sent any message of these types in round r.        *)
(*****************************************************************************)
Heard(types, h, r) ==
  Byzantine \cup {m.sender : m \in {m \in messages : /\ m.type \in types
                                                     /\ m.height = h
                                                     /\ m.round = r}}

Types == {"PROPOSAL", "PREVOTE", "PRECOMMIT"}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The proposer of a round proposes the value of the latest polka that it    *)
(* knows, or else a new value ([T] 14 to 19).                                *)
(*****************************************************************************)
SendProposal(i, v) ==
  /\ i = Proposer(HeightOf(i), round[i])
  /\ step[i] = "propose"
  /\ i \notin {m.sender : m \in {m \in messages : /\ m.type = "PROPOSAL"
                                                  /\ m.height = HeightOf(i)
                                                  /\ m.round = round[i]}}
  /\ IF valid[i] = None THEN v \notin Invalid ELSE v = valid[i][2]
  /\ messages' = messages \cup
                   {Proposal(HeightOf(i), round[i], v, valid[i][1])}
  /\ UNCHANGED <<decided, round, step, locked, valid>>

(*****************************************************************************)
(* The lock of i allows a prevote for v, proposed with this proof ([T] 22 to *)
(* 33).                                                                      *)
(*****************************************************************************)
LockAllows(i, v, proof) ==
  \/ locked[i] = None
  \/ locked[i][2] = v
  \/ locked[i][1] <= proof

MayPrevote(i, v) ==
  LET h == HeightOf(i)
  IN  /\ Kept("CheckValue") => v \notin Invalid
      /\ \E proof \in -1..(round[i] - 1) :
            /\ Exists(Proposal(h, round[i], v, proof))
            /\ proof = -1 \/ Polka(h, proof, v) \/ Dropped("CheckProof")
            /\ LockAllows(i, v, proof)

(*****************************************************************************)
(* Replica i prevotes the proposed value. It prevotes nil if it must refuse  *)
(* the value, or if its timer expires ([T] 57).                              *)
(*****************************************************************************)
SendPrevote(i, v) ==
  /\ step[i] = "propose"
  /\ v # Nil => MayPrevote(i, v)
  /\ step' = [step EXCEPT ![i] = "prevote"]
  /\ messages' = messages \cup {Vote("PREVOTE", i, HeightOf(i), round[i], v)}
  /\ UNCHANGED <<decided, round, locked, valid>>

(*****************************************************************************)
(* Replica i precommits and locks on a value that a quorum has prevoted ([T] *)
(* 36). It may precommit nil once a quorum has cast any prevotes ([T] 44,    *)
(* 61).                                                                      *)
(*****************************************************************************)
SendPrecommit(i, v) ==
  LET h == HeightOf(i)
  IN  /\ step[i] = "prevote"
      /\ IF v = Nil THEN IsQuorum(Heard({"PREVOTE"}, h, round[i]))
                    ELSE IsProposed(h, round[i], v) /\ Polka(h, round[i], v)
      /\ step' = [step EXCEPT ![i] = "precommit"]
      /\ IF v = Nil
           THEN UNCHANGED <<locked, valid>>
           ELSE /\ locked' = [locked EXCEPT ![i] = <<round[i], v>>]
                /\ valid' = [valid EXCEPT ![i] = <<round[i], v>>]
      /\ messages' = messages \cup {Vote("PRECOMMIT", i, h, round[i], v)}
      /\ UNCHANGED <<decided, round>>

(*****************************************************************************)
(* Replica i learns that a quorum has prevoted v in round r, too late to     *)
(* precommit it ([T] 42). The paper allows this only during round r; here it *)
(* may also happen later.                                                    *)
(*****************************************************************************)
LearnPolka(i, r, v) ==
  /\ valid[i][1] < r /\ r <= round[i]
  /\ IsProposed(HeightOf(i), r, v)
  /\ Polka(HeightOf(i), r, v)
  /\ valid' = [valid EXCEPT ![i] = <<r, v>>]
  /\ UNCHANGED <<decided, round, step, locked, messages>>

(*****************************************************************************)
(* Replica i enters the next round once a quorum has precommitted in its     *)
(* current one ([T] 65), or skips to a round that a correct replica has      *)
(* reached ([T] 55).                                                         *)
(*****************************************************************************)
StartRound(i, r) ==
  /\ r > round[i]
  /\ \/ /\ r = round[i] + 1
        /\ IsQuorum(Heard({"PRECOMMIT"}, HeightOf(i), round[i]))
     \/ HasCorrect(Heard(Types, HeightOf(i), r))
  /\ round' = [round EXCEPT ![i] = r]
  /\ step' = [step EXCEPT ![i] = "propose"]
  /\ UNCHANGED <<decided, locked, valid, messages>>

(*****************************************************************************)
(* Replica i decides a value that a quorum has precommitted in one round,    *)
(* and moves to the next height ([T] 49).                                    *)
(*****************************************************************************)
Decide(i, r, v) ==
  /\ IsProposed(HeightOf(i), r, v)
  /\ Committed(HeightOf(i), r, v)
  /\ decided' = [decided EXCEPT ![i] = Append(@, v)]
  /\ round' = [round EXCEPT ![i] = 0]
  /\ step' = [step EXCEPT ![i] = "propose"]
  /\ locked' = [locked EXCEPT ![i] = None]
  /\ valid' = [valid EXCEPT ![i] = None]
  /\ UNCHANGED messages

(*****************************************************************************)
(* State transfer: i loads a snapshot of height h, which a correct replica   *)
(* has signed, and continues at the next height.                             *)
(*****************************************************************************)
Transfer(i, h) ==
  /\ h >= HeightOf(i)
  /\ \E j \in Correct :
        /\ h < HeightOf(j)
        /\ decided' = [decided EXCEPT ![i] =
                          @ \o SubSeq(decided[j], HeightOf(i), h)]
  /\ round' = [round EXCEPT ![i] = 0]
  /\ step' = [step EXCEPT ![i] = "propose"]
  /\ locked' = [locked EXCEPT ![i] = None]
  /\ valid' = [valid EXCEPT ![i] = None]
  /\ UNCHANGED messages

(*****************************************************************************)
(* Replica i crashes and restarts. All of its variables are durable, so      *)
(* nothing changes unless a model drops PersistVotes.                        *)
(*****************************************************************************)
Restart(i) ==
  /\ step' = IF Kept("PersistVotes") THEN step
                                     ELSE [step EXCEPT ![i] = "propose"]
  /\ locked' = IF Kept("PersistVotes") THEN locked
                                       ELSE [locked EXCEPT ![i] = None]
  /\ UNCHANGED <<decided, round, valid, messages>>

Next ==
  \E i \in Correct :
     \/ \E v \in Value : SendProposal(i, v)
     \/ \E v \in Value \cup {Nil} : SendPrevote(i, v)
     \/ \E v \in Value \cup {Nil} : SendPrecommit(i, v)
     \/ \E r \in Round, v \in Value : LearnPolka(i, r, v)
     \/ \E r \in Round : StartRound(i, r)
     \/ \E r \in Round, v \in Value : Decide(i, r, v)
     \/ \E h \in UNION {DOMAIN decided[j] : j \in Correct} : Transfer(i, h)
     \/ Restart(i)

Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The refinement mapping to the variables of TendermintCore, for height h.  *)
(* It omits votes for nil.                                                   *)
(*****************************************************************************)
VotesFor(type, h) ==
  [i \in Correct |->
     {<<m.round, m.value>> : m \in {m \in messages : /\ m.sender = i
                                                     /\ m.type = type
                                                     /\ m.height = h
                                                     /\ m.value # Nil}}]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties, in addition to those of TendermintCore.                       *)
(*                                                                           *)
(* Agreement: correct replicas decide the same values in the same order.     *)
(*****************************************************************************)
Agreement ==
  \A i, j \in Correct : \A h \in DOMAIN decided[i] \cap DOMAIN decided[j] :
     decided[i][h] = decided[j][h]

(*****************************************************************************)
(* Validity: the application accepts every decided value.                    *)
(*****************************************************************************)
Validity ==
  \A i \in Correct : \A h \in DOMAIN decided[i] : decided[i][h] \notin Invalid
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A witness, which must be violated: a value that is proposed again with a  *)
(* polka from an earlier round is never committed.                           *)
(*****************************************************************************)
NothingSurvives ==
  \A m \in messages :
     m.type = "PROPOSAL" /\ m.proof # -1 => ~ Committed(m.height, m.round, m.value)
=============================================================================

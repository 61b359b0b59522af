--------------------------- MODULE TendermintLive ---------------------------
(*****************************************************************************)
(* Liveness of Tendermint's locking rules: once the network is synchronous,  *)
(* a value is eventually decided, whatever locks exist and whatever the      *)
(* faulty replicas do.                                                       *)
(*                                                                           *)
(* A step is a whole round, as in TendermintRounds. An unknown number of     *)
(* initial rounds are stormy: messages may be late. Later rounds are calm:   *)
(* all correct replicas are in the same round, and a message that one of     *)
(* them receives reaches all in that round, though perhaps too late for      *)
(* their votes. TendermintSync checks that the replicas reach a common       *)
(* round.                                                                    *)
(*                                                                           *)
(* Rounds are unbounded. Only the order of past rounds matters, so the       *)
(* rounds that the state mentions are renumbered after each step.            *)
(*****************************************************************************)
EXTENDS TendermintReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Value,     \* The set of values that may be decided.
  Nil,       \* The vote for no value.
  MaxStormy  \* The maximum number of stormy rounds.

(*****************************************************************************)
(* The guard that a model may drop: see TendermintReplicas.                  *)
(*****************************************************************************)
LiveGuards ==
  { "ValidValue" }  \* A proposer proposes the value of the latest polka
                    \*   that it knows, even if it is not locked on it.

(*****************************************************************************)
(* Replicas are numbers, and propose in that order.                          *)
(*****************************************************************************)
ASSUME LiveAssumption == /\ Replica = 0..(Cardinality(Replica) - 1)
                         /\ DroppedGuards \subseteq LiveGuards

VARIABLES
  proposer,  \* The proposer of the next round.
  stormy,    \* The number of stormy rounds left.
  locked,    \* locked[i] is the last <<r, v>> that i has precommitted,
  valid,     \* valid[i] is the last <<r, v>> for which it knows a polka.
  polkas,    \* polkas[v] is the last round in which v got a polka, or 0.
  decided    \* TRUE iff a value is decided.

vars == <<proposer, stormy, locked, valid, polkas, decided>>

NoVote == <<0, Nil>>

Init ==
  /\ proposer = 0
  /\ stormy \in 0..MaxStormy
  /\ locked = [i \in Correct |-> NoVote]
  /\ valid = [i \in Correct |-> NoVote]
  /\ polkas = [v \in Value |-> 0]
  /\ decided = FALSE
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The proposals of a correct proposer. <<r, v>> is the value v with its     *)
(* polka of round r, or with no polka if r = 0.                              *)
(*****************************************************************************)
Proposals(i) ==
  LET known == IF Kept("ValidValue") THEN valid[i] ELSE locked[i]
  IN  IF known # NoVote THEN {known} ELSE {<<0, v>> : v \in Value}

MayPrevote(i, proposal) ==
  \/ locked[i][2] \in {Nil, proposal[2]}
  \/ proposal[1] >= locked[i][1]

(*****************************************************************************)
(* The possible prevotes, as functions on the correct replicas. In a calm    *)
(* round, a correct proposer reaches all of them. A faulty proposer may send *)
(* any value to anyone, with that value's latest polka.                      *)
(*****************************************************************************)
Answer(i, proposal) == IF MayPrevote(i, proposal) THEN proposal[2] ELSE Nil

Prevotes ==
  IF proposer \in Correct
    THEN {[i \in Correct |-> IF i \in reached THEN Answer(i, p) ELSE Nil] :
            p \in Proposals(proposer),
            reached \in IF stormy = 0 THEN {Correct} ELSE SUBSET Correct}
    ELSE {votes \in [Correct -> Value \cup {Nil}] :
            \A i \in Correct :
               votes[i] # Nil => MayPrevote(i, <<polkas[votes[i]], votes[i]>>)}

(*****************************************************************************)
(* Replicas that see the polka for v in time precommit v, and others may     *)
(* learn of it later. In a calm round, all see it in time if the correct     *)
(* replicas' votes suffice. Otherwise either all or none of them learn of    *)
(* it.                                                                       *)
(*****************************************************************************)
Seen(votes, v) ==
  LET inTime == IF stormy = 0 /\ IsQuorum({i \in Correct : votes[i] = v})
                  THEN {Correct}
                  ELSE SUBSET Correct
  IN  {<<lockers, learners>> \in inTime \X SUBSET Correct :
         /\ lockers \subseteq learners
         /\ stormy = 0 => learners \in {{}, Correct}}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Renumber the rounds from 1, preserving their order.                       *)
(*****************************************************************************)
Remember(locks, valids, lasts) ==
  LET used    == {locks[i][1] : i \in Correct} \cup {valids[i][1] : i \in Correct}
                   \cup {lasts[v] : v \in Value}
      name(r) == Cardinality({s \in used : 0 < s /\ s <= r})
  IN  /\ locked' = [i \in Correct |-> <<name(locks[i][1]), locks[i][2]>>]
      /\ valid' = [i \in Correct |-> <<name(valids[i][1]), valids[i][2]>>]
      /\ polkas' = [v \in Value |-> name(lasts[v])]

ThisRound ==
  1 + MaxOf({locked[i][1] : i \in Correct} \cup {valid[i][1] : i \in Correct}
              \cup {polkas[v] : v \in Value})

Vote(votes, v) ==
  \E seen \in Seen(votes, v) :
     LET vote == <<ThisRound, v>>
     IN  /\ decided' = IsQuorum(seen[1])
         /\ Remember([i \in Correct |-> IF i \in seen[1] THEN vote ELSE locked[i]],
                     [i \in Correct |-> IF i \in seen[2] THEN vote ELSE valid[i]],
                     [polkas EXCEPT ![v] = ThisRound])

(*****************************************************************************)
(* One round, in which at most one value gets a polka.                       *)
(*****************************************************************************)
NextRound ==
  /\ ~ decided
  /\ proposer' = (proposer + 1) % Cardinality(Replica)
  /\ stormy' = IF stormy = 0 THEN 0 ELSE stormy - 1
  /\ \E votes \in Prevotes :
        LET able == {v \in Value : IsQuorum(Byzantine \cup
                                     {i \in Correct : votes[i] = v})}
        IN  IF able = {}
              THEN UNCHANGED <<locked, valid, polkas, decided>>
              ELSE \E v \in able : Vote(votes, v)

Spec == Init /\ [][NextRound]_vars /\ WF_vars(NextRound)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Progress: eventually a value is decided.                                  *)
(*****************************************************************************)
Progress == <>decided
=============================================================================

-------------------------- MODULE TendermintRounds --------------------------
(*****************************************************************************)
(* Tendermint's core with one step per round, which allows checking more     *)
(* rounds than TendermintCore. A replica's votes depend only on earlier      *)
(* rounds, so rounds can be taken in order. The past is summarised by the    *)
(* polkas, the lock of each correct replica, and the committed values.       *)
(*                                                                           *)
(* Every summary that TendermintCore can reach is reachable here;            *)
(* MCTendermintCore checks that. A replica cannot vote in a round that it    *)
(* has left, so this module cannot show bugs of that kind.                   *)
(*****************************************************************************)
EXTENDS TendermintReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Value,    \* The set of values that may be decided.
  Nil       \* The vote for no value.

(*****************************************************************************)
(* The guards whose absence shows only after several rounds: see             *)
(* TendermintReplicas. TendermintCore has the others.                        *)
(*****************************************************************************)
RoundsGuards ==
  { "RecentProof",  \* Only a polka since the lock unlocks,
    "KeepLock",     \*   and only a polka for a value, not for nil.
    "SameRound" }   \* Precommits of different rounds do not add up.

NoLock == <<0, Nil>>

(*****************************************************************************)
(* The summary of past rounds. `polkas' has each <<r, v>> such that a quorum *)
(* prevoted v in round r. `locks' has the last <<r, v>> that each correct    *)
(* replica precommitted. `committed' is the set of committed values. `ever'  *)
(* has all values that each replica precommitted, but only if SameRound is   *)
(* dropped.                                                                  *)
(*****************************************************************************)
Beginning == [polkas    |-> {},
              locks     |-> [i \in Correct |-> NoLock],
              ever      |-> [i \in Correct |-> {}],
              committed |-> {}]

MayPrevote(past, i, v) ==
  LET lock == past.locks[i]
  IN  \/ v = Nil
      \/ lock[2] \in {v, Nil}
      \/ \E polka \in past.polkas :
            \/ /\ polka[2] = v
               /\ Kept("RecentProof") => polka[1] >= lock[1]
            \/ polka[2] = Nil /\ polka[1] > lock[1]

(*****************************************************************************)
(* The values that a quorum has voted for, where votes[i] is the vote of i.  *)
(*****************************************************************************)
Winners(votes) ==
  {v \in IF Kept("KeepLock") THEN Value ELSE Value \cup {Nil} :
     IsQuorum(Byzantine \cup {i \in Correct : votes[i] = v})}

(*****************************************************************************)
(* The sets of values that can get a polka in the next round. A set has      *)
(* several values only if too many replicas are faulty.                      *)
(*****************************************************************************)
Polkas(past) ==
  {Winners(votes) : votes \in {votes \in [Correct -> Value \cup {Nil}] :
                                 \A i \in Correct :
                                    MayPrevote(past, i, votes[i])}}

(*****************************************************************************)
(* The summary after round r, given the previous summary `past', the values  *)
(* in `polka' that got a polka, and the precommit votes[i] of each i.        *)
(*****************************************************************************)
Add(past, r, polka, votes) ==
  LET ever == [i \in Correct |-> IF Kept("SameRound")
                                   THEN {}
                                   ELSE past.ever[i] \cup ({votes[i]} \ {Nil})]
      committed == IF Kept("SameRound")
                     THEN Winners(votes) \ {Nil}
                     ELSE {v \in Value : IsQuorum(Byzantine \cup
                                           {i \in Correct : v \in ever[i]})}
  IN  [polkas    |-> past.polkas \cup {<<r, v>> : v \in polka},
       locks     |-> [i \in Correct |-> IF votes[i] = Nil THEN past.locks[i]
                                                         ELSE <<r, votes[i]>>],
       ever      |-> ever,
       committed |-> past.committed \cup committed]

After(past, r) ==
  UNION {{Add(past, r, polka, votes) :
            votes \in [Correct -> polka \cup {Nil}]} : polka \in Polkas(past)}

(*****************************************************************************)
(* The possible summaries after r rounds.                                    *)
(*****************************************************************************)
RECURSIVE Known(_)
Known(r) == IF r = 0 THEN {Beginning}
                     ELSE UNION {After(past, r - 1) : past \in Known(r - 1)}
=============================================================================

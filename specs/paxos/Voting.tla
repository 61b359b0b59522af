------------------------------- MODULE Voting -------------------------------
(*****************************************************************************)
(* Paxos without messages. Acceptors vote for values in numbered ballots,    *)
(* and a value is chosen when a majority votes for it in one ballot. An      *)
(* acceptor may vote for a value only if no earlier ballot can still choose  *)
(* another. So all ballots that choose a value choose the same one.          *)
(*                                                                           *)
(*   [L]  L. Lamport.  Paxos Made Simple.  ACM SIGACT News 32(4), 2001.      *)
(*                                                                           *)
(* Paxos implements this module, which implements Consensus.                 *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets
-----------------------------------------------------------------------------
CONSTANTS
  Value,     \* The set of values that may be chosen.
  Acceptor,  \* The set of acceptors.
  Ballot     \* The set of ballots: natural numbers from 1 on.

VARIABLES
  votes,     \* The set of all [acceptor, ballot, value] that were cast.
  floor      \* An acceptor a takes no part in ballots below floor[a].

IsQuorum(Q) == 2 * Cardinality(Q) > Cardinality(Acceptor)
Quorum      == {Q \in SUBSET Acceptor : IsQuorum(Q)}
  (***************************************************************************)
  (* Any two quorums have an acceptor in common.                             *)
  (***************************************************************************)

Voted(a, b, v)  == [acceptor |-> a, ballot |-> b, value |-> v] \in votes
HasVoted(a, b)  == \E v \in Value : Voted(a, b, v)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The quorum Q shows that v is safe in ballot b: its members will not vote  *)
(* in an earlier ballot, and their latest earlier vote, if any, was for v.   *)
(*****************************************************************************)
ShowsSafe(Q, b, v) ==
  /\ \A a \in Q : floor[a] >= b
  /\ \E last \in 0..(b - 1) :
        /\ last # 0 => \E a \in Q : Voted(a, last, v)
        /\ \A a \in Q, c \in (last + 1)..(b - 1) : ~ HasVoted(a, c)

VotingInit == /\ votes = {}
              /\ floor = [a \in Acceptor |-> 0]

(*****************************************************************************)
(* An acceptor gives up all ballots below b.                                 *)
(*****************************************************************************)
Raise(a, b) ==
  /\ b > floor[a]
  /\ floor' = [floor EXCEPT ![a] = b]
  /\ UNCHANGED votes

(*****************************************************************************)
(* An acceptor votes for v in ballot b. No vote in that ballot is for        *)
(* another value.                                                            *)
(*****************************************************************************)
Vote(a, b, v) ==
  /\ floor[a] <= b
  /\ ~ HasVoted(a, b)
  /\ \A other \in Acceptor, w \in Value : Voted(other, b, w) => w = v
  /\ \E Q \in Quorum : ShowsSafe(Q, b, v)
  /\ votes' = votes \cup {[acceptor |-> a, ballot |-> b, value |-> v]}
  /\ floor' = [floor EXCEPT ![a] = b]

VotingNext ==
  \E a \in Acceptor, b \in Ballot : \/ Raise(a, b)
                                    \/ \E v \in Value : Vote(a, b, v)

VotingSpec == VotingInit /\ [][VotingNext]_<<votes, floor>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The refinement mapping to Consensus.                                      *)
(*****************************************************************************)
chosen == {v \in Value : \E Q \in Quorum, b \in Ballot :
                            \A a \in Q : Voted(a, b, v)}

INSTANCE Consensus
=============================================================================

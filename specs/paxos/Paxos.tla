------------------------------- MODULE Paxos -------------------------------
(*****************************************************************************)
(* Paxos: a set of acceptors choose one value, although acceptors may crash  *)
(* and messages may be lost, duplicated and delayed. A proposer starts a     *)
(* ballot with a unique number. In phase 1 it asks the acceptors to promise  *)
(* to take part in no earlier ballot, and learns their last votes. In phase  *)
(* 2 it proposes a value, which must be that of the latest reported vote, if *)
(* there is one. A value that a majority accepts in one ballot is chosen,    *)
(* and every later ballot proposes it again.                                 *)
(*                                                                           *)
(* Sources:                                                                  *)
(*                                                                           *)
(*   [S]  L. Lamport.  Paxos Made Simple.  ACM SIGACT News 32(4), 2001.      *)
(*   [P]  L. Lamport.  The Part-Time Parliament.  ACM TOCS 16(2), 1998.      *)
(*                                                                           *)
(* The network is implicit. The sets of promises, proposals and votes record *)
(* what has been sent, and any process may receive a message at any time or  *)
(* never. So loss, duplication and delay need no actions. Neither does the   *)
(* request of phase 1: an acceptor may be asked for any ballot at any time.  *)
(*                                                                           *)
(* Not modelled: how a proposer picks a unique ballot, time, and how         *)
(* learners hear of the votes. Spec assumes no fairness.                     *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets
-----------------------------------------------------------------------------
CONSTANTS
  Acceptor,      \* The set of acceptors.
  Value,         \* The set of values that may be proposed.
  None,          \* The value of a vote that has not been cast.
  DroppedGuards  \* The guards to leave out; normally empty.

(*****************************************************************************)
(* Each safety rule has a name. A model can drop a rule by listing it in     *)
(* DroppedGuards, to show that a property below then fails.                  *)
(*****************************************************************************)
Guards ==
  { \* Acceptors
    "RefuseOldPrepare",  \* No promise below the promised ballot.
    "RefuseOldAccept",   \* No vote below the promised ballot.
    "RaiseOnAccept",     \* A vote in a ballot also promises it.
    "PersistPromise",    \* A promise survives a crash.
    "PersistVote",       \* A vote survives a crash.
    \* Proposers
    "CountPromisesOfBallot",  \* Only promises for this ballot count.
    "AdoptVote",              \* A reported vote is proposed again.
    "AdoptLatestVote",        \* Of several votes, the latest counts.
    "OneProposal",            \* A ballot has one proposal.
    \* Learners
    "CountVotesOfBallot",     \* Votes of different ballots do not add up.
    "Majority" }              \* A quorum is more than half.

ASSUME ConstantAssumption == /\ IsFiniteSet(Acceptor)
                             /\ Acceptor # {}
                             /\ None \notin Value
                             /\ DroppedGuards \subseteq Guards

Dropped(guard) == guard \in DroppedGuards
Kept(guard)    == ~ Dropped(guard)

(*****************************************************************************)
(* Any two quorums intersect. Two halves of an even number of acceptors      *)
(* would not.                                                                *)
(*****************************************************************************)
IsQuorum(Q) == IF Kept("Majority")
                 THEN 2 * Cardinality(Q) > Cardinality(Acceptor)
                 ELSE 2 * Cardinality(Q) >= Cardinality(Acceptor)
Quorum      == {Q \in SUBSET Acceptor : IsQuorum(Q)}

(*****************************************************************************)
(* A proposer needs the promises of an election quorum.                      *)
(*                                                                           *)
(* Q is a subset of the voters, and isMajority is TRUE if it is a majority   *)
(* of them.                                                                  *)
(*****************************************************************************)
ElectionQuorumRule(voters, Q, isMajority) == isMajority

(*****************************************************************************)
(* A value needs the votes of a commit quorum.                               *)
(*                                                                           *)
(* For safety, each election quorum must meet every commit quorum. A         *)
(* superset of a quorum must be a quorum.                                    *)
(*****************************************************************************)
CommitQuorumRule(voters, Q, isMajority) == isMajority

ElectionQuorums ==
  {Q \in SUBSET Acceptor : ElectionQuorumRule(Acceptor, Q, Q \in Quorum)}
CommitQuorums ==
  {Q \in SUBSET Acceptor : CommitQuorumRule(Acceptor, Q, Q \in Quorum)}

(*****************************************************************************)
(* Ballots are numbered from 1, and 0 means that there is no vote. A model   *)
(* bounds this set.                                                          *)
(*****************************************************************************)
Ballot == Nat \ {0}

Proposal == [ballot : Ballot, value : Value]
NoVote   == [ballot |-> 0, value |-> None]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The first two variables are an acceptor's stable storage. The others are  *)
(* the messages sent.                                                        *)
(*****************************************************************************)
VARIABLES
  promised,   \* The acceptor a takes part in no ballot below promised[a].
  accepted,   \* accepted[a] is its last vote, a proposal or NoVote.
  promises,   \* The set of all [acceptor, ballot, last]: the acceptor has
              \*   promised the ballot, and its last vote was `last'.
  proposals,  \* The set of all proposals.
  votes       \* The set of all votes [acceptor, ballot, value].

acceptorVars == <<promised, accepted>>
vars == <<promised, accepted, promises, proposals, votes>>

Init ==
  /\ promised = [a \in Acceptor |-> 0]
  /\ accepted = [a \in Acceptor |-> NoVote]
  /\ promises = {}
  /\ proposals = {}
  /\ votes = {}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Phase 1 ([S] section 2.2). An acceptor promises ballot b and reports its  *)
(* last vote. A promise that comes after the ballot's proposal is useless,   *)
(* and is not recorded.                                                      *)
(*****************************************************************************)
HasProposal(b) == \E p \in proposals : p.ballot = b

Promise(a, b) ==
  /\ Kept("RefuseOldPrepare") => b > promised[a]
  /\ promised' = [promised EXCEPT ![a] = b]
  /\ promises' = IF HasProposal(b) /\ Kept("OneProposal")
                   THEN promises
                   ELSE promises \cup {[acceptor |-> a, ballot |-> b,
                                        last |-> accepted[a]]}
  /\ UNCHANGED <<accepted, proposals, votes>>

(*****************************************************************************)
(* The promises for ballot b from the acceptors in Q.                        *)
(*****************************************************************************)
PromisesOf(Q, b) ==
  {p \in promises : /\ p.acceptor \in Q
                    /\ \/ p.ballot = b
                       \/ Dropped("CountPromisesOfBallot") /\ p.ballot < b}

(*****************************************************************************)
(* The promises P allow the value v: it is the value of the latest vote that *)
(* they report, or they report none.                                         *)
(*****************************************************************************)
MayPropose(P, v) ==
  LET cast == {p.last : p \in P} \ {NoVote}
  IN  \/ cast = {}
      \/ Dropped("AdoptVote")
      \/ \E last \in cast :
            /\ last.value = v
            /\ Kept("AdoptLatestVote") =>
                 \A other \in cast : other.ballot <= last.ballot

(*****************************************************************************)
(* Phase 2. The proposer of ballot b has the promises of a quorum and        *)
(* proposes v. The promises are then discarded.                              *)
(*****************************************************************************)
Propose(b, v) ==
  /\ Kept("OneProposal") => ~ HasProposal(b)
  /\ \E Q \in ElectionQuorums :
        /\ {p.acceptor : p \in PromisesOf(Q, b)} = Q
        /\ MayPropose(PromisesOf(Q, b), v)
  /\ proposals' = proposals \cup {[ballot |-> b, value |-> v]}
  /\ promises' = IF Kept("OneProposal") THEN {p \in promises : p.ballot # b}
                                        ELSE promises
  /\ UNCHANGED <<acceptorVars, votes>>

(*****************************************************************************)
(* An acceptor votes for the proposal p, unless it has promised a later      *)
(* ballot.                                                                   *)
(*****************************************************************************)
Accept(a, p) ==
  /\ Kept("RefuseOldAccept") => p.ballot >= promised[a]
  /\ promised' = IF Kept("RaiseOnAccept")
                   THEN [promised EXCEPT ![a] = p.ballot]
                   ELSE promised
  /\ accepted' = [accepted EXCEPT ![a] = p]
  /\ votes' = votes \cup {[acceptor |-> a, ballot |-> p.ballot,
                           value |-> p.value]}
  /\ UNCHANGED <<promises, proposals>>

(*****************************************************************************)
(* An acceptor crashes and restarts from stable storage. This changes        *)
(* nothing unless a model drops a guard.                                     *)
(*****************************************************************************)
Restart(a) ==
  /\ promised' = IF Kept("PersistPromise")
                   THEN promised
                   ELSE [promised EXCEPT ![a] = accepted[a].ballot]
  /\ accepted' = IF Kept("PersistVote")
                   THEN accepted
                   ELSE [accepted EXCEPT ![a] = NoVote]
  /\ UNCHANGED <<promises, proposals, votes>>

Next ==
  \/ \E a \in Acceptor, b \in Ballot : Promise(a, b)
  \/ \E b \in Ballot, v \in Value : Propose(b, v)
  \/ \E a \in Acceptor, p \in proposals : Accept(a, p)
  \/ \E a \in Acceptor : Restart(a)

Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* A value is chosen when a quorum has voted for it in one ballot.           *)
(*****************************************************************************)
Voted(a, b, v) == [acceptor |-> a, ballot |-> b, value |-> v] \in votes

HasQuorum(b, v) == \E Q \in CommitQuorums : \A a \in Q : Voted(a, b, v)

Elected(w) ==
  IF Kept("CountVotesOfBallot")
    THEN HasQuorum(w.ballot, w.value)
    ELSE \E Q \in CommitQuorums :
           Q \subseteq {u.acceptor : u \in {u \in votes : u.value = w.value}}

Chosen == {w.value : w \in {w \in votes : Elected(w)}}

(*****************************************************************************)
(* Paxos implements Voting, in which `promised' is called floor, and         *)
(* Consensus.                                                                *)
(*****************************************************************************)
V == INSTANCE Voting WITH floor <- promised
C == INSTANCE Consensus WITH chosen <- Chosen

ImplementsVoting    == V!VotingSpec
ImplementsConsensus == C!ConsensusSpec
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties.                                                               *)
(*****************************************************************************)
TypeOK ==
  /\ promised \in [Acceptor -> {0} \cup Ballot]
  /\ accepted \in [Acceptor -> Proposal \cup {NoVote}]
  /\ promises \subseteq [acceptor : Acceptor, ballot : Ballot,
                         last : Proposal \cup {NoVote}]
  /\ proposals \subseteq Proposal
  /\ votes \subseteq [acceptor : Acceptor, ballot : Ballot, value : Value]

(*****************************************************************************)
(* Agreement: no two values are chosen.                                      *)
(*****************************************************************************)
Agreement == Cardinality(Chosen) <= 1

(*****************************************************************************)
(* A ballot has one proposal, so it can choose only one value.               *)
(*****************************************************************************)
OneValuePerBallot ==
  \A p, q \in proposals : p.ballot = q.ballot => p.value = q.value

(*****************************************************************************)
(* Once a value is chosen in a ballot, all later ballots propose it. This    *)
(* and OneValuePerBallot imply Agreement.                                    *)
(*****************************************************************************)
ChosenSafe ==
  \A w \in votes :
     HasQuorum(w.ballot, w.value) =>
       \A p \in proposals : p.ballot > w.ballot => p.value = w.value

VotesArePromised == \A a \in Acceptor : accepted[a].ballot <= promised[a]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses. Each denies something that should be possible, and must be     *)
(* violated. This shows that the properties above are not vacuous.           *)
(*****************************************************************************)
NothingChosen == Chosen = {}

(*****************************************************************************)
(* A value that some acceptor had accepted is chosen by a later ballot.      *)
(*****************************************************************************)
NothingAdopted ==
  \A w \in votes :
     HasQuorum(w.ballot, w.value) => \A u \in votes : u.ballot >= w.ballot
=============================================================================

----------------------------- MODULE MultiPaxos -----------------------------
(*****************************************************************************)
(* This is Multi-Paxos, by which a set of acceptors choose a sequence of     *)
(* values, the log. Each slot of the log is an instance of Paxos; but a      *)
(* ballot is for all slots at once, so that its leader needs the first phase *)
(* only once, when it is elected. It proposes again what may have been       *)
(* chosen, fills the gaps between with no-ops, and goes on with the values   *)
(* of its clients.                                                           *)
(*                                                                           *)
(* Sources:                                                                  *)
(*                                                                           *)
(*   [S]  L. Lamport.  Paxos Made Simple.  ACM SIGACT News 32(4), 2001.      *)
(*        Section 3.                                                         *)
(*                                                                           *)
(*   [M]  R. van Renesse, D. Altinbuken.  Paxos Made Moderately Complex.     *)
(*        ACM Computing Surveys 47(3), 2015.                                 *)
(*                                                                           *)
(* As in Paxos.tla there is no network: what was said is never unsaid, and   *)
(* may have reached anybody or nobody. Acceptors are the replicas of a       *)
(* service too: they learn what is chosen, in the order of slots, from the   *)
(* leader or from whoever knows. They may then trim their logs, since a      *)
(* snapshot of the service holds what it has executed.                       *)
(*                                                                           *)
(* Not modelled: time, the service and its clients, changes of the set of    *)
(* acceptors. This is a specification of safety; no fairness is assumed.     *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets
-----------------------------------------------------------------------------
CONSTANTS
  Acceptor,      \* The set of acceptors.
  Value,         \* The set of values that clients may ask for.
  NoOp,          \* The value with which a new leader fills a gap.
  Learns,        \* Whether acceptors learn what is chosen,
  Trims,         \*   trim their logs,
  Restarts,      \*   and crash.
  DroppedGuards  \* The guards to be left out: the empty set, for Multi-Paxos.

(*****************************************************************************)
(* Each rule that prevents an error bears a name, and a model may drop it by *)
(* naming it in DroppedGuards. Those that Paxos.tla has are here again only  *)
(* where they concern the log.                                               *)
(*****************************************************************************)
Guards ==
  { "RefuseOldAccept",   \* No vote in a ballot below what was promised.
    "RaiseOnAccept",     \* To accept in a ballot is to promise it too.
    "AdoptLatestVote",   \* Of several votes in a slot the latest counts.
    "RecoverAll",        \* A leader recovers also what lies behind a gap,
    "FillGaps",          \*   and fills the gap.
    "LearnOwnBallot",    \* What an acceptor has is what a leader knows to be
                         \*   chosen only if it accepted it from that leader.
    "PromiseFetched",    \* Whoever is told what is chosen takes part in no
                         \*   ballot before the one that chose it.
    "ReportLearnt" }     \* A promise tells up to where all is chosen.

ASSUME ConstantAssumption == /\ IsFiniteSet(Acceptor)
                             /\ Acceptor # {}
                             /\ NoOp \notin Value
                             /\ {Learns, Trims, Restarts} \subseteq BOOLEAN
                             /\ DroppedGuards \subseteq Guards

Kept(guard) == guard \notin DroppedGuards

Quorum == {Q \in SUBSET Acceptor : 2 * Cardinality(Q) > Cardinality(Acceptor)}

(*****************************************************************************)
(* Ballots and slots are numbered from 1. A model gives these sets bounds.   *)
(*****************************************************************************)
Ballot == Nat \ {0}
Slot   == Nat \ {0}

Proposal == [ballot : Ballot, slot : Slot, value : Value \cup {NoOp}]

MaxOf(S) == CHOOSE k \in S : \A l \in S : l <= k
  (***************************************************************************)
  (* The greatest element of a finite set of numbers that is not empty.      *)
  (***************************************************************************)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The variables. The first three are in the stable storage of an acceptor;  *)
(* it may forget some of what it has learnt. The others are what was sent.   *)
(*****************************************************************************)
VARIABLES
  promised,   \* The acceptor a takes part in no ballot below promised[a].
  accepted,   \* accepted[a] are its last votes, one proposal for a slot.
  trimmed,    \* trimmed[a] is the last slot that a has trimmed.
  learnt,     \* learnt[a]: a knows what is chosen up to that slot.
  promises,   \* The set of all [acceptor, ballot, learnt, log]: the acceptor
              \*   has promised the ballot, knows what is chosen up to slot
              \*   `learnt', and `log' are its last votes behind.
  leaders,    \* The set of all [ballot, start]: the ballot has a leader, which
              \*   knows that all slots up to `start' are chosen.
  proposals,  \* The set of all proposals.
  votes       \* The set of all [acceptor, ballot, slot].

acceptorVars == <<promised, accepted, trimmed, learnt>>
vars == <<promised, accepted, trimmed, learnt, promises, leaders, proposals,
          votes>>

Init ==
  /\ promised = [a \in Acceptor |-> 0]
  /\ accepted = [a \in Acceptor |-> {}]
  /\ trimmed = [a \in Acceptor |-> 0]
  /\ learnt = [a \in Acceptor |-> 0]
  /\ promises = {}
  /\ leaders = {}
  /\ proposals = {}
  /\ votes = {}

VotesIn(log, s) == {p \in log : p.slot = s}
  (***************************************************************************)
  (* What a log has in slot s: one proposal at most.                         *)
  (***************************************************************************)

HasLeader(b) == \E l \in leaders : l.ballot = b
Start(b) ==
  MaxOf({0} \cup {l.start : l \in {l \in leaders : l.ballot = b}})
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The first phase, for all slots. An acceptor promises ballot b, and tells  *)
(* up to where it knows what is chosen, and what it has accepted behind.     *)
(* Once the ballot has its leader, nobody needs to know.                     *)
(*****************************************************************************)
Promise(a, b) ==
  /\ b > promised[a]
  /\ promised' = [promised EXCEPT ![a] = b]
  /\ promises' =
       IF HasLeader(b)
         THEN promises
         ELSE promises \cup
                {[acceptor |-> a, ballot |-> b,
                  learnt |-> IF Kept("ReportLearnt") THEN learnt[a] ELSE 0,
                  log |-> {p \in accepted[a] : p.slot > learnt[a]}]}
  /\ UNCHANGED <<accepted, trimmed, learnt, leaders, proposals, votes>>

(*****************************************************************************)
(* What the leader of ballot b proposes for slot s, where `cast' are the     *)
(* votes there that it has been told of.                                     *)
(*****************************************************************************)
ValueFor(cast) ==
  IF cast = {}
    THEN NoOp
    ELSE (CHOOSE p \in cast :
            \A other \in cast : IF Kept("AdoptLatestVote")
                                  THEN other.ballot <= p.ballot
                                  ELSE other.ballot >= p.ballot).value

(*****************************************************************************)
(* Ballot b gets its leader, which has the promises of a quorum. Behind the  *)
(* last slot that one of them knows to be chosen, the leader proposes        *)
(* something for each slot up to the last one in which anything was          *)
(* accepted.                                                                 *)
(*****************************************************************************)
Elect(b) ==
  /\ ~ HasLeader(b)
  /\ \E Q \in Quorum :
       LET P        == {p \in promises : p.ballot = b /\ p.acceptor \in Q}
           start    == MaxOf({p.learnt : p \in P})
           reported == UNION {p.log : p \in P}
           last     == MaxOf({start} \cup {p.slot : p \in reported})
           IsGap(s) == VotesIn(reported, s) = {}
           recovered ==
             {s \in (start + 1)..last :
                /\ Kept("FillGaps") \/ ~ IsGap(s)
                /\ Kept("RecoverAll") \/ \A t \in (start + 1)..s : ~ IsGap(t)}
       IN  /\ {p.acceptor : p \in P} = Q
           /\ leaders' = leaders \cup {[ballot |-> b, start |-> start]}
           /\ proposals' = proposals \cup
                {[ballot |-> b, slot |-> s,
                  value |-> ValueFor(VotesIn(reported, s))] : s \in recovered}
  /\ promises' = {p \in promises : p.ballot # b}
  /\ UNCHANGED <<acceptorVars, votes>>

(*****************************************************************************)
(* The leader of ballot b proposes v for s, its next slot.                   *)
(*****************************************************************************)
IsProposed(b, s) ==
  s <= Start(b) \/ \E p \in proposals : p.ballot = b /\ p.slot = s

Propose(b, s, v) ==
  /\ HasLeader(b)
  /\ ~ IsProposed(b, s)
  /\ IsProposed(b, s - 1)
  /\ proposals' = proposals \cup {[ballot |-> b, slot |-> s, value |-> v]}
  /\ UNCHANGED <<acceptorVars, promises, leaders, votes>>

(*****************************************************************************)
(* An acceptor votes for the proposal p, unless it has promised a later      *)
(* ballot. It keeps the vote, unless its log begins behind.                  *)
(*****************************************************************************)
Accept(a, p) ==
  /\ p \notin accepted[a]
  /\ Kept("RefuseOldAccept") => p.ballot >= promised[a]
  /\ promised' = IF Kept("RaiseOnAccept")
                   THEN [promised EXCEPT ![a] = p.ballot]
                   ELSE promised
  /\ accepted' =
       IF p.slot <= trimmed[a]
         THEN accepted
         ELSE [accepted EXCEPT ![a] = (@ \ VotesIn(@, p.slot)) \cup {p}]
  /\ votes' = votes \cup
                {[acceptor |-> a, ballot |-> p.ballot, slot |-> p.slot]}
  /\ UNCHANGED <<trimmed, learnt, promises, leaders, proposals>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* What is chosen in slot s: a proposal for which a quorum has voted.        *)
(*****************************************************************************)
IsChosen(b, s) ==
  \E Q \in Quorum :
     \A a \in Q : [acceptor |-> a, ballot |-> b, slot |-> s] \in votes

Chosen(s) ==
  {p.value : p \in {p \in proposals : p.slot = s /\ IsChosen(p.ballot, s)}}

(*****************************************************************************)
(* Something was chosen in slot s by ballot b or an earlier one. Then b, if  *)
(* it proposes anything there, proposes the same.                            *)
(*****************************************************************************)
IsKnown(b, s) == \E l \in leaders : l.ballot <= b /\ IsChosen(l.ballot, s)

(*****************************************************************************)
(* The claim that acceptor a makes when it acknowledges the slots            *)
(* first..last to the leader of ballot b: it has voted for each in that      *)
(* ballot, unless the slot is already chosen. Traces check each such claim.  *)
(*****************************************************************************)
MayAcknowledge(a, b, first, last) ==
  \A s \in MaxOf({first, Start(b) + 1})..last :
     [acceptor |-> a, ballot |-> b, slot |-> s] \in votes \/ IsKnown(b, s)

(*****************************************************************************)
(* A leader says that the next slot of a is chosen, and a has accepted its   *)
(* proposal p there: that is what is chosen.                                 *)
(*****************************************************************************)
Learn(a, p) ==
  /\ Learns
  /\ p \in accepted[a]
  /\ p.slot = learnt[a] + 1
  /\ \E l \in leaders : /\ IsKnown(l.ballot, p.slot)
                        /\ Kept("LearnOwnBallot") => l.ballot = p.ballot
  /\ learnt' = [learnt EXCEPT ![a] = p.slot]
  /\ UNCHANGED <<promised, accepted, trimmed, promises, leaders, proposals,
                 votes>>

(*****************************************************************************)
(* Somebody tells a what is chosen in its next slot.                         *)
(*****************************************************************************)
Fetch(a, p) ==
  /\ Learns
  /\ p.slot = learnt[a] + 1
  /\ IsKnown(p.ballot, p.slot)
  /\ Kept("PromiseFetched") => p.ballot <= promised[a]
  /\ \A q \in VotesIn(accepted[a], p.slot) : q.ballot < p.ballot
  /\ accepted' =
       [accepted EXCEPT ![a] = (@ \ VotesIn(@, p.slot)) \cup {p}]
  /\ learnt' = [learnt EXCEPT ![a] = p.slot]
  /\ UNCHANGED <<promised, trimmed, promises, leaders, proposals, votes>>

(*****************************************************************************)
(* An acceptor trims its log up to slot n: it has a snapshot of the service  *)
(* that holds all of that.                                                   *)
(*****************************************************************************)
Begin(a, n) ==
  /\ trimmed' = [trimmed EXCEPT ![a] = n]
  /\ accepted' = [accepted EXCEPT ![a] = {p \in @ : p.slot > n}]

Trim(a, n) ==
  /\ Trims
  /\ trimmed[a] < n
  /\ n <= learnt[a]
  /\ Begin(a, n)
  /\ UNCHANGED <<promised, learnt, promises, leaders, proposals, votes>>

(*****************************************************************************)
(* Somebody sends a snapshot to a, which holds more than a has learnt. All   *)
(* of that is chosen, in however many ways this can be told: a set that is   *)
(* empty is so in one way, and gives one successor.                          *)
(*****************************************************************************)
Install(a, n) ==
  /\ Trims
  /\ learnt[a] < n
  /\ {s \in (learnt[a] + 1)..n : ~ IsKnown(promised[a], s)} = {}
  /\ learnt' = [learnt EXCEPT ![a] = n]
  /\ Begin(a, n)
  /\ UNCHANGED <<promised, promises, leaders, proposals, votes>>

(*****************************************************************************)
(* An acceptor starts again after a crash. It knows again what it had        *)
(* learnt up to slot n.                                                      *)
(*****************************************************************************)
Restart(a, n) ==
  /\ Restarts
  /\ n \in trimmed[a]..learnt[a]
  /\ learnt' = [learnt EXCEPT ![a] = n]
  /\ UNCHANGED <<promised, accepted, trimmed, promises, leaders, proposals,
                 votes>>

Next ==
  \/ \E a \in Acceptor, b \in Ballot : Promise(a, b)
  \/ \E b \in Ballot : Elect(b)
  \/ \E b \in Ballot, s \in Slot, v \in Value : Propose(b, s, v)
  \/ \E a \in Acceptor, p \in proposals :
       Accept(a, p) \/ Learn(a, p) \/ Fetch(a, p)
  \/ \E a \in Acceptor, n \in {0} \cup Slot :
       Trim(a, n) \/ Install(a, n) \/ Restart(a, n)

Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties.                                                               *)
(*****************************************************************************)
TypeOK ==
  /\ promised \in [Acceptor -> {0} \cup Ballot]
  /\ accepted \in [Acceptor -> SUBSET Proposal]
  /\ trimmed \in [Acceptor -> {0} \cup Slot]
  /\ learnt \in [Acceptor -> {0} \cup Slot]
  /\ promises \subseteq [acceptor : Acceptor, ballot : Ballot,
                         learnt : {0} \cup Slot, log : SUBSET Proposal]
  /\ leaders \subseteq [ballot : Ballot, start : {0} \cup Slot]
  /\ proposals \subseteq Proposal
  /\ votes \subseteq [acceptor : Acceptor, ballot : Ballot, slot : Slot]

(*****************************************************************************)
(* Agreement: no two values are chosen for a slot.                           *)
(*****************************************************************************)
Agreement ==
  \A p \in proposals : \A q \in VotesIn(proposals, p.slot) :
     p.value # q.value =>
       ~ (IsChosen(p.ballot, p.slot) /\ IsChosen(q.ballot, q.slot))

(*****************************************************************************)
(* What an acceptor holds to be chosen is chosen.                            *)
(*****************************************************************************)
LearntIsChosen ==
  \A a \in Acceptor : \A p \in accepted[a] :
     p.slot <= learnt[a] => p.value \in Chosen(p.slot)

(*****************************************************************************)
(* A leader leaves no gap: below a proposal of its own there is one for      *)
(* every slot that it does not know to be chosen. Otherwise nothing behind   *)
(* the gap could ever be executed.                                           *)
(*****************************************************************************)
NoGap ==
  \A p \in proposals :
     \A s \in (Start(p.ballot) + 1)..p.slot :
        \E q \in proposals : q.ballot = p.ballot /\ q.slot = s
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses: each says of something that ought to happen that it does not,  *)
(* and has to be violated, lest the properties hold because nothing does.    *)
(*****************************************************************************)
NothingChosenLater == \A p \in proposals : p.slot > 1 => Chosen(p.slot) = {}

NoGapFilled == \A p \in proposals : NoOp \notin Chosen(p.slot)

NobodyStartsLater == \A l \in leaders : l.start = 0
=============================================================================

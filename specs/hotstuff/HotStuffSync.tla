---------------------------- MODULE HotStuffSync ----------------------------
(*****************************************************************************)
(* Liveness of chained HotStuff with the view synchronisation of             *)
(* impl/hotstuff/core.py, up to the first commit. Every step is a step       *)
(* of HotStuff.                                                              *)
(*                                                                           *)
(* Time is modelled by priorities. In views before Good, a timer may expire  *)
(* at any moment. From view Good on, timeouts are longer than message        *)
(* delays: a timer expires only when no correct replica can act on a message *)
(* that is sure to arrive. Timers expire in any order, and replicas may be   *)
(* in different views at any time.                                           *)
(*                                                                           *)
(* Faulty replicas may help any step to happen, but fairness applies only to *)
(* steps that do not need their help. They see every vote and timeout, and   *)
(* may show the resulting certificates to anyone.                            *)
(*                                                                           *)
(* A message of a view before Good may be lost, unless its sender repeats    *)
(* it. A replica repeats only the timeout of its current view.               *)
(*****************************************************************************)
EXTENDS HotStuff
-----------------------------------------------------------------------------
CONSTANTS
  Good,     \* The first view whose timeouts are long enough.
  MaxView   \* The last view. Replicas enter it, but do nothing there.

(*****************************************************************************)
(* The guards that a model may drop: see HotStuffReplicas.                   *)
(*****************************************************************************)
SyncGuards ==
  { "LateVotes",    \* A vote counts even if its view has ended by timeouts.
    "LearnEntry",   \* A replica that enters a view on a quorum certificate
                    \*   also applies that certificate.
    "TellLeader" }  \* A replica that enters a view tells the view's leader.

(*****************************************************************************)
(* The views in which faulty leaders may propose. A model may replace this   *)
(* with a smaller set.                                                       *)
(*****************************************************************************)
OfferViews == View

ASSUME SyncAssumption == Phases = 1 /\ Good \in View /\ MaxView \in View
-----------------------------------------------------------------------------
HasTimedOut(j) == view[j] \in timeouts[j]

(*****************************************************************************)
(* The correct replicas whose timeout of view v is sure to arrive.           *)
(*****************************************************************************)
TimedOut(v) ==
  {j \in Correct : v \in timeouts[j] /\ (v >= Good \/ view[j] = v)}

(*****************************************************************************)
(* Replica i is sure to get the highest certificate of j, and the            *)
(* certificate on which j entered its view. They come with j's timeout, in   *)
(* answer to i's timeout, or because i leads j's view.                       *)
(*****************************************************************************)
Tells(j, i) ==
  \/ HasTimedOut(j)
  \/ HasTimedOut(i) /\ view[i] < view[j]
  \/ /\ Kept("TellLeader")
     /\ i = Leader(view[j]) /\ view[i] < view[j] /\ view[j] >= Good

(*****************************************************************************)
(* The blocks of correct leaders that are sure to arrive.                    *)
(*****************************************************************************)
Proposals == {x \in blocks : x.view >= Good /\ Leader(x.view) \in Correct}

(*****************************************************************************)
(* Replica i is sure to count the vote x. A vote goes to the next leader. It *)
(* also goes to all with the voter's timeouts, until the voter votes again,  *)
(* and when the timeouts of others end its view. Of each voter, i keeps the  *)
(* last two votes.                                                           *)
(*****************************************************************************)
Counts(i, x) ==
  LET j     == x.voter
      later == {y.view : y \in {y \in VotesOf(j) : y.view > x.view}}
  IN  /\ Cardinality(later) < 2
      /\ \/ j = i
         \/ x.view >= Good /\ i = Leader(x.view + 1)
         \/ \E v \in timeouts[j] :
               /\ v >= x.view /\ \A w \in later : w > v
               /\ j \in TimedOut(v)
               /\ Kept("LateVotes") \/ view[i] <= v
         \/ /\ Kept("LateVotes") /\ x.view >= Good
            /\ ViewOf(high[j]) < x.view
            /\ \E v \in x.view..(view[j] - 1) : GivenUp(v)

Gets(i, b) ==
  \/ \E j \in Correct : high[j] = b /\ Tells(j, i)
  \/ \E x \in Proposals : x.parent = b /\ x.view >= view[i]
  \/ Cardinality({x \in votes : x.block = b /\ Counts(i, x)}) >= Quorum
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Replica i applies a certificate that is higher than its own.              *)
(*****************************************************************************)
Raise(i, b) == ViewOf(b) > ViewOf(high[i]) /\ Learn(i, b)

(*****************************************************************************)
(* Replica i enters view v. If only a quorum certificate ends the view       *)
(* before, i has applied it. Without that guard, a faulty leader can show    *)
(* the certificate as mere proof of entry.                                   *)
(*****************************************************************************)
Enter(i, v) ==
  /\ (\/ ViewOf(high[i]) >= v - 1
      \/ GivenUp(v - 1)
      \/ Dropped("LearnEntry") /\ Leader(v) \in Byzantine) = TRUE
  /\ EnterView(i, v)

(*****************************************************************************)
(* Replica i gives up its view because F + 1 replicas have.                  *)
(*****************************************************************************)
Join(i, others) == Cardinality(others) > F /\ SendTimeout(i)

VoteFor(i, b, p) == view[i] < MaxView /\ SendVote(i, b, p)

(*****************************************************************************)
(* The steps that i takes on messages that are sure to arrive.               *)
(*****************************************************************************)
ReactSurely(i) ==
  \/ \E x \in blocks :
        x.view > ViewOf(high[i]) /\ Gets(i, x.name) = TRUE /\ Raise(i, x.name)
  \/ \E v \in (view[i] + 1)..MaxView :
        /\ (\/ Cardinality(TimedOut(v - 1)) >= Quorum
            \/ \E j \in Correct : view[j] = v /\ Tells(j, i)
            \/ \E x \in Proposals : x.view = v) = TRUE
        /\ Enter(i, v)
  \/ /\ voted[i] < view[i] /\ view[i] < MaxView
     /\ \E b \in Names(view[i], high[i]) : Propose(i, b)
  \/ \E x \in Proposals : x.view = view[i] /\ VoteFor(i, x.name, x.parent)
  \/ Join(i, TimedOut(view[i]))

(*****************************************************************************)
(* The steps that i takes on other messages: those of faulty replicas, and   *)
(* delayed ones.                                                             *)
(*****************************************************************************)
React(i) ==
  \/ \E x \in blocks : Raise(i, x.name)
  \/ \E v \in (view[i] + 1)..MaxView : Enter(i, v)
  \/ /\ Leader(view[i]) \in Byzantine => view[i] \in OfferViews
     /\ \E x \in blocks : \E b \in Names(view[i], x.name) : VoteFor(i, b, x.name)
  \/ Join(i, Byzantine \cup {j \in Correct : view[i] \in timeouts[j]})

IsQuiet == ~ ENABLED \E i \in Correct : ReactSurely(i)

Expire(i) == /\ view[i] < MaxView
             /\ ~ HasTimedOut(i)
             /\ view[i] >= Good => IsQuiet
             /\ SendTimeout(i)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The highest certificate of i commits a block.                             *)
(*****************************************************************************)
CanCommit(i) ==
  LET b == Parent(Parent(high[i]))
  IN  b # Genesis /\ ViewOf(b) + 2 = ViewOf(high[i])

MustEnter(i) == ViewOf(high[i]) >= view[i] /\ ~ CanCommit(i)

MustVote(i) == /\ i = Leader(view[i])
               /\ voted[i] < view[i]
               /\ \E x \in blocks : x.view = view[i]

Done == \E i \in Correct : committed[i] # <<>>

(*****************************************************************************)
(* One input to the core may cause several steps, which nothing interrupts.  *)
(* A replica that applies a certificate commits or enters the next view at   *)
(* once, and a leader votes for its block at once. The first commit ends the *)
(* behaviour.                                                                *)
(*****************************************************************************)
IsBusy == \E i \in Correct : CanCommit(i) \/ MustEnter(i) \/ MustVote(i)

Continue(i) ==
  /\ ~ Done
  /\ \/ CanCommit(i) /\ Commit(i, Parent(Parent(high[i])))
     \/ MustEnter(i) /\ Enter(i, ViewOf(high[i]) + 1)
     \/ /\ MustVote(i)
        /\ \E x \in blocks : x.view = view[i] /\ SendVote(i, x.name, x.parent)

Receive(i)      == ~ IsBusy /\ ReactSurely(i)
ReceiveOther(i) == ~ IsBusy /\ React(i)
TimeOut(i)      == ~ IsBusy /\ Expire(i)

SureStep == \E i \in Correct : Continue(i) \/ Receive(i) \/ TimeOut(i)

SyncNext == SureStep \/ \E i \in Correct : ReceiveOther(i)

(*****************************************************************************)
(* Views are bounded, so every behaviour has finitely many steps, and one    *)
(* fairness condition is enough for all replicas.                            *)
(*****************************************************************************)
SyncSpec == Init /\ [][SyncNext]_vars /\ WF_vars(SureStep)
-----------------------------------------------------------------------------
Progress == <>Done

(*****************************************************************************)
(* Behaviours are finite, so Progress is equivalent to this invariant, which *)
(* random simulation can check with larger bounds.                           *)
(*****************************************************************************)
NeverStuck == Done \/ ENABLED SureStep

(*****************************************************************************)
(* A witness, which must be violated: correct replicas are never two views   *)
(* apart.                                                                    *)
(*****************************************************************************)
NeverFarApart == \A i, j \in Correct : view[i] < view[j] + 2
=============================================================================

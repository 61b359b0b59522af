----------------------------- MODULE EPaxosProof ----------------------------
(*****************************************************************************)
(* An inductive invariant of EPaxos*, which implies Agreement and            *)
(* Visibility. `comitia prove inductive epaxos/visibility' checks it for the *)
(* constants of a model.                                                     *)
(*                                                                           *)
(* The ballots of one command are safe as in Paxos. The rest follows from    *)
(* the order in which each replica is informed of two commands. A value of x *)
(* may omit y only if a majority was informed of x first, or if y cannot be  *)
(* committed without x. Two majorities intersect, so two committed commands  *)
(* never omit each other.                                                    *)
(*****************************************************************************)
EXTENDS MCEPaxosLemmas
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Two history variables record the past. No action reads them.              *)
(*****************************************************************************)
VARIABLES
  agreed,  \* agreed[id] has pre-accepted exactly the owner's dependencies.
  ahead    \* ahead[x, y] was informed of x while it was not informed of y.

IsInformed(r, id) ==
  \E e \in log[r] : e.id = id /\ (e.offered \/ e.phase = "committed")

AgreesNow(id) ==
  {r \in Replica : \E e \in log[r] : /\ e.id = id /\ e.phase = "preaccepted"
                                     /\ ValueOf(e) \in offers}

AheadNow(x, y) == {r \in Replica : IsInformed(r, x) /\ ~ IsInformed(r, y)}

HistoryInit == /\ Init
               /\ agreed = [id \in Id |-> {}]
               /\ ahead = [x, y \in Id |-> {}]

HistoryNext == /\ Next
               /\ agreed' = [id \in Id |-> agreed[id] \cup AgreesNow(id)']
               /\ ahead' = [x, y \in Id |-> ahead[x, y] \cup AheadNow(x, y)']
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Types. They are narrower than TypeOK, because the solver needs an unknown *)
(* for each possible entry and message.                                      *)
(*****************************************************************************)
BallotOrZero == {0} \cup Ballot
Phase        == {"heard", "preaccepted", "accepted", "committed"}
UsedDeps     == {d \in Deps : \A r \in Replica \ Submitter : d[r] = 0}
AnyCommand   == Command \cup {NoOp, None}

IsValue(v) ==
  /\ v.command # None
  /\ v.deps = DepsOf(v.id, IF v.command = NoOp THEN NoDeps ELSE v.deps)

IsReport(e) ==
  /\ IF e.phase = "heard" THEN e.command = None /\ e.deps = NoDeps
                          ELSE IsValue(e)
  /\ IF e.phase = "accepted" THEN e.voted <= e.ballot ELSE e.voted = 0
  /\ e.phase = "preaccepted" => e.command # NoOp

Entries ==
  {e \in [id : Id, phase : Phase, ballot : BallotOrZero, voted : BallotOrZero,
          command : AnyCommand, deps : UsedDeps, offered : BOOLEAN] :
     /\ IsReport(e)
     /\ e.phase = "heard" => e.ballot > 0
     /\ e.phase = "preaccepted" => e.offered
     /\ e.phase = "committed" => e.ballot = 0 /\ ~ e.offered}

Offers == {o \in [id : Id, command : Command, deps : UsedDeps] : IsValue(o)}

Answers == {a \in [id : Id, replica : Replica, deps : UsedDeps] :
              a.replica # a.id.owner /\ a.deps = DepsOf(a.id, a.deps)}

Proposals == {p \in [id : Id, ballot : BallotOrZero, command : AnyCommand,
                     deps : UsedDeps] : IsValue(p)}

Promises ==
  {p \in [id : Id, ballot : Ballot, replica : Replica,
          phase : Phase \ {"committed"}, voted : BallotOrZero,
          command : AnyCommand, deps : UsedDeps] :
     IsReport(p) /\ p.voted < p.ballot}

ChecksOf(id) ==
  LET rivals == {x \in Id : x.owner # id.owner}
  IN  UNION {[id : {id}, ballot : Ballot, quorum : {Q}, missing : SUBSET Q,
              agreeing : (Cardinality(Q) - E)..Cardinality(Q),
              conflicts : SUBSET [id : rivals, committed : BOOLEAN]] :
             Q \in {Q \in SUBSET (Replica \ {id.owner}) : IsMajority(Q)}}

Typed ==
  /\ log \in [Replica -> SUBSET Entries]
  /\ seen \in [Replica -> UsedDeps]
  /\ executed \in [Replica -> UsedDeps]
  /\ offers \subseteq Offers
  /\ answers \subseteq Answers
  /\ proposals \subseteq Proposals
  /\ votes \subseteq [id : Id, ballot : BallotOrZero, replica : Replica]
  /\ fast \subseteq Offers
  /\ promises \subseteq Promises
  /\ checks \subseteq UNION {ChecksOf(id) : id \in Id}
  /\ agreed \in [Id -> SUBSET Replica]
  /\ ahead \in [Id \X Id -> SUBSET Replica]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Bookkeeping. Everything concerns a submitted command, and exists once.    *)
(*****************************************************************************)
AllSubmitted ==
  /\ \A r \in Replica : \A e \in log[r] : IsOffered(e.id)
  /\ \A p \in proposals : IsOffered(p.id)
  /\ fast \subseteq offers

AtMostOne(S) == Cardinality(S) <= 1

AllUnique ==
  \A id \in Id :
     /\ AtMostOne({o \in offers : o.id = id})
     /\ \A b \in BallotOrZero :
           AtMostOne({p \in proposals : p.id = id /\ p.ballot = b})
     /\ \A r \in Replica :
           /\ AtMostOne({e \in log[r] : e.id = id})
           /\ AtMostOne({a \in AnswersTo(id) : a.replica = r})
           /\ \A b \in Ballot :
                 AtMostOne({p \in PromisesFor(id, b) : p.replica = r})

(*****************************************************************************)
(* Replica r will not act in a ballot below b.                               *)
(*****************************************************************************)
HasJoined(r, id, b) ==
  \E e \in log[r] : e.id = id /\ (e.phase = "committed" \/ e.ballot >= b)

HasValue(r, id) == \E e \in log[r] : e.id = id /\ e.phase # "heard"

IsProposed(e) == [id |-> e.id, ballot |-> e.voted, command |-> e.command,
                  deps |-> e.deps] \in proposals

(*****************************************************************************)
(* A value other than the no-op has the owner's command, and at least the    *)
(* owner's dependencies.                                                     *)
(*****************************************************************************)
ExtendsOffer(v) ==
  \E o \in offers : /\ o.id = v.id /\ o.command = v.command
                    /\ Union(o.deps, v.deps) = v.deps

ValuesHaveOrigin ==
  /\ \A p \in proposals : p.command = NoOp \/ ExtendsOffer(p)
  /\ \A r \in Replica : \A e \in log[r] :
        /\ e.phase = "preaccepted" => ExtendsOffer(e)
        /\ e.phase = "accepted" => IsProposed(e)

HistoryIsRecorded ==
  \A x \in Id :
     /\ IsOffered(x) => x.owner \in agreed[x]
     /\ \A r \in Replica : IsInformed(r, x) => Contains(seen[r], x)
     /\ AgreesNow(x) \subseteq agreed[x]
     /\ \A r \in agreed[x] :
           /\ HasValue(r, x)
           /\ Entry(r, x).phase = "preaccepted" => r \in AgreesNow(x)
     /\ \A y \in Id : /\ AheadNow(x, y) \subseteq ahead[x, y]
                      /\ \A r \in ahead[x, y] : IsInformed(r, x)
                      /\ ahead[x, y] \cap ahead[y, x] = {}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Ballots, as in Paxos. A replica remembers its last vote, and a promise    *)
(* reports it.                                                               *)
(*****************************************************************************)
VotesAreKept ==
  /\ \A v \in votes :
        LET e == Entry(v.replica, v.id)
        IN  /\ HasProposal(v.id, v.ballot)
            /\ \/ e.phase = "committed"
               \/ e.phase = "accepted" /\ e.voted >= v.ballot
  /\ \A p \in proposals : p.ballot = 0 => HasVoted(p.id.owner, p)

PromisesAreTrue ==
  \A p \in promises :
     /\ HasJoined(p.replica, p.id, p.ballot)
     /\ \A v \in votes :
           v.id = p.id /\ v.replica = p.replica /\ v.ballot < p.ballot =>
             p.phase = "accepted" /\ v.ballot <= p.voted
     /\ p.phase = "preaccepted" => ExtendsOffer(p)
     /\ IF p.phase = "accepted"
          THEN IsProposed(p)
          ELSE p.replica \in agreed[p.id] <=> ValueOf(p) \in offers

MayChoose(id, b) == IsChoosable([id |-> id, ballot |-> b])

(*****************************************************************************)
(* A proposal repeats that of each earlier ballot that can still commit. A   *)
(* validation starts only if there is no such ballot.                        *)
(*****************************************************************************)
BallotsAreSafe ==
  \A b \in BallotOrZero :
     /\ \A p \in proposals : b < p.ballot /\ MayChoose(p.id, b) =>
                               [p EXCEPT !.ballot = b] \in proposals
     /\ \A c \in checks : b < c.ballot => ~ MayChoose(c.id, b)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Dependencies. The record v omits the command y of another owner, which    *)
(* interferes with it or is not yet submitted.                               *)
(*****************************************************************************)
Omits(v, y) ==
  /\ y.owner # v.id.owner /\ ~ Contains(v.deps, y)
  /\ \A o, q \in offers : o.id = v.id /\ q.id = y =>
                            Interfere(o.command, q.command)

OfferOmits(x, y) == \E o \in offers : o.id = x /\ Omits(o, y)

(*****************************************************************************)
(* The command y will not be committed without a dependency on x, except as  *)
(* a no-op.                                                                  *)
(*****************************************************************************)
Yields(y, x) ==
  \/ \E o \in offers : o.id = y /\ Contains(o.deps, x)
  \/ \E d \in CommittedAs(y) : d.command = NoOp \/ Contains(d.deps, x)

(*****************************************************************************)
(* A replica that omits y in the first round was not informed of y.          *)
(*****************************************************************************)
AnswersAreTrue ==
  /\ \A x, y \in Id : OfferOmits(x, y) => agreed[x] \subseteq ahead[x, y]
  /\ \A a \in answers :
        /\ IsOpen(a.id) /\ HasValue(a.replica, a.id)
        /\ Union(a.deps, Offer(a.id).deps) = a.deps
        /\ a.deps = Offer(a.id).deps => a.replica \in agreed[a.id]
        /\ \A y \in Id : Omits(a, y) => a.replica \in ahead[a.id, y]

(*****************************************************************************)
(* A validation counts the agreeing members of its quorum, has only real     *)
(* conflicts, and misses none at the replicas that have answered.            *)
(*****************************************************************************)
ChecksAreTrue ==
  \A c \in checks :
     /\ \A r \in c.quorum : HasJoined(r, c.id, c.ballot)
     /\ c.agreeing = Cardinality(c.quorum \cap agreed[c.id])
     /\ \A x \in c.conflicts :
           /\ OfferOmits(c.id, x.id)
           /\ IF x.committed
                THEN \E d \in CommittedAs(x.id) : d.command # NoOp /\ Omits(d, c.id)
                ELSE OfferOmits(x.id, c.id)
     /\ \A y \in Id \ {x.id : x \in c.conflicts} :
           OfferOmits(c.id, y) =>
             Yields(y, c.id) \/ c.quorum \ c.missing \subseteq ahead[c.id, y]

(*****************************************************************************)
(* The central lemma. Its majority answered in the first round, or in a      *)
(* validation.                                                               *)
(*****************************************************************************)
OmissionsAreJustified ==
  \A p \in proposals, y \in Id :
     p.command # NoOp /\ Omits(p, y) =>
       IsMajority(ahead[p.id, y]) \/ Yields(y, p.id)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The fast path. Its owner has joined no recovery.                          *)
(*****************************************************************************)
FastHasQuorum ==
  \A o \in fast :
     /\ Cardinality(agreed[o.id]) >= N - E
     /\ IsCommittedAt(o.id.owner, o.id)
     /\ \A p \in promises : p.id = o.id => p.replica # o.id.owner

(*****************************************************************************)
(* Replica r has agreed with the offer o, or still may.                      *)
(*****************************************************************************)
MayAgree(r, o) ==
  /\ r \in agreed[o.id] \/ ~ HasJoined(r, o.id, 0)
  /\ \A y \in Id : Omits(o, y) => r \notin ahead[y, o.id]

MayCommitFast(o) == /\ o \in fast \/ IsOpen(o.id)
                    /\ Cardinality({r \in Replica : MayAgree(r, o)}) >= N - E

(*****************************************************************************)
(* A recovery proposes a no-op only if the owner has joined, or more than E  *)
(* replicas cannot agree. These have reported so, or were first informed of  *)
(* a command that the offer omits.                                           *)
(*****************************************************************************)
FastPathIsSafe ==
  \A o \in offers, p \in proposals :
     p.id = o.id /\ MayCommitFast(o) => ValueOf(p) = o
-----------------------------------------------------------------------------
Inv == /\ Typed
       /\ AllSubmitted
       /\ AllUnique
       /\ ValuesHaveOrigin
       /\ LearntIsCommitted
       /\ HistoryIsRecorded
       /\ VotesAreKept
       /\ PromisesAreTrue
       /\ BallotsAreSafe
       /\ AnswersAreTrue
       /\ ChecksAreTrue
       /\ OmissionsAreJustified
       /\ FastHasQuorum
       /\ FastPathIsSafe
=============================================================================

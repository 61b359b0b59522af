------------------------------- MODULE EPaxos -------------------------------
(*****************************************************************************)
(* This is EPaxos*, by which replicas order commands without a leader. A     *)
(* replica that is given a command proposes it by itself, with the commands  *)
(* that it has to follow: its dependencies. The others add what they know of *)
(* besides. If enough of them add nothing, the command is committed at once, *)
(* on the fast path; otherwise their answers are put together, and a second  *)
(* round commits that. Commands are executed in the order of dependencies.   *)
(*                                                                           *)
(* Whatever is not committed in time may be recovered by anybody, in a       *)
(* ballot. If nobody can have committed it, a no-op takes its place.         *)
(*                                                                           *)
(* Sources:                                                                  *)
(*                                                                           *)
(*   [R]  F. Ryabinin, A. Gotsman, P. Sutra.  Making Democracy Work: Fixing  *)
(*        and Simplifying Egalitarian Paxos.  OPODIS 2025.                   *)
(*                                                                           *)
(*   [M]  I. Moraru, D. G. Andersen, M. Kaminsky.  There Is More Consensus   *)
(*        in Egalitarian Parliaments.  SOSP 2013.                            *)
(*                                                                           *)
(*   [S]  P. Sutra.  On the Correctness of Egalitarian Paxos.  Information   *)
(*        Processing Letters 156, 2020.                                      *)
(*                                                                           *)
(* As in Paxos.tla there is no network: what was said is never unsaid, and   *)
(* may have reached anybody or nobody. What can no longer make a difference  *)
(* is forgotten. A replica that has learnt what is committed takes no part   *)
(* in a recovery: it says what it knows.                                     *)
(*                                                                           *)
(* All commands interfere, so that any two have to be ordered. [R] writes    *)
(* dependencies as sets; here, as in [M], they are the number of the last    *)
(* command of each replica, and contain all those before. This adds          *)
(* dependencies, which does no harm.                                         *)
(*                                                                           *)
(* Not modelled: how a replica finds a ballot that nobody else uses, and     *)
(* time. This is a specification of safety; no fairness is assumed.          *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets
-----------------------------------------------------------------------------
CONSTANTS
  Replica,       \* The set of replicas.
  Command,       \* The set of commands that clients may ask for.
  Keys,          \* Keys[c] is the set of keys of command c, if it has any.
  NoOp,          \* Takes the place of a command that was given up.
  None,          \* The command of which a replica has not heard yet.
  Executes,      \* Whether replicas execute what is committed.
  DroppedGuards  \* The guards to be left out: the empty set, for EPaxos*.

(*****************************************************************************)
(* Each rule that prevents an error bears a name, and a model may drop it by *)
(* naming it in DroppedGuards.                                               *)
(*****************************************************************************)
Guards ==
  { \* Commitment
    "DependOnSharedKey",  \* Commands with a common key need an order.
    "FastIfAgreed",       \* The fast path is for answers that add nothing.
    "UniteAnswers",       \* The slow path takes all that was added.
    "RefuseOldAccept",    \* No vote in a ballot below what was joined.
    "PersistFastCommit",  \* Who commits on the fast path remembers it.
    \* Recovery
    "KeepVotedBallot",    \* To join a ballot is not to vote in it.
    "OwnerMeansNoOp",     \* Who answers a recovery has committed nothing.
    "Validate",           \* What may be committed must fit the others.
    \* Execution
    "AwaitDependencies" } \* What a command depends on is executed first.

Max(a, b) == IF a >= b THEN a ELSE b

(*****************************************************************************)
(* F replicas may crash; up to E, the fast path is still open ([R] section   *)
(* 2: N >= Max(2E + F - 1, 2F + 1)).                                         *)
(*****************************************************************************)
N == Cardinality(Replica)
F == (N - 1) \div 2
E == IF F < (N + 1 - F) \div 2 THEN F ELSE (N + 1 - F) \div 2

ASSUME ConstantAssumption == /\ IsFiniteSet(Replica)
                             /\ Replica # {}
                             /\ {NoOp, None} \cap Command = {}
                             /\ NoOp # None
                             /\ DOMAIN Keys \subseteq Command
                             /\ Executes \in BOOLEAN
                             /\ DroppedGuards \subseteq Guards

Kept(guard) == guard \notin DroppedGuards

(*****************************************************************************)
(* Two commands interfere if they share a key. A command that is not in the  *)
(* domain of Keys interferes with all others.                                *)
(*****************************************************************************)
Interfere(c, d) ==
  IF c \in DOMAIN Keys /\ d \in DOMAIN Keys THEN Keys[c] \cap Keys[d] # {}
                                            ELSE TRUE

NoKeys == [c \in {} |-> {}]

(*****************************************************************************)
(* A command is known by its owner, the replica that proposes it, and its    *)
(* number there. Ballots are numbered from 1; the owner itself acts in       *)
(* ballot 0. A model gives these sets bounds.                                *)
(*****************************************************************************)
Id     == [owner : Replica, number : Nat \ {0}]
Ballot == Nat \ {0}

(*****************************************************************************)
(* Dependencies: deps[r] is the number of the last command of r in them.     *)
(*****************************************************************************)
Deps   == [Replica -> Nat]
NoDeps == [r \in Replica |-> 0]

Contains(deps, id) == id.number <= deps[id.owner]
Union(d, e)        == [r \in Replica |-> Max(d[r], e[r])]

(*****************************************************************************)
(* A command depends on all earlier ones of its owner, and on no later one.  *)
(*****************************************************************************)
DepsOf(id, deps) == [deps EXCEPT ![id.owner] = id.number - 1]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The variables. The first two are in the stable storage of a replica,      *)
(* executed[r] need not be; the others are what has been sent.               *)
(*                                                                           *)
(* log[r] is what r has of each command, a set of records:                   *)
(*                                                                           *)
(*   id       which command;                                                 *)
(*   phase    "heard" of at most, "preaccepted", "accepted" or "committed";  *)
(*   ballot   r takes part in no ballot below this one;                      *)
(*   voted    the ballot of its last vote;                                   *)
(*   command  the command, or what r has accepted in its place;              *)
(*   deps     the dependencies that go with it;                              *)
(*   offered  whether r knows what the owner has proposed.                   *)
(*****************************************************************************)
VARIABLES
  log,
  seen,       \* seen[r][q] is the last command of q that r has heard of.
  executed,   \* r has executed the commands of q up to executed[r][q].
  offers,     \* The set of all [id, command, deps] proposed by owners,
  answers,    \*   and of [id, replica, deps]: what others make of these.
  proposals,  \* The set of all [id, ballot, command, deps] to be accepted,
  votes,      \*   and of [id, ballot, replica]: votes for these.
  fast,       \* The set of [id, command, deps] committed on the fast path.
  promises,   \* The set of all answers to a recovery: what a replica had of
              \*   the command when it joined the ballot.
  checks      \* The set of all validations; see below.

replicaVars  == <<log, seen, executed>>
commitVars   == <<offers, answers, proposals, votes, fast>>
recoveryVars == <<promises, checks>>
vars == <<log, seen, executed, offers, answers, proposals, votes, fast,
          promises, checks>>

Init ==
  /\ log = [r \in Replica |-> {}]
  /\ seen = [r \in Replica |-> NoDeps]
  /\ executed = [r \in Replica |-> NoDeps]
  /\ offers = {}
  /\ answers = {}
  /\ proposals = {}
  /\ votes = {}
  /\ fast = {}
  /\ promises = {}
  /\ checks = {}

(*****************************************************************************)
(* What r has of the command id, and the step that changes it to `entry'.    *)
(*****************************************************************************)
Blank(id) == [id |-> id, phase |-> "heard", ballot |-> 0, voted |-> 0,
              command |-> None, deps |-> NoDeps, offered |-> FALSE]

Entry(r, id) ==
  LET found == {e \in log[r] : e.id = id}
  IN  IF found = {} THEN Blank(id) ELSE CHOOSE e \in found : TRUE

Write(r, entry) ==
  log' = [log EXCEPT ![r] = {e \in @ : e.id # entry.id} \cup {entry}]

Hear(r, id) ==
  seen' = [seen EXCEPT ![r][id.owner] = Max(@, id.number)]

IsCommittedAt(r, id) == Entry(r, id).phase = "committed"

Offer(id)          == CHOOSE o \in {o \in offers : o.id = id} : TRUE
IsOffered(id)      == {o \in offers : o.id = id} # {}
HasProposal(id, b) == {p \in proposals : p.id = id /\ p.ballot = b} # {}

(*****************************************************************************)
(* The command that the owner proposed for the entry e.                      *)
(*****************************************************************************)
Offered(e) == IF e.command \in {None, NoOp} THEN Offer(e.id).command
                                            ELSE e.command

(*****************************************************************************)
(* The dependencies that replica r may give to command c under `id'. They    *)
(* include `given' and all interfering commands that r has heard of. They    *)
(* may include any others that r has heard of, so an implementation can      *)
(* track keys coarsely.                                                      *)
(*****************************************************************************)
DepsFor(r, id, c, given) ==
  LET all == DepsOf(id, Union(given, seen[r]))
      Covers(deps, e) ==
        \/ Contains(deps, e.id)
        \/ e.id.owner = id.owner
        \/ e.phase = "heard" /\ ~ e.offered
        \/ ~ Interfere(c, Offered(e))
  IN  IF c \notin DOMAIN Keys
        THEN {all}
        ELSE {deps \in Deps :
                /\ deps = DepsOf(id, Union(given, deps))
                /\ Union(deps, all) = all
                /\ Kept("DependOnSharedKey") => \A e \in log[r] : Covers(deps, e)}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The first round ([R] figure 3). The owner proposes command c under its    *)
(* next number, depending on all that it has heard of.                       *)
(*****************************************************************************)
SubmitWith(id, c, deps) ==
  LET r == id.owner
  IN  /\ ~ IsOffered(id)
      /\ id.number > 1 => IsOffered([id EXCEPT !.number = @ - 1])
      /\ offers' = offers \cup {[id |-> id, command |-> c, deps |-> deps]}
      /\ Write(r, [Blank(id) EXCEPT !.phase = "preaccepted", !.command = c,
                                    !.deps = deps, !.offered = TRUE])
      /\ Hear(r, id)
      /\ UNCHANGED <<executed, answers, proposals, votes, fast, recoveryVars>>

Submit(id, c) ==
  \E deps \in DepsFor(id.owner, id, c, NoDeps) : SubmitWith(id, c, deps)

(*****************************************************************************)
(* Whether the owner still waits for answers.                                *)
(*****************************************************************************)
IsOpen(id) ==
  LET entry == Entry(id.owner, id)
  IN  entry.phase = "preaccepted" /\ entry.ballot = 0

(*****************************************************************************)
(* Another replica adds what it has heard of.                                *)
(*****************************************************************************)
PreAcceptWith(r, id, deps) ==
  LET offer == Offer(id)
      entry == Entry(r, id)
  IN  /\ entry.phase = "heard" /\ entry.ballot = 0
      /\ Write(r, [entry EXCEPT !.phase = "preaccepted",
                                !.command = offer.command,
                                !.deps = deps, !.offered = TRUE])
      /\ Hear(r, id)
      /\ answers' =
           IF IsOpen(id)
             THEN answers \cup {[id |-> id, replica |-> r, deps |-> deps]}
             ELSE answers
      /\ UNCHANGED <<executed, offers, proposals, votes, fast, recoveryVars>>

PreAccept(r, id) ==
  \E offer \in {o \in offers : o.id = id} :
     \E deps \in DepsFor(r, id, offer.command, offer.deps) :
        PreAcceptWith(r, id, deps)

AnswersTo(id) == {a \in answers : a.id = id}

Agree(A, offer) == \A a \in A : a.deps = offer.deps

(*****************************************************************************)
(* The fast path: with its owner, N - E replicas have added nothing.         *)
(*****************************************************************************)
CommitFast(id) ==
  LET offer == Offer(id)
      A     == {a \in AnswersTo(id) : \/ a.deps = offer.deps
                                      \/ ~ Kept("FastIfAgreed")}
  IN  /\ IsOffered(id)
      /\ IsOpen(id)
      /\ Cardinality(A) + 1 >= N - E
      /\ fast' = fast \cup {offer}
      /\ IF Kept("PersistFastCommit")
           THEN Write(id.owner, [Blank(id) EXCEPT !.phase = "committed",
                                                  !.command = offer.command,
                                                  !.deps = offer.deps])
           ELSE UNCHANGED log
      /\ answers' = answers \ AnswersTo(id)
      /\ UNCHANGED <<seen, executed, offers, proposals, votes, recoveryVars>>

(*****************************************************************************)
(* The replica r votes for the proposal p.                                   *)
(*****************************************************************************)
Vote(r, p) ==
  /\ Write(r, [Entry(r, p.id) EXCEPT !.phase = "accepted",
                                     !.ballot = p.ballot, !.voted = p.ballot,
                                     !.command = p.command, !.deps = p.deps])
  /\ Hear(r, p.id)
  /\ votes' = votes \cup {[id |-> p.id, ballot |-> p.ballot, replica |-> r]}

(*****************************************************************************)
(* The slow path: N - F replicas have answered, and do not agree. The owner  *)
(* proposes all that they have added, and votes for it.                      *)
(*****************************************************************************)
ProposeSlow(id) ==
  /\ IsOffered(id)
  /\ IsOpen(id)
  /\ \E A \in SUBSET AnswersTo(id) :
       LET offer == Offer(id)
           deps  == [r \in Replica |->
                       CHOOSE k \in {a.deps[r] : a \in A} \cup {offer.deps[r]} :
                         \A a \in A : a.deps[r] <= k]
           p     == [id |-> id, ballot |-> 0, command |-> offer.command,
                     deps |-> IF Kept("UniteAnswers") THEN deps
                                                      ELSE offer.deps]
       IN  /\ Cardinality(A) + 1 >= N - F
           /\ ~ (Agree(A, offer) /\ Cardinality(A) + 1 >= N - E)
           /\ proposals' = proposals \cup {p}
           /\ Vote(id.owner, p)
  /\ answers' = answers \ AnswersTo(id)
  /\ UNCHANGED <<executed, offers, fast, recoveryVars>>

(*****************************************************************************)
(* The second round, and that of recoveries: a replica votes for a proposal, *)
(* unless it takes part in a later ballot.                                   *)
(*****************************************************************************)
Accept(r, p) ==
  LET entry == Entry(r, p.id)
  IN  /\ entry.phase # "committed"
      /\ Kept("RefuseOldAccept") => p.ballot >= entry.ballot
      /\ [id |-> p.id, ballot |-> p.ballot, replica |-> r] \notin votes
      /\ Vote(r, p)
      /\ answers' = IF r = p.id.owner THEN answers \ AnswersTo(p.id)
                                      ELSE answers
      /\ UNCHANGED <<executed, offers, proposals, fast, recoveryVars>>

(*****************************************************************************)
(* What is committed under an identifier: on the fast path, or by the votes  *)
(* of N - F replicas in one ballot.                                          *)
(*****************************************************************************)
VotesFor(p) == {v \in votes : v.id = p.id /\ v.ballot = p.ballot}

CommittedAs(id) ==
  {o \in fast : o.id = id} \cup
  {[id |-> id, command |-> p.command, deps |-> p.deps] :
     p \in {p \in proposals : /\ p.id = id
                              /\ Cardinality(VotesFor(p)) >= N - F}}

(*****************************************************************************)
(* A replica learns what is committed.                                       *)
(*****************************************************************************)
Learn(r, id) ==
  /\ ~ IsCommittedAt(r, id)
  /\ \E d \in CommittedAs(id) :
       Write(r, [Blank(id) EXCEPT !.phase = "committed",
                                  !.command = d.command, !.deps = d.deps])
  /\ Hear(r, id)
  /\ answers' = IF r = id.owner THEN answers \ AnswersTo(id) ELSE answers
  /\ UNCHANGED <<executed, offers, proposals, votes, fast, recoveryVars>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Recovery ([R] figure 5). A replica joins ballot b for a command, and says *)
(* what it has of it. Once the ballot has its proposal nobody needs to know. *)
(*****************************************************************************)
Join(r, id, b) ==
  LET entry == Entry(r, id)
  IN  /\ IsOffered(id)
      /\ entry.phase # "committed"
      /\ b > entry.ballot
      /\ Write(r, [entry EXCEPT
                     !.ballot = b,
                     !.voted = IF \/ Kept("KeepVotedBallot")
                                  \/ entry.phase # "accepted"
                                 THEN @
                                 ELSE b])
      /\ promises' = IF HasProposal(id, b)
                       THEN promises
                       ELSE promises \cup
                              {[id |-> id, ballot |-> b, replica |-> r,
                                phase |-> entry.phase, voted |-> entry.voted,
                                command |-> entry.command,
                                deps |-> entry.deps]}
      /\ answers' = IF r = id.owner THEN answers \ AnswersTo(id) ELSE answers
      /\ UNCHANGED <<seen, executed, offers, proposals, votes, fast, checks>>

PromisesFor(id, b) == {p \in promises : p.id = id /\ p.ballot = b}

(*****************************************************************************)
(* A ballot gets its proposal.                                               *)
(*****************************************************************************)
Propose(id, b, command, deps) ==
  /\ proposals' = proposals \cup {[id |-> id, ballot |-> b,
                                   command |-> command, deps |-> deps]}
  /\ promises' = promises \ PromisesFor(id, b)

ProposeNoOp(id, b)  == Propose(id, b, NoOp, DepsOf(id, NoDeps))
ProposeOffer(id, b) == Propose(id, b, Offer(id).command, Offer(id).deps)

(*****************************************************************************)
(* With the promises P of N - F replicas, the ballot proposes what was       *)
(* accepted last. If nothing was, only the fast path can have committed the  *)
(* command. Its owner has not, if it is among them; and otherwise E of those *)
(* who have answered it with what it proposed may be missing here. If there  *)
(* are enough of them, it depends on other commands what may be proposed:    *)
(* the same replicas are asked. Such a validation is a record:               *)
(*                                                                           *)
(*   id, ballot  what is recovered, and where;                               *)
(*   quorum      who has to answer;                                          *)
(*   missing     who has not answered yet;                                   *)
(*   agreeing    how many have answered the owner with what it proposed;     *)
(*   conflicts   the set of all [id, committed] found so far: commands that  *)
(*               may neither depend on this one nor be in its dependencies.  *)
(*****************************************************************************)
Agreeing(P, offer) ==
  {p \in P : p.phase = "preaccepted" /\ p.deps = offer.deps}

Recover(id, b) ==
  /\ ~ HasProposal(id, b)
  /\ ~ \E c \in checks : c.id = id /\ c.ballot = b
  /\ \E P \in SUBSET PromisesFor(id, b) :
       LET Q        == {p.replica : p \in P}
           accepted == {p \in P : p.phase = "accepted"}
           agreeing == Cardinality(Agreeing(P, Offer(id)))
       IN  /\ Cardinality(Q) >= N - F
           /\ IF accepted # {}
                THEN /\ \E p \in accepted :
                          /\ \A q \in accepted : q.voted <= p.voted
                          /\ Propose(id, b, p.command, p.deps)
                     /\ UNCHANGED checks
                ELSE IF \/ id.owner \in Q /\ Kept("OwnerMeansNoOp")
                        \/ agreeing < Cardinality(Q) - E
                THEN /\ ProposeNoOp(id, b)
                     /\ UNCHANGED checks
                ELSE IF ~ Kept("Validate")
                THEN /\ ProposeOffer(id, b)
                     /\ UNCHANGED checks
                ELSE /\ checks' = checks \cup
                          {[id |-> id, ballot |-> b, quorum |-> Q,
                            missing |-> Q, agreeing |-> agreeing,
                            conflicts |-> {}]}
                     /\ promises' = promises \ P
                     /\ UNCHANGED proposals
  /\ UNCHANGED <<replicaVars, offers, answers, votes, fast>>

(*****************************************************************************)
(* The commands that r has heard of and that may be committed without any    *)
(* dependency between them and `id'. What is committed is known; of others   *)
(* only what their owners have proposed.                                     *)
(*****************************************************************************)
ConflictsAt(r, id) ==
  LET IsFree(e) ==
        IF e.phase = "committed"
          THEN e.command # NoOp /\ ~ Contains(e.deps, id)
          ELSE e.offered /\ ~ Contains(Offer(e.id).deps, id)
      found == {e \in log[r] : /\ e.id # id
                               /\ ~ Contains(Offer(id).deps, e.id)
                               /\ IsFree(e)
                               /\ Interfere(Offer(id).command, Offered(e))}
  IN  {[id |-> e.id, committed |-> e.phase = "committed"] : e \in found}

(*****************************************************************************)
(* A replica answers the validation c. From now on it has heard of the       *)
(* command, and lets others depend on it.                                    *)
(*****************************************************************************)
Check(r, c) ==
  LET entry == Entry(r, c.id)
  IN  /\ r \in c.missing
      /\ entry.phase # "committed" /\ entry.ballot = c.ballot
      /\ Write(r, [entry EXCEPT !.offered = TRUE])
      /\ Hear(r, c.id)
      /\ checks' = (checks \ {c}) \cup
                     {[c EXCEPT !.missing = @ \ {r},
                                !.conflicts = @ \cup ConflictsAt(r, c.id)]}
      /\ UNCHANGED <<executed, commitVars, promises>>

(*****************************************************************************)
(* When all have answered, there may be no conflict, or one that shows that  *)
(* the command is not committed: with one that is, or with one whose owner   *)
(* cannot have been among those who agree.                                   *)
(*****************************************************************************)
IsRefuted(c) ==
  \/ \E x \in c.conflicts : x.committed
  \/ /\ c.agreeing = Cardinality(c.quorum) - E
     /\ \E x \in c.conflicts : x.id.owner \notin c.quorum

(*****************************************************************************)
(* Otherwise the recovery says that it waits until it knows what becomes of  *)
(* the conflicting commands, or hears that one of them waits too, and that   *)
(* more agree on it than could if this one were committed; or until another  *)
(* replica joins the ballot, which has accepted something or is the owner.   *)
(*****************************************************************************)
Waits(c) == c.missing = {} /\ c.conflicts # {} /\ ~ IsRefuted(c)

MustYield(c) ==
  \E x \in c.conflicts :
     \/ \E d \in CommittedAs(x.id) : d.command # NoOp /\ ~ Contains(d.deps, c.id)
     \/ \E w \in checks : w.id = x.id /\ Waits(w) /\ w.agreeing > N - F - E

MayProceed(c) ==
  \A x \in c.conflicts :
     \E d \in CommittedAs(x.id) : d.command = NoOp \/ Contains(d.deps, c.id)

Conclude(c) ==
  /\ c.missing = {}
  /\ ~ HasProposal(c.id, c.ballot)
  /\ \/ /\ c.conflicts = {} \/ (Waits(c) /\ MayProceed(c))
        /\ ProposeOffer(c.id, c.ballot)
     \/ /\ IsRefuted(c) \/ (Waits(c) /\ MustYield(c))
        /\ ProposeNoOp(c.id, c.ballot)
     \/ /\ Waits(c)
        /\ \E p \in PromisesFor(c.id, c.ballot) :
             \/ /\ p.phase = "accepted"
                /\ Propose(c.id, c.ballot, p.command, p.deps)
             \/ /\ p.phase # "accepted" /\ p.replica = c.id.owner
                /\ ProposeNoOp(c.id, c.ballot)
  /\ checks' = IF Waits(c) THEN checks ELSE checks \ {c}
  /\ UNCHANGED <<replicaVars, offers, answers, votes, fast>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Execution ([R] figure 1). Commands that lead to each other by their       *)
(* dependencies are a component. Its commands are executed together, in an   *)
(* order that all replicas know, such as that of their numbers, and after    *)
(* all other commands on which they depend.                                  *)
(*                                                                           *)
(* The commands between two vectors:                                         *)
(*****************************************************************************)
Between(low, high) ==
  UNION {{[owner |-> q, number |-> k] : k \in (low[q] + 1)..high[q]} :
           q \in Replica}

(*****************************************************************************)
(* The commands to which `ids' lead, those that r has executed left out.     *)
(*****************************************************************************)
RECURSIVE Closure(_, _)
Closure(r, ids) ==
  LET more == ids \cup UNION {Between(executed[r], Entry(r, id).deps) : id \in ids}
  IN  IF more = ids THEN ids ELSE Closure(r, more)

Execute(r, id) ==
  LET component == IF Kept("AwaitDependencies") THEN Closure(r, {id}) ELSE {id}
      Count(q)  == Cardinality({i \in component : i.owner = q})
  IN  /\ Executes
      /\ ~ Contains(executed[r], id)
      /\ \A other \in component : /\ IsCommittedAt(r, other)
                                  /\ id \in Closure(r, {other})
      /\ executed' = [executed EXCEPT ![r] = [q \in Replica |-> @[q] + Count(q)]]
      /\ UNCHANGED <<log, seen, commitVars, recoveryVars>>

(*****************************************************************************)
(* A replica that has fallen behind takes over the state of another one,     *)
(* which has executed the commands up to `cut'. These are committed, and     *)
(* depend on no others.                                                      *)
(*****************************************************************************)
IsClosed(low, cut) ==
  \A id \in Between(low, cut) :
     \E d \in CommittedAs(id) : \A q \in Replica : d.deps[q] <= cut[q]

Install(r, cut) ==
  LET learnt   == {id \in Between(executed[r], cut) : ~ IsCommittedAt(r, id)}
      News(id) == CHOOSE d \in CommittedAs(id) : TRUE
  IN  /\ Executes
      /\ executed[r] # cut
      /\ IF Union(executed[r], cut) = cut
           THEN IsClosed(executed[r], cut)
           ELSE /\ DOMAIN Keys # {}
                /\ Union(executed[r], cut) # executed[r]
                /\ IsClosed(NoDeps, cut)
      /\ log' = [log EXCEPT ![r] =
                   {e \in @ : e.id \notin learnt} \cup
                   {[Blank(id) EXCEPT !.phase = "committed",
                                      !.command = News(id).command,
                                      !.deps = News(id).deps] : id \in learnt}]
      /\ seen' = [seen EXCEPT ![r] = Union(@, cut)]
      /\ executed' = [executed EXCEPT ![r] = cut]
      /\ answers' = {a \in answers : a.id.owner # r \/ a.id \notin learnt}
      /\ UNCHANGED <<offers, proposals, votes, fast, recoveryVars>>

(*****************************************************************************)
(* A replica crashes and starts again with its log, and with the state that  *)
(* it had when it had executed the commands up to `cut'.                     *)
(*****************************************************************************)
Restart(r, cut) ==
  /\ \A q \in Replica : cut[q] <= executed[r][q]
  /\ IsClosed(NoDeps, cut)
  /\ executed' = [executed EXCEPT ![r] = cut]
  /\ UNCHANGED <<log, seen, commitVars, recoveryVars>>

Next ==
  \/ \E id \in Id, c \in Command : Submit(id, c)
  \/ \E o \in offers :
        \/ CommitFast(o.id)
        \/ ProposeSlow(o.id)
        \/ \E r \in Replica : \/ PreAccept(r, o.id)
                              \/ Learn(r, o.id)
                              \/ Execute(r, o.id)
        \/ \E b \in Ballot : \/ Recover(o.id, b)
                             \/ \E r \in Replica : Join(r, o.id, b)
  \/ \E r \in Replica, p \in proposals : Accept(r, p)
  \/ \E c \in checks : \/ Conclude(c)
                       \/ \E r \in Replica : Check(r, c)
  \/ \E r \in Replica, cut \in Deps : Install(r, cut) \/ Restart(r, cut)

Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties.                                                               *)
(*****************************************************************************)
TypeOK ==
  LET Value == Command \cup {NoOp}
      Phase == {"heard", "preaccepted", "accepted", "committed"}
  IN  /\ \A r \in Replica : \A e \in log[r] :
           /\ e \in [id : Id, phase : Phase, ballot : {0} \cup Ballot,
                     voted : {0} \cup Ballot, command : Value \cup {None},
                     deps : Deps, offered : BOOLEAN]
           /\ Entry(r, e.id) = e /\ e.voted <= e.ballot
           /\ Contains(seen[r], e.id) \/ e.phase = "heard"
      /\ {seen, executed} \subseteq [Replica -> Deps]
      /\ offers \cup fast \subseteq [id : Id, command : Value, deps : Deps]
      /\ answers \subseteq [id : Id, replica : Replica, deps : Deps]
      /\ proposals \subseteq [id : Id, ballot : {0} \cup Ballot,
                             command : Value, deps : Deps]
      /\ votes \subseteq [id : Id, ballot : {0} \cup Ballot, replica : Replica]
      /\ promises \subseteq [id : Id, ballot : Ballot, replica : Replica,
                            phase : Phase, voted : {0} \cup Ballot,
                            command : Value \cup {None}, deps : Deps]
      /\ checks \subseteq [id : Id, ballot : Ballot, quorum : SUBSET Replica,
                          missing : SUBSET Replica, agreeing : 0..N,
                          conflicts : SUBSET [id : Id, committed : BOOLEAN]]

Committed == UNION {CommittedAs(o.id) : o \in offers}

(*****************************************************************************)
(* Agreement: a command is committed in one way.                             *)
(*****************************************************************************)
Agreement == \A o \in offers : Cardinality(CommittedAs(o.id)) <= 1

(*****************************************************************************)
(* Visibility: of two commands, one depends on the other. So all replicas    *)
(* execute them in one order.                                                *)
(*****************************************************************************)
Visibility ==
  \A c, d \in Committed :
     (/\ c.id # d.id
      /\ NoOp \notin {c.command, d.command}
      /\ Interfere(c.command, d.command)) =>
        Contains(c.deps, d.id) \/ Contains(d.deps, c.id)

(*****************************************************************************)
(* What a replica holds to be committed is.                                  *)
(*****************************************************************************)
LearntIsCommitted ==
  \A r \in Replica : \A e \in log[r] :
     e.phase = "committed" =>
       [id |-> e.id, command |-> e.command, deps |-> e.deps] \in CommittedAs(e.id)

(*****************************************************************************)
(* Of two replicas, one has executed all commands that the other has.        *)
(*****************************************************************************)
Ahead(r, q) == {id \in Between(executed[q], executed[r]) :
                  Entry(r, id).command # NoOp}

SameOrder ==
  \A r, q \in Replica : \A i \in Ahead(r, q), j \in Ahead(q, r) :
     ~ Interfere(Entry(r, i).command, Entry(q, j).command)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses: each says of something that ought to happen that it does not,  *)
(* and has to be violated, lest the properties hold because nothing does.    *)
(*****************************************************************************)
NothingFast == fast = {}

(*****************************************************************************)
(* Two replicas execute commuting commands in different orders.              *)
(*****************************************************************************)
NothingCommutes == \A r, q \in Replica : Ahead(r, q) = {} \/ Ahead(q, r) = {}

(*****************************************************************************)
(* Two commands depend on each other.                                        *)
(*****************************************************************************)
NoCycle ==
  ~ \E c, d \in Committed : /\ c.id # d.id
                            /\ Contains(c.deps, d.id) /\ Contains(d.deps, c.id)

(*****************************************************************************)
(* A command that only its owner's first round can have committed is         *)
(* recovered.                                                                *)
(*****************************************************************************)
NothingRecovered ==
  \A p \in proposals :
     (p.ballot > 0 /\ p.command # NoOp) => CommittedAs(p.id) = {}
=============================================================================

------------------------------- MODULE EPaxos -------------------------------
(*****************************************************************************)
(* EPaxos*: replicas order commands without a leader. A replica proposes its *)
(* own commands, each with its dependencies: the commands that it must       *)
(* follow. The other replicas add the interfering commands that they know.   *)
(* If enough of them add nothing, the command is committed on the fast path. *)
(* Otherwise a second round commits the union of their answers. Commands are *)
(* executed in dependency order.                                             *)
(*                                                                           *)
(* Any replica may start a ballot to recover a command that is not committed *)
(* in time. If the command cannot have been committed, a no-op replaces it.  *)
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
(* The network is implicit, as in Paxos.tla, and messages that can no longer *)
(* matter are discarded. A replica that has learnt a command's outcome takes *)
(* no part in its recovery, and reports the outcome instead.                 *)
(*                                                                           *)
(* Only commands that interfere need an order; the others commute. [R]       *)
(* writes dependencies as sets. Here, as in [M], they are a vector with the  *)
(* last command of each replica, which stands for all its earlier ones too.  *)
(* That only adds dependencies, which is safe.                               *)
(*                                                                           *)
(* Not modelled: how a replica picks a unique ballot, and time.              *)
(* EPaxosReads.tla adds reads. Spec assumes no fairness.                     *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets
-----------------------------------------------------------------------------
CONSTANTS
  Replica,       \* The set of replicas.
  Command,       \* The set of commands that clients may submit.
  Keys,          \* Keys[c] is the set of keys of command c, if it has any.
  NoOp,          \* The value that replaces an abandoned command.
  None,          \* The command of an entry that has none yet.
  Executes,      \* TRUE if replicas execute committed commands.
  DroppedGuards  \* The guards to leave out; normally empty.

(*****************************************************************************)
(* Each safety rule has a name. A model can drop a rule by listing it in     *)
(* DroppedGuards, to show that a property below then fails.                  *)
(*****************************************************************************)
Guards ==
  { \* Commitment
    "DependOnSharedKey",  \* Commands with a common key need an order.
    "FastIfAgreed",       \* The fast path needs answers that add nothing.
    "UniteAnswers",       \* The slow path proposes the union of the answers.
    "RefuseOldAccept",    \* No vote below the joined ballot.
    "PersistFastCommit",  \* A fast commit survives the owner's crash.
    \* Recovery
    "KeepVotedBallot",    \* Joining a ballot is not voting in it.
    "OwnerMeansNoOp",     \* An owner that joins has not committed.
    "Validate",           \* A recovery checks for conflicting commands.
    \* Execution
    "AwaitDependencies" } \* Dependencies are executed first.

Max(a, b) == IF a >= b THEN a ELSE b

(*****************************************************************************)
(* The protocol tolerates F crashes, and the fast path E of them ([R]        *)
(* section 2: N >= Max(2E + F - 1, 2F + 1)).                                 *)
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
(* A command's id is its owner, the replica that proposes it, and a sequence *)
(* number. The owner acts in ballot 0, and recoveries in later ballots. A    *)
(* model bounds these sets.                                                  *)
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
(* The first two variables are a replica's stable storage, and a crash may   *)
(* lower `executed'. The others are the messages sent.                       *)
(*                                                                           *)
(* log[r] is a set of entries, at most one for each command:                 *)
(*                                                                           *)
(*   id       the command's id;                                              *)
(*   phase    "heard", "preaccepted", "accepted" or "committed";             *)
(*   ballot   r takes part in no ballot below this one;                      *)
(*   voted    the ballot of its last vote;                                   *)
(*   command  the command, or the no-op that r has accepted in its place;    *)
(*   deps     the dependencies of that value;                                *)
(*   offered  TRUE if r knows the owner's proposal.                          *)
(*****************************************************************************)
VARIABLES
  log,
  seen,       \* seen[r][q] is the last command of q that r has heard of.
  executed,   \* r has executed the commands of q up to executed[r][q].
  offers,     \* The set of all owners' proposals [id, command, deps].
  answers,    \* The set of all answers to them, [id, replica, deps].
  proposals,  \* The set of all [id, ballot, command, deps] to vote on.
  votes,      \* The set of all votes [id, ballot, replica].
  fast,       \* The set of [id, command, deps] committed on the fast path.
  promises,   \* The set of all answers to a recovery: a replica's entry when
              \*   it joined the ballot.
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
(* Reading and writing the entry of replica r for the command `id'.          *)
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
(* next number, with the dependencies that it knows.                         *)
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
(* The owner still waits for answers.                                        *)
(*****************************************************************************)
IsOpen(id) ==
  LET entry == Entry(id.owner, id)
  IN  entry.phase = "preaccepted" /\ entry.ballot = 0

(*****************************************************************************)
(* Another replica adds the dependencies that it knows.                      *)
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
(* The fast path: N - E replicas, including the owner, have added nothing.   *)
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
(* The slow path: N - F replicas have answered, and the fast path does not   *)
(* apply. The owner proposes the union of their dependencies, and votes for  *)
(* it.                                                                       *)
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
(* The second round, also of recoveries: a replica votes for a proposal,     *)
(* unless it has joined a later ballot.                                      *)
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
(* The values committed for an id: on the fast path, or by the votes of N -  *)
(* F replicas in one ballot.                                                 *)
(*****************************************************************************)
VotesFor(p) == {v \in votes : v.id = p.id /\ v.ballot = p.ballot}

CommittedAs(id) ==
  {o \in fast : o.id = id} \cup
  {[id |-> id, command |-> p.command, deps |-> p.deps] :
     p \in {p \in proposals : /\ p.id = id
                              /\ Cardinality(VotesFor(p)) >= N - F}}

(*****************************************************************************)
(* A replica learns the committed value.                                     *)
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
(* Recovery ([R] figure 5). A replica joins ballot b for a command and       *)
(* reports its entry. A report that comes after the ballot's proposal is     *)
(* useless, and is not recorded.                                             *)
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
(* Ballot b makes its proposal.                                              *)
(*****************************************************************************)
Propose(id, b, command, deps) ==
  /\ proposals' = proposals \cup {[id |-> id, ballot |-> b,
                                   command |-> command, deps |-> deps]}
  /\ promises' = promises \ PromisesFor(id, b)

ProposeNoOp(id, b)  == Propose(id, b, NoOp, DepsOf(id, NoDeps))
ProposeOffer(id, b) == Propose(id, b, Offer(id).command, Offer(id).deps)

(*****************************************************************************)
(* With the promises P of N - F replicas, a ballot proposes the last         *)
(* accepted value. If there is none, only the fast path can have committed   *)
(* the command. It has not if the owner is in P. Otherwise up to E of the    *)
(* replicas that agreed with the owner may be missing from P. If enough in P *)
(* agree, the outcome depends on other commands, so the same replicas are    *)
(* asked for conflicts. Such a validation is a record:                       *)
(*                                                                           *)
(*   id, ballot  the command and the recovery ballot;                        *)
(*   quorum      the replicas that must answer;                              *)
(*   missing     those that have not answered yet;                           *)
(*   agreeing    how many in P pre-accepted the owner's dependencies;        *)
(*   conflicts   the set of [id, committed] found so far; see ConflictsAt.   *)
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
(* The interfering commands that r knows, and that may be committed with no  *)
(* dependency to or from `id'. For an uncommitted command, the owner's       *)
(* proposal counts.                                                          *)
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
(* A replica answers the validation c. It has now heard of the command, so   *)
(* later commands will depend on it.                                         *)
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
(* Once all have answered, a conflict can prove that the command was not     *)
(* committed: the conflicting command is committed, or its owner cannot be   *)
(* among the replicas that agreed.                                           *)
(*****************************************************************************)
IsRefuted(c) ==
  \/ \E x \in c.conflicts : x.committed
  \/ /\ c.agreeing = Cardinality(c.quorum) - E
     /\ \E x \in c.conflicts : x.id.owner \notin c.quorum

(*****************************************************************************)
(* With other conflicts the recovery waits for one of three things. The      *)
(* conflicting commands are decided. Or one of them waits too, and more      *)
(* replicas agree on it than could if this command were committed. Or        *)
(* another replica joins the ballot, and has accepted a value or is the      *)
(* owner.                                                                    *)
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
(* Execution ([R] figure 1). The commands of a strongly connected component  *)
(* of the dependency graph are executed together, after all their other      *)
(* dependencies, in a fixed order such as that of their numbers.             *)
(*                                                                           *)
(* Between(low, high) is the set of ids that `high' covers and `low' does    *)
(* not.                                                                      *)
(*****************************************************************************)
Between(low, high) ==
  UNION {{[owner |-> q, number |-> k] : k \in (low[q] + 1)..high[q]} :
           q \in Replica}

(*****************************************************************************)
(* The ids reachable from `ids' through dependencies that r has not          *)
(* executed.                                                                 *)
(*****************************************************************************)
RECURSIVE Closure(_, _)
Closure(r, ids) ==
  LET more == ids \cup UNION {Between(executed[r], Entry(r, id).deps) : id \in ids}
  IN  IF more = ids THEN ids ELSE Closure(r, more)

(*****************************************************************************)
(* The members of `component' from which `ids' can be reached.               *)
(*****************************************************************************)
RECURSIVE Reaching(_, _, _)
Reaching(r, component, ids) ==
  LET more == {other \in component \ ids :
                 LET deps == Entry(r, other).deps
                 IN  \E id \in ids : Contains(deps, id)}
  IN  IF more = {} THEN ids ELSE Reaching(r, component, ids \cup more)

Execute(r, id) ==
  LET component == IF Kept("AwaitDependencies") THEN Closure(r, {id}) ELSE {id}
      Count(q)  == Cardinality({i \in component : i.owner = q})
  IN  /\ Executes
      /\ ~ Contains(executed[r], id)
      /\ \A other \in component : IsCommittedAt(r, other)
      /\ Reaching(r, component, {id}) = component
      /\ executed' = [executed EXCEPT ![r] = [q \in Replica |-> @[q] + Count(q)]]
      /\ UNCHANGED <<log, seen, commitVars, recoveryVars>>

(*****************************************************************************)
(* A replica that is behind installs another's snapshot of the commands up   *)
(* to `cut'. These are committed, and include all their dependencies. If     *)
(* commands commute, the snapshot may lack commands that r has executed, and *)
(* r executes them again.                                                    *)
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
(* A replica crashes, and restarts with its log and a snapshot of the        *)
(* commands up to `cut'.                                                     *)
(*****************************************************************************)
Restart(r, cut) ==
  /\ \A q \in Replica : cut[q] <= executed[r][q]
  /\ IsClosed(NoDeps, cut)
  /\ executed' = [executed EXCEPT ![r] = cut]
  /\ UNCHANGED <<log, seen, commitVars, recoveryVars>>

Next ==
  \/ \E id \in Id, c \in Command : Submit(id, c)
  \/ \E id \in {o.id : o \in offers} :
        \/ CommitFast(id)
        \/ ProposeSlow(id)
        \/ \E r \in Replica : \/ PreAccept(r, id)
                              \/ Learn(r, id)
                              \/ Execute(r, id)
        \/ \E b \in Ballot : \/ Recover(id, b)
                             \/ \E r \in Replica : Join(r, id, b)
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
(* Agreement: at most one value is committed for each id.                    *)
(*****************************************************************************)
Agreement == \A o \in offers : Cardinality(CommittedAs(o.id)) <= 1

(*****************************************************************************)
(* Visibility: of two interfering commands, one depends on the other. So all *)
(* replicas execute them in the same order.                                  *)
(*****************************************************************************)
Visibility ==
  \A c, d \in Committed :
     (/\ c.id # d.id
      /\ NoOp \notin {c.command, d.command}
      /\ Interfere(c.command, d.command)) =>
        Contains(c.deps, d.id) \/ Contains(d.deps, c.id)

(*****************************************************************************)
(* A replica learns only committed values.                                   *)
(*****************************************************************************)
LearntIsCommitted ==
  \A r \in Replica : \A e \in log[r] :
     e.phase = "committed" =>
       [id |-> e.id, command |-> e.command, deps |-> e.deps] \in CommittedAs(e.id)

(*****************************************************************************)
(* Two replicas never execute interfering commands in different orders.      *)
(*****************************************************************************)
Ahead(r, q) == {id \in Between(executed[q], executed[r]) :
                  Entry(r, id).command # NoOp}

SameOrder ==
  \A r, q \in Replica : \A i \in Ahead(r, q), j \in Ahead(q, r) :
     ~ Interfere(Entry(r, i).command, Entry(q, j).command)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses. Each denies something that should be possible, and must be     *)
(* violated. This shows that the properties above are not vacuous.           *)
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
(* A recovery commits a command, not a no-op.                                *)
(*****************************************************************************)
NothingRecovered ==
  \A p \in proposals :
     (p.ballot > 0 /\ p.command # NoOp) => CommittedAs(p.id) = {}
=============================================================================

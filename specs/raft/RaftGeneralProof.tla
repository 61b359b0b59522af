-------------------------- MODULE RaftGeneralProof --------------------------
(*****************************************************************************)
(* OpenSpec is safe, for any number of servers, terms and entries.           *)
(*                                                                           *)
(* With fixed members, Raft is safe because any two majorities meet. Once    *)
(* members change, two majorities need not meet. The proof shows that they   *)
(* still do on the three occasions when it matters:                          *)
(*                                                                           *)
(*   - a candidate whose log lacks a committed entry meets a server that     *)
(*     has acknowledged the first such entry, and that server refuses it;    *)
(*   - a leader that commits an entry meets an elector of the first later    *)
(*     leader that lacked the entry, and that elector has left the term;     *)
(*   - two winners of one term meet a server that has voted only once.       *)
(*                                                                           *)
(* Parts 1 to 3 hold for any choice of quorums. Part 4 says which            *)
(* memberships are compatible, and counts. Parts 5 and 6 show that the       *)
(* memberships on those occasions are compatible, if changes apply at once   *)
(* and if they are deferred. Part 7 concludes.                               *)
(*                                                                           *)
(* Each LEMMA statement names the premises of a lemma, and the prover checks *)
(* it. A lemma with a prime is proved by induction. The others follow from   *)
(* earlier ones in the same state. README.md gives the argument in words. To *)
(* check all lemmas, or one:                                                 *)
(*                                                                           *)
(*   comitia prove inductive raft/open-any-size [--lemma NAME]               *)
(*****************************************************************************)
EXTENDS RaftGeneral, Integers

(*****************************************************************************)
(* History. Each variable names the witness of an existential statement, so  *)
(* that the solver need not search for it. The prover checks that they       *)
(* exclude no step of OpenSpec.                                              *)
(*****************************************************************************)
VARIABLES
  votes,     \* <<i, t, c>>: i has voted for c in term t.
  acks,      \* <<i, t, k>>: i has acknowledged to the leader of t its entry k.
  wins,      \* The elections, with the last entry of the winner's log.
  electors,  \* electors[t] is the set of votes that won term t.
  chosen,    \* The entries that were committed by counting acknowledgements.
             \*   Here and in `wins', the membership at the index `at' counted.
  tallies,   \* The quorum of each of these occasions, and its membership.
  single,    \* single[t][k]: that entry may be a single step that applies at once.
  killer,    \* killer[t][k] is the first leader in time that lacked (t, k), or 0.
  prev,      \* prev[t][k] is the last chosen entry before (t, k),
  next       \*   and next[t][k] the first after it, if there is one.

history == <<votes, acks, wins, electors, chosen, tallies, single, killer, prev, next>>

(*****************************************************************************)
(* An entry is named (t, k), by its term and index. A position (a, k) is     *)
(* index k of the log of term a, which may hold an entry of an earlier term. *)
(* Index 0 holds the entry (0, 0), which every log has.                      *)
(*****************************************************************************)
Led        == DOMAIN termLog
Leaders    == {i \in Server : role[i] = "Leader"}
Candidates == {i \in Server : role[i] = "Candidate"}
T0         == founding.term
Deferred   == founding.deferred

Has(l, t, k)   == k \in 0..Len(l) /\ TermAt(l, k) = t
In(a, k)       == a \in Led /\ k \in 0..Len(termLog[a])
T(a, k)        == LeadersTermAt(a, k)
Members(a, k)  == MembershipAt(termLog[a], k)
Since(a, k)    == IF k = 0 THEN 0 ELSE termLog[a][k].members.since
Holds(a, t, k) == In(a, k) /\ T(a, k) = t
Exists(t, k)   == Holds(t, t, k)
W(i)           == LastTerm(log[i])
N(i)           == Len(log[i])

Older(t, k, u, n) == t < u \/ (t = u /\ k < n)
Before(f, g)      == Older(f.term, f.index, g.term, g.index)
Killed(t, k)      == killer[t][k] > 0

RootOf(term, index) == [term |-> IF index = 0 THEN 0 ELSE term, index |-> index, at |-> 0]
Root == RootOf(T0, founding.index)  \* The last initial entry counts as chosen.

(*****************************************************************************)
(* The index of the membership by which server i counts the set Q. For a     *)
(* deferred one, that is where it starts.                                    *)
(*****************************************************************************)
IndexOf(i, k) == IF Deferred THEN MembershipAt(log[i], k).since ELSE k
AtPrevious(i) == IndexOf(i, Max(LastMembership(i).since, 1) - 1)
AtInForce(i)  == IF Deferred /\ LastMembership(i).since > commitIndex[i]
                   THEN AtPrevious(i) ELSE IndexOf(i, N(i))

IsQuorumInForce(Q, i) ==
  IsJointQuorum(Q, MembershipInForce(i).voters, MembershipInForce(i).old)

At(Q, i)      == IF IsQuorumInForce(Q, i) THEN AtInForce(i) ELSE AtPrevious(i)
WinAt(i)      == At(votesGranted[i], i)
CountAt(i, k) == At(Acknowledgers(i, k), i)

Tally(Q, i) ==
  LET Of(at, members) == {[term |-> W(i), at |-> at, quorum |-> Q,
                           voters |-> members.voters, old |-> members.old]}
  IN  IF IsQuorumInForce(Q, i) THEN Of(AtInForce(i), MembershipInForce(i))
                               ELSE Of(AtPrevious(i), PreviousMembership(i))

\* Server i can win now, or can choose a further entry k.
Elect(i) == role[i] = "Candidate" /\ OneVotePerTerm(i, currentTerm[i], i) /\ WinByQuorum(i)

Count(i, k) == /\ role[i] = "Leader" /\ k \in 1..N(i) /\ log[i][k].term = currentTerm[i]
               /\ CommitOnQuorum(i, k)
               /\ \A f \in chosen : f.term = currentTerm[i] => f.index < k

Everywhere(x) == [t \in Term |-> [k \in Index |-> x]]

Start == /\ Init
         /\ votes = {} /\ acks = {} /\ wins = {} /\ tallies = {}
         /\ electors = [t \in Term |-> {}]
         /\ chosen = {RootOf(0, 0)}
         /\ single = Everywhere(FALSE) /\ killer = Everywhere(0)
         /\ prev = Everywhere(RootOf(0, 0)) /\ next = Everywhere(RootOf(0, 0))

OnFound == \E i \in Server, t \in Term, k \in Index, new \in ServerList, d \in BOOLEAN :
  /\ ~ founding.done
  /\ BootstrapServer(i, t, k, new, d)
  /\ chosen' = {RootOf(t, k)}
  /\ killer' = Everywhere(0)
  /\ prev' = Everywhere(RootOf(t, k)) /\ next' = Everywhere(RootOf(t, k))
  /\ UNCHANGED <<votes, acks, wins, electors, tallies, single>>

OnJoin == \E i \in Server, t \in Term, k \in Index, new \in ServerList, d \in BOOLEAN :
  founding.done /\ BootstrapServer(i, t, k, new, d) /\ UNCHANGED history

OnReach == \E i \in Server, t \in Term : ReachTerm(i, t) /\ UNCHANGED history
OnStand == \E i \in Server, t \in Term : StandForElection(i, t) /\ UNCHANGED history

OnVote == \E i, c \in Server, t \in Term :
  /\ SendVote(i, t, c)
  /\ votes' = votes \cup {<<i, t, c>>}
  /\ UNCHANGED <<acks, wins, electors, chosen, tallies, single, killer, prev, next>>

OnWin == \E i \in Server, term \in Term :
  LET u == currentTerm[i]
  IN  /\ WinElection(i, term)
      /\ votes' = votes \cup {<<i, u, i>>}
      /\ wins' = wins \cup {[term |-> u, server |-> i, lastTerm |-> W(i),
                             lastIndex |-> N(i), at |-> WinAt(i)]}
      /\ electors' = [electors EXCEPT ![u] = votesGranted[i]]
      /\ tallies' = tallies \cup Tally(votesGranted[i], i)
      /\ killer' = [t \in Term |-> [k \in Index |->
            IF ~ Killed(t, k) /\ t < u /\ ~ Has(log[i], t, k) THEN u ELSE killer[t][k]]]
      /\ UNCHANGED <<acks, chosen, single, prev, next>>

OnPropose == \E i \in Server, t \in Term, k \in Index, v \in CommandText :
  role[i] = "Leader" /\ PutEntry(i, t, k, v) /\ UNCHANGED history

OnChange == \E i \in Server, t \in Term, k \in Index, new, old \in ServerList :
  /\ role[i] = "Leader"
  /\ PutMembership(i, t, k, new, old)
  /\ single' = [single EXCEPT ![currentTerm[i]][N(i) + 1] =
                  LastMembership(i).old = {} /\ ListedServers(old) = {} /\ ~ Deferred]
  /\ UNCHANGED <<votes, acks, wins, electors, chosen, tallies, killer, prev, next>>

OnCopy == \E i \in Server, t \in Term, k \in Index :
  /\ role[i] # "Leader"
  /\ \/ \E v \in CommandText : PutEntry(i, t, k, v)
     \/ \E new, old \in ServerList : PutMembership(i, t, k, new, old)
  /\ UNCHANGED history

OnTruncate == \E i \in Server, t \in Term, k \in Index :
  TruncateAfter(i, t, k) /\ UNCHANGED history

OnSnapshot == \E i \in Server, t \in Term, k \in Index :
  PutSnapshot(i, k, t) /\ UNCHANGED history

OnAck == \E i \in Server, t \in Term, k \in Index :
  /\ SendAcknowledgement(i, t, k)
  /\ acks' = acks \cup {<<i, t, n>> : n \in {n \in 1..k : t > T0 /\ Exists(t, n)}}
  /\ UNCHANGED <<votes, wins, electors, chosen, tallies, single, killer, prev, next>>

OnChoose == \E i \in Server, index, n \in Index :
  LET e == [term |-> currentTerm[i], index |-> n, at |-> CountAt(i, n)]
  IN  /\ index > commitIndex[i] /\ n >= index /\ Count(i, n)
      /\ CommitUpTo(i, index)
      /\ chosen' = chosen \cup {e}
      /\ tallies' = tallies \cup Tally(Acknowledgers(i, n), i)
      /\ prev' = [t \in Term |-> [k \in Index |->
            IF Older(e.term, n, t, k) /\ Before(prev[t][k], e) THEN e ELSE prev[t][k]]]
      /\ next' = [t \in Term |-> [k \in Index |->
            IF /\ Older(t, k, e.term, n)
               /\ Older(t, k, next[t][k].term, next[t][k].index) => Before(e, next[t][k])
              THEN e ELSE next[t][k]]]
      /\ UNCHANGED <<votes, acks, wins, electors, single, killer>>

OnLearn == \E i \in Server, index \in Index :
  /\ ~ \E n \in Index : index > commitIndex[i] /\ n >= index /\ Count(i, n)
  /\ CommitUpTo(i, index)
  /\ UNCHANGED history

OnRestart == \E i \in Server, t, u \in Term, c \in Server \cup {Nil}, k \in Index :
  RestartFromDisk(i, t, c, k, u) /\ UNCHANGED history

OnMachine == MachineNext /\ UNCHANGED history

Step == \/ OnFound \/ OnJoin \/ OnReach \/ OnStand \/ OnVote \/ OnWin
        \/ OnPropose \/ OnChange \/ OnCopy \/ OnTruncate \/ OnSnapshot
        \/ OnAck \/ OnChoose \/ OnLearn \/ OnRestart \/ OnMachine

Group  == SUBSET Server
Entry  == [term : Term, value : CommandText,
           members : [voters : Group, old : Group, since : Index]]
Choice == [term : Term, index : Index, at : Index]

Types ==
  /\ currentTerm \in [Server -> Term]
  /\ votedFor \in [Server -> Server \cup {Nil}]
  /\ log \in [Server -> Seq(Entry)]
  /\ role \in [Server -> {"Follower", "Candidate", "Leader"}]
  /\ commitIndex \in [Server -> Index]
  /\ votesGranted \in [Server -> Group]
  /\ matchIndex \in [Server -> [Server -> Index]]
  /\ nextIndex \in {Nil}
  /\ messages \in [Server -> [term : Term, index : Index, entry_term : Term]]
  /\ promise \in [Server -> [term : Term, vote : Server \cup {Nil},
                             index : Index, entry_term : Term]]
  /\ termLog \in UNION {[D -> Seq(Entry)] : D \in SUBSET Term}
  /\ founding \in [done : BOOLEAN, term : Term, index : Index, voters : Group,
                   deferred : BOOLEAN]
  /\ elected \subseteq [term : Term, leader : Server]
  /\ committed \in Seq([entry : Entry, term : Term])
  /\ machine \in [Server -> [after : SUBSET Index, restarted : BOOLEAN,
                            applies : BOOLEAN, ahead : Index]]
  /\ reportedCommit \in [Server -> Index]
  /\ \A i \in Server : \A k \in 1..N(i) : log[i][k].members.since <= k
  /\ \A t \in Led : \A k \in 1..Len(termLog[t]) : termLog[t][k].members.since <= k

HistoryTypes ==
  /\ votes \subseteq Server \X Term \X Server
  /\ acks \subseteq Server \X Term \X Index
  /\ wins \subseteq [term : Term, server : Server, lastTerm : Term,
                     lastIndex : Index, at : Index]
  /\ electors \in [Term -> Group]
  /\ chosen \subseteq Choice
  /\ tallies \subseteq [term : Term, at : Index, quorum : Group, voters : Group, old : Group]
  /\ single \in [Term -> [Index -> BOOLEAN]]
  /\ killer \in [Term -> [Index -> Term]]
  /\ prev \in [Term -> [Index -> Choice]]
  /\ next \in [Term -> [Index -> Choice]]

\* Only part 4 counts. The other parts need to know only what these rules imply.
HIDE DEF IsJointQuorum, WinByQuorum, CommitOnQuorum, WinAt, CountAt, AtInForce, AtPrevious,
         LostPromises, AcknowledgeStored, VoteForUpToDateLog
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 1. Promises and offices.                                             *)
(*****************************************************************************)

\* Nothing happens before the cluster is founded.
Pristine ==
  ~ founding.done =>
     /\ T0 = 0 /\ founding.index = 0 /\ committed = <<>>
     /\ \A t \in Led : t = 0 /\ Len(termLog[t]) = 0
     /\ wins = {} /\ acks = {} /\ tallies = {}
     /\ \A i \in Server : /\ N(i) = 0 /\ role[i] = "Follower" /\ commitIndex[i] = 0
                          /\ promise[i].index = 0 /\ promise[i].entry_term = 0

Founded ==
  /\ 0 \in Led /\ T0 \in Led /\ Len(termLog[T0]) = founding.index
  /\ \A t \in Led : t < T0 => t = 0 /\ Len(termLog[t]) = 0
  /\ \A k \in 1..founding.index : termLog[T0][k].term = T0 /\ Since(T0, k) = 0

InitialEntries ==
  T0 \in Led => \A k \in 1..Len(termLog[T0]) :
     /\ termLog[T0][k].value = NoOp
     /\ termLog[T0][k].members.voters = founding.voters
     /\ termLog[T0][k].members.old = {}

PromisedTerms == \A i \in Server : promise[i].term <= currentTerm[i]

VotesBind ==
  \A v \in votes : /\ v[2] <= promise[v[1]].term
                   /\ v[2] = promise[v[1]].term => promise[v[1]].vote = v[3]

OneVote == \A a, b \in votes : a[1] = b[1] /\ a[2] = b[2] => a[3] = b[3]

VotesAreCast ==
  \A c \in Server : \A v \in votesGranted[c] :
     c \in Candidates /\ (v = c \/ <<v, currentTerm[c], c>> \in votes)

AfterFounding ==
  \A i \in Server : role[i] # "Follower" => currentTerm[i] > T0 /\ N(i) >= founding.index

\* A candidate has the log that it has advertised.
Candidacies ==
  \A c \in Candidates :
     /\ W(c) < currentTerm[c]
     /\ messages[c] = [term |-> currentTerm[c], index |-> N(c), entry_term |-> W(c)]

Offices ==
  /\ \A t \in Led : t > T0 => \E e \in wins : e.term = t
  /\ \A i \in Leaders : \E e \in wins : e.term = currentTerm[i] /\ e.server = i
  /\ \A e \in wins : e.term \in Led /\ e.term > T0

\* Nobody stands in a term that it has won.
WinnersMoveOn ==
  \A e \in wins : /\ <<e.server, e.term, e.server>> \in votes
                  /\ e.server \in Candidates => e.term < currentTerm[e.server]

ElectorsVoted ==
  \A e \in wins : \A v \in electors[e.term] : <<v, e.term, e.server>> \in votes

\* This follows in part 7. Induction steps may use it, as they may any lemma.
FreshTerm == \A i \in Server : Elect(i) => currentTerm[i] \notin Led

OneWinner == \A e, f \in wins : e.term = f.term => e.server = f.server

ElectedHaveWon == \A x \in elected : \E e \in wins : e.term = x.term /\ e.server = x.leader

OneLeader ==
  \A i \in Leaders : /\ currentTerm[i] \in Led
                     /\ \A j \in Leaders : currentTerm[j] = currentTerm[i] => j = i

LEMMA Types /\ Step => Pristine' /\ PromisedTerms' /\ ElectedHaveWon'
LEMMA AfterFounding /\ Step => Founded'
LEMMA AfterFounding /\ Founded /\ Step => InitialEntries'
LEMMA PromisedTerms /\ Step => VotesBind'
LEMMA PromisedTerms /\ VotesBind /\ Step => OneVote'
LEMMA AfterFounding /\ Step => VotesAreCast' /\ Candidacies' /\ Offices'
LEMMA Types /\ Step => AfterFounding'
LEMMA PromisedTerms /\ VotesBind /\ AfterFounding /\ Step => WinnersMoveOn'
LEMMA Types /\ Step => ElectorsVoted' /\ OneWinner'
LEMMA VotesAreCast /\ FreshTerm /\ Offices /\ OnWin => ElectorsVoted' /\ OneWinner'
LEMMA Offices /\ OneWinner => OneLeader
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 2. The entries form a tree, and each log is a path from its root.    *)
(*****************************************************************************)

\* The first n entries of l have the terms and the changes of the log of term a.
Agree(l, a, n) ==
  /\ In(a, n) /\ n <= Len(l)
  /\ \A k \in 1..n : /\ l[k].term = termLog[a][k].term
                     /\ l[k].members.since = termLog[a][k].members.since

LeaderHasTermLog ==
  \A i \in Leaders : Agree(log[i], currentTerm[i], N(i)) /\ N(i) = Len(termLog[currentTerm[i]])

IsCopy(l)         == \A k \in 1..Len(l) : Agree(l, l[k].term, k)
LogsAreCopies     == \A i \in Server : IsCopy(log[i])
TermLogsAreCopies == \A t \in Led : IsCopy(termLog[t])

OneEntrySuffices ==
  \A i \in Server, a \in Led : \A k \in 0..N(i) :
     Holds(a, TermAt(log[i], k), k) => Agree(log[i], a, k)

Branches ==
  \A a, b \in Led : \A k \in 0..Len(termLog[a]) :
     Holds(b, T(a, k), k) => Agree(termLog[a], b, k)

EndsAtEntry == \A i \in Server : Agree(log[i], W(i), N(i)) /\ Exists(W(i), N(i))

RequestsExist == \A i \in Server : In(messages[i].entry_term, messages[i].index)

NoFutureEntries ==
  /\ \A i \in Server : \A k \in 1..N(i) : log[i][k].term <= currentTerm[i]
  /\ \A t \in Led : \A k \in 1..Len(termLog[t]) : termLog[t][k].term <= t

Ascends(l)  == \A j, k \in 1..Len(l) : j <= k => l[j].term <= l[k].term
TermsAscend == /\ \A i \in Server : Ascends(log[i])
               /\ \A t \in Led : Ascends(termLog[t])

\* The log of a term starts with that of its election, and has only its own entries after that.
Bases ==
  \A e \in wins :
     /\ e.lastTerm < e.term /\ e.lastIndex >= founding.index
     /\ Holds(e.term, e.lastTerm, e.lastIndex) /\ Exists(e.lastTerm, e.lastIndex)
     /\ \A k \in (e.lastIndex + 1)..Len(termLog[e.term]) : termLog[e.term][k].term = e.term

\* A membership lasts from its change to the next.
Runs ==
  \A a \in Led : \A m \in 0..Len(termLog[a]) :
     Since(a, m) <= m /\ \A j \in Since(a, m)..m : Since(a, j) = Since(a, m)

\* Term and index determine the rest of an entry.
IsOriginal(entry, k) == k > 0 /\ Exists(entry.term, k) /\ entry = termLog[entry.term][k]

LogsHaveOriginals     == \A i \in Server : \A k \in 1..N(i) : IsOriginal(log[i][k], k)
TermLogsHaveOriginals == \A a \in Led : \A k \in 1..Len(termLog[a]) : IsOriginal(termLog[a][k], k)

LEMMA OneLeader /\ AfterFounding /\ Step => LeaderHasTermLog'
LEMMA FreshTerm /\ OnWin => LeaderHasTermLog'
LEMMA LeaderHasTermLog /\ Step => LogsAreCopies' /\ TermLogsAreCopies'
LEMMA Founded /\ OnJoin => LogsAreCopies'
LEMMA TermLogsAreCopies /\ OneEntrySuffices /\ OnCopy => LogsAreCopies'
LEMMA TermLogsAreCopies /\ (OnSnapshot \/ OnRestart) => LogsAreCopies'
LEMMA LogsAreCopies /\ OnWin => TermLogsAreCopies'
LEMMA LogsAreCopies /\ TermLogsAreCopies => OneEntrySuffices
LEMMA TermLogsAreCopies => Branches
LEMMA LogsAreCopies /\ Founded => EndsAtEntry
LEMMA Types /\ Step => NoFutureEntries' /\ RequestsExist'
LEMMA EndsAtEntry /\ OnStand => RequestsExist'
LEMMA LogsAreCopies /\ TermLogsAreCopies /\ NoFutureEntries => TermsAscend
LEMMA Types /\ Step => Bases'
LEMMA FreshTerm /\ Candidacies /\ AfterFounding /\ EndsAtEntry /\ OnWin => Bases'
LEMMA LeaderHasTermLog /\ Step => Runs'
LEMMA EndsAtEntry /\ OnWin => Runs'
LEMMA LeaderHasTermLog /\ Step => LogsHaveOriginals' /\ TermLogsHaveOriginals'
LEMMA Founded /\ InitialEntries /\ OnJoin => LogsHaveOriginals'
LEMMA TermLogsHaveOriginals /\ (OnCopy \/ OnSnapshot \/ OnRestart) => LogsHaveOriginals'
LEMMA LogsHaveOriginals /\ OnWin => TermLogsHaveOriginals'
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 3. What a server has promised.                                       *)
(*                                                                           *)
(* An entry is killed once a later leader is elected without it. It may      *)
(* still be committed, but only together with a later entry. Until then,     *)
(* whoever has acknowledged it keeps it, and votes only for logs that have   *)
(* it.                                                                       *)
(*****************************************************************************)

AbsentIsKilled ==
  \A u \in Led, t \in Term, k \in Index : T0 <= t /\ t < u /\ ~ Holds(u, t, k) => Killed(t, k)

LaterTermsInherit ==
  \A w \in Led, t \in Term, n, k \in Index :
     Exists(w, n) /\ T0 <= t /\ t < w /\ ~ Killed(t, k) => k <= n /\ Holds(w, t, k)

AcksBind ==
  \A a \in acks : T0 < a[2] /\ a[2] <= promise[a[1]].term /\ Exists(a[2], a[3])

PromisedEntries ==
  \A i \in Server : /\ Exists(promise[i].entry_term, promise[i].index)
                    /\ promise[i].entry_term <= promise[i].term

\* So it is enough to remember the newest acknowledgement.
PromiseCoversAcks ==
  \A a \in acks : ~ Killed(a[2], a[3]) =>
     a[3] <= promise[a[1]].index /\ Holds(promise[a[1]].entry_term, a[2], a[3])

\* What the rules KeepAcknowledged and AcknowledgeStored give.
PromisesAreKept ==
  \A a \in acks, w \in Led, u \in Term, n \in Index :
     /\ Exists(w, n) /\ ~ Killed(a[2], a[3])
     /\ LostPromises(a[1], u, n, w) = {}
     => a[3] <= n /\ Holds(w, a[2], a[3])

AcksAreTrue ==
  \A i \in Server, t \in Led, index, k \in Index :
     /\ t > T0 /\ In(t, index) /\ k <= index /\ Exists(t, k) /\ ~ Killed(t, k)
     /\ AcknowledgeStored(i, t, index)
     => Has(log[i], t, k)

AckedIsKept == \A a \in acks : Has(log[a[1]], a[2], a[3]) \/ Killed(a[2], a[3])

LogsPassEntries ==
  \A i \in Server : \A k \in 0..N(i) : ~ Older(W(i), N(i), TermAt(log[i], k), k)

NewerLogsInherit ==
  \A i \in Server, t \in Term, k \in Index :
     /\ T0 <= t /\ ~ Killed(t, k) /\ ~ Older(W(i), N(i), t, k)
     /\ t < W(i) \/ Exists(t, k)
     => Has(log[i], t, k)

\* What the rule VoteForUpToDateLog gives.
VotersCompare ==
  \A a \in acks, c \in Candidates :
     VoteForUpToDateLog(a[1], currentTerm[c], c) /\ ~ Killed(a[2], a[3]) => Has(log[c], a[2], a[3])

CandidatesInherit ==
  \A a \in acks, c \in Server :
     a[1] \in votesGranted[c] /\ a[1] # c /\ a[2] < currentTerm[c] /\ ~ Killed(a[2], a[3])
       => Has(log[c], a[2], a[3])

\* The first leader that lacked an entry had no newer one, and no elector has acknowledged it.
FirstCulprit ==
  \A t \in Term, k \in Index :
     t > T0 /\ Killed(t, k) =>
        /\ t < killer[t][k] /\ killer[t][k] \in Led /\ ~ Holds(killer[t][k], t, k)
        /\ \A e \in wins : e.term = killer[t][k] =>
              e.lastTerm <= t /\ \A v \in electors[e.term] : <<v, t, k>> \notin acks

MatchIsAcked ==
  \A i \in Leaders, j \in Server :
     /\ In(currentTerm[i], matchIndex[i][j])
     /\ \A k \in 1..matchIndex[i][j] : Exists(currentTerm[i], k) => <<j, currentTerm[i], k>> \in acks

LEMMA Types /\ Step => AbsentIsKilled' /\ AcksBind' /\ PromisedEntries' /\ PromiseCoversAcks'
                       /\ AckedIsKept' /\ FirstCulprit'
LEMMA PromisedTerms /\ OnWin => AcksBind' /\ PromisedEntries'
LEMMA AbsentIsKilled /\ TermsAscend => LaterTermsInherit
LEMMA Founded /\ TermLogsAreCopies /\ NoFutureEntries /\ OnAck => PromisedEntries'
LEMMA AcksBind /\ PromisedEntries /\ LaterTermsInherit /\ TermsAscend /\ NoFutureEntries
        /\ TermLogsAreCopies /\ OnAck => PromiseCoversAcks'
USE DEF LostPromises, AcknowledgeStored
LEMMA AcksBind /\ PromisedEntries /\ PromiseCoversAcks /\ AbsentIsKilled /\ Branches => PromisesAreKept
LEMMA AbsentIsKilled /\ EndsAtEntry /\ OneEntrySuffices /\ TermsAscend /\ NoFutureEntries
        /\ TermLogsAreCopies => AcksAreTrue
HIDE DEF LostPromises, AcknowledgeStored
LEMMA AcksAreTrue /\ OnAck => AckedIsKept'
LEMMA AcksBind /\ OnJoin => AckedIsKept'
LEMMA PromisesAreKept /\ TermLogsAreCopies /\ OnCopy => AckedIsKept'
LEMMA PromisesAreKept /\ LogsAreCopies /\ Founded /\ OnTruncate => AckedIsKept'
LEMMA PromisesAreKept /\ (OnSnapshot \/ OnRestart) => AckedIsKept'
LEMMA TermsAscend => LogsPassEntries
LEMMA LaterTermsInherit /\ EndsAtEntry => NewerLogsInherit
USE DEF VoteForUpToDateLog
LEMMA Candidacies /\ EndsAtEntry /\ AcksBind /\ PromisesAreKept /\ AckedIsKept /\ LogsPassEntries
        /\ NewerLogsInherit /\ PromisedEntries => VotersCompare
HIDE DEF VoteForUpToDateLog
LEMMA VotesAreCast /\ AfterFounding /\ Step => CandidatesInherit'
LEMMA VotersCompare /\ OnVote => CandidatesInherit'
LEMMA VotesAreCast /\ VotesBind /\ OnAck => CandidatesInherit'
LEMMA VotesBind /\ ElectorsVoted /\ OnAck => FirstCulprit'
LEMMA FreshTerm /\ Offices /\ NewerLogsInherit /\ CandidatesInherit /\ AckedIsKept /\ OnWin => FirstCulprit'
LEMMA OneLeader /\ AfterFounding /\ Step => MatchIsAcked'

(*****************************************************************************)
(* The chosen entries, and what is committed because of them.                *)
(*****************************************************************************)

ChosenExist ==
  /\ Root \in chosen
  /\ \A f \in chosen : Exists(f.term, f.index) /\ (f.term > T0 \/ f = Root)

\* The heart of the proof. Part 7 shows that elections and commits keep it true.
ChosenAreAlive == \A f \in chosen : ~ Killed(f.term, f.index)

Survives == \A f \in chosen, u \in Led : f.term <= u => Agree(termLog[u], f.term, f.index)

NewerHoldChosen ==
  \A a \in Led, m \in Index, f \in chosen :
     Exists(a, m) /\ ~ Older(a, m, f.term, f.index) => f.index <= m /\ Holds(a, f.term, f.index)

ChosenAscend ==
  /\ \A f, g \in chosen : ~ Before(g, f) => f.index <= g.index
  /\ \A f \in chosen : founding.index <= f.index

\* The entry (t, k) is f, or precedes it.
Covers(f, t, k) == k <= f.index /\ Holds(f.term, t, k)

ChosenAgree ==
  \A f, g \in chosen, t \in Term, k \in Index : Covers(f, t, k) /\ k <= g.index => Covers(g, t, k)

CommittedAreChosen ==
  \A k \in 1..Len(committed) :
     /\ \E f \in chosen : Covers(f, committed[k].entry.term, k)
     /\ \E f \in chosen : f.term <= committed[k].term /\ k <= f.index

CommittedInTime ==
  \A k \in 1..Len(committed) :
     /\ committed[k].entry.term <= committed[k].term
     /\ \E f \in chosen : f.term <= committed[k].term /\ Covers(f, committed[k].entry.term, k)

CommittedSurvive ==
  \A u \in Led : \A k \in 1..Len(committed) : committed[k].term <= u => Holds(u, committed[k].entry.term, k)

CommittedAreOriginals == \A k \in 1..Len(committed) : IsOriginal(committed[k].entry, k)

CommitsAreChosen ==
  \A i \in Server :
     /\ commitIndex[i] <= N(i)
     /\ commitIndex[i] > 0 => \E f \in chosen :
           f.term <= currentTerm[i] /\ Covers(f, log[i][commitIndex[i]].term, commitIndex[i])

CommitsAreRecorded ==
  founding.index <= Len(committed) /\ \A i \in Server : commitIndex[i] <= Len(committed)

\* Finitely many entries are chosen, so each entry has its neighbours among them.
Neighbours == \A t \in Term, k \in Index : prev[t][k] \in chosen /\ next[t][k] \in chosen

NextChosen ==
  \A t \in Term, k \in Index, g \in chosen :
     LET f == next[t][k]
     IN  Older(t, k, g.term, g.index) => Older(t, k, f.term, f.index) /\ ~ Before(g, f)

PrevChosen ==
  \A t \in Term, k \in Index :
     LET f == prev[t][k]
     IN  t > T0 => /\ Older(f.term, f.index, t, k)
                   /\ \A g \in chosen : Older(g.term, g.index, t, k) => ~ Before(f, g)

ElectedPassChosen ==
  \A e \in wins, f \in chosen : f.term < e.term => ~ Older(e.lastTerm, e.lastIndex, f.term, f.index)

CountersAreAhead ==
  \A i \in Server, k \in Index : Count(i, k) =>
     /\ Exists(currentTerm[i], k) /\ W(i) = currentTerm[i] /\ currentTerm[i] > T0
     /\ \A f \in chosen : f.term <= currentTerm[i] => f.index < k

\* Every index that an action reads is within its log.
InRange ==
  /\ \A i \in Server : /\ commitIndex[i] <= N(i)
                       /\ In(promise[i].entry_term, promise[i].index)
                       /\ \A k \in 0..N(i) : In(TermAt(log[i], k), k)
  /\ \A i \in Leaders : currentTerm[i] \in Led
  /\ \A a \in Led : \A k \in 0..Len(termLog[a]) : In(T(a, k), k)
  /\ \A i \in Server : In(messages[i].entry_term, messages[i].index)

LEMMA CommitsAreChosen /\ PromisedEntries /\ LogsAreCopies /\ TermLogsAreCopies
        /\ OneLeader /\ Founded /\ RequestsExist => InRange
LEMMA Types /\ Step => ChosenExist' /\ ChosenAreAlive' /\ CommittedAreChosen' /\ CommittedAreOriginals'
                       /\ CommitsAreChosen' /\ CommitsAreRecorded' /\ Neighbours' /\ NextChosen' /\ PrevChosen'
LEMMA CountersAreAhead /\ OnChoose => ChosenExist'
LEMMA Founded /\ OnFound => ChosenExist'
LEMMA ChosenAreAlive /\ AbsentIsKilled /\ ChosenExist /\ Branches => Survives
LEMMA Survives /\ ChosenExist /\ TermsAscend => NewerHoldChosen
LEMMA NewerHoldChosen /\ ChosenExist => ChosenAscend
LEMMA Survives /\ ChosenExist => ChosenAgree
LEMMA LeaderHasTermLog /\ (OnChoose \/ OnLearn) => CommittedAreChosen'
LEMMA CommittedAreChosen /\ ChosenAgree /\ NoFutureEntries => CommittedInTime
LEMMA CommittedInTime /\ Survives => CommittedSurvive
LEMMA CommittedInTime /\ OnSnapshot => NoFutureEntries'
LEMMA LogsHaveOriginals /\ (OnChoose \/ OnLearn) => CommittedAreOriginals'
LEMMA LeaderHasTermLog /\ CommittedInTime /\ (OnChoose \/ OnLearn) => CommitsAreChosen'
LEMMA ChosenExist /\ OnJoin => CommitsAreChosen'
LEMMA TermLogsAreCopies /\ OnCopy => CommitsAreChosen'
LEMMA Survives /\ ChosenExist /\ Bases /\ TermsAscend => ElectedPassChosen
LEMMA LeaderHasTermLog /\ AfterFounding /\ NewerHoldChosen /\ LogsPassEntries /\ NoFutureEntries
        => CountersAreAhead
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 4. Which quorums meet.                                               *)
(*                                                                           *)
(* Majorities of two groups meet if the groups differ in at most one server. *)
(* Two memberships overlap if each counts such a group.                      *)
(*****************************************************************************)

Near(A, B) == \E x \in Server : \A y \in Server \ {x} : y \in A <=> y \in B

Size(A) == Cardinality(A)

OneMore == \A A \in Group, x \in Server : Size(A \cup {x}) <= Size(A) + 1
Within  == \A A, B \in Group : A \subseteq B => Size(A) <= Size(B)

AlmostWithin ==
  \A A, B \in Group, x \in Server :
     /\ A \subseteq B \cup {x} => Size(A) <= Size(B) + 1
     /\ A \subseteq B => Size(A) <= Size(B)

MajoritiesMeet ==
  \A P, A, Q, B \in Group, x \in Server :
     /\ \A y \in Server \ {x} : y \in A <=> y \in B
     /\ IsMajorityOf(P, A) /\ IsMajorityOf(Q, B)
     => P \cap Q # {}

Overlap(A, oldA, B, oldB) ==
  \/ Near(A, B)
  \/ oldA # {} /\ Near(oldA, B)
  \/ oldB # {} /\ Near(A, oldB)
  \/ oldA # {} /\ oldB # {} /\ Near(oldA, oldB)

QuorumsMeet ==
  \A P, A, oldA, Q, B, oldB \in Group :
     Overlap(A, oldA, B, oldB) /\ IsJointQuorum(P, A, oldA) /\ IsJointQuorum(Q, B, oldB)
       => P \cap Q # {}

USE DEF IsJointQuorum
LEMMA Types => OneMore /\ Within
HIDE DEF Size
LEMMA \A A, B \in Group, x \in Server :
        OneMore!(B, x) /\ Within!(A, B \cup {x}) /\ Within!(A, B) => AlmostWithin!(A, B, x)
USE DEF Size
LEMMA \A P, A, Q, B \in Group, x \in Server :
        AlmostWithin!(A \cap P, B \ Q, x) /\ AlmostWithin!(B \cap Q, A \ P, x) => MajoritiesMeet!(P, A, Q, B, x)
HIDE DEF IsMajorityOf
LEMMA MajoritiesMeet => QuorumsMeet
HIDE DEF IsJointQuorum

(*****************************************************************************)
(* A membership is known by the entry that has introduced it. Two of them    *)
(* are compatible if they are the same, if one follows the other, or if both *)
(* follow the same one and are not both single steps. Two rival single       *)
(* steps, such as adding x and removing y, differ in two servers.            *)
(*****************************************************************************)

InRun(a, x)  == In(a, x) /\ Since(a, x) <= x
Single(a, x) == single[T(a, Since(a, x))][Since(a, x)]

Same(a, x, b, y) == /\ InRun(a, x) /\ InRun(b, y) /\ Since(a, x) = Since(b, y)
                    /\ T(a, Since(a, x)) = T(b, Since(b, y))

Follows(a, x, b, y) == InRun(a, x) /\ Since(a, x) > 0 /\ Same(a, Since(a, x) - 1, b, y)

Siblings(a, x, b, y) == /\ InRun(b, y) /\ Since(b, y) > 0 /\ Follows(a, x, b, Since(b, y) - 1)
                        /\ ~ Deferred /\ ~ Single(a, x)

Compatible(a, x, b, y) == \/ Same(a, x, b, y) \/ Follows(a, x, b, y) \/ Follows(b, y, a, x)
                          \/ Siblings(a, x, b, y) \/ Siblings(b, y, a, x)

Alike(c, d) == c.voters = d.voters /\ c.old = d.old

\* What the rule ChangeBySafeStep gives.
IsChange(c, d, isSingle) ==
  IF c.old # {} THEN d.voters = c.voters /\ d.old = {}
  ELSE IF d.old # {} THEN d.old = c.voters
  ELSE Near(c.voters, d.voters) /\ (isSingle \/ Deferred)

SameEntries ==
  \A a, b \in Led : \A k \in 0..Len(termLog[a]) :
     Holds(b, T(a, k), k) => Alike(Members(a, k), Members(b, k))

LogsHaveMembers ==
  \A i \in Server, a \in Led : \A k \in 0..N(i) :
     Holds(a, TermAt(log[i], k), k) => Alike(MembershipAt(log[i], k), Members(a, k))

NewEntriesKeep ==
  \A t \in Led, m \in Index :
     Exists(t, m) /\ Since(t, m) < m => Alike(Members(t, m), Members(t, Since(t, m)))

EntriesKeep ==
  \A a \in Led, x \in Index : InRun(a, x) => Alike(Members(a, x), Members(a, Since(a, x)))

NewEntriesChange ==
  \A t \in Led, m \in Index :
     m > 0 /\ Exists(t, m) /\ Since(t, m) = m => IsChange(Members(t, m - 1), Members(t, m), single[t][m])

SameAreAlike ==
  \A a, b \in Led, x, y \in Index : Same(a, x, b, y) => Alike(Members(a, x), Members(b, y))

Introductions ==
  \A a, b \in Led, x, y \in Index :
     LET s == Since(a, x)  t == T(a, s)
     IN  Follows(a, x, b, y) => /\ Exists(t, s) /\ Since(t, s) = s
                                /\ Same(a, x, t, s) /\ Same(b, y, t, s - 1)

FollowersAreChanges ==
  \A a, b \in Led, x, y \in Index :
     Follows(a, x, b, y) => IsChange(Members(b, y), Members(a, x), Single(a, x))

MembersAre(a, x, A, old) == In(a, x) /\ Members(a, x).voters = A /\ Members(a, x).old = old

Overlaps(a, x, b, y) ==
  In(a, x) /\ In(b, y) /\
  Overlap(Members(a, x).voters, Members(a, x).old, Members(b, y).voters, Members(b, y).old)

SameOverlap      == \A a, b \in Term, x, y \in Index : Same(a, x, b, y) => Overlaps(a, x, b, y)
FollowersOverlap == \A a, b \in Term, x, y \in Index : Follows(a, x, b, y) => Overlaps(a, x, b, y)
SiblingsOverlap  == \A a, b \in Term, x, y \in Index : Siblings(a, x, b, y) => Overlaps(a, x, b, y)

OverlapMeets ==
  \A a, b \in Term, x, y \in Index, P, A, oldA, Q, B, oldB \in Group :
     /\ Overlaps(a, x, b, y) /\ MembersAre(a, x, A, oldA) /\ MembersAre(b, y, B, oldB)
     /\ IsJointQuorum(P, A, oldA) /\ IsJointQuorum(Q, B, oldB)
     => P \cap Q # {}

TalliesAreQuorums == \A r \in tallies : IsJointQuorum(r.quorum, r.voters, r.old)
TalliesHaveMembers == \A r \in tallies : MembersAre(r.term, r.at, r.voters, r.old)

CompatibleMeets ==
  \A a \in Led, x \in Index, P, A, old \in Group, r \in tallies :
     Compatible(a, x, r.term, r.at) /\ MembersAre(a, x, A, old) /\ IsJointQuorum(P, A, old)
       => P \cap r.quorum # {}

MembersInLogs ==
  \A i \in Server : \A k \in 0..N(i) :
     MembersAre(W(i), IndexOf(i, k), MembershipAt(log[i], k).voters, MembershipAt(log[i], k).old)

MembersInUse ==
  \A i \in Server :
     /\ MembersAre(W(i), AtInForce(i), MembershipInForce(i).voters, MembershipInForce(i).old)
     /\ MembersAre(W(i), AtPrevious(i), PreviousMembership(i).voters, PreviousMembership(i).old)

WinsAreTallied ==
  \A e \in wins : \E r \in tallies :
     r.term = e.lastTerm /\ r.at = e.at /\ r.quorum \subseteq electors[e.term]

ChosenAreTallied ==
  \A f \in chosen : f.term > T0 => \E r \in tallies :
     r.term = f.term /\ r.at = f.at /\ \A v \in r.quorum : <<v, f.term, f.index>> \in acks

WinnersMeet ==
  \A i \in Server, x \in Int, r \in tallies :
     Elect(i) /\ x = WinAt(i) /\ Compatible(W(i), x, r.term, r.at)
       => votesGranted[i] \cap r.quorum # {}

CountersMeet ==
  \A i \in Server, k \in Index, x \in Int, r \in tallies :
     Count(i, k) /\ x = CountAt(i, k) /\ Compatible(W(i), x, r.term, r.at)
       => Acknowledgers(i, k) \cap r.quorum # {}

LEMMA TermLogsHaveOriginals => SameEntries
LEMMA LogsHaveOriginals /\ TermLogsHaveOriginals => LogsHaveMembers
LEMMA Types /\ Step => NewEntriesKeep' /\ NewEntriesChange'
LEMMA Candidacies /\ LogsPassEntries /\ OnWin => NewEntriesKeep' /\ NewEntriesChange'
LEMMA LeaderHasTermLog /\ LogsHaveMembers /\ EntriesKeep /\ Runs /\ (OnPropose \/ OnChange) => NewEntriesKeep'
LEMMA LeaderHasTermLog /\ LogsHaveMembers /\ Runs /\ (OnPropose \/ OnChange) => NewEntriesChange'
LEMMA NewEntriesKeep /\ SameEntries /\ TermLogsAreCopies => EntriesKeep
LEMMA EntriesKeep /\ SameEntries => SameAreAlike
LEMMA Runs /\ TermLogsAreCopies => Introductions
HIDE DEF Same
LEMMA \A a, b \in Led, x, y \in Index :
        /\ Introductions!(a, b, x, y) /\ NewEntriesChange!(T(a, Since(a, x)), Since(a, x))
        /\ SameAreAlike!(a, T(a, Since(a, x)), x, Since(a, x))
        /\ SameAreAlike!(b, T(a, Since(a, x)), y, Since(a, x) - 1)
        => FollowersAreChanges!(a, b, x, y)
USE DEF Same
LEMMA \A a, b \in Term, x, y \in Index : SameAreAlike!(a, b, x, y) => SameOverlap!(a, b, x, y)
LEMMA \A a, b \in Term, x, y \in Index : FollowersAreChanges!(a, b, x, y) => FollowersOverlap!(a, b, x, y)
LEMMA \A a, b \in Term, x, y \in Index :
        /\ FollowersAreChanges!(a, b, x, Since(b, y) - 1) /\ FollowersAreChanges!(b, b, y, Since(b, y) - 1)
        => SiblingsOverlap!(a, b, x, y)
LEMMA \A a, b \in Term, x, y \in Index, P, A, oldA, Q, B, oldB \in Group :
        QuorumsMeet!(P, A, oldA, Q, B, oldB) => OverlapMeets!(a, b, x, y, P, A, oldA, Q, B, oldB)
USE DEF AtInForce, AtPrevious
LEMMA \A i \in Server, k \in Index :
        EndsAtEntry!(i) /\ Runs!(W(i))!(k) /\ LogsHaveMembers!(i, W(i))!(k) /\ EntriesKeep!(W(i), k)
          => MembersInLogs!(i)!(k)
LEMMA \A i \in Server :
        MembersInLogs!(i)!(N(i)) /\ MembersInLogs!(i)!(Max(LastMembership(i).since, 1) - 1)
          => MembersInUse!(i)
HIDE DEF AtInForce, AtPrevious
LEMMA Types /\ Step => TalliesAreQuorums' /\ TalliesHaveMembers' /\ WinsAreTallied' /\ ChosenAreTallied'
LEMMA MembersInUse /\ (OnWin \/ OnChoose) => TalliesHaveMembers'
HIDE DEF Same, Follows, Siblings, Overlaps, MembersAre
LEMMA SameOverlap /\ FollowersOverlap /\ SiblingsOverlap /\ OverlapMeets
        /\ TalliesAreQuorums /\ TalliesHaveMembers => CompatibleMeets
USE DEF Same, Follows, Siblings, MembersAre, WinByQuorum, CommitOnQuorum, WinAt, CountAt
HIDE DEF Compatible
LEMMA Types /\ (OnWin \/ OnChoose) => TalliesAreQuorums'
LEMMA FreshTerm /\ Offices /\ OnWin => WinsAreTallied'
LEMMA CountersAreAhead /\ MatchIsAcked /\ OnChoose => ChosenAreTallied'
LEMMA \A i \in Server, x \in Int, r \in tallies :
        /\ MembersInUse!(i)
        /\ CompatibleMeets!(W(i), AtInForce(i), votesGranted[i],
                            MembershipInForce(i).voters, MembershipInForce(i).old, r)
        /\ CompatibleMeets!(W(i), AtPrevious(i), votesGranted[i],
                            PreviousMembership(i).voters, PreviousMembership(i).old, r)
        => WinnersMeet!(i, x, r)
LEMMA \A i \in Server, k \in Index, x \in Int, r \in tallies :
        /\ MembersInUse!(i)
        /\ CompatibleMeets!(W(i), AtInForce(i), Acknowledgers(i, k),
                            MembershipInForce(i).voters, MembershipInForce(i).old, r)
        /\ CompatibleMeets!(W(i), AtPrevious(i), Acknowledgers(i, k),
                            PreviousMembership(i).voters, PreviousMembership(i).old, r)
        => CountersMeet!(i, k, x, r)
HIDE DEF WinByQuorum, CommitOnQuorum, WinAt, CountAt
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 5. Changes that apply at once.                                       *)
(*                                                                           *)
(* A leader changes the voters only after the last change is committed. So a *)
(* log has at most one change after the last entry that was chosen before it *)
(* ends. All logs that end between two neighbouring chosen entries therefore *)
(* count by the membership of the earlier one, or by one that follows it.    *)
(* Two single steps that follow it are of its term, and so are the same      *)
(* step.                                                                     *)
(*****************************************************************************)

\* There is at most one change between h and m, and a single step is of the same term as h.
Close(a, m, h) ==
  LET s == Since(a, m)
  IN  /\ In(a, m) /\ h \in 0..m
      /\ s \in (h + 1)..m => /\ Since(a, s - 1) <= h
                             /\ Single(a, m) => T(a, h) = T(a, s)

CloseGrows ==
  \A a \in Led, m, h, j \in Index : Close(a, m, h) /\ j \in h..m => Close(a, m, j)

\* What the rules OneChangeAtATime and CommitBeforeChange give.
NewEntriesAreClose ==
  \A a \in Led, m \in Index :
     Exists(a, m) /\ m >= founding.index => \E f \in chosen : f.term <= a /\ Close(a, m, f.index)

LeadersAreClose ==
  \A i \in Leaders : \E f \in chosen : f.term <= currentTerm[i] /\ Close(currentTerm[i], N(i), f.index)

CommitsAreBehind ==
  \A i \in Leaders : \E f \in chosen :
     /\ f.term <= currentTerm[i] /\ f.index \in commitIndex[i]..N(i)
     /\ CommitBeforeChange(i) => Holds(currentTerm[i], currentTerm[i], f.index)

OneStepAway ==
  \A a, b \in Led, m, h \in Index :
     Close(a, m, h) /\ Holds(b, T(a, h), h) =>
        IF Since(a, m) <= h THEN Same(a, m, b, h) ELSE Follows(a, m, b, h)

SingleStepsAgree ==
  \A a, b \in Led, m, n, h \in Index :
     /\ Close(a, m, h) /\ Close(b, n, h) /\ T(a, h) = T(b, h)
     /\ Since(a, m) \in (h + 1)..m /\ Since(b, n) \in (h + 1)..n /\ Single(a, m) /\ Single(b, n)
     => Same(a, m, b, n)

Forks ==
  \A a, b \in Led, m, n, h \in Index :
     ~ Deferred /\ Close(a, m, h) /\ Close(b, n, h) /\ T(a, h) = T(b, h) => Compatible(a, m, b, n)

\* The position (a, m) is close to the last entry that was chosen before (t, k).
Current(a, m, t, k) ==
  t > T0 /\ Holds(a, prev[t][k].term, prev[t][k].index) /\ Close(a, m, prev[t][k].index)

CurrentAreCompatible ==
  \A a, b, t \in Term, m, n, k \in Index :
     ~ Deferred /\ Current(a, m, t, k) /\ Current(b, n, t, k) => Compatible(a, m, b, n)

BelowPrev ==
  \A t \in Term, k \in Index, f \in chosen :
     t > T0 /\ Older(f.term, f.index, t, k) => f.index <= prev[t][k].index

EntriesAreCurrent ==
  \A a, t \in Term, m, k \in Index :
     t > T0 /\ Exists(a, m) /\ Older(a, m, t, k) /\ ~ Older(a, m, prev[t][k].term, prev[t][k].index)
       => Current(a, m, t, k)

\* The last membership up to m, or the one before it, starts at x.
Recent(a, m, x) ==
  /\ InRun(a, m) /\ x \in 0..m
  /\ Since(a, m) = x \/ (Since(a, m) > 0 /\ Since(a, Since(a, m) - 1) = x)

\* Server i may count for its entry k by the membership at x.
Usable(i, k, x) ==
  IF Deferred THEN Recent(W(i), N(i), x) /\ (x = Since(W(i), N(i)) => x <= commitIndex[i])
              ELSE x \in k..N(i)

WinnersUse  == \A i \in Server : Elect(i) => \A x \in Int : x = WinAt(i) => Usable(i, N(i), x)

\* A sole voter counts for its change by the membership just before it.
CountersUse ==
  \A i \in Server, k \in Index : Count(i, k) => \A x \in Int : x = CountAt(i, k) =>
     \/ Usable(i, k, x)
     \/ ~ Deferred /\ x = k - 1 /\ Since(W(i), N(i)) = k /\ Since(W(i), k) = k

CountersAreClose ==
  \A i \in Server, k \in Index : ~ Deferred /\ Count(i, k) => \A x \in Int : x = CountAt(i, k) =>
     /\ k - 1 <= x
     /\ \E f \in chosen : Older(f.term, f.index, currentTerm[i], k) /\ Close(currentTerm[i], x, f.index)

ChosenAreClose ==
  \A e \in chosen : ~ Deferred /\ e.term > T0 =>
     /\ e.index - 1 <= e.at
     /\ \E f \in chosen : Before(f, e) /\ Close(e.term, e.at, f.index)

CountsAreCurrent ==
  \A t \in Term, k, x \in Index, f \in chosen :
     t > T0 /\ Exists(t, k) /\ k - 1 <= x /\ Older(f.term, f.index, t, k) /\ Close(t, x, f.index)
       => Current(t, x, t, k)

WinsUseLast == \A e \in wins : ~ Deferred => e.at = e.lastIndex

ElectedAreCurrent ==
  \A e \in wins, t \in Term, k \in Index :
     ~ Deferred /\ t > T0 /\ Older(e.lastTerm, e.lastIndex, t, k) /\ ~ Older(e.term, 0, t, k)
       => Current(e.lastTerm, e.at, t, k)

(*****************************************************************************)
(* The three occasions. The first is a candidate whose log is older than a   *)
(* chosen entry, and the first such entry.                                   *)
(*****************************************************************************)
Missed(i) == next[W(i)][N(i)]
Behind(i) == Elect(i) /\ Older(W(i), N(i), Missed(i).term, Missed(i).index)

BehindNext ==
  \A i \in Server :
     LET e == Missed(i)
     IN  Behind(i) => /\ e \in chosen /\ e.term > T0
                      /\ \A f \in chosen : Before(f, e) => ~ Older(W(i), N(i), f.term, f.index)

MeetsNext(i) ==
  Behind(i) => \A a, x, b, y \in Int :
     <<a, x, b, y>> = <<W(i), WinAt(i), Missed(i).term, Missed(i).at>> => Compatible(a, x, b, y)

\* The second is a leader that chooses an entry, and a later leader with an older log.
MeetsCulprit(i, k, e) ==
  Count(i, k) /\ Older(e.lastTerm, e.lastIndex, currentTerm[i], k) /\ currentTerm[i] < e.term
    => \A x \in Int : x = CountAt(i, k) => Compatible(currentTerm[i], x, e.lastTerm, e.at)

IsNew(i) == \A g \in chosen : g.term < currentTerm[i] => ~ Older(W(i), N(i), g.term, g.index)

\* The third is a candidate with all chosen entries, and a winner of its term.
MeetsRival(i, e) ==
  Elect(i) /\ IsNew(i) /\ e.term = currentTerm[i]
    => \A a, x \in Int : a = W(i) /\ x = WinAt(i) => Compatible(a, x, e.lastTerm, e.at)

AtOnceNext    == \A i \in Server : ~ Deferred => MeetsNext(i)
AtOnceCulprit == \A i \in Server, k \in Index, e \in wins : ~ Deferred => MeetsCulprit(i, k, e)
AtOnceRival   == \A i \in Server, e \in wins : ~ Deferred => MeetsRival(i, e)

LEMMA Runs /\ TermsAscend => CloseGrows
LEMMA Types /\ Step => NewEntriesAreClose' /\ ChosenAreClose' /\ WinsUseLast'
LEMMA Candidacies /\ LogsPassEntries /\ OnWin => NewEntriesAreClose'
LEMMA LeaderHasTermLog /\ LeadersAreClose /\ Runs /\ OnPropose => NewEntriesAreClose'
LEMMA \A i \in Server, t, a \in Term, k, m \in Index, new, old \in ServerList :
        /\ LeaderHasTermLog!(i) /\ LeadersAreClose!(i) /\ CommitsAreBehind!(i) /\ NewEntriesAreClose!(a, m)
        /\ Runs!(currentTerm[i])!(N(i)) /\ TermLogsAreCopies!(a) /\ PutMembership(i, t, k, new, old)
        => NewEntriesAreClose!(a, m)'
LEMMA \A i \in Leaders : NewEntriesAreClose!(W(i), N(i)) /\ EndsAtEntry /\ LeaderHasTermLog /\ AfterFounding
        /\ NoFutureEntries => LeadersAreClose!(i)
LEMMA LeaderHasTermLog /\ AfterFounding /\ CommitsAreChosen /\ Survives /\ ChosenExist /\ NoFutureEntries
        => CommitsAreBehind
LEMMA Runs /\ Branches => OneStepAway
LEMMA Runs /\ TermLogsAreCopies => SingleStepsAgree
USE DEF Compatible
LEMMA \A a, b \in Led, m, n, h \in Index :
        OneStepAway!(a, b, m, h) /\ OneStepAway!(b, b, n, h) /\ SingleStepsAgree!(a, b, m, n, h)
          => Forks!(a, b, m, n, h)
HIDE DEF Compatible
LEMMA Forks => CurrentAreCompatible
LEMMA PrevChosen /\ Neighbours /\ ChosenAscend => BelowPrev
LEMMA \A a, t \in Term, m, k \in Index :
        /\ NewEntriesAreClose!(a, m) /\ NewerHoldChosen!(a, m, prev[t][k]) /\ Neighbours!(t, k)
        /\ BelowPrev /\ CloseGrows /\ ChosenAscend
        => EntriesAreCurrent!(a, t, m, k)
USE DEF WinByQuorum, CommitOnQuorum, WinAt, CountAt, AtInForce, AtPrevious
LEMMA EndsAtEntry /\ Runs => WinnersUse /\ CountersUse
HIDE DEF WinByQuorum, CommitOnQuorum, WinAt, CountAt, AtInForce, AtPrevious
LEMMA \A i \in Server, k \in Index :
        /\ CountersUse!(i, k) /\ CountersAreAhead!(i, k) /\ NewEntriesAreClose!(currentTerm[i], CountAt(i, k))
        /\ NewEntriesAreClose!(currentTerm[i], k) /\ LeaderHasTermLog /\ TermsAscend /\ ChosenExist
        => CountersAreClose!(i, k)
LEMMA CountersAreClose /\ OnChoose => ChosenAreClose'
LEMMA LeaderHasTermLog /\ TermLogsAreCopies /\ OnChange => ChosenAreClose'
LEMMA \A t \in Term, k, x \in Index, f \in chosen :
        /\ NewerHoldChosen!(t, k, prev[t][k]) /\ Neighbours!(t, k) /\ PrevChosen!(t, k)
        /\ BelowPrev!(t, k, f) /\ CloseGrows!(t, x, f.index, prev[t][k].index)
        => CountsAreCurrent!(t, k, x, f)
LEMMA WinnersUse /\ OnWin => WinsUseLast'
LEMMA NextChosen /\ Neighbours /\ ChosenExist /\ AfterFounding /\ EndsAtEntry /\ Founded => BehindNext
HIDE DEF Current, Close
LEMMA \A e \in wins, t \in Term, k \in Index :
        /\ EntriesAreCurrent!(e.lastTerm, t, e.lastIndex, k) /\ ElectedPassChosen!(e, prev[t][k])
        /\ Neighbours!(t, k) /\ PrevChosen!(t, k) /\ Bases!(e) /\ WinsUseLast!(e)
        => ElectedAreCurrent!(e, t, k)
LEMMA \A i \in Server :
        /\ BehindNext!(i) /\ WinnersUse!(i) /\ EndsAtEntry!(i) /\ ChosenAreClose!(Missed(i)) /\ ChosenExist
        /\ EntriesAreCurrent!(W(i), Missed(i).term, N(i), Missed(i).index) /\ CountsAreCurrent
        /\ PrevChosen!(Missed(i).term, Missed(i).index) /\ Neighbours!(Missed(i).term, Missed(i).index)
        /\ CurrentAreCompatible!(W(i), Missed(i).term, Missed(i).term, N(i), Missed(i).at, Missed(i).index)
        => AtOnceNext!(i)
LEMMA CountersAreClose /\ CountersAreAhead /\ CountsAreCurrent /\ ElectedAreCurrent /\ CurrentAreCompatible
        => AtOnceCulprit
LEMMA \A i \in Server, e \in wins :
        /\ EntriesAreCurrent!(W(i), currentTerm[i], N(i), 0) /\ ElectedAreCurrent!(e, currentTerm[i], 0)
        /\ Neighbours!(currentTerm[i], 0) /\ PrevChosen!(currentTerm[i], 0) /\ Bases!(e)
        /\ WinnersUse /\ EndsAtEntry /\ Candidacies /\ AfterFounding /\ CurrentAreCompatible
        => AtOnceRival!(i, e)
USE DEF Current, Close
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 6. Changes that are deferred.                                        *)
(*                                                                           *)
(* A server counts only by a committed membership, which is one of the last  *)
(* two in its log. On each occasion, both logs have both memberships. So     *)
(* these are the same, or one follows the other. No single step needs a      *)
(* commit first.                                                             *)
(*****************************************************************************)

\* The first m entries of the log of a include the one at the position (b, y).
Contains(a, m, b, y) == y <= m /\ In(b, y) /\ Holds(a, T(b, y), y)

IsFinal(a, x, f) == In(a, x) /\ Covers(f, T(a, x), x)

NextChange ==
  \A a, b \in Led, m, n, x, y \in Index :
     Recent(a, m, x) /\ Recent(b, n, y) /\ x <= y /\ Contains(a, m, b, y)
       => (Same(a, x, b, y) /\ Same(b, y, a, x)) \/ Follows(b, y, a, x)

RecentAreCompatible ==
  \A a, b \in Term, m, n, x, y \in Index :
     Recent(a, m, x) /\ Recent(b, n, y) /\ Contains(a, m, b, y) /\ Contains(b, n, a, x)
       => Compatible(a, x, b, y)

NewerContainFinal ==
  \A a, b \in Term, m, y \in Index, f \in chosen :
     Exists(a, m) /\ IsFinal(b, y, f) /\ ~ Older(a, m, f.term, f.index) => Contains(a, m, b, y)

ChosenContainFinal ==
  \A e, f \in chosen, a \in Term, m, x \in Index :
     Exists(a, m) /\ x <= m /\ IsFinal(a, x, f) /\ Older(a, m, e.term, e.index)
       => Contains(e.term, e.index, a, x)

FormerIsFinal ==
  \A a \in Led, m, x \in Index :
     Exists(a, m) /\ m >= founding.index /\ Recent(a, m, x) /\ (x = 0 \/ x # Since(a, m))
       => \E f \in chosen : f.term <= a /\ IsFinal(a, x, f)

CommittedIsFinal ==
  \A i \in Server : \A x \in 1..commitIndex[i] :
     \E f \in chosen : f.term <= currentTerm[i] /\ IsFinal(W(i), x, f)

UsedIsFinal ==
  \A i \in Server, k, x \in Index :
     Deferred /\ role[i] # "Follower" /\ Usable(i, k, x)
       => \E f \in chosen : f.term <= currentTerm[i] /\ IsFinal(W(i), x, f)

RecentShrinks ==
  \A a \in Term, m, k, x \in Index : Recent(a, m, x) /\ k \in x..m => Recent(a, k, x)

UsesFinal(t, k, x) ==
  Recent(t, k, x) /\ \E f \in chosen : Older(f.term, f.index, t, k) /\ IsFinal(t, x, f)

CountersUseFinal ==
  \A i \in Server, k \in Index :
     Deferred /\ Count(i, k) => \A x \in Int : x = CountAt(i, k) => UsesFinal(currentTerm[i], k, x)

ChosenUseFinal == \A e \in chosen : Deferred /\ e.term > T0 => UsesFinal(e.term, e.index, e.at)

WinsUseFinal ==
  \A e \in wins : Deferred =>
     /\ Recent(e.lastTerm, e.lastIndex, e.at)
     /\ \E f \in chosen : f.term < e.term /\ IsFinal(e.lastTerm, e.at, f)

ElectedContainFinal ==
  \A e \in wins, f \in chosen, a \in Term, m, x \in Index :
     Exists(a, m) /\ x <= m /\ a < e.term /\ f.term <= e.term /\ IsFinal(a, x, f)
       => Contains(e.lastTerm, e.lastIndex, a, x)

DeferredNext    == \A i \in Server : Deferred => MeetsNext(i)
DeferredCulprit == \A i \in Server, k \in Index, e \in wins : Deferred => MeetsCulprit(i, k, e)
DeferredRival   == \A i \in Server, e \in wins : Deferred => MeetsRival(i, e)

LEMMA Runs /\ Branches => NextChange
USE DEF Compatible
LEMMA \A a, b \in Term, m, n, x, y \in Index :
        NextChange!(a, b, m, n, x, y) /\ NextChange!(b, a, n, m, y, x) => RecentAreCompatible!(a, b, m, n, x, y)
HIDE DEF Compatible
LEMMA NewerHoldChosen /\ Survives => NewerContainFinal
LEMMA ChosenAgree /\ NewerHoldChosen /\ ChosenExist /\ TermsAscend => ChosenContainFinal
LEMMA \A a \in Led, m, x \in Index : NewEntriesAreClose!(a, m) /\ Survives /\ Runs => FormerIsFinal!(a, m, x)
LEMMA CommitsAreChosen /\ OneEntrySuffices /\ EndsAtEntry => CommittedIsFinal
LEMMA \A i \in Server, k, x \in Index :
        FormerIsFinal!(W(i), N(i), x) /\ CommittedIsFinal /\ EndsAtEntry /\ AfterFounding /\ NoFutureEntries
          => UsedIsFinal!(i, k, x)
LEMMA Runs => RecentShrinks
LEMMA \A i \in Server, k \in Index :
        /\ CountersUse!(i, k) /\ CountersAreAhead!(i, k) /\ UsedIsFinal!(i, k, CountAt(i, k))
        /\ RecentShrinks!(currentTerm[i], N(i), k, CountAt(i, k))
        => CountersUseFinal!(i, k)
LEMMA Types /\ Step => ChosenUseFinal' /\ WinsUseFinal'
LEMMA CountersUseFinal /\ OnChoose => ChosenUseFinal'
LEMMA \A i \in Server, t \in Term :
        WinnersUse!(i) /\ UsedIsFinal!(i, N(i), WinAt(i)) /\ FreshTerm /\ WinElection(i, t) => WinsUseFinal'
LEMMA Survives /\ Bases /\ Branches /\ TermsAscend => ElectedContainFinal
HIDE DEF Contains, IsFinal
LEMMA \A i \in Server, f \in chosen :
        /\ BehindNext!(i) /\ WinnersUse!(i) /\ UsedIsFinal!(i, N(i), WinAt(i)) /\ EndsAtEntry!(i)
        /\ ChosenUseFinal!(Missed(i)) /\ ChosenContainFinal!(Missed(i), f, W(i), N(i), WinAt(i))
        /\ NewerContainFinal!(W(i), Missed(i).term, N(i), Missed(i).at, f)
        /\ RecentAreCompatible!(W(i), Missed(i).term, N(i), Missed(i).index, WinAt(i), Missed(i).at)
        => DeferredNext!(i)
LEMMA \A i \in Server, k \in Index, e \in wins, f \in chosen :
        /\ CountersUseFinal!(i, k) /\ CountersAreAhead!(i, k) /\ WinsUseFinal!(e) /\ Bases!(e)
        /\ ElectedPassChosen!(e, f) /\ NewerContainFinal!(currentTerm[i], e.lastTerm, k, e.at, f)
        /\ NewerContainFinal!(e.lastTerm, currentTerm[i], e.lastIndex, CountAt(i, k), f)
        /\ RecentAreCompatible!(currentTerm[i], e.lastTerm, k, e.lastIndex, CountAt(i, k), e.at)
        => DeferredCulprit!(i, k, e)
LEMMA \A i \in Server, e \in wins, f \in chosen :
        /\ WinnersUse!(i) /\ UsedIsFinal!(i, N(i), WinAt(i)) /\ EndsAtEntry!(i) /\ WinsUseFinal!(e)
        /\ Candidacies!(i) /\ NewerContainFinal!(W(i), e.lastTerm, N(i), e.at, f)
        /\ ElectedContainFinal!(e, f, W(i), N(i), WinAt(i))
        /\ RecentAreCompatible!(W(i), e.lastTerm, N(i), e.lastIndex, WinAt(i), e.at)
        => DeferredRival!(i, e)
USE DEF Contains, IsFinal
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 7. The quorums meet, and the rest is as with fixed members.          *)
(*****************************************************************************)

BehindIsRefused ==
  \A i \in Server :
     LET e == Missed(i)
     IN  Behind(i) => \E v \in votesGranted[i] : <<v, e.term, e.index>> \in acks

WinnersAreNew == \A i \in Server : Elect(i) => IsNew(i)

WinnersAreComplete ==
  \A i \in Server, g \in chosen : Elect(i) /\ g.term < currentTerm[i] => Has(log[i], g.term, g.index)

CulpritsAreOlder ==
  \A e \in wins, t \in Term, k \in Index :
     Exists(t, k) /\ e.lastTerm <= t /\ ~ Holds(e.term, t, k) => Older(e.lastTerm, e.lastIndex, t, k)

CulpritsHaveAcked ==
  \A i \in Server, k \in Index, e \in wins :
     Count(i, k) /\ Older(e.lastTerm, e.lastIndex, currentTerm[i], k) /\ currentTerm[i] < e.term
       => \E v \in electors[e.term] : <<v, currentTerm[i], k>> \in acks

CountedAreAlive == \A i \in Server, k \in Index : Count(i, k) => ~ Killed(currentTerm[i], k)

RivalsShareVoter ==
  \A i \in Server, e \in wins :
     Elect(i) /\ e.term = currentTerm[i] => votesGranted[i] \cap electors[e.term] # {}

LEMMA AtOnceNext /\ DeferredNext /\ BehindNext /\ ChosenAreTallied /\ WinnersMeet => BehindIsRefused
LEMMA BehindIsRefused /\ BehindNext /\ NextChosen /\ ChosenAreAlive /\ CandidatesInherit /\ AckedIsKept
        /\ LogsPassEntries => WinnersAreNew
LEMMA WinnersAreNew /\ NewerHoldChosen /\ EndsAtEntry => WinnersAreComplete
LEMMA Bases /\ TermLogsAreCopies => CulpritsAreOlder
LEMMA AtOnceCulprit /\ DeferredCulprit /\ CountersAreAhead /\ WinsAreTallied /\ CountersMeet /\ MatchIsAcked
        => CulpritsHaveAcked
LEMMA FirstCulprit /\ Offices /\ CountersAreAhead /\ CulpritsAreOlder /\ CulpritsHaveAcked => CountedAreAlive
LEMMA AtOnceRival /\ DeferredRival /\ WinnersAreNew /\ WinsAreTallied /\ WinnersMeet => RivalsShareVoter
LEMMA RivalsShareVoter /\ ElectorsVoted /\ VotesAreCast /\ OneVote /\ VotesBind /\ PromisedTerms
        /\ WinnersMoveOn /\ Offices /\ AfterFounding => FreshTerm
LEMMA WinnersAreComplete /\ OnWin => ChosenAreAlive'
LEMMA CountedAreAlive /\ OnChoose => ChosenAreAlive'

LEMMA ElectedHaveWon /\ OneWinner => ElectionSafety
LEMMA LogsAreCopies /\ LogsHaveOriginals => LogMatching
LEMMA CommittedInTime /\ Survives /\ LeaderHasTermLog /\ LogsHaveOriginals /\ CommittedAreOriginals
        => LeaderCompleteness
LEMMA CommitsAreChosen /\ CommitsAreRecorded /\ CommittedInTime /\ ChosenAgree /\ OneEntrySuffices
        /\ LogsHaveOriginals /\ CommittedAreOriginals => StateMachineSafety

\* Founding starts from nothing.
LEMMA Pristine /\ OnFound =>
        /\ Founded' /\ InitialEntries' /\ AfterFounding' /\ Candidacies' /\ VotesAreCast' /\ Offices'
        /\ WinnersMoveOn' /\ LeaderHasTermLog' /\ LogsAreCopies' /\ TermLogsAreCopies' /\ NoFutureEntries'
        /\ RequestsExist' /\ Bases' /\ Runs' /\ LogsHaveOriginals' /\ TermLogsHaveOriginals'
        /\ AbsentIsKilled' /\ AcksBind'
        /\ PromisedEntries' /\ PromiseCoversAcks' /\ AckedIsKept' /\ CandidatesInherit' /\ MatchIsAcked'
        /\ CommitsAreChosen' /\ CommitsAreRecorded' /\ NewEntriesKeep' /\ NewEntriesChange'
        /\ TalliesHaveMembers' /\ NewEntriesAreClose' /\ WinsUseLast' /\ WinsUseFinal'

\* The types, and every action has a value.
USE DEF WinAt, CountAt, AtInForce, AtPrevious
LEMMA InRange /\ Step => Types' /\ HistoryTypes'
LEMMA LeaderHasTermLog /\ (OnPropose \/ OnChange) => Types'

Inv ==
  /\ Types /\ HistoryTypes /\ Pristine /\ Founded /\ InitialEntries /\ PromisedTerms /\ VotesBind
  /\ OneVote /\ VotesAreCast /\ AfterFounding /\ Candidacies /\ Offices /\ WinnersMoveOn
  /\ ElectorsVoted /\ OneWinner /\ ElectedHaveWon /\ OneLeader /\ LeaderHasTermLog
  /\ LogsAreCopies /\ TermLogsAreCopies /\ OneEntrySuffices /\ Branches /\ EndsAtEntry
  /\ RequestsExist /\ NoFutureEntries /\ TermsAscend /\ Bases /\ Runs /\ LogsHaveOriginals
  /\ TermLogsHaveOriginals /\ AbsentIsKilled /\ LaterTermsInherit /\ AcksBind /\ PromisedEntries
  /\ PromiseCoversAcks /\ PromisesAreKept /\ AcksAreTrue /\ AckedIsKept /\ LogsPassEntries
  /\ NewerLogsInherit /\ VotersCompare /\ CandidatesInherit /\ FirstCulprit /\ MatchIsAcked
  /\ ChosenExist /\ ChosenAreAlive /\ Survives /\ NewerHoldChosen /\ ChosenAscend /\ ChosenAgree
  /\ CommittedAreChosen /\ CommittedInTime /\ CommittedAreOriginals /\ CommitsAreChosen
  /\ CommitsAreRecorded /\ Neighbours /\ NextChosen /\ PrevChosen /\ ElectedPassChosen
  /\ CountersAreAhead /\ InRange /\ OneMore /\ Within /\ AlmostWithin /\ MajoritiesMeet
  /\ QuorumsMeet /\ SameEntries /\ LogsHaveMembers /\ NewEntriesKeep /\ EntriesKeep
  /\ NewEntriesChange /\ SameAreAlike /\ Introductions /\ FollowersAreChanges /\ SameOverlap
  /\ FollowersOverlap /\ SiblingsOverlap /\ OverlapMeets /\ TalliesAreQuorums
  /\ TalliesHaveMembers /\ CompatibleMeets /\ MembersInLogs /\ MembersInUse /\ WinsAreTallied
  /\ ChosenAreTallied /\ WinnersMeet /\ CountersMeet /\ CloseGrows /\ NewEntriesAreClose
  /\ LeadersAreClose /\ CommitsAreBehind /\ OneStepAway /\ SingleStepsAgree /\ Forks
  /\ CurrentAreCompatible /\ BelowPrev /\ EntriesAreCurrent /\ WinnersUse /\ CountersUse
  /\ CountersAreClose /\ ChosenAreClose /\ CountsAreCurrent /\ WinsUseLast /\ ElectedAreCurrent
  /\ BehindNext /\ AtOnceNext /\ AtOnceCulprit /\ AtOnceRival /\ NextChange /\ RecentAreCompatible
  /\ NewerContainFinal /\ ChosenContainFinal /\ FormerIsFinal /\ CommittedIsFinal /\ UsedIsFinal
  /\ RecentShrinks /\ CountersUseFinal /\ ChosenUseFinal /\ WinsUseFinal /\ ElectedContainFinal
  /\ DeferredNext /\ DeferredCulprit /\ DeferredRival /\ BehindIsRefused /\ WinnersAreNew
  /\ WinnersAreComplete /\ CulpritsAreOlder /\ CulpritsHaveAcked /\ CountedAreAlive
  /\ RivalsShareVoter /\ FreshTerm /\ CommittedSurvive
=============================================================================

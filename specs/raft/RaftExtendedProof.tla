------------------------- MODULE RaftExtendedProof --------------------------
(*****************************************************************************)
(* RaftExtended refines OpenSpec, and so is safe, for any number of servers, *)
(* terms and entries. That includes unsaved state and torn writes,           *)
(* snapshots, joint consensus, learners, and new or replaced servers.        *)
(*                                                                           *)
(* The proof runs OpenSpec beside RaftExtended, in history variables. A      *)
(* leader takes the same steps in both. What another server does in memory   *)
(* is invisible to OpenSpec, because a crash may undo it. When the server    *)
(* saves, its votes and acknowledgements become promises, and OpenSpec       *)
(* replays them term by term.                                                *)
(*                                                                           *)
(* Parts 1 to 4 are about RaftExtended, and count no quorum. Parts 5 and 6   *)
(* show that OpenSpec can keep up. In return OpenSpec gives the two facts    *)
(* that depend on quorums: FreshTerm and FinalSurvives.                      *)
(*                                                                           *)
(*   comitia prove inductive raft/refinement-any-size [--lemma NAME]         *)
(*****************************************************************************)
EXTENDS RaftExtended, TLC

CONSTANTS
  Order,    \* Any list of all servers. OpenSpec takes its voters as lists.
  PreVotes  \* 0 or 1, so that one proof covers both values of PreVote.

ASSUME /\ Order \in Seq(Server)
       /\ \A i \in Server : \E k \in 1..Len(Order) : Order[k] = i
       /\ PreVotes \in 0..1
       /\ Initial.outgoing = {}

AsksFirst == PreVotes = 1
Everyone  == [voters |-> Server, outgoing |-> {}, learners |-> {}]
SomeOrder == CHOOSE l \in [1..Cardinality(Server) -> Server] : {l[k] : k \in DOMAIN l} = Server
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The claim. It is about all behaviours of RaftExtended's Spec.             *)
(*                                                                           *)
(* One step of RaftExtended may be many of OpenSpec. So PausedSpec stutters  *)
(* for a while after each step. A pause always ends, and changes nothing.    *)
(* The prover checks that the rest of this module excludes no behaviour of   *)
(* PausedSpec.                                                               *)
(*****************************************************************************)
VARIABLE pause

Go   == pause = 0 /\ pause' \in {n \in Nat : \A i \in Server : n >= 4 * currentTerm[i] + 4}
Idle == pause > 0 /\ pause' = pause - 1 /\ UNCHANGED vars

PausedSpec == Init /\ pause = 1 /\ [][(Next /\ Go) \/ Idle]_<<vars, pause>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* History.                                                                  *)
(*****************************************************************************)
VARIABLES
  led,          \* led[t] is the log of the leader of term t, as long as it led.
  ballot,       \* ballot[i][t] is whom i has voted for in term t, or Nil.
  acked,        \* In term t, i has held the first acked[i][t] entries of led[t].
  savedBallot,  \* The same two when i last saved. A restart goes back to them.
  savedAcked,
  turn          \* What OpenSpec does next in this pause, and for which server.

VARIABLES  \* The state of OpenSpec, which shares only `elected'.
  openTerm, openVote, openLog, openRole, openCommit, openVotes, openMatch,
  requests, promise, termLog, founded, openCommitted

O == INSTANCE RaftGeneralProof WITH
       currentTerm <- openTerm, votedFor <- openVote, log <- openLog, role <- openRole,
       commitIndex <- openCommit, votesGranted <- openVotes, matchIndex <- openMatch,
       nextIndex <- Nil, messages <- requests, committed <- openCommitted,
       founding <- [done |-> founded, term |-> 0, index |-> 0, deferred |-> FALSE,
                    voters |-> {i \in Initial.voters : founded}],
       machine <- [i \in Server |-> [after |-> {0}, restarted |-> FALSE, applies |-> FALSE, ahead |-> 0]],
       reportedCommit <- [i \in Server |-> 0], NoOp <- "",
       votes <- 0, acks <- 0, wins <- 0, electors <- 0, chosen <- 0, tallies <- 0,
       single <- 0, killer <- 0, prev <- 0, next <- 0

THEOREM O!Start /\ [][O!Step]_<<O!vars, O!history>> => []O!Inv

saved   == <<savedBallot, savedAcked>>
past    == <<led, ballot, acked, saved>>
offices == <<openRole, openVotes, openMatch>>
commits == <<openCommit, openCommitted>>
open    == <<openTerm, openVote, openLog, offices, commits, requests, promise, termLog, founded>>

Term       == Nat
Index      == Nat
Leaders    == {i \in Server : role[i] = "Leader"}
Candidates == {i \in Server : role[i] = "Candidate"}
Sent(type) == {m \in messages : m.mtype = type}
W(i)       == Core!LastTerm(log[i])
N(i)       == Len(log[i])

Has(l, t, k)    == k \in 1..Len(l) /\ l[k].term = t  \* l has the entry (t, k).
HasLeader(t)    == Len(led[t]) > 0                   \* A leader starts with a no-op.
IsMembership(e) == "members" \in DOMAIN e
LastIndex(m)    == m.mprevLogIndex + Len(m.mentries)
ListOf(S)       == SelectSeq(Order, LAMBDA i : i \in S)

\* The membership c of RaftExtended has the same quorums as d of OpenSpec.
Alike(c, d) == c.voters = d.voters /\ c.outgoing = d.old

\* Server i has voted for the candidate c, and OpenSpec has yet to count that.
Counted(i, c) == openRole[c] = "Candidate" /\ openTerm[c] = currentTerm[c] /\ i \in openVotes[c]
Owes(i, c)    == role[c] = "Candidate" /\ ballot[i][currentTerm[c]] = c /\ ~ Counted(i, c)

Begin(phase, i, t) == turn' = [phase |-> phase, server |-> i, term |-> t, candidate |-> i]
Enter(phase)       == turn' = [turn EXCEPT !.phase = phase]

Start ==
  /\ Init /\ pause = 1
  /\ led = [t \in Term |-> <<>>]
  /\ ballot = [i \in Server |-> [t \in Term |-> Nil]] /\ savedBallot = ballot
  /\ acked = [i \in Server |-> [t \in Term |-> 0]] /\ savedAcked = acked
  /\ turn = [phase |-> "found", server |-> Order[1], term |-> 0, candidate |-> Order[1]]
  /\ openTerm = currentTerm /\ openVote = votedFor /\ openLog = log /\ openRole = role
  /\ openCommit = commitIndex /\ openVotes = votesGranted /\ openMatch = matchIndex
  /\ requests = [i \in Server |-> [term |-> 0, index |-> 0, entry_term |-> 0]]
  /\ promise = [i \in Server |-> [term |-> 0, vote |-> Nil, index |-> 0, entry_term |-> 0]]
  /\ termLog = (0 :> <<>>) /\ founded = FALSE /\ openCommitted = <<>>

(*****************************************************************************)
(* The steps of RaftExtended that OpenSpec does not see.                     *)
(*****************************************************************************)
Unseen == UNCHANGED <<past, open, turn>>

OnSend ==
  /\ Go
  /\ \E i \in Server :
        \/ AskPreVotes(i) \/ BeginRound(i)
        \/ \E m \in messages : HandlePreVoteRequest(i, m)
        \/ \E j \in Server :
              \/ SendTimeoutNow(i, j) \/ AskToJoin(i, j)
              \/ \E n \in 0..N(i) : SendAppendEntries(i, j, n) \/ SendSnapshot(i, j, n) \/ Admit(i, j, n)
  /\ Unseen

OnHear ==
  /\ Go
  /\ \E i \in Server :
        \/ Resign(i) \/ HandleJoinResponse(i)
        \/ \E j \in Server, t \in Offices, n \in Indexes : HandleSnapshotPart(i, j, t, n)
        \/ \E m \in messages :
              \/ HandlePreVoteResponse(i, m) \/ HandleTimeoutNow(i, m) \/ HandleSnapshotResponse(i, m)
              \/ HandleHeartbeatRequest(i, m) \/ HandleHeartbeatResponse(i, m)
  /\ Unseen

OnResponse ==
  Go /\ (\E i \in Server, m \in messages : HandleVoteResponse(i, m) \/ HandleAppendResponse(i, m)) /\ Unseen

OnRead ==
  /\ Go
  /\ \E i \in Server, n \in Index : AskRead(i, n) \/ ConfirmReads(i, n) \/ ReadByLease(i, n)
  /\ Unseen

OnCompact == Go /\ (\E i \in Server : \E n \in 1..N(i) : Compact(i, n)) /\ Unseen
OnJoin    == Go /\ (\E i \in Server : (currentTerm[i] = 0 /\ Wipe(i)) \/ SkipAdmission(i)) /\ Unseen
OnFail    == Go /\ ((\E i \in Server : Crash(i)) \/ (\E m \in messages : Lose(m))) /\ Unseen

OnTimeout == \E i \in Server :
  /\ Go /\ Timeout(i)
  /\ ballot' = [ballot EXCEPT ![i][currentTerm[i] + 1] = i]
  /\ UNCHANGED <<led, acked, saved, open, turn>>

OnVoteRequest == \E i \in Server, m \in messages :
  /\ Go /\ HandleVoteRequest(i, m)
  /\ ballot' = [ballot EXCEPT ![i][m.mterm] =
                  IF currentTerm'[i] = m.mterm /\ votedFor'[i] = m.msource /\ Core!UpToDate(i, m)
                    THEN m.msource ELSE @]
  /\ UNCHANGED <<led, acked, saved, open, turn>>

OnAppend == \E i \in Server, m \in Sent("AppendRequest") :
  /\ Go /\ HandleAppendRequest(i, m)
  /\ IF m.mterm >= currentTerm[i] /\ Core!MatchesPrevious(i, m)
       THEN acked' = [acked EXCEPT ![i][m.mterm] = Core!Max(@, LastIndex(m))]
       ELSE UNCHANGED acked
  /\ UNCHANGED <<led, ballot, saved, open, turn>>

OnSnapshot == \E i, j \in Server, t \in Offices, n \in Indexes :
  /\ Go /\ HandleSnapshotRequest(i, j, t, n)
  /\ acked' = [acked EXCEPT ![i][t] = Core!Max(@, n)]
  /\ UNCHANGED <<led, ballot, saved, open, turn>>

OnRestart == \E i \in Server :
  /\ Go /\ Restart(i)
  /\ ballot' = [ballot EXCEPT ![i] = savedBallot[i]]
  /\ acked' = [acked EXCEPT ![i] = savedAcked[i]]
  /\ UNCHANGED <<led, saved, open, turn>>

(*****************************************************************************)
(* The steps of a leader. OpenSpec sees the terms and voters of its entries, *)
(* and not their commands.                                                   *)
(*****************************************************************************)
Record(i, before, entry) == /\ led' = [led EXCEPT ![currentTerm[i]] = Append(before, entry)]
                            /\ acked' = [acked EXCEPT ![i][currentTerm[i]] = N(i) + 1]
                            /\ UNCHANGED <<ballot, saved>>

Extend(i, entry) == Record(i, led[currentTerm[i]], entry) /\ UNCHANGED turn

Create(i, members) ==
  LET entry == [term |-> openTerm[i], value |-> "", members |-> members]
  IN  /\ openLog' = [openLog EXCEPT ![i] = Append(@, entry)]
      /\ termLog' = [termLog EXCEPT ![openTerm[i]] = Append(@, entry)]
      /\ UNCHANGED <<openTerm, openVote, offices, commits, requests, promise, founded>>

OnWin == \E i \in Server :
  /\ Go /\ MayWin(i) /\ BecomeLeader(i) /\ Begin("no-op", i, currentTerm[i])
  /\ Record(i, log[i], [term |-> currentTerm[i], value |-> NoOp])
  /\ openRole' = [openRole EXCEPT ![i] = "Leader"]
  /\ openVotes' = [openVotes EXCEPT ![i] = {}]
  /\ openMatch' = [openMatch EXCEPT ![i] = NoAnswers]
  /\ termLog' = termLog @@ (currentTerm[i] :> openLog[i])
  /\ O!PromiseVote(i, currentTerm[i], i)
  /\ UNCHANGED <<openTerm, openVote, openLog, commits, requests, founded>>

OnPropose == \E i \in Server, v \in Value :
  /\ Go /\ ClientRequest(i, v) /\ Extend(i, [term |-> currentTerm[i], value |-> v])
  /\ Create(i, O!LastMembership(i))

Change(i, c) ==
  IF Alike(c, O!LastMembership(i))
    THEN Create(i, O!LastMembership(i))
    ELSE Create(i, [voters |-> c.voters, old |-> c.outgoing, since |-> Len(openLog[i]) + 1])

OnChange == \E i \in Server, c \in Membership :
  Go /\ ChangeMembership(i, c) /\ Extend(i, [term |-> currentTerm[i], members |-> c]) /\ Change(i, c)

OnAdmit == \E i, j \in Server :
  /\ Go /\ HandleJoinRequest(i, j) /\ Extend(i, [term |-> currentTerm[i], members |-> Latest(i).members])
  /\ Create(i, O!LastMembership(i))

OnCommit == \E i \in Server :
  LET k == commitIndex'[i]
  IN  /\ Go /\ AdvanceCommitIndex(i)
      /\ openCommit' = [openCommit EXCEPT ![i] = k]
      /\ IF O!IsCommitted(i, k, currentTerm[i]) THEN UNCHANGED openCommitted
                                                ELSE openCommitted' = O!CommittedWith(i, k)
      /\ UNCHANGED <<past, turn, openTerm, openVote, openLog, offices, requests, promise, termLog, founded>>

OnSave == \E i \in Server :
  /\ Go /\ Save(i) /\ Begin("load to vote", i, stable[i].term)
  /\ savedBallot' = [savedBallot EXCEPT ![i] = ballot[i]]
  /\ savedAcked' = [savedAcked EXCEPT ![i] = acked[i]]
  /\ UNCHANGED <<led, ballot, acked, open>>

(*****************************************************************************)
(* The steps of OpenSpec in a pause. A new leader appends its no-op, and     *)
(* catches up with its commit index.                                         *)
(*****************************************************************************)
Me  == turn.server
Now == turn.term

In(phase) == Idle /\ turn.phase = phase /\ UNCHANGED past

Found == /\ In("found") /\ Enter("idle") /\ founded' = TRUE
         /\ UNCHANGED <<openTerm, openVote, openLog, offices, commits, requests, promise, termLog>>

PutNoOp == In("no-op") /\ Enter("commit") /\ Create(Me, O!LastMembership(Me))

CatchUp == /\ In("commit") /\ Enter("idle")
           /\ openCommit' = [openCommit EXCEPT ![Me] = commitIndex[Me]]
           /\ UNCHANGED <<openTerm, openVote, openLog, offices, openCommitted, requests, promise,
                          termLog, founded>>

(*****************************************************************************)
(* A server that has saved replays its vote and its acknowledgement in each  *)
(* term since it last saved. Before each, it restarts in OpenSpec with the   *)
(* log that it supports. That log must keep its promises: this is the heart  *)
(* of the refinement. An acknowledgement matters only for an entry of the    *)
(* leader's own term.                                                        *)
(*****************************************************************************)
OwesVote(c) == Owes(Me, c) /\ currentTerm[c] = Now
OwesAck     == Has(led[Now], Now, acked[Me][Now])

Load(t, k) ==
  /\ openTerm' = [openTerm EXCEPT ![Me] = Now]
  /\ openVote' = [openVote EXCEPT ![Me] = O!PromisedVote(Me, Now)]
  /\ openLog' = [openLog EXCEPT ![Me] = SubSeq(termLog[t], 1, k)]
  /\ openCommit' = [openCommit EXCEPT ![Me] = 0]
  /\ O!BecomeFollower(Me)
  /\ UNCHANGED <<openCommitted, requests, promise, termLog, founded>>

LoadCandidate(c) ==
  /\ In("load to vote") /\ OwesVote(c) /\ Load(W(c), N(c))
  /\ turn' = [turn EXCEPT !.phase = "vote", !.candidate = c]

LoadToVote == \E c \in Server : LoadCandidate(c)

Stand ==
  /\ In("vote") /\ turn.candidate = Me /\ Enter("load to ack")
  /\ openVote' = [openVote EXCEPT ![Me] = Me]
  /\ openRole' = [openRole EXCEPT ![Me] = "Candidate"]
  /\ openVotes' = [openVotes EXCEPT ![Me] = @ \cup {Me}]
  /\ requests' = [requests EXCEPT ![Me] = [term |-> Now, index |-> N(Me), entry_term |-> W(Me)]]
  /\ UNCHANGED <<openTerm, openLog, openMatch, commits, promise, termLog, founded>>

Vote ==
  /\ In("vote") /\ turn.candidate # Me /\ Enter("load to ack")
  /\ openVote' = [openVote EXCEPT ![Me] = turn.candidate]
  /\ openVotes' = [openVotes EXCEPT ![turn.candidate] = @ \cup {Me}]
  /\ O!PromiseVote(Me, Now, turn.candidate)
  /\ UNCHANGED <<openTerm, openLog, openRole, openMatch, commits, requests, termLog, founded>>

LoadToAck == In("load to ack") /\ OwesAck /\ role[Me] # "Leader" /\ Load(Now, Len(led[Now])) /\ Enter("ack")

NextTerm == IF Now < currentTerm[Me] THEN Begin("load to vote", Me, Now + 1) ELSE Enter("idle")

Ack ==
  LET k == acked[Me][Now]
  IN  /\ In("ack") /\ NextTerm
      /\ promise' = [promise EXCEPT ![Me] = [term |-> Now, vote |-> O!PromisedVote(Me, Now),
                                             index |-> k, entry_term |-> Now]]
      /\ openMatch' = [j \in Server |-> IF openRole[j] = "Leader" /\ openTerm[j] = Now
                                          THEN [openMatch[j] EXCEPT ![Me] = Core!Max(@, k)]
                                          ELSE openMatch[j]]
      /\ UNCHANGED <<openTerm, openVote, openLog, openRole, openVotes, commits, requests, termLog, founded>>

Skip == /\ \/ In("load to vote") /\ ~ (\E c \in Server : OwesVote(c)) /\ Enter("load to ack")
           \/ In("load to ack") /\ OwesAck /\ role[Me] = "Leader" /\ Enter("ack")
           \/ In("load to ack") /\ ~ OwesAck /\ NextTerm
           \/ In("idle") /\ UNCHANGED turn
        /\ UNCHANGED open

Step == \/ OnSend \/ OnHear \/ OnResponse \/ OnRead \/ OnCompact \/ OnJoin \/ OnFail
        \/ OnTimeout \/ OnVoteRequest \/ OnAppend \/ OnSnapshot \/ OnRestart
        \/ OnWin \/ OnPropose \/ OnChange \/ OnAdmit \/ OnCommit \/ OnSave
        \/ Found \/ PutNoOp \/ CatchUp \/ LoadToVote \/ Stand \/ Vote \/ LoadToAck \/ Ack \/ Skip
-----------------------------------------------------------------------------
Entry     == Core!Entry \cup [term : Term, members : Membership]
Admission == [waits : BOOLEAN, term : Term, index : Index]

Message ==
  Core!VoteRequest \cup Core!VoteResponse \cup Core!AppendResponse \cup
  [mtype : {"AppendRequest"}, mterm : Term, mprevLogIndex : Index, mprevLogTerm : Term,
   mentries : Seq(Entry), mcommitIndex : Index, msource : Server, mdest : Server] \cup
  [mtype : {"SnapshotRequest"}, mterm : Term, mlog : Seq(Entry), mmembers : Membership,
   msource : Server, mdest : Server] \cup
  [mtype : {"PreVoteRequest"}, mterm : Term, mlastLogTerm : Term, mlastLogIndex : Index,
   msource : Server, mdest : Server] \cup
  [mtype : {"PreVoteResponse"}, mterm : Term, mvoteGranted : BOOLEAN, msource : Server, mdest : Server] \cup
  [mtype : {"TimeoutNow"}, mterm : Term, msource : Server, mdest : Server] \cup
  [mtype : {"SnapshotResponse"}, mterm : Term, msource : Server, mdest : Server] \cup
  [mtype : {"HeartbeatRequest"}, mterm : Term, mround : Nat, msource : Server, mdest : Server] \cup
  [mtype : {"HeartbeatResponse"}, mterm : Term, mround : Nat, msource : Server, mdest : Server] \cup
  [mtype : {"JoinRequest"}, mnonce : Nat, msource : Server, mdest : Server] \cup
  [mtype : {"JoinResponse"}, mterm : Term, mindex : Index, mnonce : Nat, msource : Server, mdest : Server]

Types ==
  /\ currentTerm \in [Server -> Term] /\ votedFor \in [Server -> Server \cup {Nil}]
  /\ log \in [Server -> Seq(Entry)] /\ role \in [Server -> Core!Role]
  /\ commitIndex \in [Server -> Index] /\ snapshot \in [Server -> Index] /\ lastIndex \in [Server -> Index]
  /\ votesGranted \in [Server -> SUBSET Server] /\ preVotes \in [Server -> SUBSET Server]
  /\ nextIndex \in [Server -> [Server -> Index \ {0}]] /\ matchIndex \in [Server -> [Server -> Index]]
  /\ elected \subseteq [term : Term, leader : Server]
  /\ committed \in Seq([entry : Entry, term : Term])
  /\ stable \in [Server -> [term : Term, vote : Server \cup {Nil}, log : Seq(Entry), snapshot : Index,
                            members : Membership, admitted : Admission]]
  /\ round \in [Server -> Nat] /\ answered \in [Server -> [Server -> Nat]]
  /\ reads \in [Server -> SUBSET [round : Nat, index : Index, floor : Index]]
  /\ changes \subseteq [index : Index, term : Term, members : Membership] /\ IsFiniteSet(changes)
  /\ baseMembers \in [Server -> Membership]
  /\ admitted \in [Server -> Admission] /\ wipes \in [Server -> Nat]
  /\ admissions \subseteq [index : Index, term : Term, server : Server, nonce : Nat]

MessageTypes == messages \subseteq Message /\ unsent \subseteq Message

HistoryTypes ==
  /\ led \in [Term -> Seq(Entry)]
  /\ ballot \in [Server -> [Term -> Server \cup {Nil}]] /\ savedBallot \in [Server -> [Term -> Server \cup {Nil}]]
  /\ acked \in [Server -> [Term -> Index]] /\ savedAcked \in [Server -> [Term -> Index]]

OpenTypes ==
  /\ openTerm \in [Server -> Term] /\ openVote \in [Server -> Server \cup {Nil}]
  /\ openLog \in [Server -> Seq(O!Entry)] /\ openRole \in [Server -> Core!Role]
  /\ openCommit \in [Server -> Index] /\ openVotes \in [Server -> SUBSET Server]
  /\ openMatch \in [Server -> [Server -> Index]]
  /\ requests \in [Server -> [term : Term, index : Index, entry_term : Term]]
  /\ promise \in [Server -> [term : Term, vote : Server \cup {Nil}, index : Index, entry_term : Term]]
  /\ termLog \in UNION {[D -> Seq(O!Entry)] : D \in SUBSET Term}
  /\ openCommitted \in Seq([entry : O!Entry, term : Term])

\* A pause is long enough.
Turns ==
  LET later == 4 * (currentTerm[Me] - Now)
  IN  /\ pause \in Nat /\ founded \in BOOLEAN
      /\ turn \in [phase : {"idle", "found", "no-op", "commit", "load to vote", "vote", "load to ack", "ack"},
                   server : Server, term : Term, candidate : Server]
      /\ founded <=> turn.phase # "found"
      /\ turn.phase # "idle" => pause >= 1
      /\ turn.phase = "no-op" => pause >= 2
      /\ turn.phase = "load to vote" => later >= 0 /\ pause >= later + 4
      /\ turn.phase = "vote" => later >= 0 /\ pause >= later + 3
      /\ turn.phase = "load to ack" => later >= 0 /\ pause >= later + 2
      /\ turn.phase = "ack" => later >= 0 /\ pause >= later + 1

Ready     == turn.phase = "idle"
Replaying == turn.phase \in {"load to vote", "vote", "load to ack", "ack"}

\* Few lemmas need to look into these.
HIDE DEF LatestUpTo, MembersAt, IsConfirmed, IndexToRead, IsAskedToLead, ListOf, SharedLength,
         IsFirstStep, IsLastStep, SufficeToElect, SufficeToCommit, O!LostPromises, O!WinByQuorum, O!CommitOnQuorum
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 1. Terms and votes. A message that has left its sender says nothing  *)
(* that the sender has not saved.                                            *)
(*****************************************************************************)

DiskIsBehind ==
  \A i \in Server :
     /\ stable[i].term <= currentTerm[i] /\ stable[i].snapshot <= snapshot[i]
     /\ role[i] # "Down" => snapshot[i] <= commitIndex[i]
     /\ role[i] \in {"Candidate", "Leader"} => currentTerm[i] > 0
     /\ admitted[i].waits => currentTerm[i] = 0
     /\ stable[i].admitted.waits => stable[i].term = 0

VoteRequestsAreTrue ==
  \A m \in Sent("VoteRequest") :
     LET c == m.msource
     IN  /\ m.mterm \in 1..currentTerm[c]
         /\ IF m \in unsent THEN role[c] # "Down" ELSE m.mterm <= stable[c].term
         /\ m.mterm = currentTerm[c] /\ c \in Candidates => m.mlastLogIndex = N(c) /\ m.mlastLogTerm = W(c)

BallotsBind ==
  \A i, c \in Server, t \in Term :
     ballot[i][t] = c => /\ t \in 1..currentTerm[i]
                         /\ t = currentTerm[i] => votedFor[i] = c
                         /\ c # i => t <= stable[c].term

SavedBallots ==
  \A i \in Server, t \in Term :
     /\ savedBallot[i][t] # Nil => /\ t <= stable[i].term
                                   /\ t = stable[i].term => stable[i].vote = savedBallot[i][t]
     /\ savedBallot[i][t] # Nil \/ t < stable[i].term => ballot[i][t] = savedBallot[i][t]

VotesAreCast ==
  \A m \in Sent("VoteResponse") :
     m.mvoteGranted => IF m \in unsent THEN role[m.msource] # "Down" /\ ballot[m.msource][m.mterm] = m.mdest
                                       ELSE savedBallot[m.msource][m.mterm] = m.mdest

Tallies ==
  \A c \in Candidates : \A v \in votesGranted[c] : v = c \/ savedBallot[v][currentTerm[c]] = c

OwnVotes ==
  \A i \in Server : role[i] \in {"Candidate", "Leader"} =>
     /\ ballot[i][currentTerm[i]] = i
     /\ stable[i].term = currentTerm[i] => savedBallot[i][currentTerm[i]] = i /\ Len(stable[i].log) <= N(i)
     /\ role[i] = "Leader" => stable[i].term = currentTerm[i]

\* A server that has another's vote has sent a request, and so has saved its term.
WinnersHaveSaved == \A i \in Candidates : MayWin(i) => stable[i].term = currentTerm[i]

Wins(i) == Ready /\ role[i] = "Candidate" /\ MayWin(i) /\ SufficeToElect(i, votesGranted[i])

\* This follows in part 6. Induction steps may use it, as they may any lemma.
FreshTerm == \A i \in Server : Wins(i) => ~ HasLeader(currentTerm[i])

ElectedAreSaved == \A e \in elected : e.term <= stable[e.leader].term /\ HasLeader(e.term)

LEMMA Types /\ Step => DiskIsBehind'
LEMMA DiskIsBehind /\ Step => VoteRequestsAreTrue' /\ BallotsBind' /\ ElectedAreSaved'
LEMMA DiskIsBehind /\ VoteRequestsAreTrue /\ OnVoteRequest => BallotsBind'
LEMMA DiskIsBehind /\ SavedBallots /\ OnRestart => BallotsBind'
LEMMA DiskIsBehind /\ BallotsBind /\ Step => SavedBallots'
LEMMA Types /\ Step => VotesAreCast' /\ Tallies'
LEMMA BallotsBind /\ SavedBallots /\ (OnTimeout \/ OnVoteRequest \/ OnSave) => VotesAreCast' /\ Tallies'
LEMMA VotesAreCast /\ OnResponse => Tallies'
LEMMA DiskIsBehind /\ Step => OwnVotes'
LEMMA BallotsBind /\ OnVoteRequest => OwnVotes'
LEMMA WinnersHaveSaved /\ OnWin => OwnVotes' /\ ElectedAreSaved'
LEMMA DiskIsBehind /\ Tallies /\ SavedBallots /\ BallotsBind => WinnersHaveSaved
LEMMA Types /\ Step => ElectionSafety'
LEMMA ElectedAreSaved /\ FreshTerm /\ OnWin => ElectionSafety'

Elections == /\ DiskIsBehind /\ VoteRequestsAreTrue /\ BallotsBind /\ SavedBallots /\ VotesAreCast
             /\ Tallies /\ OwnVotes /\ WinnersHaveSaved /\ ElectedAreSaved /\ ElectionSafety
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 2. Every log, in memory, on a disk or in a message, is a piece of    *)
(* some leader's log.                                                        *)
(*****************************************************************************)

Agree(a, b, n) == n <= Len(a) /\ n <= Len(b) /\ \A k \in 1..n : a[k].term = b[k].term

LeadersHaveLed ==
  \A i \in Leaders : /\ HasLeader(currentTerm[i]) /\ N(i) = Len(led[currentTerm[i]])
                     /\ Agree(log[i], led[currentTerm[i]], N(i))

OneLeader  == \A i, j \in Leaders : currentTerm[i] = currentTerm[j] => i = j
AppendOnly == FreshTerm /\ LeadersHaveLed

LedEndsWithOwn == \A t \in Term : HasLeader(t) => t > 0 /\ Core!LastTerm(led[t]) = t

RequestsArePieces ==
  \A m \in Sent("AppendRequest") :
     LET prev == m.mprevLogIndex
         l    == led[m.mterm]
     IN  /\ HasLeader(m.mterm) /\ LastIndex(m) <= Len(l)
         /\ m.mprevLogTerm = Core!TermAt(l, prev)
         /\ \A k \in (prev + 1)..LastIndex(m) : m.mentries[k - prev].term = l[k].term

SnapshotsArePieces == \A m \in Sent("SnapshotRequest") : Agree(m.mlog, led[m.mterm], Len(m.mlog))

IsCopy(l, k)   == Agree(l, led[l[k].term], k)
LogsAreCopies  == \A i \in Server : \A k \in 1..N(i) : IsCopy(log[i], k)
DisksAreCopies == \A i \in Server : \A k \in 1..Len(stable[i].log) : IsCopy(stable[i].log, k)
LedAreCopies   == \A t \in Term : \A k \in 1..Len(led[t]) : IsCopy(led[t], k)

OneEntrySuffices ==
  \A i \in Server, t \in Term : \A k \in 1..N(i) : Has(led[t], log[i][k].term, k) => Agree(log[i], led[t], k)

NoFutureEntries ==
  \A i \in Server : /\ \A k \in 1..N(i) : log[i][k].term <= currentTerm[i]
                    /\ \A k \in 1..Len(stable[i].log) : stable[i].log[k].term <= stable[i].term

NoFutureLed == \A t \in Term : \A k \in 1..Len(led[t]) : led[t][k].term <= t

CandidatesAreAhead == \A c \in Candidates : \A k \in 1..N(c) : log[c][k].term < currentTerm[c]

Ascends(l)  == \A j, k \in 1..Len(l) : j <= k => l[j].term <= l[k].term
TermsAscend == (\A i \in Server : Ascends(log[i])) /\ (\A t \in Term : Ascends(led[t]))

\* Term and index determine the rest of an entry.
IsOriginal(e, k) == k \in 1..Len(led[e.term]) /\ e = led[e.term][k]
AreOriginals(l)  == \A k \in 1..Len(l) : IsOriginal(l[k], k)

LogsHaveOriginals      == \A i \in Server : AreOriginals(log[i])
DisksHaveOriginals     == \A i \in Server : AreOriginals(stable[i].log)
SnapshotsHaveOriginals == \A m \in Sent("SnapshotRequest") : AreOriginals(m.mlog)
RequestsHaveOriginals  ==
  \A m \in Sent("AppendRequest") :
     \A k \in (m.mprevLogIndex + 1)..LastIndex(m) : IsOriginal(m.mentries[k - m.mprevLogIndex], k)

SameTerms(a, b) == Len(a) = Len(b) /\ Agree(a, b, Len(a))

SnapshotsFit ==
  \A i \in Server, m \in Sent("SnapshotRequest") : \A n \in 1..Len(m.mlog) :
     Core!Contains(log[i], n, m.mlog[n]) <=> Has(log[i], m.mlog[n].term, n)

(*****************************************************************************)
(* A torn write keeps the entries that the disk and the memory share.        *)
(*****************************************************************************)
IsShared(i, k) == stable[i].log[k] = log[i][k]
Both(i)        == Core!Min(Len(stable[i].log), N(i))
Shared(i)      == {k \in 0..Both(i) : \A l \in 1..k : IsShared(i, l)}
EndsShared(i, k) == (\A l \in 1..k : IsShared(i, l)) /\ (k = Both(i) \/ ~ IsShared(i, k + 1))

LongestShared ==
  \A i \in Server : LET k == CHOOSE k \in Shared(i) : \A h \in Shared(i) : h <= k
                    IN  k \in 0..Both(i) /\ EndsShared(i, k)

SharedPartEnds == \A i \in Server : \E k \in 0..Both(i) : EndsShared(i, k)

SharesTerm(i, n) == Core!TermAt(stable[i].log, n) = Core!TermAt(log[i], n)

SharedEntries == \A i \in Server : \A n \in 1..Both(i) : SharesTerm(i, n) => \A k \in 1..n : IsShared(i, k)

WritesKeepShared ==
  \A i \in Server : \A n \in 0..Both(i) : SharesTerm(i, n) => n <= CHOOSE k \in 0..Both(i) : EndsShared(i, k)

WritesKeepEntries ==
  \A i \in Server : \A n \in 0..Both(i) : SharesTerm(i, n) => n <= SharedLength(stable[i].log, log[i])

Lead == OnWin \/ OnPropose \/ OnChange \/ OnAdmit

LEMMA Types /\ Step => LeadersHaveLed' /\ OneLeader' /\ LedEndsWithOwn' /\ CandidatesAreAhead'
LEMMA AppendOnly /\ OneLeader /\ DiskIsBehind /\ Lead => LeadersHaveLed' /\ OneLeader' /\ LedEndsWithOwn'
LEMMA NoFutureEntries /\ OnTimeout => CandidatesAreAhead'
LEMMA AppendOnly /\ Step => RequestsArePieces' /\ SnapshotsArePieces' /\ LogsAreCopies' /\ DisksAreCopies'
LEMMA SnapshotsArePieces /\ LedAreCopies /\ OnSnapshot => LogsAreCopies'
LEMMA LogsAreCopies /\ DisksAreCopies /\ (OnSave \/ OnRestart) => LogsAreCopies' /\ DisksAreCopies'
LEMMA AppendOnly /\ LogsAreCopies /\ Step => LedAreCopies'
LEMMA LogsAreCopies /\ LedAreCopies => OneEntrySuffices
LEMMA DiskIsBehind /\ Step => NoFutureEntries'
LEMMA RequestsArePieces /\ NoFutureLed /\ OnAppend => NoFutureEntries'
LEMMA SnapshotsArePieces /\ NoFutureLed /\ OnSnapshot => NoFutureEntries'
LEMMA NoFutureEntries /\ Step => NoFutureLed'
LEMMA LogsAreCopies /\ LedAreCopies /\ NoFutureLed => TermsAscend
LEMMA Types /\ Step
        => LogsHaveOriginals' /\ DisksHaveOriginals' /\ SnapshotsHaveOriginals' /\ RequestsHaveOriginals'
LEMMA AppendOnly /\ Lead
        => LogsHaveOriginals' /\ DisksHaveOriginals' /\ SnapshotsHaveOriginals' /\ RequestsHaveOriginals'
LEMMA LogsHaveOriginals /\ OnSend => SnapshotsHaveOriginals' /\ RequestsHaveOriginals'
LEMMA RequestsHaveOriginals /\ OnAppend => LogsHaveOriginals'
LEMMA SnapshotsHaveOriginals /\ OnSnapshot => LogsHaveOriginals'
LEMMA LogsHaveOriginals /\ DisksHaveOriginals /\ (OnSave \/ OnRestart)
        => LogsHaveOriginals' /\ DisksHaveOriginals'
LEMMA LogsHaveOriginals /\ SnapshotsHaveOriginals => SnapshotsFit
LEMMA LogsAreCopies /\ DisksAreCopies /\ LogsHaveOriginals /\ DisksHaveOriginals => SharedEntries
USE DEF SharedLength
LEMMA SharedPartEnds /\ WritesKeepShared => WritesKeepEntries
HIDE DEF SharedLength, IsShared, IsOriginal, Core!Contains, Hears
LEMMA Types => LongestShared
LEMMA LongestShared => SharedPartEnds
LEMMA SharedPartEnds /\ SharedEntries => WritesKeepShared
LEMMA Types /\ OnFail => RequestsHaveOriginals' /\ SnapshotsHaveOriginals'
USE DEF IsShared, IsOriginal, Core!Contains
HIDE DEF Core!Receives
LEMMA \A i, v \in Server, m \in Sent("AppendRequest"), k \in Index :
        /\ RequestsArePieces!(m) /\ OneEntrySuffices!(i, m.mterm)!(m.mprevLogIndex) /\ LogsAreCopies!(v)!(k)
        /\ LedAreCopies!(m.mterm)!(k) /\ HandleAppendRequest(i, m)
        => LogsAreCopies!(v)!(k)'
USE DEF Core!Receives, Hears
LEMMA LogsAreCopies /\ LogsHaveOriginals => LogMatching

Logs ==
  /\ LeadersHaveLed /\ OneLeader /\ LedEndsWithOwn /\ RequestsArePieces /\ SnapshotsArePieces
  /\ LogsAreCopies /\ DisksAreCopies /\ LedAreCopies /\ OneEntrySuffices /\ NoFutureEntries
  /\ NoFutureLed /\ CandidatesAreAhead /\ TermsAscend /\ LogsHaveOriginals /\ DisksHaveOriginals
  /\ SnapshotsHaveOriginals /\ RequestsHaveOriginals /\ SnapshotsFit /\ LongestShared /\ SharedPartEnds
  /\ SharedEntries /\ WritesKeepShared /\ WritesKeepEntries
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 3. Committed entries and snapshots. OpenSpec records the lowest term *)
(* in which each entry was committed. From that term on it is final.         *)
(*****************************************************************************)

IsFinal(n, u) == n <= Len(openCommitted) /\ \A k \in 1..n : openCommitted[k].term <= u

HasFinal(l, n) ==
  n <= Len(l) /\ n <= Len(openCommitted) /\ \A k \in 1..n : l[k].term = openCommitted[k].entry.term

\* This follows in part 6.
FinalSurvives ==
  \A u \in Term : \A k \in 1..Len(openCommitted) :
     openCommitted[k].term <= u /\ HasLeader(u) => Has(led[u], openCommitted[k].entry.term, k)

RecordsAscend ==
  \A j, k \in 1..Len(openCommitted) : j <= k => openCommitted[j].term <= openCommitted[k].term

CommitsAreFinal ==
  \A i \in Server : /\ IsFinal(commitIndex[i], currentTerm[i]) /\ IsFinal(snapshot[i], currentTerm[i])
                    /\ IsFinal(stable[i].snapshot, stable[i].term)

RequestsAreFinal ==
  /\ \A m \in Sent("AppendRequest") : IsFinal(m.mcommitIndex, m.mterm)
  /\ \A m \in Sent("SnapshotRequest") : IsFinal(Len(m.mlog), m.mterm)

FollowersHaveFinal == \A i \in Server : role[i] # "Leader" => HasFinal(log[i], commitIndex[i])
LogsHaveFinal      == \A i \in Server : HasFinal(log[i], commitIndex[i])

SnapshotsHaveFinal ==
  \A i \in Server : HasFinal(log[i], snapshot[i]) /\ HasFinal(stable[i].log, stable[i].snapshot)

\* So no request conflicts with an entry that its receiver has committed.
LeadersHaveCommits ==
  \A i \in Server, u \in Term : currentTerm[i] <= u /\ HasLeader(u) => Agree(log[i], led[u], commitIndex[i])

RecordsAgree ==
  /\ Len(committed) = Len(openCommitted)
  /\ \A k \in 1..Len(committed) : /\ committed[k].entry.term = openCommitted[k].entry.term
                                  /\ committed[k].term >= openCommitted[k].term

RecordsAreOriginals == \A k \in 1..Len(committed) : IsOriginal(committed[k].entry, k)

\* A leader also leads in OpenSpec. Part 6 proves these two.
LeadersLead ==
  \A i \in Leaders : /\ openRole[i] = "Leader" /\ openTerm[i] = currentTerm[i]
                     /\ openCommit[i] = IF i = Me /\ turn.phase \in {"no-op", "commit"} THEN 0 ELSE commitIndex[i]

LeadersLogsMatch == \A i \in Leaders : turn.phase # "no-op" => SameTerms(openLog[i], log[i])

LEMMA LeadersLead /\ Step => RecordsAscend'
LEMMA DiskIsBehind /\ Step => CommitsAreFinal'
LEMMA RequestsAreFinal /\ (OnAppend \/ OnSnapshot) => CommitsAreFinal'
LEMMA CommitsAreFinal /\ DiskIsBehind /\ Step => RequestsAreFinal'
LEMMA RecordsAscend /\ LeadersLead /\ OnCommit => CommitsAreFinal' /\ RequestsAreFinal'
LEMMA LogsHaveFinal /\ Step => FollowersHaveFinal' /\ SnapshotsHaveFinal'
LEMMA LogsHaveFinal /\ LeadersHaveCommits /\ RequestsArePieces /\ RequestsAreFinal /\ FinalSurvives
        /\ OneEntrySuffices /\ OnAppend => FollowersHaveFinal'
LEMMA DiskIsBehind /\ LeadersHaveCommits /\ RequestsArePieces /\ OnAppend => SnapshotsHaveFinal'
LEMMA LogsHaveFinal /\ SnapshotsArePieces /\ RequestsAreFinal /\ FinalSurvives /\ OneEntrySuffices
        /\ OnSnapshot => FollowersHaveFinal' /\ SnapshotsHaveFinal'
LEMMA \A i, v \in Server :
        DiskIsBehind!(i) /\ SnapshotsHaveFinal!(i) /\ WritesKeepEntries!(i)!(stable[i].snapshot) /\ Restart(i)
          => FollowersHaveFinal!(v)' /\ SnapshotsHaveFinal!(v)'
LEMMA FollowersHaveFinal /\ CommitsAreFinal /\ FinalSurvives /\ LeadersHaveLed => LogsHaveFinal
LEMMA LogsHaveFinal /\ CommitsAreFinal /\ FinalSurvives => LeadersHaveCommits
LEMMA CommitsAreFinal /\ RequestsAreFinal /\ Step => RecordsAgree'
LEMMA LeadersLead /\ LeadersLogsMatch /\ OnCommit => RecordsAgree'
LEMMA CommitsAreFinal /\ RequestsAreFinal /\ RecordsAgree /\ Step => RecordsAreOriginals'
LEMMA AppendOnly /\ Lead => RecordsAreOriginals'
LEMMA LogsHaveOriginals /\ OnCommit => RecordsAreOriginals'
LEMMA RecordsAgree /\ FinalSurvives /\ LeadersHaveLed /\ LogsHaveOriginals /\ RecordsAreOriginals
        => LeaderCompleteness
LEMMA RecordsAgree /\ LogsHaveFinal /\ LogsHaveOriginals /\ RecordsAreOriginals => StateMachineSafety

Commits ==
  /\ RecordsAscend /\ CommitsAreFinal /\ RequestsAreFinal /\ FollowersHaveFinal /\ LogsHaveFinal
  /\ SnapshotsHaveFinal /\ LeadersHaveCommits /\ RecordsAgree /\ RecordsAreOriginals
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 4. A server keeps what it has acknowledged, and votes only for logs  *)
(* that have it, unless a later leader was elected without it. That is the   *)
(* rule KeepAcknowledged of OpenSpec.                                        *)
(*****************************************************************************)

SavedAcks ==
  \A i \in Server, t \in Term :
     /\ savedAcked[i][t] <= acked[i][t] /\ acked[i][t] <= Len(led[t])
     /\ acked[i][t] > 0 => t <= currentTerm[i] /\ (t = currentTerm[i] => i \notin Candidates)
     /\ savedAcked[i][t] > 0 => t <= stable[i].term
     /\ t < stable[i].term => savedAcked[i][t] = acked[i][t]

AcksAreTrue ==
  \A m \in Sent("AppendResponse") :
     m.msuccess => IF m \in unsent THEN role[m.msource] # "Down" /\ m.mindex <= acked[m.msource][m.mterm]
                                   ELSE m.mindex <= savedAcked[m.msource][m.mterm]

MatchesAreSaved ==
  \A i \in Leaders :
     LET t == currentTerm[i]
     IN  /\ N(i) <= acked[i][t]
         /\ \A j \in Server : matchIndex[i][j] <= savedAcked[j][t]
         /\ \A k \in 1..Len(stable[i].log) : Has(log[i], t, k) => k <= savedAcked[i][t]

MissedUpTo(u, t, k) == \E w \in (t + 1)..u : HasLeader(w) /\ ~ Has(led[w], t, k)

\* In term u, the log l keeps entry k of the leader of term t, or all its entries up to n.
Kept(l, u, t, k)  == k <= Len(led[t]) => Has(l, led[t][k].term, k) \/ MissedUpTo(u, led[t][k].term, k)
Keeps(l, u, t, n) == \A k \in 1..n : Kept(l, u, t, k)

AckedIsKept == \A i \in Server, t \in Term : \A k \in 1..acked[i][t] : Kept(log[i], currentTerm[i], t, k)
SavedIsKept ==
  \A i \in Server, t \in Term : \A k \in 1..savedAcked[i][t] : Kept(stable[i].log, stable[i].term, t, k)

\* An entry that a leader lacks is missed, if it is in a log of that term or an earlier one.
LeadersHaveOrMiss ==
  \A i \in Server, u \in Term : \A k \in 1..N(i) :
     currentTerm[i] <= u /\ HasLeader(u) => Agree(log[i], led[u], k) \/ MissedUpTo(u, log[i][k].term, k)

NewerLogsInherit ==
  \A v, c \in Server : \A k \in 1..N(v) :
     W(c) > W(v) \/ (W(c) = W(v) /\ N(c) >= N(v))
       => Has(log[c], log[v][k].term, k) \/ MissedUpTo(currentTerm[c], log[v][k].term, k)

CandidatesInherit ==
  \A v \in Server, c \in Candidates, t \in Term :
     ballot[v][currentTerm[c]] = c /\ t < currentTerm[c] => Keeps(log[c], currentTerm[c], t, acked[v][t])

LEMMA DiskIsBehind /\ Step => SavedAcks'
LEMMA DiskIsBehind /\ AppendOnly /\ Lead => SavedAcks'
LEMMA DiskIsBehind /\ RequestsArePieces /\ SnapshotsArePieces /\ (OnAppend \/ OnSnapshot) => SavedAcks'
LEMMA Types /\ Step => AcksAreTrue' /\ MatchesAreSaved'
LEMMA SavedAcks /\ AppendOnly /\ (Lead \/ OnSave) => AcksAreTrue'
LEMMA AcksAreTrue /\ OnResponse => MatchesAreSaved'
LEMMA SavedAcks /\ OwnVotes /\ WinnersHaveSaved /\ CandidatesAreAhead /\ (Lead \/ OnSave) => MatchesAreSaved'
LEMMA LogsAreCopies /\ OneEntrySuffices /\ NoFutureEntries => LeadersHaveOrMiss
LEMMA DiskIsBehind /\ SavedAcks /\ Step => AckedIsKept' /\ SavedIsKept'
LEMMA DiskIsBehind /\ SavedAcks /\ LedEndsWithOwn /\ OnJoin => AckedIsKept' /\ SavedIsKept'
LEMMA AppendOnly /\ SavedAcks /\ Lead => AckedIsKept' /\ SavedIsKept'
HIDE DEF Core!Contains, Core!Receives, Hears
LEMMA \A i, v \in Server, m \in Sent("AppendRequest"), t \in Term, k \in Index :
        /\ RequestsArePieces!(m) /\ OneEntrySuffices!(i, m.mterm)!(m.mprevLogIndex) /\ AckedIsKept!(v, t)!(k)
        /\ LeadersHaveOrMiss!(i, m.mterm)!(k) /\ HandleAppendRequest(i, m)
        => AckedIsKept!(v, t)!(k)'
USE DEF Core!Receives  \* It shows that only a snapshot request is handled.
LEMMA \A i, j, v \in Server, t, u \in Term, k, n \in Index :
        /\ SnapshotsArePieces /\ SnapshotsFit /\ OneEntrySuffices!(i, u)!(n) /\ AckedIsKept!(v, t)!(k)
        /\ LeadersHaveOrMiss!(i, u)!(k) /\ LeadersHaveCommits!(i, u) /\ HandleSnapshotRequest(i, j, u, n)
        => AckedIsKept!(v, t)!(k)'
USE DEF Core!Contains, Hears
LEMMA AckedIsKept /\ OnSave => SavedIsKept'
LEMMA \A i, v \in Server, t \in Term, k \in Index :
        /\ AckedIsKept!(v, t)!(k) /\ SavedIsKept!(v, t)!(k) /\ SavedAcks!(v, t) /\ DiskIsBehind!(i)
        /\ WritesKeepEntries!(i)!(k) /\ Restart(i)
        => AckedIsKept!(v, t)!(k)' /\ SavedIsKept!(v, t)!(k)'
LEMMA LogsAreCopies /\ NoFutureEntries /\ TermsAscend => NewerLogsInherit
LEMMA BallotsBind /\ Step => CandidatesInherit'
LEMMA BallotsBind /\ DiskIsBehind /\ AckedIsKept /\ OnTimeout => CandidatesInherit'
LEMMA VoteRequestsAreTrue /\ AckedIsKept /\ NewerLogsInherit /\ OnVoteRequest => CandidatesInherit'
LEMMA AppendOnly /\ SavedAcks /\ BallotsBind /\ Lead => CandidatesInherit'
LEMMA SavedAcks /\ SavedBallots /\ OnRestart => CandidatesInherit'

Acks == /\ SavedAcks /\ AcksAreTrue /\ MatchesAreSaved /\ AckedIsKept /\ SavedIsKept
        /\ LeadersHaveOrMiss /\ NewerLogsInherit /\ CandidatesInherit
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Part 5. The two specifications have the same logs of leaders, and so the  *)
(* same memberships.                                                         *)
(*****************************************************************************)

\* What OpenSpec has proved of its own state.
Inherited ==
  /\ O!Types /\ O!Founded /\ O!InRange /\ O!PromisedTerms /\ O!PromisedEntries /\ O!Candidacies
  /\ O!LeaderHasTermLog /\ O!Runs /\ O!EntriesKeep /\ O!SameEntries /\ O!LogsHaveMembers
  /\ O!CommittedAreOriginals /\ O!CommittedSurvive /\ O!FreshTerm /\ O!Branches /\ O!OneEntrySuffices
  /\ O!NoFutureEntries

\* A new leader's no-op reaches OpenSpec one step late.
TermLogsMatch ==
  \A t \in Term :
     /\ t \in O!Led <=> t = 0 \/ HasLeader(t)
     /\ t \in O!Led => /\ Agree(termLog[t], led[t], Len(termLog[t]))
                       /\ Len(led[t]) = Len(termLog[t]) + (IF turn.phase = "no-op" /\ t = Now THEN 1 ELSE 0)

NewLeader ==
  /\ turn.phase \in {"no-op", "commit"} => role[Me] = "Leader" /\ currentTerm[Me] = Now
  /\ turn.phase = "no-op" => HasLeader(Now) /\ ~ IsMembership(led[Now][Len(led[Now])])

\* The entry e of RaftExtended is the entry f of OpenSpec, at index k.
Corresponds(e, f, k) == IF IsMembership(e) THEN Alike(e.members, f.members) ELSE f.members.since < k

EntriesMatch ==
  \A t \in O!Led : \A k \in 1..Len(termLog[t]) : Has(led[t], t, k) => Corresponds(led[t][k], termLog[t][k], k)

ChangesAreListed ==
  \A t \in Term : \A k \in 1..Len(led[t]) :
     led[t][k].term = t /\ IsMembership(led[t][k])
       => [index |-> k, term |-> t, members |-> led[t][k].members] \in changes

LogsAreListed ==
  \A i \in Server : \A k \in 1..N(i) :
     IsMembership(log[i][k]) => \E c \in changes : c.index = k /\ log[i][k] = [term |-> c.term, members |-> c.members]

LogsAreTermLogs ==
  \A i \in Server : turn.phase # "no-op" => O!Exists(W(i), N(i)) /\ Agree(log[i], termLog[W(i)], N(i))

LogsCorrespond ==
  \A i \in Server : \A k \in 1..N(i) : Ready => Corresponds(log[i][k], termLog[W(i)][k], k)

\* The membership of OpenSpec at index n of the log of i, and at the committed index n.
OpenMembers(i, n) == O!Members(W(i), n)
FinalMembers(n)   == IF n = 0 THEN [voters |-> Initial.voters, old |-> {}] ELSE
                       [voters |-> openCommitted[n].entry.members.voters, old |-> openCommitted[n].entry.members.old]

MembersStart ==
  \A i \in Server : \A n \in 0..N(i) :
     LET s == O!Since(W(i), n) IN Ready => s <= n /\ (s > 0 => IsMembership(log[i][s]))

MembersLast ==
  \A i \in Server : \A n \in 0..N(i) : \A k \in 0..n :
     Ready /\ O!Since(W(i), n) <= k => O!Alike(OpenMembers(i, k), OpenMembers(i, n))

FinalAreOpen ==
  \A i \in Server : \A n \in 0..commitIndex[i] : Ready => O!Alike(FinalMembers(n), OpenMembers(i, n))

\* A new server knows no membership until it gets one.
IsBase(c, n) == n <= Len(openCommitted) /\ (Alike(c, FinalMembers(n)) \/ (n = 0 /\ c = NoMembers))

BasesAreFinal ==
  \A i \in Server : IsBase(baseMembers[i], snapshot[i]) /\ IsBase(stable[i].members, stable[i].snapshot)

SnapshotsHaveMembers == \A m \in Sent("SnapshotRequest") : IsBase(m.mmembers, Len(m.mlog))

IsBlank(i, n) == snapshot[i] = 0 /\ baseMembers[i] = NoMembers /\ \A k \in 1..n : ~ IsMembership(log[i][k])

LatestIsLast ==
  \A i \in Server : \A n \in snapshot[i]..N(i) : \A k \in (snapshot[i] + 1)..n :
     IsMembership(log[i][k]) => k <= LatestUpTo(i, n).index

LatestIsEntry ==
  \A i \in Server : \A n \in snapshot[i]..N(i) :
     LET c == LatestUpTo(i, n)
     IN  IF c.index = 0 THEN c.members = baseMembers[i]
         ELSE c.index \in (snapshot[i] + 1)..n /\ IsMembership(log[i][c.index]) /\ log[i][c.index].members = c.members

LatestIsOpen ==
  \A i \in Server : \A n \in snapshot[i]..N(i) :
     LET c == LatestUpTo(i, n)
     IN  Ready /\ role[i] # "Down" =>
           IF IsBlank(i, n) THEN c.members = NoMembers
           ELSE Alike(c.members, OpenMembers(i, n)) /\ O!Since(W(i), n) <= Core!Max(c.index, snapshot[i])

LastChange(i, n) == LET at == {k \in 1..n : IsMembership(log[i][k])} IN CHOOSE k \in at : \A h \in at : h <= k

MembersAtAreOpen ==
  \A i \in Server : \A n \in 1..N(i) : Ready => Alike(MembersAt(log[i], n), OpenMembers(i, n))

LeadersKnowMembers == \A i \in Leaders : ~ IsBlank(i, N(i)) /\ O!LastMembership(i).voters # {}

\* A leader, and a candidate whose term is saved, have the same log in OpenSpec.
Stands(i) == role[i] = "Candidate" /\ openRole[i] = "Candidate" /\ openTerm[i] = currentTerm[i]
InOffice(i) == Ready /\ (role[i] = "Leader" \/ Stands(i))

OfficersHaveMembers ==
  \A i \in Server : InOffice(i) => /\ O!Alike(O!LastMembership(i), OpenMembers(i, N(i)))
                                   /\ role[i] = "Leader" => O!LastMembership(i).since = O!Since(W(i), N(i))

LeadersAgree ==
  \A i \in Leaders : Ready => /\ Alike(Latest(i).members, O!LastMembership(i))
                              /\ O!LastMembership(i).since <= N(i)
                              /\ O!LastMembership(i).since <= Core!Max(Latest(i).index, commitIndex[i])

(*****************************************************************************)
(* Part 6. OpenSpec has counted every vote and acknowledgement that is       *)
(* saved, except those that it is about to replay. So its quorums include    *)
(* those of RaftExtended.                                                    *)
(*****************************************************************************)

Unfounded ==
  ~ founded => /\ Len(openCommitted) = 0
               /\ \A i \in Server : openTerm[i] = 0 /\ Len(openLog[i]) = 0 /\ openCommit[i] = 0

OpenIsBehind ==
  /\ \A i \in Server : openTerm[i] <= stable[i].term
  /\ Replaying => /\ openTerm[Me] <= Now /\ stable[Me].term = currentTerm[Me]
                  /\ \A t \in Term : savedBallot[Me][t] = ballot[Me][t] /\ savedAcked[Me][t] = acked[Me][t]

Standing ==
  \A i \in Server : Stands(i) => i \in openVotes[i] /\ openCommit[i] = 0 /\ SameTerms(openLog[i], log[i])

PromisesAreSaved ==
  \A i \in Server :
     LET p == promise[i]
     IN  p.index <= savedAcked[i][p.entry_term] /\ (p.vote # Nil => savedBallot[i][p.term] = p.vote)

Loaded ==
  /\ turn.phase = "vote" => /\ OwesVote(turn.candidate) /\ openTerm[Me] = Now /\ openRole[Me] = "Follower"
                            /\ openVote[Me] = Nil /\ openCommit[Me] = 0
                            /\ SameTerms(openLog[Me], log[turn.candidate])
  /\ turn.phase = "ack" => OwesAck /\ openTerm[Me] = Now /\ Has(openLog[Me], Now, acked[Me][Now])

VotesAreCounted ==
  \A i, c \in Server : Owes(i, c) /\ savedBallot[i][currentTerm[c]] = c =>
     /\ Replaying /\ i = Me
     /\ Now < currentTerm[c] \/ (Now = currentTerm[c] /\ turn.phase \in {"load to vote", "vote"})

AcksAreCounted ==
  \A i \in Leaders, j \in Server :
     LET t == currentTerm[i]
     IN  Has(led[t], t, savedAcked[j][t]) => savedAcked[j][t] <= openMatch[i][j] \/ (Replaying /\ j = Me /\ Now <= t)

\* The server that OpenSpec restarts next holds no office that it still needs.
LoadersAreFree ==
  \/ turn.phase = "load to vote" /\ (\E c \in Server : OwesVote(c))
  \/ turn.phase = "load to ack" /\ OwesAck /\ role[Me] # "Leader"
  => role[Me] # "Leader" /\ ~ Stands(Me)

PromisesAreLed ==
  \A i \in Server :
     LET p == promise[i]
     IN  p.entry_term > 0 => Has(led[p.entry_term], p.entry_term, p.index) /\ p.index <= acked[i][p.entry_term]

PromisesAreInLogs == \A i \in Server : promise[i].entry_term = currentTerm[i] => W(i) = currentTerm[i]

OwedInOrder ==
  \A i, c \in Server : Owes(i, c) => promise[i].entry_term < currentTerm[c] /\ O!PromisedVote(i, currentTerm[c]) = Nil

\* The guard KeepAcknowledged of both kinds of restart.
KeptIsNotLost ==
  \A i, c \in Server :
     LET p == promise[i]
     IN  turn.phase # "no-op" /\ Keeps(log[c], currentTerm[c], p.entry_term, p.index)
           => O!LostPromises(i, currentTerm[c], N(c), W(c)) = {}

CandidatesLoseNothing ==
  \A i, c \in Server : Replaying /\ Owes(i, c) => O!LostPromises(i, currentTerm[c], N(c), W(c)) = {}

LeadersLoseNothing ==
  \A i \in Server, t \in O!Led : promise[i].entry_term <= t => O!LostPromises(i, t, Len(termLog[t]), t) = {}

VotersFindCandidates ==
  turn.phase = "vote" /\ turn.candidate # Me =>
     LET c == turn.candidate
     IN  Stands(c) /\ requests[c] = [term |-> Now, index |-> N(c), entry_term |-> W(c)]

(*****************************************************************************)
(* Counting.                                                                 *)
(*****************************************************************************)
Group == SUBSET Server

SizesGrow == \A A, B \in Group : A \subseteq B => O!Size(A) <= O!Size(B)

MajoritiesAgree == \A V, P \in Group : HasMajority(V, P) => O!Size(V \cap P) > O!Size(V \ P) /\ V # {}

MajoritiesCarry ==
  \A V, P, U, Q \in Group : V = U /\ P \subseteq Q /\ HasMajority(V, P) => O!IsMajorityOf(Q, U) /\ V # {}

Holders(i, k) == {j \in Server : matchIndex[i][j] >= k \/ (j = i /\ k <= Len(stable[i].log))}

WinnersStand == \A i \in Server : Wins(i) => Stands(i) /\ votesGranted[i] \subseteq openVotes[i]

WinnersKnowMembers ==
  \A i \in Server : Wins(i) => /\ ~ IsBlank(i, N(i)) /\ O!LastMembership(i).voters # {}
                               /\ Alike(Latest(i).members, O!LastMembership(i))

WinnersAreElected == \A i \in Server : Wins(i) => O!Elect(i)

HoldersHaveAcked ==
  \A i \in Leaders, k \in Index :
     Ready /\ Has(log[i], currentTerm[i], k) => Holders(i, k) \subseteq O!Acknowledgers(i, k)

HoldersAreQuorum ==
  \A i \in Leaders, k \in Index :
     Ready /\ Has(log[i], currentTerm[i], k) /\ SufficeToCommit(i, Holders(i, k)) => O!CommitOnQuorum(i, k)

\* OpenSpec takes voters as lists.
Lists == \A S \in Group : ListOf(S) \in O!ServerList /\ O!ListedServers(ListOf(S)) = S

OpenInRange == \A i \in Server : O!LastMembership(i).since <= Len(openLog[i]) /\ openCommit[i] <= Len(openLog[i])

Replay == LoadToVote \/ Stand \/ Vote \/ LoadToAck \/ Ack

LEMMA Types /\ Step => TermLogsMatch' /\ NewLeader' /\ EntriesMatch' /\ ChangesAreListed'
LEMMA AppendOnly /\ LeadersLead /\ NewLeader /\ (Lead \/ PutNoOp) => TermLogsMatch' /\ NewLeader'
LEMMA FreshTerm /\ WinnersStand /\ Standing /\ DiskIsBehind /\ OnWin => TermLogsMatch'
LEMMA LedEndsWithOwn /\ NewLeader /\ LeadersLead /\ PutNoOp => TermLogsMatch'
LEMMA \A t \in Term, k \in Index :
        ChangesAreListed!(t)!(k) /\ LeadersHaveLed /\ CandidatesAreAhead /\ Lead => ChangesAreListed!(t)!(k)'
LEMMA \A i \in Server, t \in Term, k \in Index :
        /\ EntriesMatch!(t)!(k) /\ FreshTerm!(i) /\ TermLogsMatch!(t) /\ DiskIsBehind!(i) /\ WinnersStand!(i)
        /\ Standing!(i) /\ CandidatesAreAhead!(i) /\ BecomeLeader(i)
        => EntriesMatch!(t)!(k)'
LEMMA \A i, j \in Server, v \in Value, c \in Membership, t \in Term, k \in Index :
        /\ EntriesMatch!(t)!(k) /\ LeadersHaveLed!(i) /\ LeadersLead!(i) /\ TermLogsMatch!(t) /\ LeadersAgree!(i)
        /\ (ClientRequest(i, v) \/ ChangeMembership(i, c) \/ HandleJoinRequest(i, j))
        => EntriesMatch!(t)!(k)'
LEMMA NewLeader /\ LeadersLead /\ TermLogsMatch /\ O!LeaderHasTermLog /\ O!Types /\ PutNoOp => EntriesMatch'
LEMMA ChangesAreListed /\ LogsHaveOriginals => LogsAreListed
LEMMA LogsAreCopies /\ TermLogsMatch => LogsAreTermLogs
LEMMA \A i \in Server, k \in Index :
        /\ LogsAreTermLogs!(i) /\ LogsHaveOriginals!(i) /\ TermLogsMatch!(log[i][k].term)
        /\ EntriesMatch!(log[i][k].term)!(k) /\ O!SameEntries /\ O!Branches
        => LogsCorrespond!(i)!(k)
LEMMA \A i \in Server, n \in Index :
        LogsAreTermLogs!(i) /\ O!Runs!(W(i))!(n) /\ LogsCorrespond!(i)!(O!Since(W(i), n)) => MembersStart!(i)!(n)
LEMMA \A i \in Server, n, k \in Index :
        LogsAreTermLogs!(i) /\ O!Runs!(W(i))!(n) /\ O!EntriesKeep!(W(i), n) /\ O!EntriesKeep!(W(i), k)
          => MembersLast!(i)!(n)!(k)
LEMMA LogsAreTermLogs /\ LogsHaveFinal /\ O!CommittedAreOriginals /\ O!SameEntries => FinalAreOpen
LEMMA Types /\ Step => BasesAreFinal' /\ SnapshotsHaveMembers'
LEMMA SnapshotsHaveMembers /\ OnSnapshot => BasesAreFinal'
LEMMA \A i \in Server, n \in Index :
        LatestIsOpen!(i)!(n) /\ FinalAreOpen!(i)!(n) /\ LogsHaveFinal!(i) /\ Compact(i, n) => BasesAreFinal'
LEMMA \A i, j \in Server, n \in Index :
        /\ BasesAreFinal!(i) /\ MembersAtAreOpen!(i)!(n) /\ FinalAreOpen!(i)!(n) /\ DiskIsBehind!(i)
        /\ LogsHaveFinal!(i) /\ SendSnapshot(i, j, n)
        => SnapshotsHaveMembers'
USE DEF LatestUpTo, MembersAt
LEMMA \A i \in Server, n, k \in Index : LogsAreListed!(i)!(k) => LatestIsLast!(i)!(n)!(k)
LEMMA \A i \in Server, n \in Index : Types => LatestIsEntry!(i)!(n)
LEMMA \A i \in Server, n \in Index :
        MembersStart!(i)!(n) /\ MembersLast!(i)!(n)!(0) /\ MembersLast!(i)!(n)!(LastChange(i, n))
          /\ LogsCorrespond!(i)!(LastChange(i, n)) /\ LogsAreTermLogs!(i) => MembersAtAreOpen!(i)!(n)
HIDE DEF LatestUpTo, MembersAt
LEMMA \A i \in Server, n \in Index :
        /\ LatestIsEntry!(i)!(n) /\ LatestIsLast!(i)!(n)
        /\ MembersStart!(i)!(n) /\ BasesAreFinal!(i) /\ LogsCorrespond!(i)!(LatestUpTo(i, n).index)
        /\ MembersLast!(i)!(n)!(LatestUpTo(i, n).index) /\ MembersLast!(i)!(n)!(snapshot[i])
        /\ FinalAreOpen!(i)!(snapshot[i]) /\ DiskIsBehind!(i) /\ LogsAreTermLogs!(i)
        => LatestIsOpen!(i)!(n)
LEMMA Types /\ Step => LeadersKnowMembers'
LEMMA WinnersKnowMembers /\ OnWin => LeadersKnowMembers'
LEMMA LoadersAreFree /\ (LoadToVote \/ LoadToAck) => LeadersKnowMembers'
LEMMA LogsAreTermLogs /\ Standing /\ LeadersLogsMatch /\ LeadersLead /\ O!LogsHaveMembers /\ O!OneEntrySuffices
        => OfficersHaveMembers
LEMMA \A i \in Leaders :
        /\ LatestIsOpen!(i)!(N(i)) /\ OfficersHaveMembers!(i) /\ LeadersKnowMembers!(i) /\ DiskIsBehind!(i)
        /\ SnapshotsHaveFinal!(i) /\ MembersStart!(i)!(N(i))
        => LeadersAgree!(i)

LEMMA Types /\ Step => Unfounded' /\ Standing' /\ PromisesAreSaved' /\ Loaded' /\ VotesAreCounted'
                       /\ AcksAreCounted' /\ OwedInOrder' /\ LeadersLead'
LEMMA DiskIsBehind /\ Step => OpenIsBehind'
LEMMA OpenIsBehind /\ DiskIsBehind /\ OnTimeout => Standing'
LEMMA Loaded /\ Stand => Standing'
LEMMA NewLeader /\ (PutNoOp \/ CatchUp) => Standing' /\ LeadersLead'
LEMMA WinnersStand /\ Standing /\ OnWin => LeadersLead'
LEMMA LoadersAreFree /\ Loaded /\ Replay => LeadersLead'
LEMMA LeadersLead /\ O!LeaderHasTermLog /\ LeadersHaveLed /\ TermLogsMatch => LeadersLogsMatch
LEMMA SavedAcks /\ SavedBallots /\ OnSave => PromisesAreSaved'
LEMMA OwnVotes /\ WinnersHaveSaved /\ OnWin => PromisesAreSaved'
LEMMA Loaded /\ OpenIsBehind /\ (Vote \/ Ack) => PromisesAreSaved'
LEMMA LogsAreTermLogs /\ OwedInOrder /\ LoadToVote => Loaded'
LEMMA TermLogsMatch /\ LoadToAck => Loaded'
LEMMA LeadersLead /\ OpenIsBehind /\ LeadersLogsMatch /\ LeadersHaveLed /\ Skip => Loaded'
LEMMA BallotsBind /\ SavedBallots /\ DiskIsBehind /\ (OnTimeout \/ OnVoteRequest \/ OnRestart \/ OnSave)
        => VotesAreCounted'
LEMMA LoadersAreFree /\ Loaded /\ BallotsBind /\ VotersFindCandidates /\ (Replay \/ Skip) => VotesAreCounted'
LEMMA AppendOnly /\ SavedAcks /\ (Lead \/ OnSave) => AcksAreCounted'
LEMMA LoadersAreFree /\ LeadersLead /\ OpenIsBehind /\ SavedAcks /\ (Replay \/ Skip) => AcksAreCounted'
LEMMA LeadersLead /\ OpenIsBehind /\ OwnVotes /\ Standing /\ SavedAcks => LoadersAreFree
LEMMA O!PromisedEntries /\ TermLogsMatch /\ PromisesAreSaved /\ SavedAcks => PromisesAreLed
LEMMA PromisesAreLed /\ AckedIsKept /\ TermsAscend /\ NoFutureEntries => PromisesAreInLogs
LEMMA O!PromisedTerms /\ O!PromisedEntries /\ OpenIsBehind /\ DiskIsBehind /\ BallotsBind /\ OnTimeout
        => OwedInOrder'
LEMMA O!PromisedTerms /\ O!PromisedEntries /\ OpenIsBehind /\ DiskIsBehind
        /\ PromisesAreSaved /\ SavedBallots /\ BallotsBind
        /\ PromisesAreInLogs /\ VoteRequestsAreTrue /\ CandidatesAreAhead /\ OnVoteRequest => OwedInOrder'
LEMMA SavedBallots /\ OnRestart => OwedInOrder'
LEMMA OwnVotes /\ OnWin => OwedInOrder'
LEMMA LoadersAreFree /\ Loaded /\ VotesAreCounted /\ OpenIsBehind /\ VotersFindCandidates /\ Replay
        => OwedInOrder'
USE DEF O!LostPromises
LEMMA LogsAreTermLogs /\ TermLogsMatch /\ O!PromisedEntries => KeptIsNotLost
LEMMA O!PromisedEntries /\ O!NoFutureEntries => LeadersLoseNothing
HIDE DEF O!LostPromises
LEMMA \A i, c \in Server :
        /\ KeptIsNotLost!(i, c) /\ CandidatesInherit!(i, c, promise[i].entry_term) /\ OwedInOrder!(i, c)
        /\ PromisesAreSaved!(i) /\ SavedAcks /\ LogsAreTermLogs!(c) /\ O!PromisedEntries
        => CandidatesLoseNothing!(i, c)
LEMMA Loaded /\ BallotsBind /\ DiskIsBehind /\ OwnVotes /\ VotesAreCounted /\ Standing /\ O!Candidacies
        => VotersFindCandidates

LEMMA Types => SizesGrow /\ MajoritiesAgree
LEMMA \A V, P, U, Q \in Group :
        MajoritiesAgree!(V, P) /\ SizesGrow!(V \cap P, U \cap Q) /\ SizesGrow!(U \ Q, V \ P) => MajoritiesCarry!(V, P, U, Q)
LEMMA WinnersHaveSaved /\ OwnVotes /\ Tallies /\ SavedBallots /\ VotesAreCounted => WinnersStand
USE DEF SufficeToElect, SufficeToCommit, O!WinByQuorum, O!CommitOnQuorum
HIDE DEF HasMajority, O!IsMajorityOf
LEMMA \A i \in Server :
        /\ WinnersStand!(i) /\ LatestIsOpen!(i)!(N(i)) /\ OfficersHaveMembers!(i) /\ SnapshotsHaveFinal!(i)
        /\ MajoritiesCarry!(Latest(i).members.voters, votesGranted[i], Latest(i).members.voters, votesGranted[i])
        => WinnersKnowMembers!(i)
LEMMA \A i \in Server :
        /\ WinnersStand!(i) /\ WinnersKnowMembers!(i) /\ PromisesAreSaved /\ OwnVotes /\ WinnersHaveSaved /\ O!Types
        /\ MajoritiesCarry!(Latest(i).members.voters, votesGranted[i], O!LastMembership(i).voters, openVotes[i])
        /\ MajoritiesCarry!(Latest(i).members.outgoing, votesGranted[i], O!LastMembership(i).old, openVotes[i])
        => WinnersAreElected!(i)
LEMMA \A i \in Leaders, k \in Index :
        /\ HoldersHaveAcked!(i, k) /\ LeadersAgree!(i) /\ O!Types
        /\ MajoritiesCarry!(Latest(i).members.voters, Holders(i, k), O!LastMembership(i).voters, O!Acknowledgers(i, k))
        /\ MajoritiesCarry!(Latest(i).members.outgoing, Holders(i, k), O!LastMembership(i).old, O!Acknowledgers(i, k))
        => HoldersAreQuorum!(i, k)
USE DEF HasMajority, O!IsMajorityOf, ListOf
LEMMA Types => Lists
HIDE DEF SufficeToElect, SufficeToCommit, O!WinByQuorum, O!CommitOnQuorum, ListOf
LEMMA MatchesAreSaved /\ AcksAreCounted /\ LeadersHaveLed /\ SavedAcks /\ TermsAscend /\ NoFutureLed
        => HoldersHaveAcked
LEMMA WinnersStand /\ WinnersAreElected /\ O!FreshTerm /\ TermLogsMatch => FreshTerm
LEMMA O!Types /\ O!InRange => OpenInRange
LEMMA O!CommittedSurvive /\ TermLogsMatch => FinalSurvives

(*****************************************************************************)
(* The steps of OpenSpec.                                                    *)
(*****************************************************************************)
LEMMA Types /\ Step => UNCHANGED O!vars
LEMMA ElectedAreSaved /\ DiskIsBehind /\ OnRestart => UNCHANGED O!vars
LEMMA Lists!(Initial.voters) /\ Unfounded /\ O!Founded /\ Found
        => O!BootstrapServer(Me, 0, 0, ListOf(Initial.voters), FALSE)
LEMMA \A i \in Server :
        WinnersStand /\ WinnersAreElected /\ O!Types /\ BecomeLeader(i) => O!WinElection(i, currentTerm[i])
LEMMA NewLeader /\ LeadersLead /\ PutNoOp => O!PutEntry(Me, Now, Len(openLog[Me]) + 1, "")
LEMMA NewLeader /\ LeadersLead /\ LeadersLogsMatch /\ LogsHaveFinal /\ CommitsAreFinal /\ O!Types /\ CatchUp
        => O!CommitUpTo(Me, commitIndex[Me])
LEMMA \A i, j \in Server, v \in Value :
        LeadersLead /\ (ClientRequest(i, v) \/ HandleJoinRequest(i, j))
          => O!PutEntry(i, currentTerm[i], Len(openLog[i]) + 1, "")
USE DEF IsFirstStep, IsLastStep
HIDE DEF O!ListedServers
LEMMA \A i \in Server, c \in Membership :
        /\ LeadersLead!(i) /\ LeadersAgree!(i) /\ LeadersKnowMembers!(i) /\ Lists!(c.voters) /\ Lists!(c.outgoing)
        /\ OpenInRange!(i) /\ ChangeMembership(i, c)
        => O!PutMembership(i, currentTerm[i], Len(openLog[i]) + 1, ListOf(c.voters), ListOf(c.outgoing))
HIDE DEF IsFirstStep, IsLastStep
USE DEF O!ListedServers
LEMMA \A i \in Server :
        /\ LeadersLead!(i) /\ LeadersLogsMatch!(i) /\ HoldersAreQuorum!(i, commitIndex'[i]) /\ OpenInRange!(i)
        /\ AdvanceCommitIndex(i)
        => O!CommitUpTo(i, commitIndex'[i])
LEMMA \A c \in Server :
        /\ O!PromisedTerms /\ OpenIsBehind /\ CandidatesAreAhead /\ LogsAreTermLogs!(c) /\ CandidatesLoseNothing!(Me, c)
        /\ O!PromisedEntries /\ LoadCandidate(c)
        => O!RestartFromDisk(Me, Now, O!PromisedVote(Me, Now), N(c), W(c))
LEMMA /\ O!PromisedTerms /\ O!PromisedEntries /\ OpenIsBehind /\ TermLogsMatch /\ LedEndsWithOwn
      /\ LeadersLoseNothing!(Me, Now) /\ LoadToAck
      => O!RestartFromDisk(Me, Now, O!PromisedVote(Me, Now), Len(led[Now]), Now)
LEMMA Loaded /\ OwedInOrder /\ CandidatesAreAhead /\ DiskIsBehind /\ Stand => O!StandForElection(Me, Now)
LEMMA Loaded /\ OwedInOrder /\ O!PromisedTerms /\ VotersFindCandidates /\ CandidatesLoseNothing /\ DiskIsBehind
        /\ O!InRange /\ Vote
        => O!SendVote(Me, Now, turn.candidate)
LEMMA Loaded /\ O!PromisedTerms /\ O!PromisedEntries /\ PromisesAreSaved /\ SavedAcks /\ TermLogsMatch /\ Ack
        => O!SendAcknowledgement(Me, Now, acked[Me][Now])

\* The types, and every action has a value.
InRange ==
  /\ \A i \in Server : commitIndex[i] <= N(i) /\ snapshot[i] <= N(i) /\ commitIndex[i] <= Len(committed)
  /\ \A m \in Sent("AppendRequest") : m.mcommitIndex <= Len(committed)
  /\ \A i \in Leaders : /\ W(i) = currentTerm[i] /\ N(i) > 0 /\ openTerm[i] \in O!Led
                        /\ Ready => Len(openLog[i]) = N(i)

PausesInRange ==
  /\ turn.phase = "no-op" => role[Me] = "Leader"
  /\ Replaying => /\ \A i \in Server : O!In(W(i), N(i))
                  /\ OwesAck => O!In(Now, Len(led[Now]))

LEMMA LogsHaveFinal /\ SnapshotsHaveFinal /\ LeadersHaveLed /\ LedEndsWithOwn /\ LeadersLead /\ LeadersLogsMatch
        /\ RequestsAreFinal /\ RecordsAgree /\ O!InRange => InRange
LEMMA NewLeader /\ TermLogsMatch /\ LogsAreTermLogs => PausesInRange
LEMMA Types /\ Step => Types' /\ MessageTypes' /\ HistoryTypes' /\ OpenTypes' /\ Turns'
LEMMA InRange /\ (OnSend \/ OnAppend \/ OnCommit) => Types' /\ MessageTypes' /\ OpenTypes'
LEMMA InRange /\ PausesInRange /\ (PutNoOp \/ LoadToVote \/ LoadToAck) => OpenTypes'
LEMMA InRange /\ SharedPartEnds /\ OnRestart => Types'
LEMMA DiskIsBehind /\ OnSave => Turns'
USE DEF MembersAt
LEMMA Types /\ OnSend => MessageTypes'

Inv ==
  /\ Types /\ MessageTypes /\ HistoryTypes /\ OpenTypes /\ Turns /\ Inherited /\ Elections /\ Logs
  /\ TermLogsMatch /\ NewLeader /\ LeadersLead /\ LeadersLogsMatch /\ FinalSurvives /\ Commits /\ Acks
  /\ EntriesMatch /\ ChangesAreListed /\ LogsAreListed /\ LogsAreTermLogs /\ InRange /\ PausesInRange
  /\ LogsCorrespond /\ MembersStart /\ MembersLast /\ FinalAreOpen /\ BasesAreFinal
  /\ SnapshotsHaveMembers /\ LatestIsLast /\ LatestIsEntry /\ LatestIsOpen /\ MembersAtAreOpen
  /\ LeadersKnowMembers /\ Standing /\ OfficersHaveMembers /\ LeadersAgree /\ Unfounded /\ OpenIsBehind
  /\ PromisesAreSaved /\ Loaded /\ VotesAreCounted /\ AcksAreCounted /\ LoadersAreFree /\ PromisesAreLed
  /\ PromisesAreInLogs /\ OwedInOrder /\ KeptIsNotLost /\ CandidatesLoseNothing /\ LeadersLoseNothing
  /\ VotersFindCandidates /\ SizesGrow /\ MajoritiesAgree /\ MajoritiesCarry /\ WinnersStand
  /\ WinnersKnowMembers /\ WinnersAreElected /\ HoldersHaveAcked /\ HoldersAreQuorum /\ Lists
  /\ OpenInRange /\ FreshTerm
=============================================================================

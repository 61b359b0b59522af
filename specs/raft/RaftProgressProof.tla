-------------------------- MODULE RaftProgressProof -------------------------
(*****************************************************************************)
(* Raft.tla elects a leader and commits its log in bounded time, for any     *)
(* size, once conditions are good. Time passes in rounds, so progress is an  *)
(* invariant. A round stands for the longest delay of a message.             *)
(*                                                                           *)
(* The theorem assumes the hard part of an election:                         *)
(*                                                                           *)
(*   - The network starts empty, and then loses nothing within Live.         *)
(*   - Live is a quorum of both kinds, and has no leader. Its servers stay   *)
(*     up, and the others are cut off.                                       *)
(*   - Winner has the latest term and the most up-to-date log in Live. It    *)
(*     times out once, and no other server does.                             *)
(*   - In each round, the leader sends all remaining entries to each         *)
(*     follower.                                                             *)
(*                                                                           *)
(* Otherwise, logs and terms are arbitrary.                                  *)
(*                                                                           *)
(* The proof does not show that each round ends. A disabled action would     *)
(* stop the clock, and make the theorem vacuous. MCRaftProgress excludes     *)
(* that for small clusters.                                                  *)
(*****************************************************************************)
EXTENDS Raft

CONSTANTS Live, Winner

ASSUME ProgressAssumption == /\ Winner \in Live /\ Live \subseteq Server
                             /\ SufficeToElect(Live) /\ SufficeToCommit(Live)

VARIABLES now,   \* The number of the round.
          due,   \* The messages that must arrive in it.
          owed,  \* The followers to which the leader must send in it.
          goal   \* The index of the first entry of Winner's term.

Others   == Live \ {Winner}
LiveTerm == currentTerm[Winner]
Leads    == role[Winner] = "Leader"

Types ==
  /\ currentTerm \in [Server -> Term] /\ votedFor \in [Server -> Server \cup {Nil}]
  /\ log \in [Server -> Seq(Entry)] /\ role \in [Server -> Role] /\ commitIndex \in [Server -> Index]
  /\ votesGranted \in [Server -> SUBSET Server]
  /\ nextIndex \in [Server -> [Server -> Index]] /\ matchIndex \in [Server -> [Server -> Index]]
  /\ messages \subseteq VoteRequest \cup VoteResponse \cup AppendRequest \cup AppendResponse
  /\ due \subseteq VoteRequest \cup VoteResponse \cup AppendRequest \cup AppendResponse
  /\ elected \subseteq [term : Term, leader : Server] /\ committed \in Seq([entry : Entry, term : Term])
  /\ now \in Nat /\ owed \in SUBSET Server /\ goal \in Nat

\* This does not use UpToDate, because too strict a rule for votes would then make the theorem vacuous.
IsNoBetter(j) == \/ LastTerm(log[j]) < LastTerm(log[Winner])
                 \/ LastTerm(log[j]) = LastTerm(log[Winner]) /\ Len(log[j]) <= Len(log[Winner])

BeforeTimeout ==
  /\ now = 0 /\ messages = {} /\ due = {} /\ owed = {} /\ goal = Len(log[Winner]) + 1
  /\ \A j \in Live : role[j] \in {"Follower", "Candidate"} /\ currentTerm[j] <= LiveTerm /\ IsNoBetter(j)
  /\ \A j \in Live : commitIndex[j] <= Len(committed)

Start == Types /\ BeforeTimeout
-----------------------------------------------------------------------------
ToLive(S)  == {m \in S : m.mdest \in Live}
Quiet      == UNCHANGED <<now, due, owed, goal>>
Arrives(m) == m.mdest \in Live /\ due' = due \ {m} /\ UNCHANGED <<now, owed, goal>>

Begin == now = 0 /\ Timeout(Winner) /\ now' = 1 /\ due' = ToLive(messages') /\ UNCHANGED <<owed, goal>>

OnVoteRequest    == \E m \in messages : Arrives(m) /\ HandleVoteRequest(m.mdest, m)
OnVoteResponse   == \E m \in messages : Arrives(m) /\ HandleVoteResponse(m.mdest, m)
OnAppendRequest  == \E m \in messages : Arrives(m) /\ HandleAppendRequest(m.mdest, m)
OnAppendResponse == \E m \in messages : Arrives(m) /\ HandleAppendResponse(m.mdest, m)
OnWin            == now > 0 /\ BecomeLeader(Winner) /\ Quiet
OnCommand        == \E v \in Value : ClientRequest(Winner, v) /\ Quiet
OnCommit         == AdvanceCommitIndex(Winner) /\ Quiet

OnSend == \E j \in Others :
  /\ SendAppendEntries(Winner, j, Len(log[Winner]) + 1 - nextIndex[Winner][j])
  /\ owed' = owed \ {j} /\ UNCHANGED <<now, due, goal>>

\* These two copy the guards of BecomeLeader and AdvanceCommitIndex, because a proof cannot use ENABLED.
CanWin    == role[Winner] = "Candidate" /\ SufficeToElect(votesGranted[Winner])
CanCommit == /\ Leads /\ commitIndex[Winner] < goal /\ log[Winner][goal].term = LiveTerm
             /\ SufficeToCommit({Winner} \cup {j \in Server : matchIndex[Winner][j] >= goal})

\* A round ends when its messages have arrived, and Winner has nothing left to do.
Tick == /\ now > 0 /\ due = {} /\ owed = {} /\ ~ CanWin /\ ~ CanCommit
        /\ now' = now + 1 /\ due' = ToLive(messages) /\ owed' = IF Leads THEN Others ELSE {}
        /\ UNCHANGED <<vars, goal>>

Step == \/ Begin \/ Tick \/ OnVoteRequest \/ OnVoteResponse \/ OnWin
        \/ OnCommand \/ OnSend \/ OnAppendRequest \/ OnAppendResponse \/ OnCommit
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The theorem. After two rounds there is a leader. After three more for     *)
(* each entry up to its no-op, it has committed those entries.               *)
(*****************************************************************************)
ElectedInTime   == ~ Leads => now <= 2
CommittedInTime == commitIndex[Winner] < goal => now <= 3 * goal + 2
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The election. The requests arrive in round 1, and the votes in round 2.   *)
(*****************************************************************************)
Of(S, type) == {m \in S : m.mtype = type}

Waiting == now = 0 => BeforeTimeout

Roles ==
  now > 0 => /\ goal > 0 /\ role[Winner] \in {"Candidate", "Leader"}
             /\ IF Leads THEN Len(log[Winner]) >= goal /\ log[Winner][goal].term = LiveTerm
                         ELSE Len(log[Winner]) + 1 = goal /\ Winner \in votesGranted[Winner] /\ owed = {}
             /\ \A j \in Others : role[j] \in {"Follower", "Candidate"} /\ currentTerm[j] <= LiveTerm

Traffic ==
  /\ due \subseteq messages
  /\ \A m \in messages :
        /\ m.mterm = LiveTerm
        /\ IF m.mtype \in {"VoteRequest", "AppendRequest"} THEN m.msource = Winner /\ m.mdest # Winner
                                                           ELSE m.mdest = Winner /\ m.msource \in Others
        /\ m.mtype \in {"AppendRequest", "AppendResponse"} => Leads

Ballots ==
  now > 0 /\ ~ Leads =>
    /\ \A j \in Others : IsNoBetter(j) /\ (currentTerm[j] = LiveTerm => votedFor[j] \in {Nil, Winner})
    /\ \A m \in Of(messages, "VoteRequest") :
          m.mlastLogTerm = LastTerm(log[Winner]) /\ m.mlastLogIndex = Len(log[Winner])

Asks(S, j)   == \E m \in Of(S, "VoteRequest") : m.mdest = j
Grants(S, j) == \E m \in Of(S, "VoteResponse") : m.msource = j /\ m.mvoteGranted

VotesOnTime ==
  now > 0 /\ ~ Leads => \A j \in Others : \/ j \in votesGranted[Winner]
                                          \/ now = 1 /\ (Asks(due, j) \/ Grants(messages, j))
                                          \/ now = 2 /\ Grants(due, j)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Replication. A probe takes three rounds: one to be sent, one to arrive,   *)
(* and one for its answer. The first probe that a follower accepts brings it *)
(* up to the goal.                                                           *)
(*****************************************************************************)
Requests ==
  \A m \in Of(messages, "AppendRequest") :
     m.mprevLogIndex + Len(m.mentries) >= goal /\ (m.mprevLogIndex = 0 => m.mprevLogTerm = 0)

Responses == \A m \in Of(messages, "AppendResponse") : IF m.msuccess THEN m.mindex >= goal ELSE m.mindex > 0

Done(j)    == matchIndex[Winner][j] >= goal
NextFor(j) == nextIndex[Winner][j]

Probing == Leads => \A j \in Others : NextFor(j) >= 1 /\ (Done(j) \/ (matchIndex[Winner][j] = 0 /\ NextFor(j) <= goal))

Probes(S, j)  == \E m \in Of(S, "AppendRequest") : m.mdest = j /\ m.mprevLogIndex = NextFor(j) - 1
Answers(S, j) == \E m \in Of(S, "AppendResponse") : m.msource = j /\ (m.msuccess \/ m.mindex = NextFor(j) - 1)

\* The ranking: each rejection lowers nextIndex, and buys three more rounds.
ProbesOnTime ==
  Leads => \A j \in Others :
    LET latest == 3 * (goal - NextFor(j)) + 3
    IN  \/ Done(j) \/ now < latest
        \/ now = latest /\ (j \in owed \/ Probes(messages, j))
        \/ now = latest + 1 /\ (Probes(due, j) \/ Answers(messages, j))
        \/ now = latest + 2 /\ Answers(due, j)

InRange ==
  /\ \A j \in Live : commitIndex[j] <= Len(committed)
  /\ Leads => \A j \in Others : NextFor(j) <= Len(log[Winner]) + 1 /\ matchIndex[Winner][j] <= Len(log[Winner])
  /\ \A m \in Of(messages, "AppendRequest") : m.mprevLogIndex + Len(m.mentries) <= Len(log[Winner])
  /\ \A m \in Of(messages, "AppendResponse") : m.mindex <= Len(log[Winner])

Inv == /\ Types /\ Waiting /\ Roles /\ Traffic /\ InRange /\ Ballots /\ VotesOnTime /\ ElectedInTime
       /\ Requests /\ Responses /\ Probing /\ ProbesOnTime /\ CommittedInTime
=============================================================================

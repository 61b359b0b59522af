-------------------------------- MODULE Raft --------------------------------
(*****************************************************************************)
(* Raft: a set of servers agree on a sequence of commands, the log. A server *)
(* that wins the votes of a majority in a term is the leader of that term.   *)
(* Only the leader accepts commands from clients, replicates its log to the  *)
(* others, and decides which entries are committed, that is, stored on a     *)
(* majority permanently.                                                     *)
(*                                                                           *)
(* Sources:                                                                  *)
(*                                                                           *)
(*   [P]  D. Ongaro, J. Ousterhout.  In Search of an Understandable          *)
(*        Consensus Algorithm (extended version).  2014.                     *)
(*   [T]  D. Ongaro.  Consensus: Bridging Theory and Practice.  Stanford     *)
(*        University, 2014.  Chapter 3.                                      *)
(*                                                                           *)
(* Modelled: leader election, log replication, the safety rules for voting   *)
(* and committing, crashes and restarts, and a network that loses,           *)
(* duplicates and reorders messages. A new leader starts its term with a     *)
(* no-op entry ([T] section 6.4).                                            *)
(*                                                                           *)
(* Not modelled: time (a server may time out at any moment, which covers all *)
(* timeouts and clock faults), the state machine and client sessions.        *)
(* RaftExtended.tla adds membership changes, snapshots and reads. Each       *)
(* action is atomic with its writes to stable storage, so a message is sent  *)
(* only when its content is durable, and crashes fall between steps. Spec    *)
(* assumes no fairness.                                                      *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets, Sequences
-----------------------------------------------------------------------------
CONSTANTS
  Server,        \* The set of servers, which never changes.
  Value,         \* The set of commands that clients may submit.
  Nil,           \* The value of votedFor[i] while i has not voted.
  NoOp,          \* The value of the entry that starts a leader's term.
  Lossy,         \* TRUE if the action Lose is enabled; see Next.
  DroppedGuards  \* The guards to leave out; normally empty.

(*****************************************************************************)
(* Each safety rule has a name. A model can drop a rule by listing it in     *)
(* DroppedGuards, to show that a property below then fails.                  *)
(*****************************************************************************)
Guards ==
  { \* Voting
    "OneVotePerTerm",         \* A server votes once in a term.
    "KeepVoteInTerm",         \* It keeps its vote until its term ends.
    "UpToDateLog",            \* It votes only for an up-to-date log.
    "TermBeforeLength",       \* The last term counts before the length.
    "CountVotesOfTerm",       \* Votes of earlier terms do not count.
    "Majority",               \* A quorum is more than half.
    \* Stable storage
    "PersistTerm",            \* currentTerm survives a crash.
    "PersistVote",            \* votedFor survives a crash.
    "PersistLog",             \* log survives a crash.
    \* Replication
    "RefuseStaleLeader",      \* An earlier term's leader is refused.
    "MatchPrevious",          \* Entries follow an entry that both logs have.
    "TruncateOnConflictOnly", \* Only an entry of another term is removed.
    "AckVerifiedOnly",        \* A follower acknowledges only what was sent.
    "MatchMonotone",          \* A late response does not lower matchIndex.
    "IgnoreStaleRejection",   \* A late rejection does not lower nextIndex.
    \* Commitment
    "CommitOwnTerm",          \* A leader counts only its own term's entries.
    "CommitVerifiedOnly",     \* A follower commits no more than what was sent.
    "CommitMonotone" }        \* A late request does not lower commitIndex.

ASSUME ConstantAssumption == /\ IsFiniteSet(Server)
                             /\ Server # {}
                             /\ Nil \notin Server
                             /\ NoOp \notin Value
                             /\ Lossy \in BOOLEAN
                             /\ DroppedGuards \subseteq Guards

Dropped(guard) == guard \in DroppedGuards

Max(m, n) == IF m > n THEN m ELSE n
Min(m, n) == IF m < n THEN m ELSE n

(*****************************************************************************)
(* Any two quorums intersect. Two halves of an even number of servers would  *)
(* not.                                                                      *)
(*****************************************************************************)
IsQuorum(Q) == IF Dropped("Majority")
                 THEN 2 * Cardinality(Q) >= Cardinality(Server)
                 ELSE 2 * Cardinality(Q) >  Cardinality(Server)

(*****************************************************************************)
(* A candidate needs the votes of an election quorum.                        *)
(*                                                                           *)
(* Q is a subset of the voters, and isMajority is TRUE if it is a majority   *)
(* of them. RaftPipelined and RaftExtended follow this rule and the next.    *)
(*****************************************************************************)
ElectionQuorumRule(voters, Q, isMajority) == isMajority

(*****************************************************************************)
(* A leader needs the answers of a commit quorum.                            *)
(*                                                                           *)
(* For safety, each election quorum must meet every quorum of both kinds. A  *)
(* superset of a quorum must be a quorum.                                    *)
(*****************************************************************************)
CommitQuorumRule(voters, Q, isMajority) == isMajority

SatisfiesQuorumRule(rule(_, _, _), Q) ==
  \* This is just the rule. IsQuorum is the guard wherever the two agree,
  \* because reports on traces name it, and mappings waive it.
  IF rule(Server, Q, IsQuorum(Q)) <=> IsQuorum(Q)
    THEN IsQuorum(Q)
    ELSE rule(Server, Q, IsQuorum(Q))

SufficeToElect(Q)  == SatisfiesQuorumRule(ElectionQuorumRule, Q)
SufficeToCommit(Q) == SatisfiesQuorumRule(CommitQuorumRule, Q)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Term 0 is the term before the first election. A log is a sequence of      *)
(* entries, each with the term of the leader that created it. The first      *)
(* entry has index 1. Index 0 stands for the empty prefix, and has term 0.   *)
(*****************************************************************************)
Term  == Nat
Index == Nat
Role  == {"Follower", "Candidate", "Leader", "Down"}
Entry == [term : Term, value : Value \cup {NoOp}]

TermAt(l, k) == IF k = 0 THEN 0 ELSE l[k].term
LastTerm(l)  == TermAt(l, Len(l))

Contains(l, k, entry) == k <= Len(l) /\ l[k] = entry
  (***************************************************************************)
  (* True iff the log l has this entry at index k.                           *)
  (***************************************************************************)

HasPrefix(l, p) == Len(p) <= Len(l) /\ \A k \in 1..Len(p) : l[k] = p[k]
  (***************************************************************************)
  (* True iff the log l begins with the log p.                               *)
  (***************************************************************************)

(*****************************************************************************)
(* The messages are the requests and responses of the two RPCs of [P] figure *)
(* 2. Responses may be late, duplicated and reordered, so an append response *)
(* names an index: on success the last index of the request, on failure the  *)
(* request's mprevLogIndex.                                                  *)
(*****************************************************************************)
VoteRequest ==
  [mtype : {"VoteRequest"}, mterm : Term, mlastLogTerm : Term,
   mlastLogIndex : Index, msource : Server, mdest : Server]

VoteResponse ==
  [mtype : {"VoteResponse"}, mterm : Term, mvoteGranted : BOOLEAN,
   msource : Server, mdest : Server]

AppendRequest ==
  [mtype : {"AppendRequest"}, mterm : Term, mprevLogIndex : Index,
   mprevLogTerm : Term, mentries : Seq(Entry), mcommitIndex : Index,
   msource : Server, mdest : Server]

AppendResponse ==
  [mtype : {"AppendResponse"}, mterm : Term, msuccess : BOOLEAN,
   mindex : Index, msource : Server, mdest : Server]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The first three variables are in stable storage. A crash loses the role,  *)
(* commitIndex, and the state of a candidate or leader.                      *)
(*****************************************************************************)
VARIABLES
  currentTerm,   \* currentTerm[i] is the latest term that i has seen.
  votedFor,      \* votedFor[i] is whom i voted for in currentTerm[i], or Nil.
  log,           \* log[i] is the log of i.
  role,          \* role[i] is the role of i, or "Down" after a crash.
  commitIndex,   \* i knows the first commitIndex[i] entries to be committed.
  votesGranted,  \* votesGranted[i] is the set of servers that voted for the
                 \*   candidate i in its term; empty in any other role.
  nextIndex,     \* nextIndex[i][j] is the index of the first entry that the
                 \*   leader i will send to j next.
  matchIndex,    \* The leader i knows that log[j] agrees with its own log up
                 \*   to matchIndex[i][j]. matchIndex[i][i] stays 0.
  messages       \* The set of messages in the network.

(*****************************************************************************)
(* History variables. Only the properties depend on them.                    *)
(*****************************************************************************)
VARIABLES
  elected,       \* The set of all [term, leader] for which leader became the
                 \*   leader of term.
  committed      \* committed[k].entry is the first entry that any server
                 \*   committed at index k, and committed[k].term that server's
                 \*   term at the time.

stableVars  == <<currentTerm, votedFor, log>>
officeVars  == <<votesGranted, nextIndex, matchIndex>>
commitVars  == <<commitIndex, committed>>
vars == <<stableVars, role, officeVars, commitVars, messages, elected>>

TypeOK ==
  /\ currentTerm \in [Server -> Term]
  /\ votedFor \in [Server -> Server \cup {Nil}]
  /\ log \in [Server -> Seq(Entry)]
  /\ role \in [Server -> Role]
  /\ commitIndex \in [Server -> Index]
  /\ votesGranted \in [Server -> SUBSET Server]
  /\ nextIndex \in [Server -> [Server -> Index]]
  /\ matchIndex \in [Server -> [Server -> Index]]
  /\ \A m \in messages : \/ m \in VoteRequest
                         \/ m \in VoteResponse
                         \/ m \in AppendRequest
                         \/ m \in AppendResponse
  /\ elected \subseteq [term : Term, leader : Server]
  /\ committed \in Seq([entry : Entry, term : Term])
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Helpers for the actions.                                                  *)
(*                                                                           *)
(* Only a running server receives messages. A received message stays in the  *)
(* network, and may be received again.                                       *)
(*****************************************************************************)
Receives(i, m, type) == /\ m.mdest = i
                        /\ m.mtype = type
                        /\ m \in messages
                        /\ role[i] # "Down"

Send(ms) == messages' = messages \cup ms

(*****************************************************************************)
(* Reset the state of a candidate or leader.                                 *)
(*****************************************************************************)
LeaveOffice(i) ==
  /\ votesGranted' = [votesGranted EXCEPT ![i] = {}]
  /\ nextIndex' = [nextIndex EXCEPT ![i] = [j \in Server |-> 1]]
  /\ matchIndex' = [matchIndex EXCEPT ![i] = [j \in Server |-> 0]]

(*****************************************************************************)
(* A server that learns of a later term enters it as a follower that has not *)
(* voted ([P] section 5.1). Every handler does this first.                   *)
(*****************************************************************************)
EnterTerm(i, term) ==
  /\ currentTerm' = [currentTerm EXCEPT ![i] = term]
  /\ votedFor' = [votedFor EXCEPT ![i] = Nil]
  /\ role' = [role EXCEPT ![i] = "Follower"]
  /\ LeaveOffice(i)

(*****************************************************************************)
(* Server i, in the given term and with the log l, commits the first n       *)
(* entries.                                                                  *)
(*****************************************************************************)
Commit(i, term, l, n) ==
  /\ commitIndex' = [commitIndex EXCEPT ![i] = n]
  /\ committed' = IF n <= Len(committed)
       THEN committed
       ELSE committed \o [k \in 1..(n - Len(committed)) |->
              [entry |-> l[Len(committed) + k], term |-> term]]

Init == /\ currentTerm = [i \in Server |-> 0]
        /\ votedFor = [i \in Server |-> Nil]
        /\ log = [i \in Server |-> <<>>]
        /\ role = [i \in Server |-> "Follower"]
        /\ commitIndex = [i \in Server |-> 0]
        /\ votesGranted = [i \in Server |-> {}]
        /\ nextIndex = [i \in Server |-> [j \in Server |-> 1]]
        /\ matchIndex = [i \in Server |-> [j \in Server |-> 0]]
        /\ messages = {}
        /\ elected = {}
        /\ committed = <<>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Elections ([P] sections 5.2 and 5.4.1, [T] sections 3.4 and 3.6.1).       *)
(*                                                                           *)
(* A follower or candidate times out and becomes a candidate in the next     *)
(* term. It votes for itself and asks the others for their votes.            *)
(*****************************************************************************)
Timeout(i) ==
  /\ role[i] \in {"Follower", "Candidate"}
  /\ currentTerm' = [currentTerm EXCEPT ![i] = @ + 1]
  /\ votedFor' = [votedFor EXCEPT ![i] = i]
  /\ role' = [role EXCEPT ![i] = "Candidate"]
  /\ votesGranted' = [votesGranted EXCEPT ![i] = {i}]
  /\ Send({[mtype         |-> "VoteRequest",
            mterm         |-> currentTerm[i] + 1,
            mlastLogTerm  |-> LastTerm(log[i]),
            mlastLogIndex |-> Len(log[i]),
            msource       |-> i,
            mdest         |-> j] : j \in Server \ {i}})
  /\ UNCHANGED <<log, nextIndex, matchIndex, commitVars, elected>>

(*****************************************************************************)
(* The candidate's log is at least as up to date as that of i: its last      *)
(* entry has a later term, or the same term and an index that is not lower.  *)
(*****************************************************************************)
UpToDate(i, m) ==
  LET term  == LastTerm(log[i])
      index == Len(log[i])
  IN  IF Dropped("TermBeforeLength")
        THEN \/ m.mlastLogIndex > index
             \/ m.mlastLogIndex = index /\ m.mlastLogTerm >= term
        ELSE \/ m.mlastLogTerm > term
             \/ m.mlastLogTerm = term /\ m.mlastLogIndex >= index

(*****************************************************************************)
(* Server i grants its vote unless the request is from an earlier term, i    *)
(* has voted for another server in this term, or the candidate's log is      *)
(* behind its own. The last condition gives every leader all committed       *)
(* entries. The server always responds.                                      *)
(*****************************************************************************)
HandleVoteRequest(i, m) ==
  /\ Receives(i, m, "VoteRequest")
  /\ LET later   == m.mterm > currentTerm[i]
         vote    == IF later THEN Nil ELSE votedFor[i]
         granted == /\ m.mterm >= currentTerm[i]
                    /\ vote \in {Nil, m.msource} \/ Dropped("OneVotePerTerm")
                    /\ UpToDate(i, m) \/ Dropped("UpToDateLog")
     IN  /\ currentTerm' = [currentTerm EXCEPT ![i] = Max(@, m.mterm)]
         /\ votedFor' = [votedFor EXCEPT ![i] = IF granted THEN m.msource
                                                           ELSE vote]
         /\ IF later
              THEN /\ role' = [role EXCEPT ![i] = "Follower"]
                   /\ LeaveOffice(i)
              ELSE UNCHANGED <<role, officeVars>>
         /\ Send({[mtype        |-> "VoteResponse",
                   mterm        |-> Max(currentTerm[i], m.mterm),
                   mvoteGranted |-> granted,
                   msource      |-> i,
                   mdest        |-> m.msource]})
  /\ UNCHANGED <<log, commitVars, elected>>

(*****************************************************************************)
(* A candidate counts a vote of its own term. It ignores other responses,    *)
(* unless they have a later term.                                            *)
(*****************************************************************************)
HandleVoteResponse(i, m) ==
  /\ Receives(i, m, "VoteResponse")
  /\ IF m.mterm > currentTerm[i]
       THEN EnterTerm(i, m.mterm)
       ELSE /\ votesGranted' =
                 IF /\ role[i] = "Candidate"
                    /\ m.mterm = currentTerm[i] \/ Dropped("CountVotesOfTerm")
                    /\ m.mvoteGranted
                   THEN [votesGranted EXCEPT ![i] = @ \cup {m.msource}]
                   ELSE votesGranted
            /\ UNCHANGED <<currentTerm, votedFor, role, nextIndex, matchIndex>>
  /\ UNCHANGED <<log, commitVars, messages, elected>>

(*****************************************************************************)
(* A candidate with the votes of a quorum becomes the leader of its term. It *)
(* appends a no-op, so that it can commit the entries of earlier terms       *)
(* without waiting for a client (see AdvanceCommitIndex). Its first request  *)
(* to each follower starts with this entry.                                  *)
(*****************************************************************************)
BecomeLeader(i) ==
  /\ role[i] = "Candidate"
  /\ SufficeToElect(votesGranted[i])
  /\ role' = [role EXCEPT ![i] = "Leader"]
  /\ votesGranted' = [votesGranted EXCEPT ![i] = {}]
  /\ nextIndex' = [nextIndex EXCEPT ![i] =
                     [j \in Server |-> Len(log[i]) + 1]]
  /\ matchIndex' = [matchIndex EXCEPT ![i] = [j \in Server |-> 0]]
  /\ log' = [log EXCEPT ![i] =
               Append(@, [term |-> currentTerm[i], value |-> NoOp])]
  /\ elected' = elected \cup {[term |-> currentTerm[i], leader |-> i]}
  /\ UNCHANGED <<currentTerm, votedFor, commitVars, messages>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Replication ([P] section 5.3, [T] section 3.5).                           *)
(*                                                                           *)
(* The leader i appends a client's command v.                                *)
(*****************************************************************************)
ClientRequest(i, v) ==
  /\ role[i] = "Leader"
  /\ log' = [log EXCEPT ![i] =
               Append(@, [term |-> currentTerm[i], value |-> v])]
  /\ UNCHANGED <<currentTerm, votedFor, role, officeVars, commitVars,
                 messages, elected>>

(*****************************************************************************)
(* The leader i sends j the n entries from nextIndex[i][j] on.  With n = 0   *)
(* it is a heartbeat.                                                        *)
(*****************************************************************************)
SendAppendEntries(i, j, n) ==
  /\ role[i] = "Leader"
  /\ i # j
  /\ LET prev == nextIndex[i][j] - 1
     IN  /\ prev + n <= Len(log[i])
         /\ Send({[mtype         |-> "AppendRequest",
                   mterm         |-> currentTerm[i],
                   mprevLogIndex |-> prev,
                   mprevLogTerm  |-> TermAt(log[i], prev),
                   mentries      |-> SubSeq(log[i], prev + 1, prev + n),
                   mcommitIndex  |-> commitIndex[i],
                   msource       |-> i,
                   mdest         |-> j]})
  /\ UNCHANGED <<stableVars, role, officeVars, commitVars, elected>>

(*****************************************************************************)
(* The log of i has the entry that precedes the entries of m.                *)
(*****************************************************************************)
MatchesPrevious(i, m) ==
  /\ m.mprevLogIndex <= Len(log[i])
  /\ \/ m.mprevLogTerm = TermAt(log[i], m.mprevLogIndex)
     \/ Dropped("MatchPrevious")

(*****************************************************************************)
(* The log of i after appending the entries of m at m.mprevLogIndex. Later   *)
(* entries are removed only if they conflict with m, because the request may *)
(* be old, and i may have acknowledged more since.                           *)
(*****************************************************************************)
Merged(i, m) ==
  LET prev == m.mprevLogIndex
      tail == prev + Len(m.mentries)
      conflict == \E k \in (prev + 1)..Min(tail, Len(log[i])) :
                     log[i][k].term # m.mentries[k - prev].term
  IN  IF conflict \/ tail > Len(log[i]) \/ Dropped("TruncateOnConflictOnly")
        THEN SubSeq(log[i], 1, prev) \o m.mentries
        ELSE log[i]

AppendAnswer(i, m, success, index) ==
  [mtype    |-> "AppendResponse",
   mterm    |-> Max(currentTerm[i], m.mterm),
   msuccess |-> success,
   mindex   |-> index,
   msource  |-> i,
   mdest    |-> m.msource]

(*****************************************************************************)
(* Server i recognises the sender as the leader of the term.                 *)
(*****************************************************************************)
Follow(i, m) ==
  /\ currentTerm' = [currentTerm EXCEPT ![i] = Max(@, m.mterm)]
  /\ votedFor' =
       IF m.mterm > currentTerm[i] \/ Dropped("KeepVoteInTerm")
         THEN [votedFor EXCEPT ![i] = Nil]
         ELSE votedFor
  /\ role' = [role EXCEPT ![i] = "Follower"]
  /\ LeaveOffice(i)

(*****************************************************************************)
(* Server i appends the entries of m, and commits those that the leader has  *)
(* committed. Later entries in its log may differ from the leader's, so it   *)
(* neither acknowledges nor commits them.                                    *)
(*****************************************************************************)
AcceptEntries(i, m) ==
  LET merged == Merged(i, m)
      tail   == m.mprevLogIndex + Len(m.mentries)
      acked  == IF Dropped("AckVerifiedOnly") THEN Len(merged) ELSE tail
      bound  == IF Dropped("CommitVerifiedOnly") THEN Len(merged) ELSE tail
      commit == Min(m.mcommitIndex, bound)
  IN  /\ log' = [log EXCEPT ![i] = merged]
      /\ Commit(i, Max(currentTerm[i], m.mterm), merged,
                IF Dropped("CommitMonotone") THEN commit
                                             ELSE Max(commitIndex[i], commit))
      /\ Send({AppendAnswer(i, m, TRUE, acked)})

(*****************************************************************************)
(* Server i rejects a request from an earlier term with its own term, which  *)
(* makes the sender step down. Otherwise, in one step, i becomes the         *)
(* sender's follower, accepts or rejects the entries, and responds.          *)
(*                                                                           *)
(* A leader never accepts entries in its own term. It could receive them     *)
(* only after a violation of ElectionSafety.                                 *)
(*****************************************************************************)
HandleAppendRequest(i, m) ==
  /\ Receives(i, m, "AppendRequest")
  /\ IF m.mterm < currentTerm[i] /\ ~ Dropped("RefuseStaleLeader")
       THEN /\ Send({AppendAnswer(i, m, FALSE, m.mprevLogIndex)})
            /\ UNCHANGED <<stableVars, role, officeVars, commitVars>>
       ELSE /\ role[i] # "Leader" \/ m.mterm > currentTerm[i]
            /\ Follow(i, m)
            /\ IF MatchesPrevious(i, m)
                 THEN AcceptEntries(i, m)
                 ELSE /\ Send({AppendAnswer(i, m, FALSE, m.mprevLogIndex)})
                      /\ UNCHANGED <<log, commitVars>>
  /\ UNCHANGED elected

(*****************************************************************************)
(* The leader i learns that the log of j agrees with its own up to index.    *)
(*****************************************************************************)
Acknowledged(i, j, index) ==
  /\ nextIndex' = [nextIndex EXCEPT ![i][j] = Max(@, index + 1)]
  /\ matchIndex' = [matchIndex EXCEPT ![i][j] =
                      IF Dropped("MatchMonotone") THEN index
                                                  ELSE Max(@, index)]

(*****************************************************************************)
(* The leader i learns that the log of j differs from its own at index, and  *)
(* retries one entry earlier. It ignores the rejection unless it would send  *)
(* the same request again, and never goes back to an acknowledged entry.     *)
(*****************************************************************************)
Rejected(i, j, index) ==
  /\ nextIndex' = [nextIndex EXCEPT ![i][j] =
                     IF Dropped("IgnoreStaleRejection")
                       THEN Max(index, 1)
                       ELSE IF index = @ - 1
                              THEN Max(index, matchIndex[i][j] + 1)
                              ELSE @]
  /\ UNCHANGED matchIndex

(*****************************************************************************)
(* A leader uses only the responses of its own term.                         *)
(*****************************************************************************)
HandleAppendResponse(i, m) ==
  /\ Receives(i, m, "AppendResponse")
  /\ IF m.mterm > currentTerm[i]
       THEN EnterTerm(i, m.mterm)
       ELSE /\ IF role[i] = "Leader" /\ m.mterm = currentTerm[i]
                 THEN IF m.msuccess
                        THEN Acknowledged(i, m.msource, m.mindex)
                        ELSE Rejected(i, m.msource, m.mindex)
                 ELSE UNCHANGED <<nextIndex, matchIndex>>
            /\ UNCHANGED <<currentTerm, votedFor, role, votesGranted>>
  /\ UNCHANGED <<log, commitVars, messages, elected>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Commitment ([P] section 5.4.2, [T] section 3.6.2).                        *)
(*                                                                           *)
(* The leader commits the last entry of its own term that is on a quorum,    *)
(* and with it all earlier entries. An entry of an earlier term is not safe  *)
(* just because it is on a quorum: a candidate may lack it and still be more *)
(* up to date than its holders ([P] figure 8).                               *)
(*****************************************************************************)
AdvanceCommitIndex(i) ==
  /\ role[i] = "Leader"
  /\ LET holders(k)   == {i} \cup {j \in Server : matchIndex[i][j] >= k}
         committable  == {k \in (commitIndex[i] + 1)..Len(log[i]) :
                            /\ \/ log[i][k].term = currentTerm[i]
                               \/ Dropped("CommitOwnTerm")
                            /\ SufficeToCommit(holders(k))}
     IN  /\ committable # {}
         /\ UNCHANGED stableVars
         /\ Commit(i, currentTerm[i], log[i],
                   CHOOSE k \in committable :
                     \A l \in committable : l <= k)
  /\ UNCHANGED <<role, officeVars, messages, elected>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Failures ([P] section 5.5, [T] sections 3.7 and 3.8).                     *)
(*                                                                           *)
(* A server may crash at any time, and loses everything that is not in       *)
(* stable storage. Messages to it stay in the network.                       *)
(*****************************************************************************)
Crash(i) ==
  /\ role[i] # "Down"
  /\ role' = [role EXCEPT ![i] = "Down"]
  /\ commitIndex' = [commitIndex EXCEPT ![i] = 0]
  /\ LeaveOffice(i)
  /\ UNCHANGED <<stableVars, messages, elected, committed>>

(*****************************************************************************)
(* A crashed server restarts as a follower.                                  *)
(*****************************************************************************)
Restart(i) ==
  /\ role[i] = "Down"
  /\ role' = [role EXCEPT ![i] = "Follower"]
  /\ currentTerm' = IF Dropped("PersistTerm")
                      THEN [currentTerm EXCEPT ![i] = 0]
                      ELSE currentTerm
  /\ votedFor' = IF Dropped("PersistVote") \/ Dropped("PersistTerm")
                   THEN [votedFor EXCEPT ![i] = Nil]
                   ELSE votedFor
  /\ log' = IF Dropped("PersistLog")
              THEN [log EXCEPT ![i] = <<>>]
              ELSE log
  /\ UNCHANGED <<officeVars, commitVars, messages, elected>>

(*****************************************************************************)
(* The network loses m.                                                      *)
(*****************************************************************************)
Lose(m) ==
  /\ Lossy
  /\ m \in messages
  /\ messages' = messages \ {m}
  /\ UNCHANGED <<stableVars, role, officeVars, commitVars, elected>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The next-state relation and the specification.                            *)
(*                                                                           *)
(* A message need never be received, so omitting Lose removes no behaviour   *)
(* of the servers, only states of the network. Lossy lets a model choose.    *)
(* With Lose, a bound on the messages in the network does not bound how many *)
(* are sent.                                                                 *)
(*****************************************************************************)
Next ==
  \/ \E i \in Server : Timeout(i)
  \/ \E i \in Server, m \in messages : HandleVoteRequest(i, m)
  \/ \E i \in Server, m \in messages : HandleVoteResponse(i, m)
  \/ \E i \in Server : BecomeLeader(i)
  \/ \E i \in Server, v \in Value : ClientRequest(i, v)
  \/ \E i, j \in Server : \E n \in 0..Len(log[i]) : SendAppendEntries(i, j, n)
  \/ \E i \in Server, m \in messages : HandleAppendRequest(i, m)
  \/ \E i \in Server, m \in messages : HandleAppendResponse(i, m)
  \/ \E i \in Server : AdvanceCommitIndex(i)
  \/ \E i \in Server : Crash(i)
  \/ \E i \in Server : Restart(i)
  \/ \E m \in messages : Lose(m)

Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The properties of [P] figure 3.                                           *)
(*                                                                           *)
(* Election Safety: at most one leader is ever elected in a term.            *)
(*****************************************************************************)
ElectionSafety ==
  \A a, b \in elected : a.term = b.term => a.leader = b.leader

(*****************************************************************************)
(* Leader Append-Only: a leader neither overwrites nor deletes entries of    *)
(* its log, it only appends.                                                 *)
(*****************************************************************************)
LeaderAppendOnly ==
  [][\A i \in Server : role[i] = "Leader" /\ role'[i] = "Leader"
                         => HasPrefix(log'[i], log[i])]_vars

(*****************************************************************************)
(* Log Matching: two logs with an entry of the same index and term are the   *)
(* same up to that index.                                                    *)
(*****************************************************************************)
LogMatching ==
  \A i, j \in Server :
     i # j =>
       \A k \in 1..Min(Len(log[i]), Len(log[j])) :
          log[i][k].term = log[j][k].term =>
             \A l \in 1..k : log[i][l] = log[j][l]

(*****************************************************************************)
(* Leader Completeness: what was committed in a term is in the log of the    *)
(* leader of every later term.                                               *)
(*****************************************************************************)
LeaderCompleteness ==
  \A i \in Server :
     role[i] = "Leader" =>
       \A k \in 1..Len(committed) :
          committed[k].term < currentTerm[i] =>
             Contains(log[i], k, committed[k].entry)

(*****************************************************************************)
(* State Machine Safety: no two servers ever commit different entries at the *)
(* same index.                                                               *)
(*****************************************************************************)
StateMachineSafety ==
  \A i \in Server :
     \A k \in 1..commitIndex[i] : Contains(log[i], k, committed[k].entry)

(*****************************************************************************)
(* Commitment is permanent: commitIndex decreases only in a crash.           *)
(*****************************************************************************)
CommitMonotonic ==
  [][\A i \in Server : role'[i] # "Down"
                         => commitIndex'[i] >= commitIndex[i]]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Lemmas for the properties above. Each fails sooner when its guard is      *)
(* dropped.                                                                  *)
(*                                                                           *)
(* The terms in a log never decrease, and never exceed the server's term.    *)
(*****************************************************************************)
LogTermsOrdered ==
  \A i \in Server :
     /\ \A k \in 1..Len(log[i]) : TermAt(log[i], k - 1) <= log[i][k].term
     /\ LastTerm(log[i]) <= currentTerm[i]

(*****************************************************************************)
(* A leader has been elected, and a vote goes to a server that has reached   *)
(* the term.                                                                 *)
(*****************************************************************************)
OfficesAreEarned ==
  \A i \in Server :
     /\ role[i] = "Leader" =>
          [term |-> currentTerm[i], leader |-> i] \in elected
     /\ votedFor[i] # Nil => currentTerm[votedFor[i]] >= currentTerm[i]

(*****************************************************************************)
(* Quorums meet: the servers that lack a committed entry cannot elect a      *)
(* leader.                                                                   *)
(*****************************************************************************)
CommittedOnQuorum ==
  \A k \in 1..Len(committed) :
     ~ SufficeToElect({i \in Server :
                         ~ Contains(log[i], k, committed[k].entry)})

(*****************************************************************************)
(* The term of a server never decreases, and in one term it votes once.      *)
(*****************************************************************************)
VoteOnce ==
  [][\A i \in Server :
        /\ currentTerm'[i] >= currentTerm[i]
        /\ currentTerm'[i] = currentTerm[i] /\ votedFor[i] # Nil
             => votedFor'[i] = votedFor[i]]_vars

(*****************************************************************************)
(* A leader's matchIndex for a server is correct while that server stays in  *)
(* the leader's term, and nextIndex is above it.                             *)
(*****************************************************************************)
MatchIndexIsTrue ==
  \A i, j \in Server :
     role[i] = "Leader" =>
       /\ matchIndex[i][j] < nextIndex[i][j]
       /\ nextIndex[i][j] <= Len(log[i]) + 1
       /\ currentTerm[i] = currentTerm[j] =>
            \A k \in 1..matchIndex[i][j] : Contains(log[j], k, log[i][k])

(*****************************************************************************)
(* A leader's matchIndex never decreases.                                    *)
(*****************************************************************************)
MatchIndexMonotonic ==
  [][\A i, j \in Server : role[i] = "Leader" /\ role'[i] = "Leader"
                            => matchIndex'[i][j] >= matchIndex[i][j]]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses. Each denies something that should be possible, and must be     *)
(* violated. This shows that the properties above are not vacuous.           *)
(*****************************************************************************)
NoLeaderElected == elected = {}

NoTwoTermsHaveLeaders == \A a, b \in elected : a.term = b.term

NoEntryCommitted == committed = <<>>

NoCommandCommitted == \A k \in 1..Len(committed) :
                         committed[k].entry.value = NoOp

NoCommitByFollower == \A i \in Server :
                         role[i] = "Follower" => commitIndex[i] = 0

NoEarlierTermCommitted == \A k \in 1..Len(committed) :
                             committed[k].entry.term = committed[k].term

NoEntryRemoved == [][\A i \in Server : HasPrefix(log'[i], log[i])]_vars

NoAppendRejected == \A m \in messages :
                       m.mtype = "AppendResponse" => m.msuccess

NoCommitForgotten == committed # <<>> => \E i \in Server : commitIndex[i] > 0
=============================================================================

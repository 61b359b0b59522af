---------------------------- MODULE RaftLogProof ----------------------------
(*****************************************************************************)
(* An inductive invariant of Raft, which implies LogMatching. `comitia prove *)
(* inductive raft/log-matching' checks it for the servers of a model.        *)
(*                                                                           *)
(* Only the leader of a term creates entries of that term, at most one at    *)
(* each index. All other steps copy entries, each to the same index and      *)
(* behind an entry of the same term. So an index and a term determine the    *)
(* entry and the term before it, in all logs and messages.                   *)
(*****************************************************************************)
EXTENDS Raft
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Two lemmas that keep the actions defined: a leader never sends from index *)
(* 0, and Commit never has to record an entry that the log lacks.            *)
(*****************************************************************************)
NextIndexPositive == \A i, j \in Server : nextIndex[i][j] > 0

CommitsAreRecorded == \A i \in Server : commitIndex[i] <= Len(committed)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Elections. A vote is on record at the voter, in the network or at the     *)
(* candidate.                                                                *)
(*****************************************************************************)
Vote(i, c, t) == [voter |-> i, candidate |-> c, term |-> t]

Votes ==
  LET voters == {i \in Server : votedFor[i] # Nil}
      grants == {m \in messages : m.mtype = "VoteResponse" /\ m.mvoteGranted}
  IN  {Vote(i, votedFor[i], currentTerm[i]) : i \in voters} \cup
      {Vote(m.msource, m.mdest, m.mterm) : m \in grants} \cup
      UNION {{Vote(i, c, currentTerm[c]) : i \in votesGranted[c]} :
               c \in {c \in Server : role[c] = "Candidate"}}

(*****************************************************************************)
(* The voter can no longer vote for another candidate in that term, because  *)
(* a server keeps its vote until it leaves the term.                         *)
(*****************************************************************************)
IsFinal(v) ==
  \/ currentTerm[v.voter] > v.term
  \/ currentTerm[v.voter] = v.term /\ votedFor[v.voter] = v.candidate

IsUncontested(v) ==
  \A w \in Votes : w.voter = v.voter /\ w.term = v.term => w = v

(*****************************************************************************)
(* A vote is final from the moment when it is cast.                          *)
(*****************************************************************************)
VotesBind == \A v \in Votes : IsFinal(v)

(*****************************************************************************)
(* A server grants a vote only if it has voted for no other candidate in     *)
(* that term, and by VotesBind it has not forgotten such a vote.             *)
(*****************************************************************************)
OneVote == \A v \in Votes : IsUncontested(v)

(*****************************************************************************)
(* The records of votes may disappear. What remains of an election is a      *)
(* quorum that has voted for no other candidate in that term, and never      *)
(* will. Every later quorum of the term shares a server with it, which gives *)
(* ElectionSafety.                                                           *)
(*****************************************************************************)
LeadersEarned ==
  \A e \in elected :
     SufficeToElect(
              {i \in Server : LET v == Vote(i, e.leader, e.term)
                              IN  IsFinal(v) /\ IsUncontested(v)})

(*****************************************************************************)
(* A leader was elected in its current term, so by ElectionSafety no other   *)
(* server leads that term.                                                   *)
(*****************************************************************************)
LeadersAreElected ==
  \A i \in Server :
     role[i] = "Leader" => [term |-> currentTerm[i], leader |-> i] \in elected

(*****************************************************************************)
(* A server becomes a candidate only in a new term. So a leader that steps   *)
(* down or crashes does not lead the same term again.                        *)
(*****************************************************************************)
ElectedOnce ==
  \A e \in elected :
     \/ currentTerm[e.leader] > e.term
     \/ currentTerm[e.leader] = e.term /\ role[e.leader] # "Candidate"
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Logs. A copy is an entry in a log or in a request, with its index and the *)
(* term of the entry before it.                                              *)
(*****************************************************************************)
CopiesIn(entries, prevIndex, prevTerm) ==
  {[index    |-> prevIndex + k,
    entry    |-> entries[k],
    prevTerm |-> IF k = 1 THEN prevTerm ELSE entries[k - 1].term] :
     k \in DOMAIN entries}

Copies ==
  LET requests == {m \in messages : m.mtype = "AppendRequest"}
  IN  (UNION {CopiesIn(log[i], 0, 0) : i \in Server}) \cup
      UNION {CopiesIn(m.mentries, m.mprevLogIndex, m.mprevLogTerm) :
               m \in requests}

(*****************************************************************************)
(* Only a leader creates entries. With ElectionSafety and ElectedOnce, a     *)
(* term therefore has no entries when its leader is elected.                 *)
(*****************************************************************************)
EntriesHaveLeaders ==
  \A c \in Copies : \E e \in elected : e.term = c.entry.term

(*****************************************************************************)
(* No entry of a leader's term lies beyond the end of its log, because the   *)
(* leader has created them all and its log only grows.                       *)
(*****************************************************************************)
LeadersAreAhead ==
  \A i \in Server, c \in Copies :
     role[i] = "Leader" /\ c.entry.term = currentTerm[i] =>
       c.index <= Len(log[i])

(*****************************************************************************)
(* Copies with the same index and term are equal. A leader appends at an     *)
(* index that its term has not used, by LeadersAreAhead. A request repeats   *)
(* the leader's copies, and MatchesPrevious makes the follower repeat those  *)
(* of the request.                                                           *)
(*****************************************************************************)
CopiesAgree ==
  \A c, d \in Copies : c.index = d.index /\ c.entry.term = d.entry.term => c = d
-----------------------------------------------------------------------------
(*****************************************************************************)
(* If two logs have the same term at index k, then by CopiesAgree they have  *)
(* the same entry there, and the same term at k - 1. Induction on k gives    *)
(* LogMatching.                                                              *)
(*****************************************************************************)
Inv == /\ TypeOK
       /\ NextIndexPositive
       /\ CommitsAreRecorded
       /\ VotesBind
       /\ OneVote
       /\ LeadersEarned
       /\ ElectionSafety
       /\ LeadersAreElected
       /\ ElectedOnce
       /\ EntriesHaveLeaders
       /\ LeadersAreAhead
       /\ CopiesAgree
=============================================================================

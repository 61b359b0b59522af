-------------------------- MODULE MCRaftExchanges ---------------------------
(*****************************************************************************)
(* Deep models of RaftExtended: several terms, membership changes and wipes. *)
(*                                                                           *)
(* They reach that depth by leaving out interleavings, which the models of   *)
(* MCRaftExtended.tla cover. A server saves after each step, and a request   *)
(* and its response are received or lost before anything else happens. Only  *)
(* a message of a type in Late may stay in the network. Every step is a step *)
(* of RaftExtended, from its initial state.                                  *)
(*****************************************************************************)
EXTENDS RaftRefinement, TLC

CONSTANTS
  s1, s2, s3,
  Candidates,     \* Candidates[t] is the set of servers that may start term t.
  Writers,        \* The servers that replicate their log when they lead.
  Proposers,      \* Those that take commands.
  Plan,           \* The sequence of memberships that leaders may go through.
  MaxLogLength,   \* The number of entries in a log.
  MaxWipes,       \* The number of wipes of used disks.
  MaxRounds,      \* The number of confirmation rounds of a leader.
  Late,           \* The types of the one message that may be delayed.
  Features        \* The optional steps; see Begin and Exchange.

Group(voters, learners) ==
  [voters |-> voters, outgoing |-> {}, learners |-> learners]

OneTerm == <<{s1}>>

FirstOfPlan == Plan[1]

(*****************************************************************************)
(* Replacements for Plan.                                                    *)
(*****************************************************************************)
Fixed   == <<Group(Server, {})>>
Grow    == <<Group({s1}, {}), Group({s1}, {s2}), Group({s1, s2}, {})>>
Swap    == <<Group({s1, s2}, {s3}), Group({s2, s3}, {})>>
Shrink  == <<Group(Server, {}), Group({s2}, {})>>
Demote  == <<Group(Server, {}), Group({s1}, {s2})>>
Return  == <<Group({s1}, {}), Group({s1}, {s2}), Group({s2}, {}),
             Group({s2}, {s1})>>
Learner == <<Group({s1}, {s2}), Group({s1, s2}, {})>>

Targets(c) ==
  IF c.outgoing # {}
    THEN {[c EXCEPT !.outgoing = {}]}
    ELSE {[Plan[k + 1] EXCEPT !.outgoing = old] :
            k \in {h \in 1..(Len(Plan) - 1) : Plan[h] = c},
            old \in {{}, c.voters}}
-----------------------------------------------------------------------------
HasRoom(i) == Len(log[i]) < MaxLogLength

(*****************************************************************************)
(* With "LateWipes", a server is wiped only when it no longer votes. With    *)
(* "CarefulWipes", all other servers must have committed its removal.        *)
(*****************************************************************************)
MayWipe(i) ==
  /\ "LateWipes" \in Features =>
       \E c \in changes : /\ c.index <= Len(committed)
                          /\ i \notin c.members.voters \cup c.members.outgoing
  /\ currentTerm[i] = 0 \/ wipes[i] < MaxWipes
  /\ "CarefulWipes" \in Features =>
       \A j \in Server \ {i} : /\ i \notin Members(Latest(j).members)
                               /\ Latest(j).index <= commitIndex[j]

Lead(i, j) ==
  \/ \E n \in 0..1 : SendAppendEntries(i, j, n) /\ nextIndex' = nextIndex
  \/ "Snapshots" \in Features /\ \E n \in Indexes : SendSnapshot(i, j, n)
  \/ j \in Joiners /\ AskToJoin(j, i)
  \/ j \in Joiners /\ \E n \in 1..Len(log[i]) : Admit(i, j, n)

Begin(i) ==
  \/ /\ currentTerm[i] < Len(Candidates)
     /\ i \in Candidates[currentTerm[i] + 1]
     /\ Timeout(i)
  \/ HasRoom(i) /\ BecomeLeader(i)
  \/ HasRoom(i) /\ i \in Proposers /\ \E v \in Value : ClientRequest(i, v)
  \/ /\ HasRoom(i) /\ i \in Writers
     /\ \E c \in Targets(Latest(i).members) : ChangeMembership(i, c)
  \/ AdvanceCommitIndex(i)
  \/ /\ role[i] = "Leader" /\ i \in Writers
     /\ \E j \in Members(Latest(i).members) : Lead(i, j)
  \/ "Resignation" \in Features /\ Resign(i)
  \/ "Snapshots" \in Features /\ \E n \in 1..Len(log[i]) : Compact(i, n)
  \/ "Crashes" \in Features /\ Crash(i)
  \/ i \in Joiners /\ MayWipe(i) /\ Wipe(i)
  \/ i \in Joiners /\ admitted[i].waits /\ SkipAdmission(i)
  \/ /\ MaxRounds > 0
     /\ i = s1
     /\ \/ round[i] < MaxRounds /\ BeginRound(i)
        \/ /\ round[i] < MaxRounds /\ reads[i] = {}
           /\ \E n \in 0..Len(log[i]) : AskRead(i, n)
        \/ \E r \in 1..round[i] : ConfirmReads(i, r)

Handle(i, m) ==
  \/ HandleVoteRequest(i, m)
  \/ HandleVoteResponse(i, m)
  \/ HandleAppendRequest(i, m)
  \/ HandleAppendResponse(i, m)
  \/ /\ "Snapshots" \in Features /\ m.mtype = "SnapshotRequest"
     /\ \E j \in Server, term \in Offices, n \in Indexes :
           HandleSnapshotRequest(i, j, term, n)
  \/ MaxRounds > 0 /\ HandleHeartbeatRequest(i, m)
  \/ MaxRounds > 0 /\ HandleHeartbeatResponse(i, m)
  \/ m.msource \in Joiners /\ HasRoom(i) /\ HandleJoinRequest(i, m.msource)
  \/ i \in Joiners /\ HandleJoinResponse(i)

Answers(r, m) ==
  /\ r.msource = m.mdest /\ r.mdest = m.msource
  /\ <<m.mtype, r.mtype>> \in {<<"VoteRequest", "VoteResponse">>,
                               <<"AppendRequest", "AppendResponse">>,
                               <<"SnapshotRequest", "AppendResponse">>,
                               <<"HeartbeatRequest", "HeartbeatResponse">>}

IsQuiet == /\ Cardinality(messages \ unsent) <= 1
           /\ \A m \in messages \ unsent : m.mtype \in Late

Exchange ==
  LET down    == {i \in Server : role[i] = "Down"}
      unsaved == {i \in Server : ~ IsSaved(i)}
      served  == {m \in messages : \E r \in messages : Answers(r, m)}
  IN  IF down # {} THEN \E i \in down : Restart(i)
      ELSE IF unsaved # {} /\ "LazySaves" \notin Features
        THEN \E i \in unsaved : \/ Save(i)
                                \/ "TornWrites" \in Features /\ Crash(i)
      ELSE IF served # {} THEN \E m \in served : Lose(m)
      ELSE \/ \E m \in messages : Handle(m.mdest, m) \/ Lose(m)
           \/ \E i \in unsaved : Save(i)
           \/ IsQuiet = TRUE /\ \E i \in Server : Begin(i)

ExchangeSpec == Init /\ [][Exchange]_vars
=============================================================================

----------------------------- MODULE RaftGeneral ----------------------------
(*****************************************************************************)
(* OpenSpec is Raft with every choice left open that safety does not depend  *)
(* on. The logs of other implementations are validated against it, and       *)
(* RaftGeneralProof.tla proves it safe for any number of servers, terms and  *)
(* entries. [T] is Ongaro's thesis; see Raft.tla.                            *)
(*                                                                           *)
(* Messages. A follower may copy any entry of its term's leader, and a vote  *)
(* or an acknowledgement counts as soon as it is sent. So pipelining,        *)
(* batching, pre-votes, rejections and ignored requests are not steps.       *)
(*                                                                           *)
(* Disk. The variables describe a server's memory. A vote or an              *)
(* acknowledgement is a promise. A server may write when it likes, and may   *)
(* lose whatever it has not promised.                                        *)
(*                                                                           *)
(* Membership. Each entry also holds the membership of the log that ends     *)
(* with it: the `voters', the `old' voters during joint consensus, and the   *)
(* index `since' which it applies. All other servers are learners.           *)
(*                                                                           *)
(* Rules. Each guard of an action is a definition with one sentence above    *)
(* it. A report quotes that sentence, with the rule's parameters and the     *)
(* values that its LET names. A mapping may waive a rule by its name.        *)
(*****************************************************************************)
EXTENDS Naturals, FiniteSets, Sequences, TLC

CONSTANTS
  Server,  \* All servers that ever take part.
  Nil,     \* The vote of a server that has not voted.
  NoOp,    \* The value of an entry without a command.
  Value, Lossy, DroppedGuards  \* Not used. Raft.tla and old mappings name them.

VARIABLES
  currentTerm, votedFor, log, role, commitIndex,  \* As in Raft.tla.
  votesGranted,    \* The servers that have sent the candidate i their vote.
  matchIndex,      \* How much j has acknowledged to the leader i, also for j = i.
  nextIndex,       \* Not used. Raft.tla and old mappings name it.
  messages,        \* messages[i] is the latest vote request of i.
  promise,         \* promise[i] has the latest term in which i has promised
                   \*   anything, its vote in that term, and the index and term
                   \*   of the newest entry that it has acknowledged.
  termLog,         \* termLog[t] is the log of the leader of term t. It outlives
                   \*   that leader, whose requests may still arrive.
  founding,        \* How the first servers were set up, once that is `done'.
  elected,         \* All [term, leader] for which leader has won term.
  committed,       \* The committed entries, each with the lowest term in which
                   \*   a server has committed it.
  machine,         \* Where the state machine of i may continue.
  reportedCommit   \* The last commit index that i has reported since it started.

officeVars  == <<role, votesGranted, matchIndex>>
commitVars  == <<commitIndex, committed>>
machineVars == <<machine, reportedCommit>>
quietVars   == <<nextIndex, founding, machineVars>>
vars == <<currentTerm, votedFor, log, officeVars, commitVars, messages, promise,
          termLog, elected, quietVars>>

Core == INSTANCE Raft

Term        == Nat
Index       == Nat
CommandText == STRING \cup {Nil}  \* A command or its hash; it may spell Nil.
ServerList  == Seq(Server)        \* JSON has no sets.

Max(m, n) == IF m > n THEN m ELSE n
Min(m, n) == IF m < n THEN m ELSE n

ListedServers(list) == {list[k] : k \in 1..Len(list)}

TermAt(l, k) == IF k = 0 THEN 0 ELSE l[k].term
LastTerm(l)  == TermAt(l, Len(l))

HasEntryOfTerm(l, k, t) == k <= Len(l) /\ TermAt(l, k) = t

LeadersTermAt(t, k) == IF k = 0 THEN 0 ELSE termLog[t][k].term

NoAcknowledgements == [j \in Server |-> 0]

Init ==
  /\ currentTerm = [i \in Server |-> 0]
  /\ votedFor = [i \in Server |-> Nil]
  /\ log = [i \in Server |-> <<>>]
  /\ role = [i \in Server |-> "Follower"]
  /\ commitIndex = [i \in Server |-> 0]
  /\ votesGranted = [i \in Server |-> {}]
  /\ matchIndex = [i \in Server |-> NoAcknowledgements]
  /\ nextIndex = Nil
  /\ messages = [i \in Server |-> [term |-> 0, index |-> 0, entry_term |-> 0]]
  /\ promise = [i \in Server |->
                  [term |-> 0, vote |-> Nil, index |-> 0, entry_term |-> 0]]
  /\ termLog = (0 :> <<>>)
  /\ founding = [done |-> FALSE, term |-> 0, index |-> 0, voters |-> {},
                 deferred |-> FALSE]
  /\ elected = {}
  /\ committed = <<>>
  /\ machine = [i \in Server |-> [after |-> {0}, restarted |-> FALSE,
                                  applies |-> FALSE, ahead |-> 0]]
  /\ reportedCommit = [i \in Server |-> 0]
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Memberships and quorums.                                                  *)
(*                                                                           *)
(* A membership normally applies as soon as it is appended, though earlier   *)
(* entries may keep theirs. If changes are `deferred', as in etcd, it        *)
(* applies from some time after it is committed. A cluster must not mix the  *)
(* two.                                                                      *)
(*****************************************************************************)

MembershipAt(l, k) ==
  IF k = 0 THEN [voters |-> founding.voters, old |-> {}, since |-> 0]
           ELSE l[k].members

LastMembership(i) == MembershipAt(log[i], Len(log[i]))

PreviousMembership(i) ==
  MembershipAt(log[i], Max(LastMembership(i).since, 1) - 1)

DefersChanges(i) == founding.deferred

MembershipInForce(i) ==
  IF DefersChanges(i) /\ LastMembership(i).since > commitIndex[i]
    THEN PreviousMembership(i)
    ELSE LastMembership(i)

IsMajorityOf(Q, voters) == Cardinality(voters \cap Q) > Cardinality(voters \ Q)

IsJointQuorum(Q, voters, old) == /\ IsMajorityOf(Q, voters)
                                 /\ old # {} => IsMajorityOf(Q, old)

IsPreviousQuorum(Q, i, k) ==
  /\ DefersChanges(i) \/ k < LastMembership(i).since
  /\ IsJointQuorum(Q, PreviousMembership(i).voters, PreviousMembership(i).old)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Promises. The index and term of its last entry identify a log.            *)
(*****************************************************************************)

PromisedVote(i, term) == IF promise[i].term = term THEN promise[i].vote ELSE Nil

Includes(index, entry_term, k, t) ==
  k <= index /\ LeadersTermAt(entry_term, k) = t

(*****************************************************************************)
(* The indexes up to k at which the log of term t has an entry that the log  *)
(* with the given last entry lacks. An entry does not count if a later       *)
(* leader, up to `term', was elected without it: it cannot be committed in   *)
(* its own term.                                                             *)
(*****************************************************************************)
LostEntries(index, entry_term, term, k, t) ==
  IF Includes(index, entry_term, k, t)
    THEN {}
    ELSE {n \in 1..k :
            LET own == termLog[t][n].term
            IN  /\ ~ Includes(index, entry_term, n, own)
                /\ \A u \in DOMAIN termLog :
                      own < u /\ u <= term => HasEntryOfTerm(termLog[u], n, own)}

LostPromises(i, term, index, entry_term) ==
  LostEntries(index, entry_term, term, promise[i].index, promise[i].entry_term)

(*****************************************************************************)
(* A server campaigns, leads, changes its log and commits only in the latest *)
(* term that it has seen.                                                    *)
(*****************************************************************************)
ActInCurrentTerm(server, term) ==
  LET current_term == currentTerm[server] IN term = current_term

(*****************************************************************************)
(* A server sends no vote or acknowledgement for a term once it has sent one *)
(* for a later term.                                                         *)
(*****************************************************************************)
PromiseInOrder(server, term) ==
  LET promised_term == promise[server].term IN term >= promised_term

(*****************************************************************************)
(* A server never loses an entry that it has acknowledged, unless a later    *)
(* leader was elected without that entry.                                    *)
(*****************************************************************************)
KeepAcknowledged(server, term, last_index, last_term) ==
  LET acknowledged_index == promise[server].index
      lost_indexes       == LostPromises(server, term, last_index, last_term)
  IN  lost_indexes = {}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Founding.                                                                 *)
(*****************************************************************************)

(*****************************************************************************)
(* All founders start with the same voters, term and initial entries.        *)
(*****************************************************************************)
FoundersAgree(given) ==
  LET first == founding IN first.done => given = first

(*****************************************************************************)
(* Only a server in term 0 with an empty log is set up as a founder.         *)
(*****************************************************************************)
BootstrapOnce(server) ==
  LET current_term == currentTerm[server]
      last_index   == Len(log[server])
  IN  current_term = 0 /\ last_index = 0

(*****************************************************************************)
(* Server i is set up with the first voters, in `index' entries of the given *)
(* term. These entries are committed; there may be none. The servers that    *)
(* are not set up start empty.                                               *)
(*****************************************************************************)
BootstrapServer(i, term, index, voters, deferred) ==
  LET members == [voters |-> ListedServers(voters), old |-> {}, since |-> 0]
      entry   == [term |-> term, value |-> NoOp, members |-> members]
      entries == [k \in 1..index |-> entry]
      given   == [done |-> TRUE, term |-> term, index |-> index,
                  voters |-> members.voters, deferred |-> deferred]
  IN  /\ BootstrapOnce(i)
      /\ FoundersAgree(given)
      /\ currentTerm' = [currentTerm EXCEPT ![i] = term]
      /\ log' = [log EXCEPT ![i] = entries]
      /\ commitIndex' = [commitIndex EXCEPT ![i] = index]
      /\ IF founding.done
           THEN UNCHANGED <<founding, termLog, committed>>
           ELSE /\ founding' = given
                /\ termLog' = (term :> entries) @@ termLog
                /\ committed' = [k \in 1..index |-> [entry |-> entry, term |-> term]]
      /\ UNCHANGED <<votedFor, officeVars, nextIndex, messages, promise, elected,
                     machineVars>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Elections.                                                                *)
(*****************************************************************************)

BecomeFollower(i) ==
  /\ role' = [role EXCEPT ![i] = "Follower"]
  /\ votesGranted' = [votesGranted EXCEPT ![i] = {}]
  /\ matchIndex' = [matchIndex EXCEPT ![i] = NoAcknowledgements]

(*****************************************************************************)
(* Server i has reached at least this term, for whatever reason.             *)
(*****************************************************************************)
ReachTerm(i, term) ==
  IF term > currentTerm[i]
    THEN /\ currentTerm' = [currentTerm EXCEPT ![i] = term]
         /\ votedFor' = [votedFor EXCEPT ![i] = Nil]
         /\ BecomeFollower(i)
         /\ UNCHANGED <<log, commitVars, messages, promise, termLog, elected,
                        quietVars>>
    ELSE UNCHANGED vars

(*****************************************************************************)
(* A server campaigns only after the cluster is founded, and when it has the *)
(* founders' initial entries.                                                *)
(*****************************************************************************)
CampaignAfterBootstrap(server) ==
  LET is_founded      == founding.done
      initial_entries == founding.index
      last_index      == Len(log[server])
  IN  is_founded /\ last_index >= initial_entries

(*****************************************************************************)
(* A server starts a campaign only in a term in which it has not voted, and  *)
(* which is later than the terms of its entries.                             *)
(*                                                                           *)
(* Entries of its term may hold new voters, whose majority need not meet the *)
(* one that elected the leader.                                              *)
(*****************************************************************************)
CampaignInNewTerm(server, term) ==
  LET last_term == Max(LastTerm(log[server]), founding.term)
      vote      == IF votedFor[server] # Nil THEN votedFor[server]
                                             ELSE PromisedVote(server, term)
  IN  /\ term > last_term
      /\ role[server] # "Candidate" => vote = Nil

(*****************************************************************************)
(* Server i asks for votes. Its own vote becomes a promise only if it wins.  *)
(*****************************************************************************)
StandForElection(i, term) ==
  /\ ActInCurrentTerm(i, term)
  /\ CampaignAfterBootstrap(i)
  /\ CampaignInNewTerm(i, currentTerm[i])
  /\ votedFor' = [votedFor EXCEPT ![i] = i]
  /\ role' = [role EXCEPT ![i] = "Candidate"]
  /\ votesGranted' = [votesGranted EXCEPT ![i] = @ \cup {i}]
  /\ messages' = [messages EXCEPT ![i] = [term |-> currentTerm[i],
                                          index |-> Len(log[i]),
                                          entry_term |-> LastTerm(log[i])]]
  /\ UNCHANGED <<currentTerm, log, matchIndex, commitVars, promise, termLog,
                 elected, quietVars>>

(*****************************************************************************)
(* A server votes for one candidate in a term, and a candidate that wins has *)
(* voted for itself.                                                         *)
(*****************************************************************************)
OneVotePerTerm(server, term, candidate) ==
  LET earlier_vote == PromisedVote(server, term)
  IN  earlier_vote \in {Nil, candidate}

(*****************************************************************************)
(* A server votes only for a candidate that has campaigned in that term.     *)
(*****************************************************************************)
VoteOnRequest(candidate, term) ==
  LET last_campaign == messages[candidate].term IN term \in 1..last_campaign

(*****************************************************************************)
(* While a vote waits for the disk, its sender may copy entries from a       *)
(* leader of that term or a later one. Then only its acknowledgements can be *)
(* compared with the candidate's log.                                        *)
(*****************************************************************************)
FollowsLeaderSince(i, term) ==
  \E u \in DOMAIN termLog :
     /\ u \in term..currentTerm[i]
     /\ HasEntryOfTerm(termLog[u], Len(log[i]), LastTerm(log[i]))

(*****************************************************************************)
(* A server votes only for a candidate whose last entry has a later term     *)
(* than its own, or the same term and at least the same index.               *)
(*****************************************************************************)
VoteForUpToDateLog(server, term, candidate) ==
  LET last_index           == Len(log[server])
      last_term            == LastTerm(log[server])
      candidate_last_index == messages[candidate].index
      candidate_last_term  == messages[candidate].entry_term
  IN  messages[candidate].term = term =>
        IF FollowsLeaderSince(server, term)
          THEN LostPromises(server, term, candidate_last_index,
                            candidate_last_term) = {}
          ELSE \/ candidate_last_term > last_term
               \/ /\ candidate_last_term = last_term
                  /\ candidate_last_index >= last_index

PromiseVote(i, term, candidate) ==
  promise' = [promise EXCEPT ![i] = [@ EXCEPT !.term = term, !.vote = candidate]]

(*****************************************************************************)
(* Server i sends its vote, perhaps after it has left the term. It may       *)
(* repeat the vote, which does not count again. A candidate may vote for a   *)
(* rival, and then can no longer win.                                        *)
(*****************************************************************************)
SendVote(i, term, candidate) ==
  /\ term <= currentTerm[i]
  /\ PromiseInOrder(i, term)
  /\ OneVotePerTerm(i, term, candidate)
  /\ IF PromisedVote(i, term) = candidate
       THEN UNCHANGED <<votedFor, votesGranted, promise>>
       ELSE /\ VoteOnRequest(candidate, term)
            /\ VoteForUpToDateLog(i, term, candidate)
            /\ votedFor' = [votedFor EXCEPT ![i] =
                              IF term = currentTerm[i] THEN candidate ELSE @]
            /\ votesGranted' =
                 IF role[candidate] = "Candidate" /\ currentTerm[candidate] = term
                   THEN [votesGranted EXCEPT ![candidate] = @ \cup {i}]
                   ELSE votesGranted
            /\ PromiseVote(i, term, candidate)
  /\ UNCHANGED <<currentTerm, log, role, matchIndex, commitVars, messages,
                 termLog, elected, quietVars>>

(*****************************************************************************)
(* Only a candidate becomes the leader, and it gives up its campaign when it *)
(* restarts or changes its log.                                              *)
(*****************************************************************************)
WinAsCandidate(server) ==
  LET current_role == role[server] IN current_role = "Candidate"

(*****************************************************************************)
(* A candidate becomes the leader only with the votes of a majority of the   *)
(* voters.                                                                   *)
(*                                                                           *)
(* In joint consensus it also needs a majority of the old voters.            *)
(*****************************************************************************)
WinByQuorum(candidate) ==
  LET voters     == MembershipInForce(candidate).voters
      old_voters == MembershipInForce(candidate).old
      votes      == votesGranted[candidate]
  IN  \/ IsJointQuorum(votes, voters, old_voters)
      \/ IsPreviousQuorum(votes, candidate, Len(log[candidate]))

(*****************************************************************************)
(* The candidate i becomes the leader. It need not append a no-op.           *)
(*****************************************************************************)
WinElection(i, term) ==
  /\ ActInCurrentTerm(i, term)
  /\ WinAsCandidate(i)
  /\ OneVotePerTerm(i, currentTerm[i], i)
  /\ WinByQuorum(i)
  /\ role' = [role EXCEPT ![i] = "Leader"]
  /\ votesGranted' = [votesGranted EXCEPT ![i] = {}]
  /\ matchIndex' = [matchIndex EXCEPT ![i] = NoAcknowledgements]
  /\ termLog' = termLog @@ (currentTerm[i] :> log[i])
  /\ elected' = elected \cup {[term |-> currentTerm[i], leader |-> i]}
  /\ PromiseVote(i, currentTerm[i], i)
  /\ UNCHANGED <<currentTerm, votedFor, log, commitVars, messages, quietVars>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The log of a follower.                                                    *)
(*****************************************************************************)

(*****************************************************************************)
(* A leader never removes or replaces entries of its log.                    *)
(*****************************************************************************)
LeaderKeepsItsLog(server) ==
  LET current_role == role[server] IN current_role # "Leader"

(*****************************************************************************)
(* A server never removes an entry that it has committed.                    *)
(*****************************************************************************)
KeepCommitted(server, last_index, last_term) ==
  LET commit_index == commitIndex[server]
  IN  Includes(last_index, last_term,
               commit_index, TermAt(log[server], commit_index))

MayCutBack(i, last_index, last_term) ==
  /\ KeepCommitted(i, last_index, last_term)
  /\ KeepAcknowledged(i, currentTerm[i], last_index, last_term)

(*****************************************************************************)
(* Server i gets the log l. A candidate that does so gives up.               *)
(*****************************************************************************)
RewriteLog(i, l) ==
  /\ log' = [log EXCEPT ![i] = l]
  /\ role' = [role EXCEPT ![i] = "Follower"]
  /\ votesGranted' = [votesGranted EXCEPT ![i] = {}]
  /\ UNCHANGED <<currentTerm, votedFor, matchIndex, commitVars, messages,
                 promise, termLog, elected, quietVars>>

(*****************************************************************************)
(* A server stores or acknowledges entries in a term only if a leader has    *)
(* been elected in that term, and has them in its log.                       *)
(*****************************************************************************)
LeaderHasEntry(term, index) ==
  LET elected_in_term    == {e.leader : e \in {e \in elected : e.term = term}}
      leaders_last_index == IF term \in DOMAIN termLog THEN Len(termLog[term]) ELSE 0
  IN  index <= leaders_last_index

(*****************************************************************************)
(* A follower leaves no gap in its log.                                      *)
(*****************************************************************************)
AppendWithoutGap(server, index) ==
  LET last_index == Len(log[server]) IN index \in 1..(last_index + 1)

(*****************************************************************************)
(* A follower stores an entry only if the entry before it has the same term  *)
(* as in the leader's log.                                                   *)
(*****************************************************************************)
MatchPrevious(server, index) ==
  LET previous_term         == TermAt(log[server], index - 1)
      leaders_previous_term == LeadersTermAt(currentTerm[server], index - 1)
  IN  previous_term = leaders_previous_term

MayCopy(i, k) == /\ AppendWithoutGap(i, k)
                 /\ LeaderHasEntry(currentTerm[i], k)
                 /\ MatchPrevious(i, k)

(*****************************************************************************)
(* The follower i copies entry k from the leader of its term. Its log then   *)
(* ends with that entry.                                                     *)
(*****************************************************************************)
CopyFromLeader(i, k) ==
  LET entry == termLog[currentTerm[i]][k]
  IN  IF k > Len(log[i])
        THEN RewriteLog(i, Append(log[i], entry))
        ELSE /\ MayCutBack(i, k, entry.term)
             /\ RewriteLog(i, Append(SubSeq(log[i], 1, k - 1), entry))

(*****************************************************************************)
(* A log that is truncated has the entry that is to be its last.             *)
(*****************************************************************************)
TruncateWithinLog(server, index) ==
  LET last_index == Len(log[server]) IN index <= last_index

(*****************************************************************************)
(* The follower i removes the entries after `index'.                         *)
(*****************************************************************************)
TruncateAfter(i, term, index) ==
  /\ ActInCurrentTerm(i, term)
  /\ LeaderKeepsItsLog(i)
  /\ TruncateWithinLog(i, index)
  /\ index < Len(log[i]) => MayCutBack(i, index, TermAt(log[i], index))
  /\ RewriteLog(i, SubSeq(log[i], 1, index))

IsCommitted(i, k, t) == /\ k \in 1..Len(committed)
                        /\ committed[k].entry.term = t
                        /\ committed[k].term <= currentTerm[i]

(*****************************************************************************)
(* A server installs only a snapshot whose last entry a leader of its term   *)
(* or an earlier one has committed.                                          *)
(*****************************************************************************)
InstallCommitted(server, index, entry_term) ==
  LET highest_committed == Len(committed)
      committed_entry_term ==
        IF index \in DOMAIN committed THEN committed[index].entry.term ELSE 0
  IN  IsCommitted(server, index, entry_term)

(*****************************************************************************)
(* A log that a server loads ends with an entry that the leader of that      *)
(* entry's term has created.                                                 *)
(*****************************************************************************)
LoadRealEntries(index, entry_term) ==
  /\ entry_term \in DOMAIN termLog
  /\ HasEntryOfTerm(termLog[entry_term], index, entry_term)

(*****************************************************************************)
(* Server i has a snapshot that ends with the given entry. log[i] includes   *)
(* the entries that it covers. A log without the last of them is replaced.   *)
(*****************************************************************************)
PutSnapshot(i, index, entry_term) ==
  IF HasEntryOfTerm(log[i], index, entry_term)
    THEN UNCHANGED vars
    ELSE /\ InstallCommitted(i, index, entry_term)
         /\ LoadRealEntries(index, entry_term)
         /\ LeaderKeepsItsLog(i)
         /\ MayCutBack(i, index, entry_term)
         /\ RewriteLog(i, SubSeq(termLog[entry_term], 1, index))
-----------------------------------------------------------------------------
(*****************************************************************************)
(* New entries.                                                              *)
(*****************************************************************************)

(*****************************************************************************)
(* A leader only adds to the end of its log, and never replaces an entry.    *)
(*****************************************************************************)
LeaderAppendsAtEnd(leader, index) ==
  LET last_index == Len(log[leader]) IN index = last_index + 1

CreateEntry(i, value, members) ==
  LET entry == [term |-> currentTerm[i], value |-> value, members |-> members]
  IN  /\ log' = [log EXCEPT ![i] = Append(@, entry)]
      /\ termLog' = [termLog EXCEPT ![currentTerm[i]] = Append(@, entry)]
      /\ UNCHANGED <<currentTerm, votedFor, officeVars, commitVars, messages,
                     promise, elected, quietVars>>

(*****************************************************************************)
(* A follower stores an entry with the value that it has in the leader's     *)
(* log.                                                                      *)
(*****************************************************************************)
CopyValueExactly(server, index, value) ==
  LET leaders_value == termLog[currentTerm[server]][index].value
  IN  value = leaders_value

(*****************************************************************************)
(* Server i puts an entry into its log: a leader creates it, and a follower  *)
(* copies it.                                                                *)
(*****************************************************************************)
PutEntry(i, term, index, value) ==
  /\ ActInCurrentTerm(i, term)
  /\ IF role[i] = "Leader"
       THEN /\ LeaderAppendsAtEnd(i, index)
            /\ CreateEntry(i, value, LastMembership(i))
       ELSE /\ MayCopy(i, index)
            /\ CopyValueExactly(i, index, value)
            /\ CopyFromLeader(i, index)

(*****************************************************************************)
(* A leader changes the voters only after it has committed the last change.  *)
(*****************************************************************************)
OneChangeAtATime(leader) ==
  LET last_change  == LastMembership(leader).since
      commit_index == commitIndex[leader]
  IN  last_change <= commit_index

(*****************************************************************************)
(* A change adds or removes a single voter, enters joint consensus with the  *)
(* current voters as the old ones, or leaves it.                             *)
(*                                                                           *)
(* See [T] sections 4.1 and 4.3. There is always at least one voter.         *)
(*****************************************************************************)
ChangeBySafeStep(voters, old_voters, new_voters, new_old_voters) ==
  /\ new_voters # {}
  /\ IF old_voters # {} THEN new_voters = voters /\ new_old_voters = {}
     ELSE IF new_old_voters # {} THEN new_old_voters = voters
     ELSE \E j \in Server : \/ j \notin voters /\ new_voters = voters \cup {j}
                            \/ j \in voters /\ new_voters = voters \ {j}

(*****************************************************************************)
(* A leader adds or removes a single voter only after it has committed an    *)
(* entry of its own term.                                                    *)
(*                                                                           *)
(* That rules out a rival change of an earlier leader. Joint consensus and   *)
(* deferred changes do not need it.                                          *)
(*****************************************************************************)
CommitBeforeChange(leader) ==
  LET current_term   == currentTerm[leader]
      committed_term == TermAt(log[leader], commitIndex[leader])
  IN  committed_term = current_term

(*****************************************************************************)
(* A follower stores a membership entry with the voters that it has in the   *)
(* leader's log.                                                             *)
(*****************************************************************************)
CopyMembershipExactly(server, index, voters, old_voters) ==
  LET leaders_voters     == termLog[currentTerm[server]][index].members.voters
      leaders_old_voters == termLog[currentTerm[server]][index].members.old
      leaders_value      == termLog[currentTerm[server]][index].value
  IN  /\ leaders_value = NoOp
      /\ voters = leaders_voters
      /\ old_voters = leaders_old_voters

(*****************************************************************************)
(* The same for a membership entry. One that keeps the voters is no change.  *)
(*****************************************************************************)
PutMembership(i, term, index, voters, old_voters) ==
  LET last == LastMembership(i)
      new  == [voters |-> ListedServers(voters), old |-> ListedServers(old_voters),
               since |-> Len(log[i]) + 1]
  IN  /\ ActInCurrentTerm(i, term)
      /\ IF role[i] # "Leader"
           THEN /\ MayCopy(i, index)
                /\ CopyMembershipExactly(i, index, new.voters, new.old)
                /\ CopyFromLeader(i, index)
           ELSE /\ LeaderAppendsAtEnd(i, index)
                /\ IF new.voters = last.voters /\ new.old = last.old
                     THEN CreateEntry(i, NoOp, last)
                     ELSE /\ OneChangeAtATime(i)
                          /\ ChangeBySafeStep(last.voters, last.old,
                                              new.voters, new.old)
                          /\ last.old = {} /\ new.old = {} /\ ~ DefersChanges(i)
                               => CommitBeforeChange(i)
                          /\ CreateEntry(i, NoOp, new)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Acknowledgements and commits.                                             *)
(*****************************************************************************)

(*****************************************************************************)
(* A server acknowledges only entries that it has stored, and that are the   *)
(* same as the leader's.                                                     *)
(*                                                                           *)
(* After it has left the term, a later leader may have replaced some.        *)
(*****************************************************************************)
AcknowledgeStored(server, term, index) ==
  LET last_index         == Len(log[server])
      last_term          == LastTerm(log[server])
      leaders_entry_term == LeadersTermAt(term, index)
  IN  IF term = currentTerm[server]
        THEN HasEntryOfTerm(log[server], index, leaders_entry_term)
        ELSE LostEntries(last_index, last_term, currentTerm[server],
                         index, leaders_entry_term) = {}

(*****************************************************************************)
(* Server i tells the leader of `term' that it has that leader's first       *)
(* `index' entries, perhaps after it has left the term. A leader tells       *)
(* itself when its own write is complete.                                    *)
(*****************************************************************************)
SendAcknowledgement(i, term, index) ==
  /\ term <= currentTerm[i]
  /\ PromiseInOrder(i, term)
  /\ LeaderHasEntry(term, index)
  /\ AcknowledgeStored(i, term, index)
  /\ LET t     == LeadersTermAt(term, index)
         p     == promise[i]
         newer == t > p.entry_term \/ (t = p.entry_term /\ index > p.index)
     IN  promise' = [promise EXCEPT ![i] =
                       [term |-> term, vote |-> PromisedVote(i, term),
                        index |-> IF newer THEN index ELSE p.index,
                        entry_term |-> IF newer THEN t ELSE p.entry_term]]
  /\ matchIndex' = [j \in Server |->
                      IF role[j] = "Leader" /\ currentTerm[j] = term
                        THEN [matchIndex[j] EXCEPT ![i] = Max(@, index)]
                        ELSE matchIndex[j]]
  /\ UNCHANGED <<currentTerm, votedFor, log, role, votesGranted, commitVars,
                 messages, termLog, elected, quietVars>>

Acknowledgers(i, k) == {j \in Server : matchIndex[i][j] >= k}

(*****************************************************************************)
(* The only voter i may commit, alone, the entry k that adds a second one.   *)
(* Every quorum of either membership contains i.                             *)
(*****************************************************************************)
AddsSecondVoter(Q, i, k) ==
  /\ k = LastMembership(i).since /\ LastMembership(i).old = {}
  /\ PreviousMembership(i).voters = {i}
  /\ IsJointQuorum(Q, PreviousMembership(i).voters, PreviousMembership(i).old)

(*****************************************************************************)
(* A leader commits an entry only when a majority of the voters has          *)
(* acknowledged it.                                                          *)
(*                                                                           *)
(* In joint consensus it also needs a majority of the old voters.            *)
(*****************************************************************************)
CommitOnQuorum(leader, index) ==
  LET voters       == MembershipInForce(leader).voters
      old_voters   == MembershipInForce(leader).old
      acknowledged == Acknowledgers(leader, index)
  IN  \/ IsJointQuorum(acknowledged, voters, old_voters)
      \/ IsPreviousQuorum(acknowledged, leader, index)
      \/ AddsSecondVoter(acknowledged, leader, index)

(*****************************************************************************)
(* A leader commits an entry of an earlier term only together with one of    *)
(* its own term that a majority has acknowledged.                            *)
(*****************************************************************************)
CommitOwnTerm(leader, index) ==
  LET current_term == currentTerm[leader]
      entry_term   == log[leader][index].term
  IN  \/ entry_term = current_term
      \/ \E k \in (index + 1)..Len(log[leader]) :
            log[leader][k].term = current_term /\ CommitOnQuorum(leader, k)

(*****************************************************************************)
(* A server commits only entries that are in its log.                        *)
(*****************************************************************************)
CommitWithinLog(server, index) ==
  LET last_index == Len(log[server]) IN index <= last_index

(*****************************************************************************)
(* A follower commits only entries that a leader of its term or an earlier   *)
(* one has committed.                                                        *)
(*****************************************************************************)
CommitAfterLeader(server, index) ==
  LET entry_term        == log[server][index].term
      highest_committed == Len(committed)
      committed_entry_term ==
        IF index \in DOMAIN committed THEN committed[index].entry.term ELSE 0
  IN  IsCommitted(server, index, entry_term)

(*****************************************************************************)
(* `committed' after server i commits its first `index' entries. A deposed   *)
(* leader may commit after its successor, which lowers the terms.            *)
(*****************************************************************************)
CommittedWith(i, index) ==
  LET n == Len(committed)
      t == currentTerm[i]
  IN  IF n = 0 \/ committed[Min(index, n)].term <= t
        THEN committed \o [k \in 1..(index - n) |->
                             [entry |-> log[i][n + k], term |-> t]]
        ELSE [k \in 1..Max(index, n) |->
                IF k > index THEN committed[k]
                ELSE IF k > n THEN [entry |-> log[i][k], term |-> t]
                ELSE [committed[k] EXCEPT !.term = Min(@, t)]]

(*****************************************************************************)
(* Server i regards at least its first `index' entries as committed.         *)
(*****************************************************************************)
CommitUpTo(i, index) ==
  IF index <= commitIndex[i]
    THEN UNCHANGED vars
    ELSE /\ CommitWithinLog(i, index)
         /\ IF IsCommitted(i, index, log[i][index].term)
              THEN UNCHANGED committed
              ELSE /\ IF role[i] = "Leader"
                        THEN CommitOnQuorum(i, index) /\ CommitOwnTerm(i, index)
                        ELSE CommitAfterLeader(i, index)
                   /\ committed' = CommittedWith(i, index)
         /\ commitIndex' = [commitIndex EXCEPT ![i] = index]
         /\ UNCHANGED <<currentTerm, votedFor, log, officeVars, messages,
                        promise, termLog, elected, quietVars>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Crashes.                                                                  *)
(*****************************************************************************)

(*****************************************************************************)
(* A server's disk keeps at least the term of its last vote or               *)
(* acknowledgement.                                                          *)
(*****************************************************************************)
KeepPromisedTerm(server, term) ==
  LET promised_term == promise[server].term IN term >= promised_term

(*****************************************************************************)
(* A server keeps its vote, in memory and on disk, until it enters a later   *)
(* term.                                                                     *)
(*****************************************************************************)
KeepPromisedVote(server, term, vote, promised_vote) == promised_vote \in {Nil, vote}

(*****************************************************************************)
(* Server i has been the only voter at some time in this term.               *)
(*****************************************************************************)
VotesAlone(i, term) ==
  \E k \in 0..Len(log[i]) : /\ k < Len(log[i]) => log[i][k + 1].term >= term
                            /\ MembershipAt(log[i], k).voters = {i}

(*****************************************************************************)
(* A disk needs no vote if its log ends with an entry of that term: no       *)
(* candidate of the term has such a log. Only a lone voter may rely on that. *)
(* Any other server could have crashed before the entry arrived.             *)
(*****************************************************************************)
NeedsVote(i, term, vote, entry_term) ==
  ~ (vote = Nil /\ entry_term = term /\ VotesAlone(i, term))

(*****************************************************************************)
(* A server saves a term before it saves entries of that term.               *)
(*****************************************************************************)
SaveTermFirst(term, entry_term) == entry_term <= term

(*****************************************************************************)
(* Server i has crashed, and loads a term, a vote and a log that ends with   *)
(* the given entry. Its disk may hold any state that keeps its promises.     *)
(*****************************************************************************)
RestartFromDisk(i, term, vote, index, entry_term) ==
  /\ KeepPromisedTerm(i, term)
  /\ \/ KeepPromisedVote(i, term, vote, PromisedVote(i, term))
     \/ ~ NeedsVote(i, term, vote, entry_term)
  /\ SaveTermFirst(term, entry_term)
  /\ LoadRealEntries(index, entry_term)
  /\ KeepAcknowledged(i, term, index, entry_term)
  /\ log' = [log EXCEPT ![i] = SubSeq(termLog[entry_term], 1, index)]
  /\ currentTerm' = [currentTerm EXCEPT ![i] = term]
  /\ votedFor' = [votedFor EXCEPT ![i] = vote]
  /\ commitIndex' = [commitIndex EXCEPT ![i] = 0]
  /\ BecomeFollower(i)
  /\ UNCHANGED <<committed, messages, promise, termLog, elected, quietVars>>

(*****************************************************************************)
(* An entry on the disk of a lone voter that leads is as good as committed.  *)
(* The mapping lets such a leader commit just before it crashes.             *)
(*****************************************************************************)
LeadsAlone(i) == role[i] = "Leader" /\ MembershipInForce(i).voters = {i}

OpenNext ==
  \E i \in Server :
     \/ \E t \in Term :
          \/ ReachTerm(i, t)
          \/ StandForElection(i, t)
          \/ \E c \in Server : SendVote(i, t, c)
          \/ WinElection(i, t)
     \/ \E t \in Term, k \in Index :
          \/ \E new \in ServerList, d \in BOOLEAN :
                BootstrapServer(i, t, k, new, d)
          \/ \E v \in CommandText : PutEntry(i, t, k, v)
          \/ \E new, old \in ServerList : PutMembership(i, t, k, new, old)
          \/ TruncateAfter(i, t, k)
          \/ PutSnapshot(i, k, t)
          \/ SendAcknowledgement(i, t, k)
          \/ \E c \in Server \cup {Nil}, u \in Term :
                RestartFromDisk(i, t, c, k, u)
     \/ \E k \in Index : CommitUpTo(i, k)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The state machine, and what a server reports of itself. No step of        *)
(* OpenNext reads these variables.                                           *)
(*                                                                           *)
(* The state machine continues `after' its last command or an installed      *)
(* snapshot. A log may leave open which, so that is a set of indexes. After  *)
(* a restart it may also go back.                                            *)
(*                                                                           *)
(* Applications need not be logged. Until a server has logged one, and so    *)
(* `applies', a snapshot that is `ahead' of them is only remembered.         *)
(*****************************************************************************)

SetMachine(i, state, commit) ==
  /\ machine' = [machine EXCEPT ![i] = state]
  /\ reportedCommit' = [reportedCommit EXCEPT ![i] = commit]
  /\ UNCHANGED <<currentTerm, votedFor, log, officeVars, nextIndex, commitVars,
                 messages, promise, termLog, founding, elected>>

ContinueAfter(i, indexes) ==
  SetMachine(i, [machine[i] EXCEPT !.after = indexes], reportedCommit[i])

HasNoCommand(i, first, last) == \A n \in first..last : log[i][n].value = NoOp

(*****************************************************************************)
(* A server applies the command that its log has at that index.              *)
(*****************************************************************************)
ApplyLoggedCommand(server, index, value) ==
  LET logged_value == log[server][index].value IN value = logged_value

(*****************************************************************************)
(* A server does not go back to a command that it has applied, unless it     *)
(* restarts, and applies none that its installed snapshot covers.            *)
(*****************************************************************************)
ApplyOnce(server, index) ==
  LET applied_up_to == machine[server].after
  IN  \E k \in applied_up_to : k < index

(*****************************************************************************)
(* A server skips no command, unless it has installed a snapshot that covers *)
(* it.                                                                       *)
(*****************************************************************************)
ApplyInOrder(server, index) ==
  LET applied_up_to == machine[server].after
  IN  \/ \E k \in applied_up_to : k < index /\ HasNoCommand(server, k + 1, index - 1)
      \/ \A k \in applied_up_to : k >= index

(*****************************************************************************)
(* After a restart, a server applies each command after its snapshot again,  *)
(* unless its state machine is on disk (`durable_machine' in a state).       *)
(*                                                                           *)
(* Such a state machine may continue anywhere up to its position before the  *)
(* crash.                                                                    *)
(*****************************************************************************)
ReplayAfterRestart(server, index) ==
  LET applied_up_to == machine[server].after
  IN  \E k \in applied_up_to : HasNoCommand(server, k + 1, index - 1)

(*****************************************************************************)
(* A server takes a snapshot only of commands that it has applied.           *)
(*****************************************************************************)
SnapshotAfterApply(server, early_snapshot) ==
  LET applied_up_to == machine[server].after IN early_snapshot = 0

ApplyEntry(i, index, value) ==
  /\ index \in 1..commitIndex[i]
  /\ ApplyLoggedCommand(i, index, value)
  /\ SnapshotAfterApply(i, machine[i].ahead)
  /\ ApplyOnce(i, index)
  /\ IF machine[i].restarted THEN ReplayAfterRestart(i, index)
                             ELSE ApplyInOrder(i, index)
  /\ LET later == {k \in machine[i].after : k > index /\ ~ machine[i].restarted}
     IN  SetMachine(i, [after |-> {index} \cup later, restarted |-> FALSE,
                        applies |-> TRUE, ahead |-> 0], reportedCommit[i])

(*****************************************************************************)
(* A snapshot that a server takes ends with an entry of its own log.         *)
(*****************************************************************************)
SnapshotOwnLog(server, index, entry_term) ==
  LET last_index == Len(log[server])
  IN  HasEntryOfTerm(log[server], index, entry_term)

(*****************************************************************************)
(* Taking a snapshot does not move the state machine.                        *)
(*****************************************************************************)
SaveMachine(i, index) ==
  IF \E k \in machine[i].after : HasNoCommand(i, k + 1, index)
    THEN UNCHANGED vars
    ELSE IF machine[i].applies
           THEN SnapshotAfterApply(i, index) /\ UNCHANGED vars
           ELSE SetMachine(i, [machine[i] EXCEPT !.ahead = index], reportedCommit[i])

TakeSnapshot(i, index, entry_term) ==
  SnapshotOwnLog(i, index, entry_term) /\ SaveMachine(i, index)

(*****************************************************************************)
(* A running server installs no snapshot that is older than its state        *)
(* machine.                                                                  *)
(*****************************************************************************)
InstallNewerSnapshot(server, index) ==
  LET applied_up_to == machine[server].after
  IN  \E k \in applied_up_to : k <= index

InstallSnapshot(i, index) ==
  /\ index <= commitIndex[i]
  /\ InstallNewerSnapshot(i, index)
  /\ SetMachine(i, [machine[i] EXCEPT !.after = {index}, !.restarted = FALSE],
                reportedCommit[i])

(*****************************************************************************)
(* Server i has either taken or installed a snapshot. A leader installs      *)
(* none. The first snapshot after a restart is the one from its disk, and    *)
(* the state machine does not go back further.                               *)
(*****************************************************************************)
OfferSnapshot(i, index) ==
  /\ index <= commitIndex[i]
  /\ LET after     == machine[i].after
         is_loaded == machine[i].restarted /\ 0 \in after /\ reportedCommit[i] <= index
     IN  IF role[i] = "Leader" THEN SaveMachine(i, index)
         ELSE ContinueAfter(i, {index} \cup {k \in after : k > index \/ ~ is_loaded})

RestartMachine(i) ==
  SetMachine(i, [machine[i] EXCEPT !.after = @ \cup {0}, !.restarted = TRUE], 0)

LoseMachine(i) == ContinueAfter(i, {0})

ReportApplied(i, earlier_index) == ContinueAfter(i, {earlier_index})

(*****************************************************************************)
(* The index of the last entry that server i has applied falls to `index'.   *)
(*****************************************************************************)
RewindMachine(i, index, by_snapshot) ==
  /\ IF by_snapshot THEN InstallNewerSnapshot(i, index) ELSE ApplyOnce(i, index + 1)
  /\ ContinueAfter(i, {index})

(*****************************************************************************)
(* A server's commit index goes back only when it restarts.                  *)
(*****************************************************************************)
CommitIndexGrows(server, index) ==
  LET earlier_commit_index == reportedCommit[server]
  IN  index >= earlier_commit_index

ReportCommit(i, term, index) ==
  /\ ActInCurrentTerm(i, term)
  /\ CommitIndexGrows(i, index)
  /\ SetMachine(i, machine[i], index)

(*****************************************************************************)
(* A candidate names the true index and term of its last entry.              *)
(*****************************************************************************)
NameTrueLastEntry(server, index, entry_term) ==
  LET last_index == Len(log[server])
      last_term  == LastTerm(log[server])
  IN  index = last_index /\ entry_term = last_term

(*****************************************************************************)
(* A new entry has the term of the leader that created it, also in a         *)
(* follower's log.                                                           *)
(*****************************************************************************)
KeepEntryTerm(server, index, entry_term) ==
  LET leaders_entry_term == log[server][index].term
  IN  entry_term = leaders_entry_term

ReportEntryTerm(i, index, entry_term) ==
  index \in 1..Len(log[i]) /\ KeepEntryTerm(i, index, entry_term) /\ UNCHANGED vars

(*****************************************************************************)
(* A server writes no entry whose term is later than the term in which it    *)
(* acts, as the leader or for its leader.                                    *)
(*****************************************************************************)
NoEntryOfLaterTerm(server, term, entry_term) ==
  LET current_role == role[server] IN entry_term <= term

ReportWriter(i, term, entry_term) ==
  NoEntryOfLaterTerm(i, term, entry_term) /\ UNCHANGED vars

ReportLastEntry(i, index, entry_term) ==
  NameTrueLastEntry(i, index, entry_term) /\ UNCHANGED vars

(*****************************************************************************)
(* An entry that a server loads or keeps is the one that its leader created, *)
(* and follows the same entries as there.                                    *)
(*                                                                           *)
(* An empty list of voters means that it is no membership entry.             *)
(*****************************************************************************)
LoadEntryExactly(server, index, entry_term, value, voters, old_voters) ==
  LET created == log[server][index]
  IN  /\ entry_term = created.term
      /\ value = created.value
      /\ IF voters = {} THEN created.members.since # index
                        ELSE /\ voters = created.members.voters
                             /\ old_voters = created.members.old

ReportEntry(i, index, entry_term, value, voters, old_voters) ==
  /\ index \in 1..Len(log[i])
  /\ LoadEntryExactly(i, index, entry_term, value, ListedServers(voters),
                      ListedServers(old_voters))
  /\ UNCHANGED vars

(*****************************************************************************)
(* A server counts no entry as saved that it has removed from its log.       *)
(*****************************************************************************)
SaveWithinLog(server, index) ==
  LET last_index == Len(log[server]) IN index <= last_index

(*****************************************************************************)
(* The disk of server i holds this term and vote, and its log up to `index'. *)
(*****************************************************************************)
ReportDisk(i, term, vote, index) ==
  /\ SaveWithinLog(i, index)
  /\ KeepPromisedTerm(i, term)
  /\ \/ KeepPromisedVote(i, term, vote, PromisedVote(i, term))
     \/ ~ NeedsVote(i, term, vote, TermAt(log[i], index))
  /\ KeepAcknowledged(i, currentTerm[i], index, TermAt(log[i], index))
  /\ UNCHANGED vars

ReportTerm(i, term) == ActInCurrentTerm(i, term) /\ UNCHANGED vars

(*****************************************************************************)
(* Server i no longer has the vote that it had saved in this term.           *)
(*****************************************************************************)
ReportErasedVote(i, term, candidate) ==
  /\ ~ VotesAlone(i, term) => KeepPromisedVote(i, term, Nil, candidate)
  /\ UNCHANGED vars

(*****************************************************************************)
(* A server that installs a snapshot keeps the entries after it only if its  *)
(* log had the snapshot's last entry, with the same term.                    *)
(*****************************************************************************)
DropLogAtSnapshot(server, first_kept, last_kept, replaced_term) ==
  LET snapshot_index == Len(log[server])
      snapshot_term  == LastTerm(log[server])
  IN  replaced_term = snapshot_term

ReportKeptEntries(i, index, entry_term) ==
  DropLogAtSnapshot(i, Len(log[i]) + 1, index, entry_term) /\ UNCHANGED vars

(*****************************************************************************)
(* A server uses the voters that its log has at that index.                  *)
(*****************************************************************************)
UseLoggedVoters(server, index, voters, old_voters) ==
  LET logged_voters     == MembershipAt(log[server], index).voters
      logged_old_voters == MembershipAt(log[server], index).old
  IN  voters = logged_voters /\ old_voters = logged_old_voters

ReportVoters(i, index, voters, old_voters) ==
  /\ index <= Len(log[i])
  /\ UseLoggedVoters(i, index, ListedServers(voters), ListedServers(old_voters))
  /\ UNCHANGED vars

(*****************************************************************************)
(* No server panics, and the test's own checks hold.                         *)
(*****************************************************************************)
NeverFail(message) == message = NoOp

ReportFailure(i, message) == NeverFail(message) /\ UNCHANGED vars

MachineNext ==
  \E i \in Server :
     \/ RestartMachine(i)
     \/ LoseMachine(i)
     \/ \E t \in Term, c \in Server \cup {Nil}, k \in Index : ReportDisk(i, t, c, k)
     \/ \E t \in Term : ReportTerm(i, t)
     \/ \E t, u \in Term : ReportWriter(i, t, u)
     \/ \E m \in CommandText : ReportFailure(i, m)
     \/ \E k \in Index, new, old \in ServerList : ReportVoters(i, k, new, old)
     \/ \E t \in Term, c \in Server : ReportErasedVote(i, t, c)
     \/ \E k \in Index, t \in Term, v \in CommandText, new, old \in ServerList :
           ReportEntry(i, k, t, v, new, old)
     \/ \E k \in Index :
          \/ InstallSnapshot(i, k)
          \/ OfferSnapshot(i, k)
          \/ ReportApplied(i, k)
          \/ \E b \in BOOLEAN : RewindMachine(i, k, b)
          \/ \E v \in CommandText : ApplyEntry(i, k, v)
          \/ \E t \in Term : \/ TakeSnapshot(i, k, t)
                             \/ ReportCommit(i, t, k)
                             \/ ReportLastEntry(i, k, t)
                             \/ ReportEntryTerm(i, k, t)
                             \/ ReportKeptEntries(i, k, t)

OpenSpec == Init /\ [][OpenNext \/ MachineNext]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* At most one leader is ever elected in a term.                             *)
(*****************************************************************************)
ElectionSafety == Core!ElectionSafety

(*****************************************************************************)
(* Two logs with an entry of the same index and term are equal up to that    *)
(* entry.                                                                    *)
(*****************************************************************************)
LogMatching == Core!LogMatching

(*****************************************************************************)
(* What was committed in a term is in the log of the leader of every later   *)
(* term.                                                                     *)
(*****************************************************************************)
LeaderCompleteness == Core!LeaderCompleteness

(*****************************************************************************)
(* No two servers commit different entries at the same index.                *)
(*****************************************************************************)
StateMachineSafety == Core!StateMachineSafety

LogTermsOrdered == Core!LogTermsOrdered

(*****************************************************************************)
(* Some entry after the founders' initial ones is committed.                 *)
(*****************************************************************************)
HasCommitted == Len(committed) > founding.index
=============================================================================

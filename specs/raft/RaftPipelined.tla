---------------------------- MODULE RaftPipelined ---------------------------
(*****************************************************************************)
(* Raft.tla follows figure 2 of the paper literally: for example, a leader   *)
(* always sends from nextIndex and always commits as far as it can.          *)
(* GeneralSpec adds five actions for pipelining and snapshots, with the same *)
(* variables and properties. RaftSafetyProof.tla proves it safe, and         *)
(* RaftRefinement.tla maps RaftExtended to it.                               *)
(*****************************************************************************)
EXTENDS Raft
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Server i becomes a follower in its own term, or in a later one that       *)
(* another server has reached.                                               *)
(*****************************************************************************)
StepDown(i, term) ==
  /\ role[i] # "Down"
  /\ term >= currentTerm[i]
  /\ Follow(i, [mterm |-> term])
  /\ UNCHANGED <<log, commitVars, messages, elected>>

(*****************************************************************************)
(* The leader i moves nextIndex[i][j] back to an entry that j has not        *)
(* acknowledged.                                                             *)
(*****************************************************************************)
GoBack(i, j, k) ==
  /\ role[i] = "Leader"
  /\ nextIndex' = [nextIndex EXCEPT ![i][j] = k]
  /\ UNCHANGED <<stableVars, role, votesGranted, matchIndex, commitVars,
                 messages, elected>>

(*****************************************************************************)
(* The leader i sends j any part of its log, with any commit index up to its *)
(* own. If the part starts at nextIndex[i][j], the leader may continue after *)
(* it without waiting for the response.                                      *)
(*****************************************************************************)
SendEntries(i, j, prev, last, commit) ==
  /\ role[i] = "Leader"
  /\ i # j
  /\ Send({[mtype         |-> "AppendRequest",
            mterm         |-> currentTerm[i],
            mprevLogIndex |-> prev,
            mprevLogTerm  |-> TermAt(log[i], prev),
            mentries      |-> SubSeq(log[i], prev + 1, last),
            mcommitIndex  |-> commit,
            msource       |-> i,
            mdest         |-> j]})
  /\ \/ UNCHANGED nextIndex
     \/ /\ prev = nextIndex[i][j] - 1
        /\ last > prev
        /\ nextIndex' = [nextIndex EXCEPT ![i][j] = last + 1]
  /\ UNCHANGED <<stableVars, role, votesGranted, matchIndex, commitVars,
                 elected>>

(*****************************************************************************)
(* The leader i commits any entry of its own term that is on a quorum, not   *)
(* only the last one.                                                        *)
(*****************************************************************************)
CommitEntry(i, k) ==
  /\ role[i] = "Leader"
  /\ log[i][k].term = currentTerm[i]
  /\ SufficeToCommit({i} \cup {j \in Server : matchIndex[i][j] >= k})
  /\ Commit(i, currentTerm[i], log[i], k)
  /\ UNCHANGED <<stableVars, role, officeVars, messages, elected>>

(*****************************************************************************)
(* Server i crashes, and remembers that its first n entries are committed,   *)
(* for example because they are in its snapshot.                             *)
(*                                                                           *)
(* It must have known this before. That the entries are committed somewhere  *)
(* is not enough: if i has missed the term that committed them, a deposed    *)
(* leader may still overwrite its copies.                                    *)
(*****************************************************************************)
CrashCommitted(i, n) ==
  /\ role[i] # "Down"
  /\ role' = [role EXCEPT ![i] = "Down"]
  /\ commitIndex' = [commitIndex EXCEPT ![i] = n]
  /\ LeaveOffice(i)
  /\ UNCHANGED <<stableVars, committed, messages, elected>>

GeneralNext ==
  \/ Next
  \/ \E i \in Server :
       \/ \E term \in UNION {0..currentTerm[j] : j \in Server} : StepDown(i, term)
       \/ \E j \in Server :
            \/ \E k \in (matchIndex[i][j] + 1)..(nextIndex[i][j] - 1) :
                 GoBack(i, j, k)
            \/ \E prev \in 0..Len(log[i]) :
                 \E last \in prev..Len(log[i]), commit \in 0..commitIndex[i] :
                    SendEntries(i, j, prev, last, commit)
       \/ \E k \in (commitIndex[i] + 1)..Len(log[i]) : CommitEntry(i, k)
       \/ \E n \in 1..commitIndex[i] : CrashCommitted(i, n)

GeneralSpec == Init /\ [][GeneralNext]_vars
=============================================================================

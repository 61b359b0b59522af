--------------------------- MODULE MCRaftProgress ---------------------------
(*****************************************************************************)
(* RaftProgressProof says nothing if a round cannot end. This model checks   *)
(* that the commit is reached, under the same assumptions. Each live server  *)
(* starts with at most one entry.                                            *)
(*****************************************************************************)
EXTENDS RaftProgressProof

CONSTANT Connected  \* The live servers, unless a copy of Raft.tla needs a larger quorum.

LiveQuorum == IF SufficeToElect(Connected) /\ SufficeToCommit(Connected) THEN Connected ELSE Server

ShortLogs == {<<>>} \cup {<<[term |-> term, value |-> NoOp]>> : term \in 1..2}

SmallStart ==
  /\ \E logs \in [Live -> ShortLogs] : log = [i \in Server |-> IF i \in Live THEN logs[i] ELSE <<>>]
  /\ currentTerm = [i \in Server |-> 2]
  /\ votedFor = [i \in Server |-> Nil]
  /\ role = [i \in Server |-> "Follower"]
  /\ commitIndex = [i \in Server |-> 0]
  /\ votesGranted = [i \in Server |-> {}]
  /\ nextIndex = [i \in Server |-> [j \in Server |-> 1]]
  /\ matchIndex = [i \in Server |-> [j \in Server |-> 0]]
  /\ elected = {}
  /\ committed = <<>>
  /\ BeforeTimeout

HasCommitted == commitIndex[Winner] >= goal

(*****************************************************************************)
(* Several followers have too many interleavings. For them, each round       *)
(* delivers only the messages that are due, in one order, and then the       *)
(* leader acts.                                                              *)
(*****************************************************************************)
InOneOrder ==
  IF due # {} THEN due \ due' = {CHOOSE m \in due : TRUE}
              ELSE now' # now \/ owed' # owed \/ OnWin \/ OnCommit

SmallStep == /\ ~ HasCommitted
             /\ Step
             /\ IF Cardinality(Others) > 1 THEN InOneOrder ELSE TRUE

timedVars == <<vars, now, due, owed, goal>>
SmallSpec == SmallStart /\ [][SmallStep]_timedVars /\ WF_timedVars(SmallStep)

Progress == <>HasCommitted
=============================================================================

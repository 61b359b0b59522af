------------------------------- MODULE EtcdRun -------------------------------
(* Adapts the specification of etcd-io/raft to the run in its example log. *)
EXTENDS etcdraft

(* The first servers start in term 1 with five committed entries.          *)
Founder(i, yes, no) == IF i \in InitServer THEN yes ELSE no

Founding == [term |-> 1, type |-> ConfigEntry,
             value |-> [newconf |-> InitServer, learners |-> {}]]

Start ==
  /\ currentTerm = [i \in Server |-> Founder(i, 1, 0)]
  /\ state = [i \in Server |-> Follower]
  /\ votedFor = [i \in Server |-> Nil]
  /\ log = [i \in Server |-> [k \in 1..Founder(i, 5, 0) |-> Founding]]
  /\ commitIndex = [i \in Server |-> Founder(i, 5, 0)]
  /\ config = [i \in Server |-> [jointConfig |-> <<Founder(i, InitServer, {}), {}>>,
                                 learners |-> {}]]
  /\ reconfigCount = 0
  /\ InitMessageVars /\ InitCandidateVars /\ InitLeaderVars /\ InitDurableState

(* True iff the log describes the message m as e.                          *)
Is(m, e) ==
  /\ <<m.msource, m.mdest, m.mterm>> = <<e.from, e.to, e.term>>
  /\ CASE m.mtype = RequestVoteRequest ->
            <<"MsgVote", m.mlastLogIndex, m.mlastLogTerm>> = <<e.type, e.index, e.logTerm>>
       [] m.mtype = RequestVoteResponse ->
            <<"MsgVoteResp", ~m.mvoteGranted>> = <<e.type, e.reject>>
       [] m.mtype = AppendEntriesRequest ->
            /\ e.type = IF m.msubtype = "app" THEN "MsgApp" ELSE "MsgHeartbeat"
            /\ <<m.mprevLogIndex, m.mprevLogTerm, Len(m.mentries), m.mcommitIndex>>
                 = <<e.index, e.logTerm, e.entries, e.commit>>
       [] OTHER ->
            /\ e.type = IF m.msubtype = "app" THEN "MsgAppResp" ELSE "MsgHeartbeatResp"
            /\ e.reject = ~m.msuccess
            /\ m.msuccess => e.index = m.mmatchIndex

(* Receiving a message takes several steps.  Only the last one removes it. *)
Prepare(m) == Receive(m) /\ messages' = messages
Consume(m) == Receive(m) /\ messages' # messages

Stay == UNCHANGED vars

Step == NextDynamic \/ Stay \/ \E m \in DOMAIN messages : Prepare(m) \/ Consume(m)
=============================================================================

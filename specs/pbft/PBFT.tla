-------------------------------- MODULE PBFT --------------------------------
(*****************************************************************************)
(* PBFT at the level of messages. Clients send requests. Replicas order them *)
(* in the three phases of [O] section 4.2, execute them in that order and    *)
(* reply. They also take checkpoints, discard old log entries, change views  *)
(* and restart. This module refines PBFTCore, by the mapping below.          *)
(*                                                                           *)
(* Sources:                                                                  *)
(*                                                                           *)
(*   [O]  M. Castro, B. Liskov. Practical Byzantine Fault Tolerance. OSDI    *)
(*        1999.                                                              *)
(*   [T]  M. Castro, B. Liskov. Practical Byzantine Fault Tolerance and      *)
(*        Proactive Recovery. ACM TOCS 20(4), 2002.                          *)
(*                                                                           *)
(* Signatures cannot be forged. A correct replica's message exists iff the   *)
(* replica has sent it, and `messages' is the set of those messages. A       *)
(* faulty replica's message exists whenever a step needs it, whatever its    *)
(* content. That covers equivocation, forged and partial certificates, and   *)
(* silence. A message with a certificate is accepted only if all of the      *)
(* certificate's messages exist. Any replica may receive a message at any    *)
(* time after it was sent, or never. A digest is identified with the data    *)
(* that it stands for.                                                       *)
(*                                                                           *)
(* A replica's log consists of the messages that it has sent, not those that *)
(* it has received. Each action is one step of one replica, with the         *)
(* messages that it sends. A read is an ordinary request.                    *)
(*                                                                           *)
(* Each guard is a rule with a name and one sentence, which the reports of   *)
(* `comitia validate' quote. A rule is a definition, unless it is the set of *)
(* a quantifier: then a comment names it.                                    *)
(*                                                                           *)
(* Not modelled: time; retransmission, which is unnecessary because messages *)
(* stay available; message authentication codes, tentative execution and the *)
(* read-only optimisation ([O] section 5, [T] sections 3.2.1 and 5.1);       *)
(* proactive recovery.                                                       *)
(*****************************************************************************)
EXTENDS PBFTReplicas
-----------------------------------------------------------------------------
CONSTANTS
  Client,        \* The set of clients.
  Operation,     \* The set of operations that they may request.
  Interval,      \* A replica takes a checkpoint at every Interval-th number.
  LogSize        \* The distance between the water marks.

(*****************************************************************************)
(* The guards that a model may drop: see PBFTReplicas.                       *)
(*****************************************************************************)
Guards ==
  { "RequestsSigned",     \* Backups vote only for signed requests.
    "ExecuteInOrder",     \* Requests are executed in sequence order,
    "ExecuteOnce",        \*   and each only once.
    "WeakReplies",        \* A client waits for F + 1 matching replies.
    "CheckpointQuorum",   \* A checkpoint is stable once a quorum has it.
    "ProofQuorum",        \* A prepared certificate needs a quorum.
    "DistinctSenders",    \* A NEW-VIEW counts senders, not VIEW-CHANGEs.
    "PersistVotes",       \* A replica's votes survive a restart,
    "PersistPrepared",    \*   as do its prepared certificates
    "PersistView",        \*   and its view.
    "RecoverFirst" }      \* It recovers before it discards its log.

(*****************************************************************************)
(* A request is identified by its client and timestamp, but a faulty client  *)
(* may reuse a timestamp. Sequence numbers are assigned to batches of        *)
(* requests, and the empty batch is the null request. A model replaces these *)
(* sets with finite ones.                                                    *)
(*****************************************************************************)
View      == Nat
Seqno     == Nat \ {0}
Timestamp == Nat \ {0}
Request   == [client : Client, timestamp : Timestamp, operation : Operation]
Batch     == Seq(Request)
Null      == <<>>

(*****************************************************************************)
(* The replicas that may restart. A model may replace this with a smaller    *)
(* set.                                                                      *)
(*****************************************************************************)
Restartable == Correct

ASSUME ProtocolAssumption == /\ Interval \in Nat \ {0}
                             /\ LogSize \in Nat
                             /\ DroppedGuards \subseteq Guards

(*****************************************************************************)
(* The service appends each request to a history and returns the new length. *)
(* A state therefore records every request executed so far.                  *)
(*****************************************************************************)
State  == Seq(Request)
Result == Nat

(*****************************************************************************)
(* A request is skipped if it, or a later request of its client, has already *)
(* been executed.                                                            *)
(*****************************************************************************)
IsNew(state, r) ==
  Kept("ExecuteOnce") =>
    \A k \in 1..Len(state) : \/ state[k].client # r.client
                              \/ state[k].timestamp < r.timestamp

RECURSIVE Apply(_, _)
Apply(state, batch) ==
  IF batch = <<>>
    THEN state
    ELSE Apply(IF IsNew(state, Head(batch)) THEN Append(state, Head(batch))
                                            ELSE state, Tail(batch))
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The messages. A VIEW-CHANGE proves its checkpoint `stable' and each       *)
(* <<view, seqno, batch>> in `prepared'. A NEW-VIEW contains the             *)
(* VIEW-CHANGEs that justify it, and the batches that it assigns after the   *)
(* latest of their checkpoints.                                              *)
(*****************************************************************************)
PrePrepare(v, n, b) == [type |-> "PRE-PREPARE", view |-> v, seqno |-> n,
                        batch |-> b, sender |-> Primary(v)]

Prepare(i, v, n, b) == [type |-> "PREPARE", view |-> v, seqno |-> n,
                        batch |-> b, sender |-> i]

Commit(i, v, n, b) == [type |-> "COMMIT", view |-> v, seqno |-> n,
                       batch |-> b, sender |-> i]

CheckpointOf(i, n, state) == [type |-> "CHECKPOINT", seqno |-> n,
                              state |-> state, sender |-> i]

ViewChange(i, v, n, P) == [type |-> "VIEW-CHANGE", view |-> v, stable |-> n,
                           prepared |-> P, sender |-> i]

NewView(v, V, order) == [type |-> "NEW-VIEW", view |-> v, changes |-> V,
                         order |-> order, sender |-> Primary(v)]

Reply(i, r, result) == [type |-> "REPLY", client |-> r.client,
                        timestamp |-> r.timestamp, result |-> result,
                        sender |-> i]

-----------------------------------------------------------------------------
VARIABLES
  requests,      \* The set of all requests that clients have signed.
  answers,       \* The set of all [request, result] that clients accepted.
  view,          \* view[i] is the view of the correct replica i.
  active,        \* active[i] is FALSE from its VIEW-CHANGE to its NEW-VIEW.
  low,           \* low[i] is the low water mark of i, its stable checkpoint.
  executed,      \* executed[i] is the last sequence number that i executed,
  history,       \* history[i] is its state after that.
  messages       \* The set of all messages that correct replicas have sent.

clientVars == <<requests, answers>>
stateVars  == <<executed, history>>
vars == <<requests, answers, view, active, low, executed, history, messages>>

Ballot == View \X Seqno \X Batch

BatchMessage ==
  [type : {"PRE-PREPARE", "PREPARE", "COMMIT"}, view : View, seqno : Seqno,
   batch : Batch, sender : Correct]

CheckpointMessage ==
  [type : {"CHECKPOINT"}, seqno : Seqno, state : State, sender : Correct]

ViewChangeMessage ==
  [type : {"VIEW-CHANGE"}, view : View, stable : {0} \cup Seqno,
   prepared : SUBSET Ballot, sender : Replica]

NewViewMessage ==
  [type : {"NEW-VIEW"}, view : View, changes : SUBSET ViewChangeMessage,
   order : UNION {[m..n -> Batch] : m \in Seqno, n \in {0} \cup Seqno},
   sender : Correct]

ReplyMessage ==
  [type : {"REPLY"}, client : Client, timestamp : Timestamp,
   result : Result, sender : Correct]

TypeOK ==
  /\ requests \subseteq Request
  /\ answers \subseteq [request : Request, result : Result]
  /\ view \in [Correct -> View]
  /\ active \in [Correct -> BOOLEAN]
  /\ low \in [Correct -> {0} \cup Seqno]
  /\ executed \in [Correct -> {0} \cup Seqno]
  /\ history \in [Correct -> State]
  /\ \A m \in messages : \/ m \in BatchMessage
                         \/ m \in CheckpointMessage
                         \/ m \in ViewChangeMessage
                         \/ m \in NewViewMessage
                         \/ m \in ReplyMessage

Entries(i, types) == {m \in messages : m.sender = i /\ m.type \in types}
  (***************************************************************************)
  (* The messages of these types that i has sent.                            *)
  (***************************************************************************)

Exists(m) == m.sender \in Byzantine \/ m \in messages
  (***************************************************************************)
  (* True iff the message m has been sent, or a faulty replica can send it.  *)
  (***************************************************************************)

Init ==
  /\ requests = {}
  /\ answers = {}
  /\ view = [i \in Correct |-> 0]
  /\ active = [i \in Correct |-> TRUE]
  /\ low = [i \in Correct |-> 0]
  /\ executed = [i \in Correct |-> 0]
  /\ history = [i \in Correct |-> <<>>]
  /\ messages = {}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Clients.                                                                  *)
(*                                                                           *)
(* A client signs the request r, or retransmits it.                          *)
(*****************************************************************************)
SendRequest(r) ==
  /\ requests' = requests \cup {r}
  /\ UNCHANGED <<answers, view, active, low, stateVars, messages>>

(*****************************************************************************)
(* A client accepts a result only for a request that it has sent.            *)
(*****************************************************************************)
AnswerRequested(r) == r \in requests

(*****************************************************************************)
(* A client accepts one result for a request.                                *)
(*****************************************************************************)
AcceptOneResult(r) == \A a \in answers : a.request # r

(*****************************************************************************)
(* A client accepts a result only after F + 1 replicas have sent it.         *)
(*****************************************************************************)
WeakReplies(r, result) ==
  LET senders == {i \in Replica : Exists(Reply(i, r, result))}
  IN  Cardinality(senders)
        >= IF Dropped("WeakReplies") THEN WeakQuorum - 1 ELSE WeakQuorum

(*****************************************************************************)
(* A client accepts a result that F + 1 different replicas have sent.        *)
(*****************************************************************************)
AcceptReply(r, result) ==
  /\ AnswerRequested(r)
  /\ AcceptOneResult(r)
  /\ WeakReplies(r, result)
  /\ answers' = answers \cup {[request |-> r, result |-> result]}
  /\ UNCHANGED <<requests, view, active, low, stateVars, messages>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Normal operation ([O] section 4.2).                                       *)
(*                                                                           *)
(* The sequence numbers above its low water mark for which i has voted in    *)
(* its view.                                                                 *)
(*****************************************************************************)
VotedAt(i) ==
  {m.seqno : m \in {m \in messages : /\ m.sender = i
                                     /\ m.type \in {"PRE-PREPARE", "PREPARE"}
                                     /\ m.view = view[i]
                                     /\ m.seqno > low[i]}}

InWindow(i, n) == low[i] < n /\ n <= low[i] + LogSize

Signed(batch) == \A k \in DOMAIN batch : batch[k] \in requests

(*****************************************************************************)
(* Only the primary of a view sends its PRE-PREPAREs and its NEW-VIEW.       *)
(*****************************************************************************)
LeadAsPrimary(i) == LET primary == Primary(view[i]) IN i = primary

(*****************************************************************************)
(* A replica casts no vote between its VIEW-CHANGE and the NEW-VIEW.         *)
(*****************************************************************************)
VoteWhileActive(i) == active[i]

(*****************************************************************************)
(* The primary assigns the sequence numbers in order, each once in a view.   *)
(*****************************************************************************)
AssignNextNumber(i, n) ==
  LET last == MaxOf(VotedAt(i) \cup {low[i]}) IN n = last + 1

(*****************************************************************************)
(* A replica votes only for sequence numbers between its water marks.        *)
(*****************************************************************************)
VoteInWindow(i, n) == InWindow(i, n)

(*****************************************************************************)
(* Only a NEW-VIEW assigns the null request.                                 *)
(*****************************************************************************)
NoEmptyBatch(b) == b # Null

(*****************************************************************************)
(* A replica votes only for requests that their clients have sent.           *)
(*****************************************************************************)
RequestsSigned(b) == Signed(b)

(*****************************************************************************)
(* The primary assigns the next sequence number to a batch.                  *)
(*****************************************************************************)
SendPrePrepare(i, n, b) ==
  /\ LeadAsPrimary(i)
  /\ VoteWhileActive(i)
  /\ AssignNextNumber(i, n)
  /\ VoteInWindow(i, n)
  /\ NoEmptyBatch(b)
  /\ RequestsSigned(b)
  /\ messages' = messages \cup {PrePrepare(view[i], n, b)}
  /\ UNCHANGED <<clientVars, view, active, low, stateVars>>

(*****************************************************************************)
(* The primary of a view sends no PREPARE in it.                             *)
(*****************************************************************************)
PrepareAsBackup(i, v) == i # Primary(v)

(*****************************************************************************)
(* A backup sends one PREPARE for a sequence number in a view.               *)
(*****************************************************************************)
PrepareOnce(i, n) == n \notin VotedAt(i)

(*****************************************************************************)
(* A backup sends PREPARE only for the batch of the primary's PRE-PREPARE.   *)
(*****************************************************************************)
PrepareAfterPrimary(v, n, b) == Exists(PrePrepare(v, n, b))

(*****************************************************************************)
(* A backup accepts a PRE-PREPARE and sends PREPARE, unless it has already   *)
(* voted for that sequence number.                                           *)
(*****************************************************************************)
AcceptPrePrepare(i, n, b) ==
  /\ PrepareAsBackup(i, view[i])
  /\ VoteWhileActive(i)
  /\ VoteInWindow(i, n)
  /\ PrepareOnce(i, n)
  /\ NoEmptyBatch(b)
  /\ Kept("RequestsSigned") => RequestsSigned(b)
  /\ PrepareAfterPrimary(view[i], n, b)
  /\ messages' = messages \cup {Prepare(i, view[i], n, b)}
  /\ UNCHANGED <<clientVars, view, active, low, stateVars>>

(*****************************************************************************)
(* A prepared certificate exists for b at n in view v: the PRE-PREPARE, and  *)
(* PREPAREs from enough backups to form a quorum with the primary.           *)
(*****************************************************************************)
Prepared(v, n, b) ==
  /\ Exists(PrePrepare(v, n, b))
  /\ Cardinality({i \in Replica \ {Primary(v)} : Exists(Prepare(i, v, n, b))})
       >= PrepareQuorumSize - 1

(*****************************************************************************)
(* A replica sends COMMIT only for a batch for which it has sent PRE-PREPARE *)
(* or PREPARE in this view.                                                  *)
(*****************************************************************************)
CommitOwnVote(i, n, b) ==
  \/ PrePrepare(view[i], n, b) \in Entries(i, {"PRE-PREPARE"})
  \/ Prepare(i, view[i], n, b) \in messages

(*****************************************************************************)
(* A replica sends each COMMIT once.                                         *)
(*****************************************************************************)
CommitOnce(i, n, b) == Commit(i, view[i], n, b) \notin messages

(*****************************************************************************)
(* A replica sends COMMIT only after the PRE-PREPARE, and PREPAREs from      *)
(* enough backups to form a quorum with the primary.                         *)
(*****************************************************************************)
CommitAfterPrepared(v, n, b) == Prepared(v, n, b)

(*****************************************************************************)
(* Replica i has prepared b, and sends COMMIT.                               *)
(*****************************************************************************)
SendCommit(i, n, b) ==
  /\ VoteWhileActive(i)
  /\ VoteInWindow(i, n)
  /\ CommitOwnVote(i, n, b)
  /\ CommitOnce(i, n, b)
  /\ CommitAfterPrepared(view[i], n, b)
  /\ messages' = messages \cup {Commit(i, view[i], n, b)}
  /\ UNCHANGED <<clientVars, view, active, low, stateVars>>

(*****************************************************************************)
(* A quorum has sent COMMIT for b.                                           *)
(*****************************************************************************)
Committed(v, n, b) ==
  Cardinality({i \in Replica : Exists(Commit(i, v, n, b))}) >= CommitQuorumSize

(*****************************************************************************)
(* A replica executes, and takes or stabilises checkpoints, only above its   *)
(* stable checkpoint.                                                        *)
(*****************************************************************************)
StayAboveCheckpoint(i, n) == LET stable == low[i] IN n > stable

(*****************************************************************************)
(* A replica executes the batches in sequence order, without a gap.          *)
(*****************************************************************************)
ExecuteInOrder(i, n) ==
  LET last == executed[i]
  IN  IF Kept("ExecuteInOrder") THEN n = last + 1 ELSE n > last

(*****************************************************************************)
(* A replica executes a batch only after a quorum has sent COMMIT for it.    *)
(*****************************************************************************)
ExecuteAfterQuorum(v, n, b) == Committed(v, n, b)

(*****************************************************************************)
(* Replica i executes the batch committed at n and replies to the clients.   *)
(* It has executed all earlier batches, and has sent its own COMMIT for this *)
(* one.                                                                      *)
(*****************************************************************************)
Execute(i, n) ==
  /\ StayAboveCheckpoint(i, n)
  /\ ExecuteInOrder(i, n)
  \* Rule ExecuteAfterOwnCommit: A replica executes a batch only after it has
  \* sent its own COMMIT for it, in the view in which a quorum has done so.
  /\ \E m \in {m \in messages : /\ m.sender = i
                                /\ m.type = "COMMIT"
                                /\ m.seqno = n} :
        /\ ExecuteAfterQuorum(m.view, n, m.batch)
        /\ history' = [history EXCEPT ![i] = Apply(history[i], m.batch)]
  /\ messages' = messages \cup
       {Reply(i, history'[i][k], k) :
          k \in (Len(history[i]) + 1)..Len(history'[i])}
  /\ executed' = [executed EXCEPT ![i] = n]
  /\ UNCHANGED <<clientVars, view, active, low>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Checkpoints and garbage collection ([O] section 4.3).                     *)
(*****************************************************************************)

(*****************************************************************************)
(* A replica takes a checkpoint at the sequence number that it has just      *)
(* executed.                                                                 *)
(*****************************************************************************)
CheckpointExecuted(i, n) == LET last == executed[i] IN n = last

(*****************************************************************************)
(* A checkpoint is due only at a multiple of the interval.                   *)
(*****************************************************************************)
CheckpointAtInterval(n) == n % Interval = 0

(*****************************************************************************)
(* A replica sends each CHECKPOINT once.                                     *)
(*****************************************************************************)
CheckpointOnce(i, n) == CheckpointOf(i, n, history[i]) \notin messages

(*****************************************************************************)
(* Replica i has just executed n, where a checkpoint is due.                 *)
(*****************************************************************************)
TakeCheckpoint(i, n) ==
  /\ CheckpointExecuted(i, n)
  /\ StayAboveCheckpoint(i, n)
  /\ CheckpointAtInterval(n)
  /\ CheckpointOnce(i, n)
  /\ messages' = messages \cup {CheckpointOf(i, n, history[i])}
  /\ UNCHANGED <<clientVars, view, active, low, stateVars>>

(*****************************************************************************)
(* A quorum has sent CHECKPOINT for this state at n.                         *)
(*****************************************************************************)
Stable(n, state) ==
  Cardinality({i \in Replica : Exists(CheckpointOf(i, n, state))})
    >= IF Dropped("CheckpointQuorum") THEN WeakQuorum - 1
                                      ELSE CheckpointQuorumSize

(*****************************************************************************)
(* The candidate states at n: those that correct replicas have announced. If *)
(* CheckpointQuorum is dropped, the initial state is added as a false claim. *)
(*****************************************************************************)
StatesAt(n) ==
  {m.state : m \in {m \in messages : m.type = "CHECKPOINT" /\ m.seqno = n}}
    \cup IF Dropped("CheckpointQuorum") THEN {<<>>} ELSE {}

(*****************************************************************************)
(* Replica i may discard its log up to n. Its CHECKPOINT promises the others *)
(* a state. If a restart has undone that state, it must first execute the    *)
(* log again: otherwise every copy of both could be lost.                    *)
(*****************************************************************************)
MayDiscard(i, n) ==
  Kept("RecoverFirst") =>
    \A m \in Entries(i, {"CHECKPOINT"}) : m.seqno >= n => executed[i] >= n

(*****************************************************************************)
(* A replica discards its log only up to a checkpoint that it has taken      *)
(* itself.                                                                   *)
(*****************************************************************************)
CollectOwnCheckpoint(i, n, state) == CheckpointOf(i, n, state) \in messages

(*****************************************************************************)
(* A checkpoint is stable only after a quorum has sent CHECKPOINT for the    *)
(* same state.                                                               *)
(*****************************************************************************)
CheckpointQuorum(n, state) == Stable(n, state)

(*****************************************************************************)
(* After a restart, a replica executes its log again up to a checkpoint that *)
(* it has announced, before it discards that log.                            *)
(*****************************************************************************)
RecoverFirst(i, n) == MayDiscard(i, n)

(*****************************************************************************)
(* Replica i learns that its checkpoint at n is stable.                      *)
(*****************************************************************************)
CollectGarbage(i, n) ==
  /\ StayAboveCheckpoint(i, n)
  \* Rule CollectOwnCheckpoint: A replica discards its log only up to a
  \* checkpoint that it has taken itself.
  /\ \E state \in StatesAt(n) : /\ CollectOwnCheckpoint(i, n, state)
                                /\ CheckpointQuorum(n, state)
  /\ RecoverFirst(i, n)
  /\ low' = [low EXCEPT ![i] = n]
  /\ UNCHANGED <<clientVars, view, active, stateVars, messages>>

(*****************************************************************************)
(* A replica fetches only a state beyond what it has executed.               *)
(*****************************************************************************)
FetchForward(i, n) == LET last == executed[i] IN n > last

(*****************************************************************************)
(* A replica fetches no state below its stable checkpoint.                   *)
(*****************************************************************************)
FetchAboveCheckpoint(i, n) == LET stable == low[i] IN n >= stable

(*****************************************************************************)
(* Replica i has not executed n yet. It fetches the state of the stable      *)
(* checkpoint at n.                                                          *)
(*****************************************************************************)
TransferState(i, n) ==
  /\ FetchForward(i, n)
  /\ FetchAboveCheckpoint(i, n)
  \* Rule LoadAnnouncedState: A replica loads only the state of a checkpoint
  \* that a correct replica has announced.
  /\ \E state \in StatesAt(n) : /\ CheckpointQuorum(n, state)
                                /\ history' = [history EXCEPT ![i] = state]
  /\ executed' = [executed EXCEPT ![i] = n]
  /\ low' = [low EXCEPT ![i] = n]
  /\ UNCHANGED <<clientVars, view, active, messages>>
-----------------------------------------------------------------------------
(*****************************************************************************)
(* View changes ([O] section 4.4).                                           *)
(*                                                                           *)
(* The prepared set in the VIEW-CHANGE of i: the last batch that it prepared *)
(* at each sequence number above its checkpoint.                             *)
(*****************************************************************************)
Reports(i) ==
  LET commits == {m \in Entries(i, {"COMMIT"}) : m.seqno > low[i]}
  IN  {<<m.view, m.seqno, m.batch>> :
         m \in {m \in commits : \A o \in commits :
                                   o.seqno = m.seqno => o.view <= m.view}}

(*****************************************************************************)
(* A replica sends VIEW-CHANGE only for a view later than its own.           *)
(*****************************************************************************)
ChangeToLaterView(i, v) == LET current == view[i] IN v > current

(*****************************************************************************)
(* Replica i leaves its view for a later one, because its timer has expired  *)
(* or F + 1 others have left.                                                *)
(*****************************************************************************)
SendViewChange(i, v) ==
  /\ ChangeToLaterView(i, v)
  /\ view' = [view EXCEPT ![i] = v]
  /\ active' = [active EXCEPT ![i] = FALSE]
  /\ messages' = messages \cup {ViewChange(i, v, low[i], Reports(i))}
  /\ UNCHANGED <<clientVars, low, stateVars>>

(*****************************************************************************)
(* The ballots of views before v that have a prepared certificate.           *)
(*****************************************************************************)
Provable(v) ==
  LET votes == {m \in messages : /\ m.type \in {"PRE-PREPARE", "PREPARE"}
                                 /\ m.view < v}
  IN  {b \in {<<m.view, m.seqno, m.batch>> : m \in votes} :
         Prepared(b[1], b[2], b[3]) \/ Dropped("ProofQuorum")}

Checkpoints ==
  {0} \cup {m.seqno : m \in {m \in messages : /\ m.type = "CHECKPOINT"
                                              /\ Stable(m.seqno, m.state)}}

(*****************************************************************************)
(* The valid VIEW-CHANGEs for view v. A faulty replica may omit anything,    *)
(* but must prove whatever it reports.                                       *)
(*****************************************************************************)
ViewChanges(v) ==
  {m \in messages : m.type = "VIEW-CHANGE" /\ m.view = v}
    \cup [type : {"VIEW-CHANGE"}, view : {v}, stable : Checkpoints,
          prepared : SUBSET Provable(v), sender : Byzantine]

(*****************************************************************************)
(* The sets of VIEW-CHANGEs that can justify a NEW-VIEW for view v.          *)
(*****************************************************************************)
Proofs(v) ==
  {V \in SUBSET ViewChanges(v) :
     LET senders == {m.sender : m \in V}
     IN  IF Dropped("DistinctSenders")
           THEN Cardinality(V) >= ViewChangeQuorumSize
           ELSE /\ Cardinality(senders) >= ViewChangeQuorumSize
                /\ Cardinality(senders) = Cardinality(V)}

(*****************************************************************************)
(* The latest checkpoint in V, and the assignments that V dictates after it. *)
(* Up to the last prepared sequence number, each gets the batch that was     *)
(* prepared in the latest view, or else the null request.                    *)
(*****************************************************************************)
Base(V) == MaxOf({m.stable : m \in V})

Orders(V) ==
  LET reported == {b \in UNION {m.prepared : m \in V} : b[2] > Base(V)}
      last     == MaxOf({b[2] : b \in reported} \cup {Base(V)})
      latest(n) == {b \in reported : /\ b[2] = n
                                     /\ \A c \in reported :
                                           c[2] = n => c[1] <= b[1]}
      choices(n) == IF latest(n) = {} THEN {Null} ELSE {b[3] : b \in latest(n)}
  IN  {order \in [(Base(V) + 1)..last ->
                    UNION {choices(n) : n \in (Base(V) + 1)..last}] :
         \A n \in DOMAIN order : order[n] \in choices(n)}

Mark(i, V) == MaxOf({low[i], Base(V)})

(*****************************************************************************)
(* The primary sends one NEW-VIEW, after its own VIEW-CHANGE for that view.  *)
(*****************************************************************************)
NewViewAfterChange(i) == ~ active[i]

(*****************************************************************************)
(* A NEW-VIEW includes the primary's own VIEW-CHANGE.                        *)
(*****************************************************************************)
IncludeOwnChange(i, V) == \E m \in V : m.sender = i

(*****************************************************************************)
(* The primary of a view sends NEW-VIEW, which includes its own VIEW-CHANGE. *)
(*****************************************************************************)
SendNewView(i, V, order) ==
  /\ LeadAsPrimary(i)
  /\ NewViewAfterChange(i)
  /\ IncludeOwnChange(i, V)
  /\ RecoverFirst(i, Mark(i, V))
  /\ active' = [active EXCEPT ![i] = TRUE]
  /\ low' = [low EXCEPT ![i] = Mark(i, V)]
  /\ messages' = messages \cup {NewView(view[i], V, order)}
       \cup {PrePrepare(view[i], n, order[n]) :
               n \in DOMAIN order \ 1..Mark(i, V)}
  /\ UNCHANGED <<clientVars, view, stateVars>>

(*****************************************************************************)
(* A backup accepts a NEW-VIEW only for a later view, or for the one that it *)
(* waits for.                                                                *)
(*****************************************************************************)
AcceptLaterView(i, v) == v > view[i] \/ (v = view[i] /\ ~ active[i])

(*****************************************************************************)
(* A backup accepts only a NEW-VIEW that the primary has sent, with valid    *)
(* VIEW-CHANGEs from a quorum.                                               *)
(*****************************************************************************)
AcceptSentNewView(v, V, order) == Exists(NewView(v, V, order))

(*****************************************************************************)
(* A backup accepts a NEW-VIEW whose assignment follows from V, and sends    *)
(* PREPARE for each assigned batch.                                          *)
(*****************************************************************************)
AcceptNewView(i, v, V, order) ==
  /\ PrepareAsBackup(i, v)
  /\ AcceptLaterView(i, v)
  /\ AcceptSentNewView(v, V, order)
  /\ RecoverFirst(i, Mark(i, V))
  /\ view' = [view EXCEPT ![i] = v]
  /\ active' = [active EXCEPT ![i] = TRUE]
  /\ low' = [low EXCEPT ![i] = Mark(i, V)]
  /\ messages' = messages \cup
       {Prepare(i, v, n, order[n]) : n \in DOMAIN order \ 1..Mark(i, V)}
  /\ UNCHANGED <<clientVars, stateVars>>

(*****************************************************************************)
(* The sets of VIEW-CHANGEs that backups may find in a NEW-VIEW for view v.  *)
(*****************************************************************************)
Announced(v) ==
  IF Primary(v) \in Correct
    THEN {m.changes : m \in {m \in messages : /\ m.type = "NEW-VIEW"
                                              /\ m.view = v}}
    ELSE Proofs(v)
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Restarts.                                                                 *)
(*                                                                           *)
(* The types of log entries that a restart loses: none, unless a model drops *)
(* a guard. The log is part of `messages', so the network loses those        *)
(* entries too.                                                              *)
(*****************************************************************************)
Volatile ==
  (IF Dropped("PersistVotes") THEN {"PRE-PREPARE", "PREPARE"} ELSE {})
    \cup (IF Dropped("PersistPrepared") THEN {"COMMIT"} ELSE {})

(*****************************************************************************)
(* Replica i crashes and restarts. Its view, its low water mark and its log  *)
(* are durable, and so is the state at its stable checkpoint. It loses the   *)
(* effects of everything that it executed after that checkpoint, and has to  *)
(* execute those batches again. If it was still fetching the checkpoint's    *)
(* state, it restarts with the initial state.                                *)
(*****************************************************************************)
Restart(i) ==
  /\ IF 0 < low[i] /\ low[i] <= executed[i]
       THEN /\ executed' = [executed EXCEPT ![i] = low[i]]
            \* Rule LoadAnnouncedState: A replica loads only the state of a
            \* checkpoint that a correct replica has announced.
            /\ \E state \in StatesAt(low[i]) :
                  /\ CheckpointQuorum(low[i], state)
                  /\ history' = [history EXCEPT ![i] = state]
       ELSE /\ executed' = [executed EXCEPT ![i] = 0]
            /\ history' = [history EXCEPT ![i] = <<>>]
  /\ IF Kept("PersistView")
       THEN UNCHANGED <<view, active>>
       ELSE /\ view' = [view EXCEPT ![i] = 0]
            /\ active' = [active EXCEPT ![i] = TRUE]
  /\ messages' = IF Volatile = {} THEN messages
                                  ELSE messages \ Entries(i, Volatile)
  /\ UNCHANGED <<clientVars, low>>
-----------------------------------------------------------------------------
Next ==
  \/ \E r \in Request : SendRequest(r)
  \* Rule AnswerRequested: A client accepts a result only for a request that
  \* it has sent.
  \/ \E r \in requests, result \in Result : AcceptReply(r, result)
  \/ \E i \in Correct, n \in Seqno, b \in Batch : SendPrePrepare(i, n, b)
  \/ \E i \in Correct, n \in Seqno, b \in Batch : AcceptPrePrepare(i, n, b)
  \/ \E i \in Correct, n \in Seqno, b \in Batch : SendCommit(i, n, b)
  \/ \E i \in Correct, n \in Seqno : Execute(i, n)
  \/ \E i \in Correct, n \in Seqno : TakeCheckpoint(i, n)
  \/ \E i \in Correct, n \in Seqno : CollectGarbage(i, n)
  \/ \E i \in Correct, n \in Seqno : TransferState(i, n)
  \/ \E i \in Correct, v \in View : SendViewChange(i, v)
  \/ \E i \in Correct :
        \* Rule NewViewByQuorum: A NEW-VIEW holds valid VIEW-CHANGEs for its
        \* view from a quorum, one for each sender.
        \E V \in Proofs(view[i]) :
           \* Rule CarryOverPrepared: A NEW-VIEW assigns to each sequence
           \* number the batch that its VIEW-CHANGEs show prepared in the
           \* latest view, or else the null request.
           \E order \in Orders(V) : SendNewView(i, V, order)
  \/ \E i \in Correct, v \in View \ {0} :
        \* Rule AcceptSentNewView: A backup accepts only a NEW-VIEW that the
        \* primary has sent, with valid VIEW-CHANGEs from a quorum.
        \E V \in Announced(v) :
           \* Rule CarryOverPrepared: A NEW-VIEW assigns to each sequence
           \* number the batch that its VIEW-CHANGEs show prepared in the
           \* latest view, or else the null request.
           \E order \in Orders(V) : AcceptNewView(i, v, V, order)
  \/ \E i \in Restartable : Restart(i)

Spec == Init /\ [][Next]_vars
-----------------------------------------------------------------------------
(*****************************************************************************)
(* The refinement mapping to the variables of PBFTCore.                      *)
(*****************************************************************************)
Ballots(i, types) == {<<m.view, m.seqno, m.batch>> : m \in Entries(i, types)}

coreVotes    == [i \in Correct |-> Ballots(i, {"PRE-PREPARE", "PREPARE"})]
coreCommits  == [i \in Correct |-> Ballots(i, {"COMMIT"})]
coreLate     == [i \in Correct |-> {}]
coreNewViews == {[view |-> m.view, base |-> Base(m.changes),
                  order |-> m.order] :
                   m \in {m \in messages : m.type = "NEW-VIEW"}}
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Properties, in addition to those of PBFTCore.                             *)
(*****************************************************************************)
IsPrefix(s, t) == Len(s) <= Len(t) /\ s = SubSeq(t, 1, Len(s))

(*****************************************************************************)
(* Agreement: correct replicas execute the same requests in the same order.  *)
(*****************************************************************************)
Agreement ==
  \A i, j \in Correct :
     executed[i] <= executed[j] => IsPrefix(history[i], history[j])

(*****************************************************************************)
(* Validity: every executed request was signed by a client.                  *)
(*****************************************************************************)
Validity ==
  \A i \in Correct : \A k \in DOMAIN history[i] : history[i][k] \in requests

(*****************************************************************************)
(* At most one request is executed for each client and timestamp.            *)
(*****************************************************************************)
ExactlyOnce ==
  \A i \in Correct : \A k \in DOMAIN history[i] : \A earlier \in 1..(k - 1) :
     \/ history[i][earlier].timestamp # history[i][k].timestamp
     \/ history[i][earlier].client # history[i][k].client

(*****************************************************************************)
(* Every result that a client accepts was sent by a correct replica.         *)
(*****************************************************************************)
AnswersTrue ==
  \A a \in answers :
     \E i \in Correct : Reply(i, a.request, a.result) \in messages

(*****************************************************************************)
(* An accepted result is the place of its request in the history of each     *)
(* correct replica that has come so far. No other request takes that place.  *)
(*****************************************************************************)
AnswersMatchHistory ==
  \A a \in answers, i \in Correct : \A k \in DOMAIN history[i] :
     k = a.result <=> /\ history[i][k].client = a.request.client
                      /\ history[i][k].timestamp = a.request.timestamp

(*****************************************************************************)
(* A stable checkpoint has the state that correct replicas computed.         *)
(*****************************************************************************)
CheckpointSafety ==
  \A m \in messages :
     m.type = "CHECKPOINT" =>
       \A state \in StatesAt(m.seqno) :
          Stable(m.seqno, state) => state = m.state

(*****************************************************************************)
(* Replicas vote only between their water marks, and F + 1 correct replicas  *)
(* have reached each stable checkpoint. A replica that has voted for a       *)
(* checkpoint has reached it, even if it has restarted since.                *)
(*****************************************************************************)
HasReached(j, n) ==
  executed[j] >= n \/ \E m \in Entries(j, {"CHECKPOINT"}) : m.seqno >= n

WaterMarks ==
  \A i \in Correct :
     /\ low[i] % Interval = 0
     /\ low[i] > 0 => Cardinality({j \in Correct : HasReached(j, low[i])})
                        >= WeakQuorum
     /\ \A n \in VotedAt(i) : n <= low[i] + LogSize

(*****************************************************************************)
(* F + 1 correct replicas can supply what a replica has discarded. Each has  *)
(* reached that checkpoint, and has the state from which its own log starts. *)
(*****************************************************************************)
NothingLost ==
  \A i \in Correct :
     Cardinality({j \in Correct : HasReached(j, low[i]) /\ executed[j] >= low[j]})
       >= WeakQuorum
-----------------------------------------------------------------------------
(*****************************************************************************)
(* Witnesses. Each states that a desired event never happens, and must be    *)
(* violated. That shows that the properties do not hold vacuously.           *)
(*****************************************************************************)
NothingAnswered == answers = {}

NothingCollected == \A i \in Correct : low[i] = 0

NothingFetched ==
  [][\A i \in Correct : executed'[i] > executed[i] => low'[i] = low[i]]_vars

NothingRolledBack == [][\A i \in Correct : executed'[i] >= executed[i]]_vars

(*****************************************************************************)
(* No batch that a NEW-VIEW assigns is committed in that view.               *)
(*****************************************************************************)
NothingSurvives ==
  \A m \in messages :
     m.type = "NEW-VIEW" =>
       \A n \in DOMAIN m.order : ~ Committed(m.view, n, m.order[n])
=============================================================================

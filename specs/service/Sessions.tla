------------------------------ MODULE Sessions ------------------------------
(***************************************************************************)
(* Clients' sessions over an abstract replicated log. An acknowledged call *)
(* is applied exactly once, and its caller gets its own result.            *)
(*                                                                         *)
(* A request may enter the log at any time after it was sent, and any      *)
(* number of times. A reply may arrive at any later time, or never. This   *)
(* covers retries, late answers and failover.                              *)
(*                                                                         *)
(* With a Byzantine protocol a session is a signing key, a number is a     *)
(* timestamp, and a call is a bundle. Any process may have a copy of a key.*)
(***************************************************************************)
EXTENDS Naturals, Sequences

CONSTANTS Process, Call, Session, Number,
          Result,       \* the values that the state machine returns
          Signed,       \* TRUE for a Byzantine protocol
          DroppedGuards

Guards == {"Deduplication", "Watermark", "Expiry", "Doubt", "ForkCheck", "NamedReply", "Close"}

ASSUME Signed \in BOOLEAN /\ DroppedGuards \subseteq Guards

Dropped(guard) == guard \in DroppedGuards

VARIABLES opened,     \* the sessions that have ever begun
          live,       \* the sessions that the replicas know
          answered,   \* for each session, the number up to which the client needs no results
          stored,     \* the results that the replicas keep
          applied,    \* for each call, the results of its executions
          next,       \* for each process and session, the lowest unused number; 0 if it does not have the session
          sent,       \* the requests
          logged,     \* the requests that have entered the log in a live session
          replies,
          waiting,    \* the requests whose callers wait
          finished,   \* the calls that have returned or raised
          returned,   \* the acknowledged calls, with the results that their callers got
          closed      \* the sessions whose closing has entered the log

replicas == <<opened, live, answered, stored, applied, logged, replies, closed>>
clients == <<next, sent, waiting, finished, returned>>
vars == <<replicas, clients>>

Init == /\ opened = (IF Signed THEN Session ELSE {}) /\ live = opened
        /\ answered = [s \in Session |-> 0]
        /\ applied = [c \in Call |-> <<>>]
        /\ next = [p \in Process |-> [s \in Session |-> IF Signed THEN 1 ELSE 0]]
        /\ stored = {} /\ sent = {} /\ logged = {} /\ replies = {}
        /\ waiting = {} /\ finished = {} /\ returned = {} /\ closed = {}

SameSlot(a, b) == a.session = b.session /\ a.number = b.number

-----------------------------------------------------------------------------
(* The log *)

\* A session is named after its position in the log, so no name is given twice.
Open(p, s) ==
    /\ s \notin opened
    /\ opened' = opened \cup {s} /\ live' = live \cup {s}
    /\ next' = [next EXCEPT ![p][s] = 1]
    /\ UNCHANGED <<answered, stored, applied, logged, replies, closed, sent, waiting, finished, returned>>

Forget(s) == live' = live \ {s} /\ stored' = {x \in stored : x.session # s}

Expire(s) ==
    /\ ~Signed /\ Forget(s)
    /\ UNCHANGED <<opened, answered, applied, logged, replies, closed, clients>>

Close(s) ==
    /\ ~Signed /\ s \in opened
    /\ closed' = closed \cup {s}
    /\ IF Dropped("Close") THEN UNCHANGED <<live, stored>> ELSE Forget(s)
    /\ UNCHANGED <<opened, answered, applied, logged, replies, clients>>

IsNew(r) == /\ r.session \in live \/ Dropped("Expiry")
            /\ r.number > answered[r.session] \/ Dropped("Watermark")
            /\ (\A x \in stored : ~SameSlot(x, r)) \/ Dropped("Deduplication")

\* A request that is not new changes nothing: its reply, if any, is in `replies` already.
Execute(r, result) ==
    LET reply == [session |-> r.session, number |-> r.number, call |-> r.call, result |-> result]
        mark == IF r.answered > answered[r.session] THEN r.answered ELSE answered[r.session]
    IN /\ IsNew(r)
       /\ applied' = [applied EXCEPT ![r.call] = Append(@, result)]
       /\ answered' = [answered EXCEPT ![r.session] = mark]
       /\ stored' = {x \in stored : x.session = r.session => x.number > mark} \cup {reply}
       /\ replies' = replies \cup {reply} /\ logged' = logged \cup {r}
       /\ UNCHANGED <<opened, live, closed, clients>>

-----------------------------------------------------------------------------
(* Clients *)

\* A child has a copy of its parent's memory. It notices its new process id, and drops the sessions.
Fork(p, child) ==
    /\ Dropped("ForkCheck")
    /\ next' = [next EXCEPT ![child] = next[p]]
    /\ UNCHANGED <<replicas, sent, waiting, finished, returned>>

\* A request says up to which number its process needs no results.
Send(p, c, s, n) ==
    LET open == {n} \cup {w.number : w \in {v \in waiting : v.process = p /\ v.session = s}}
        first == CHOOSE k \in open : \A other \in open : k <= other
        r == [process |-> p, call |-> c, session |-> s, number |-> n, answered |-> first - 1]
    IN /\ next[p][s] \in 1..n
       /\ c \notin finished \cup {w.call : w \in waiting}
       /\ next' = [next EXCEPT ![p][s] = n + 1]
       /\ sent' = sent \cup {r} /\ waiting' = waiting \cup {r}
       /\ UNCHANGED <<replicas, finished, returned>>

\* Only a signed reply names its request.
Return(r, result) ==
    /\ \E x \in replies : /\ SameSlot(x, r) /\ x.result = result
                          /\ x.call = r.call \/ ~Signed \/ Dropped("NamedReply")
    /\ returned' = returned \cup {<<r.call, result>>}
    /\ waiting' = waiting \ {r} /\ finished' = finished \cup {r.call}
    /\ UNCHANGED <<replicas, next, sent>>

\* A call may be sent in a new request if the old one will never be executed: another has taken its timestamp,
\* or the session has ended and every copy was turned down.
Withdraw(r) ==
    /\ IF Signed THEN \E x \in replies : SameSlot(x, r) /\ x.call # r.call
                 ELSE r.session \notin live /\ (r \notin logged \/ Dropped("Doubt"))
    /\ waiting' = waiting \ {r}
    /\ UNCHANGED <<replicas, next, sent, finished, returned>>

GiveUp(r) ==
    /\ waiting' = waiting \ {r} /\ finished' = finished \cup {r.call}
    /\ UNCHANGED <<replicas, next, sent, returned>>

Next == \/ \E s \in Session : Expire(s) \/ Close(s) \/ \E p \in Process : Open(p, s)
        \/ \E p, child \in Process : Fork(p, child)
        \/ \E p \in Process, c \in Call, s \in Session, n \in Number : Send(p, c, s, n)
        \/ \E r \in sent, result \in Result : Execute(r, result)
        \/ \E r \in waiting : Withdraw(r) \/ GiveUp(r) \/ \E result \in Result : Return(r, result)

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
AtMostOnce == \A c \in Call : Len(applied[c]) <= 1

OwnResult == \A pair \in returned : applied[pair[1]] = <<pair[2]>>

ClosedSessionsKeepNothing == closed \cap (live \cup {x.session : x \in stored}) = {}

\* While its session lives, a retry is executed or gets the stored result. Copies of a key may overtake each other.
RetriesAreAnswered ==
    \A r \in waiting : ~Signed /\ r.session \in live =>
        IF applied[r.call] = <<>> THEN IsNew(r) ELSE \E x \in stored \cap replies : SameSlot(x, r)

\* The replicas keep no result that its client has confirmed.
NoNeedlessResults == \A x \in stored, r \in logged : x.session = r.session => x.number > r.answered

FinishedCallsDoNotWait == /\ \A r \in waiting : r.call \notin finished /\ r \in sent
                          /\ \A pair \in returned : pair[1] \in finished

\* A witness: some call is acknowledged after it was withdrawn.
NeverSentAgain == \A a, b \in sent : a # b /\ a.call = b.call => \A pair \in returned : pair[1] # a.call
=============================================================================

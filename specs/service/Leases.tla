------------------------------- MODULE Leases -------------------------------
(***************************************************************************)
(* Leases and a lock over an abstract replicated log. No clock's reading   *)
(* is ever compared with another's.                                        *)
(*                                                                         *)
(* Each grant or renewal sets a new timer. Every member times it from the  *)
(* moment at which it applies that entry, and reports its age. A report    *)
(* enters the log after any delay, and shortens the lease if the timer is  *)
(* still the lease's. The holder counts from the moment at which it asked. *)
(*                                                                         *)
(* The unit of time is that of the slowest clock. In one unit a member's   *)
(* clock gains between MinRate and MaxRate. Wall clocks step at will.      *)
(***************************************************************************)
EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS Member,
          Faulty,       \* these report any age
          Witnesses,    \* the reports that the log requires: f + 1 with a Byzantine protocol, else 1
          Lease, Ttl,   \* Ttl[l] is the time to live of the lease l
          MinRate, MaxRate,
          Duration,     \* the spans of time in one step or report
          MaxRenewals, DroppedGuards

Guards == {"ForwardStep", "BackwardStep", "FreshStart", "RateMargin", "SameTimer", "Witnesses",
           "CountFromRequest", "CheckBeforeEntry"}

ASSUME Cardinality(Faulty) < Witnesses /\ MinRate \in 1..MaxRate /\ DroppedGuards \subseteq Guards

Dropped(guard) == guard \in DroppedGuards

VARIABLES left,       \* for each lease, its remaining time when its timer was set; 0 unless it lives
          timer,      \* for each lease, the number of its timer; 0 before the grant
          renewals,   \* for each lease, the grants and renewals so far; it bounds a model
          queue,      \* the lock's holder, then the waiting leases
          running,    \* the members' running timers, with their readings
          reports,
          request,    \* for each lease, the state of its holder's latest request
          offer,      \* for each lease, the time to live minus the age of that request
          trust,      \* for each lease, the time for which its holder relies on it
          granted,    \* the leases that have been first in the queue; their holders learn it after any delay
          inside      \* the leases whose holders have entered the lock's block

log == <<left, timer, renewals, queue, granted>>
members == <<running, reports>>
holders == <<request, offer, trust, inside>>
vars == <<log, members, holders>>

Zero == [l \in Lease |-> 0]
Minus(a, b) == IF a > b THEN a - b ELSE 0
Least(a, b) == a - Minus(a, b)
Range(s) == {s[i] : i \in DOMAIN s}

Init == /\ left = Zero /\ timer = Zero /\ renewals = Zero /\ offer = Zero /\ trust = Zero
        /\ request = [l \in Lease |-> "none"]
        /\ queue = <<>> /\ running = {} /\ reports = {} /\ granted = {} /\ inside = {}

-----------------------------------------------------------------------------
(* The log *)

SetQueue(q) == queue' = q /\ granted' = granted \cup (IF q = <<>> THEN {} ELSE {Head(q)})

\* Timers and reports name their timer, so those of an earlier one are void. The model drops them.
SetTimer(l, time) ==
    /\ left' = [left EXCEPT ![l] = time] /\ timer' = [timer EXCEPT ![l] = @ + 1]
    /\ running' = {t \in running : t.lease # l}
    /\ reports' = {r \in reports : r.lease # l \/ Dropped("SameTimer")}
    /\ SetQueue(SelectSeq(queue, LAMBDA other : other # l \/ time # 0))

\* A grant or a renewal. It may be a late one, which its holder has given up.
Renew(l) ==
    /\ timer[l] = 0 \/ left[l] # 0
    /\ renewals[l] < MaxRenewals /\ renewals' = [renewals EXCEPT ![l] = @ + 1]
    /\ SetTimer(l, Ttl[l])
    /\ request' = [request EXCEPT ![l] = IF @ = "sent" THEN "applied" ELSE @]
    /\ UNCHANGED <<offer, trust, inside>>

\* A part of a long lease is deducted too, so that a restart loses little.
Elapse(l, age) ==
    LET witnesses == Faulty \cup {r.member : r \in {x \in reports : x.lease = l /\ x.age >= age}}
    IN /\ left[l] # 0
       /\ IF Dropped("Witnesses") THEN witnesses # {} ELSE Cardinality(witnesses) >= Witnesses
       /\ SetTimer(l, Minus(left[l], age))
       /\ UNCHANGED <<renewals, holders>>

Revoke(l) == request[l] = "released" /\ left[l] # 0 /\ SetTimer(l, 0) /\ UNCHANGED <<renewals, holders>>

Acquire(l) ==
    /\ left[l] # 0 /\ l \notin Range(queue)
    /\ SetQueue(Append(queue, l))
    /\ UNCHANGED <<left, timer, renewals, members, holders>>

-----------------------------------------------------------------------------
(* Members and their clocks *)

Full(l) == left[l] * MaxRate
TimersOf(m, l) == {t \in running : t.member = m /\ t.lease = l}

\* A member applies the entry that set the timer, or loads a state that has it. A restart does so again.
\* Without the guard, the lease counts from the time of an earlier command.
Start(m, l) ==
    /\ left[l] # 0
    /\ running' = (running \ TimersOf(m, l))
                      \cup {[member |-> m, lease |-> l, reading |-> IF Dropped("FreshStart") THEN Full(l) ELSE 0]}
    /\ UNCHANGED <<log, reports, holders>>

Report(m, l, age) ==
    /\ \E t \in TimersOf(m, l) : t.reading >= age * (IF Dropped("RateMargin") THEN MinRate ELSE MaxRate)
    /\ reports' = reports \cup {[member |-> m, lease |-> l, age |-> age]}
    /\ UNCHANGED <<log, running, holders>>

Pass(time, rate) ==
    /\ running' = {[t EXCEPT !.reading = Least(@ + time * rate, Full(t.lease))] : t \in running}
    /\ offer' = [l \in Lease |-> Minus(offer[l], time)]
    /\ trust' = [l \in Lease |-> Minus(trust[l], time)]
    /\ UNCHANGED <<log, reports, request, inside>>

\* A step of the wall clocks changes nothing, unless the timers read them.
Step == /\ \/ Dropped("ForwardStep") /\ running' = {[t EXCEPT !.reading = Full(t.lease)] : t \in running}
           \/ Dropped("BackwardStep") /\ running' = {[t EXCEPT !.reading = 0] : t \in running}
        /\ UNCHANGED <<log, reports, holders>>

-----------------------------------------------------------------------------
(* Holders *)

Ask(l) ==
    /\ request[l] # "released"
    /\ request' = [request EXCEPT ![l] = "sent"] /\ offer' = [offer EXCEPT ![l] = Ttl[l]]
    /\ UNCHANGED <<log, members, trust, inside>>

Confirm(l, time) ==
    /\ request[l] = "applied"
    /\ time <= (IF Dropped("CountFromRequest") THEN Ttl[l] ELSE offer[l])
    /\ trust' = [trust EXCEPT ![l] = time]
    /\ UNCHANGED <<log, members, request, offer, inside>>

\* The answer to a holder that asks whether it still holds.
Holds(l) == trust[l] # 0

Enter(l) ==
    /\ l \in granted
    /\ Holds(l) \/ Dropped("CheckBeforeEntry")
    /\ inside' = inside \cup {l}
    /\ UNCHANGED <<log, members, request, offer, trust>>

Release(l) ==
    /\ request' = [request EXCEPT ![l] = "released"] /\ trust' = [trust EXCEPT ![l] = 0]
    /\ UNCHANGED <<log, members, offer, inside>>

Next == \/ \E l \in Lease : \/ Renew(l) \/ Revoke(l) \/ Acquire(l) \/ Ask(l) \/ Enter(l) \/ Release(l)
                            \/ \E time \in Duration : Elapse(l, time) \/ Confirm(l, time)
                            \/ \E m \in Member \ Faulty : Start(m, l) \/ \E age \in Duration : Report(m, l, age)
        \/ \E time \in Duration, rate \in MinRate..MaxRate : Pass(time, rate)
        \/ Step

Spec == Init /\ [][Next]_vars

-----------------------------------------------------------------------------
NoEarlyEnd == \A l \in Lease : Holds(l) => left[l] # 0

OneHolder == \A l \in inside : Holds(l) => queue # <<>> /\ Head(queue) = l

QueueIsLive == /\ \A l \in Range(queue) : left[l] # 0
               /\ Len(queue) = Cardinality(Range(queue))
               /\ queue # <<>> => Head(queue) \in granted

EntersOnlyAsHolder == [][\A l \in inside' \ inside : queue # <<>> /\ Head(queue) = l]_vars

EndIsFinal == [][\A l \in Lease : renewals[l] # 0 /\ left[l] = 0 => left'[l] = 0 /\ timer'[l] = timer[l]]_vars

\* Renewals are bounded, so every holder dies.
LeasesEnd == <>[](left = Zero)

\* A witness: the lock passes from a holder that has not released it to another.
NeverTakenOver == Cardinality({l \in inside : request[l] # "released"}) < 2
=============================================================================

----------------------------- MODULE AgreedTime -----------------------------
(***************************************************************************)
(* The time that one command gets under a Byzantine protocol. Its client   *)
(* collects signed readings after the call has begun, and the log takes    *)
(* the highest time that f + 1 of them have reached. The correct members'  *)
(* clocks show `now`. Under crash faults f is 0, and the reading is the    *)
(* accepting member's stamp.                                               *)
(***************************************************************************)
EXTENDS Naturals, FiniteSets

CONSTANTS Member, Faulty, Time, DroppedGuards

Guards == {"FreshReadings"}

ASSUME 0 \in Time /\ DroppedGuards \subseteq Guards

VARIABLES now, calledAt, readings,
          given       \* the command's time, as a set of at most one

vars == <<now, calledAt, readings, given>>
F == Cardinality(Faulty)

\* The previous command had the time 0.
Init == now \in Time /\ calledAt = now /\ readings = {} /\ given = {}

Tick == now' \in Time \ 0..now /\ UNCHANGED <<calledAt, readings, given>>

Read(m) == /\ m \notin {r.member : r \in readings}
           /\ \E t \in (IF m \in Faulty THEN Time ELSE {now}) : readings' = readings \cup {[member |-> m, time |-> t]}
           /\ UNCHANGED <<now, calledAt, given>>

Apply == LET reached == {0} \cup {t \in Time : Cardinality({r \in readings : r.time >= t}) > F}
         IN /\ Cardinality(readings) > 2 * F \/ "FreshReadings" \in DroppedGuards
            /\ given' = {t \in reached : reached \subseteq 0..t}
            /\ UNCHANGED <<now, calledAt, readings>>

Next == Tick \/ Apply \/ \E m \in Member : Read(m)

Spec == Init /\ [][Next]_vars /\ WF_vars(Apply) /\ \A m \in Member \ Faulty : WF_vars(Read(m))

NeverStale == given \subseteq calledAt..now

IsApplied == <>(given # {})
=============================================================================

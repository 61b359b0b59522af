---- MODULE Shares ----
\* Each form of layout holds symmetric values. `clock` has too many bits for a table with a row for each value.
EXTENDS Integers, Sequences, FiniteSets, TLC
CONSTANTS P, Q
VARIABLES turn, last, ready, clock, mail, parity, log
vars == <<turn, last, ready, clock, mail, parity, log>>
Init == /\ turn \in P /\ last = [from |-> turn, n |-> 0] /\ ready = {} /\ mail = {} /\ parity = FALSE
        /\ clock = [p \in P |-> 0]
Ready(p) == p \notin ready /\ ready' = ready \cup {p} /\ UNCHANGED <<turn, last, clock, mail, parity>>
Tick(p) == /\ p \in ready /\ \E n \in {1, 300} : clock' = [clock EXCEPT ![p] = (@ + n) % 1000]
           /\ turn' = p /\ parity' = ~parity /\ UNCHANGED <<last, ready, mail>>
Send(p) == \E q \in Q, n \in 0..1 :
    /\ p = turn /\ mail' = mail \cup {[from |-> p, to |-> q, n |-> n]} /\ last' = [from |-> p, n |-> n]
    /\ UNCHANGED <<turn, ready, clock, parity>>
Step(p) == Ready(p) \/ Tick(p) \/ Send(p)
Spec == Init /\ log = 0 /\ [][\E p \in P : Step(p) /\ UNCHANGED log]_vars
Logged == Init /\ log = <<>> /\ [][\E p \in P : Step(p) /\ log' = IF parity THEN Append(log, p) ELSE log]_vars
Early == \A p \in P : clock[p] < 600
OfP == Permutations(P)
All == OfP \cup Permutations(Q)
====

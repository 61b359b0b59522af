---- MODULE Messages ----
\* N processes send up to 4 numbered messages each. Each of the 5^N states has its own set of messages.
EXTENDS Naturals, Sequences
CONSTANT N
VARIABLES log, messages
Init == log = [p \in 1..N |-> <<>>] /\ messages = {}
Send(p) == /\ Len(log[p]) < 4
           /\ log' = [log EXCEPT ![p] = Append(@, p)]
           /\ messages' = messages \cup {[from |-> p, entries |-> log'[p]]}
Next == \E p \in 1..N : Send(p)
Sent == \A m \in messages : Len(m.entries) <= Len(log[m.from])
====

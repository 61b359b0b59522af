---- MODULE Dials ----
\* N dials, of which the first has 5 positions and the others 10. So there are 5 * 10^(N-1) states.
\* With Wraps, a dial goes round, and all states form one strongly connected component. Without it, a dial stops at its
\* last position, and the only cycle is in the last two states.
EXTENDS Naturals
CONSTANTS N, Wraps
VARIABLE dial
Last(i) == IF i = 1 THEN 4 ELSE 9
AtEnd == \A i \in 1..N : dial[i] = Last(i)
Init == dial = [i \in 1..N |-> 0]
Turn(i) == (Wraps \/ dial[i] < Last(i)) /\ dial' = [dial EXCEPT ![i] = (@ + 1) % (Last(i) + 1)]
Slip == AtEnd /\ dial' = [dial EXCEPT ![1] = @ - 1]
Next == Slip \/ \E i \in 1..N : Turn(i)
Spec == Init /\ [][Next]_dial /\ WF_dial(Turn(1)) /\ WF_dial(Turn(N)) /\ WF_dial(Slip)

Holds == dial[1] = 1 ~> dial[1] = 4
\* Each counterexample passes through the state that the search finds last, so no early check can find one.
Fails == <>[]~AtEnd
====

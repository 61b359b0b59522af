---- MODULE Counters ----
\* N counters modulo 10. There are 10^N states, and the depth is 9N + 1.
EXTENDS Naturals
CONSTANT N
VARIABLE count
Init == count = [i \in 1..N |-> 0]
Next == \E i \in 1..N : count' = [count EXCEPT ![i] = (@ + 1) % 10]
TypeOK == count \in [1..N -> 0..9]
====

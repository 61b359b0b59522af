---- MODULE Shifts ----
\* A shift register of N bits. There are 2^N states, and half of them are in the last of the N + 1 levels.
EXTENDS Naturals
CONSTANT N
VARIABLE bits
Init == bits = 0
Next == \E bit \in 0..1 : bits' = 2 * (bits % 2^(N - 1)) + bit
TypeOK == bits < 2^N
====

------------------------------ MODULE Register ------------------------------
(* A register with read, write and compare-and-set.                        *)
CONSTANTS
  Value,    \* The values that may be written.
  Initial   \* The value before the first write.

VARIABLE register

Init == register = Initial

Read(v) == v = register /\ UNCHANGED register

Write(v) == register' = v

(* A successful compare-and-set.  One that fails has no effect.            *)
Cas(old, new) == register = old /\ register' = new

Next == \/ Read(register)
        \/ \E v \in Value : Write(v)
        \/ \E new \in Value : Cas(register, new)

Spec == Init /\ [][Next]_register
=============================================================================

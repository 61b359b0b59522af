-------------------------------- MODULE Lock --------------------------------
(* A lock that is not reentrant.                                           *)
CONSTANTS
  Process,
  AnyoneMayRelease  \* FALSE: only the holder may release the lock.

VARIABLE holders    \* The empty set, or the set of the one holder.

Init == holders = {}

Acquire(p) == holders = {} /\ holders' = {p}

Release(p) == /\ IF AnyoneMayRelease THEN holders # {} ELSE holders = {p}
              /\ holders' = {}

Next == \E p \in Process : Acquire(p) \/ Release(p)

Spec == Init /\ [][Next]_holders
=============================================================================

------------------------------ MODULE KeyValue ------------------------------
(* A key-value store.  `store` holds only the keys that have been written. *)
EXTENDS Naturals, Sequences, TLC

CONSTANTS
  Key,
  Value,    \* The values that may be put or appended.
  Initial,  \* The value of a key that is not in the store.
  Nil       \* No value.  Appending to it is like appending to an empty one.

VARIABLE store

Lookup(k) == IF k \in DOMAIN store THEN store[k] ELSE Initial

Init == store = <<>>

Get(k, v) == v = Lookup(k) /\ UNCHANGED store

Put(k, v) == store' = (k :> v) @@ store

(* Appends a string to a string, or a sequence to a sequence.              *)
AppendTo(k, v) ==
  store' = (k :> IF Lookup(k) = Nil THEN v ELSE Lookup(k) \o v) @@ store

(* A successful compare-and-set.  One that fails has no effect.            *)
Cas(k, old, new) == Lookup(k) = old /\ store' = (k :> new) @@ store

Delete(k) == store' = [other \in DOMAIN store \ {k} |-> store[other]]

Next == \E k \in Key :
          \/ Get(k, Lookup(k))
          \/ \E v \in Value : Put(k, v) \/ AppendTo(k, v)
          \/ \E new \in Value : Cas(k, Lookup(k), new)
          \/ Delete(k)

Spec == Init /\ [][Next]_store

(* Bounds the model in KeyValue.cfg.  Histories are not bounded.           *)
Short == \A k \in DOMAIN store : Len(store[k]) <= 2
=============================================================================

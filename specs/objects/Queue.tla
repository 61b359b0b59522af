-------------------------------- MODULE Queue --------------------------------
(* A first-in, first-out queue.                                            *)
EXTENDS Naturals, Sequences

CONSTANTS
  Value,    \* The values that may be enqueued.
  Empty     \* The result of dequeuing from an empty queue.

VARIABLE queue

Front == IF queue = <<>> THEN Empty ELSE Head(queue)

Init == queue = <<>>

Enqueue(v) == queue' = Append(queue, v)

Dequeue(v) == /\ v = Front
              /\ queue' = IF queue = <<>> THEN queue ELSE Tail(queue)

(* Removes all items at once.                                              *)
Drain(items) == items = queue /\ queue' = <<>>

Next == \/ \E v \in Value : Enqueue(v)
        \/ Dequeue(Front)
        \/ Drain(queue)

Spec == Init /\ [][Next]_queue

(* Bounds the model in Queue.cfg.  Histories are not bounded.              *)
Short == Len(queue) <= 3
=============================================================================

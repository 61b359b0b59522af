---- MODULE Locks ----
EXTENDS Naturals, TLC
CONSTANT Procs
VARIABLES pc, waiting, turns
vars == <<pc, waiting, turns>>
Init == pc = [p \in Procs |-> "idle"] /\ waiting = {} /\ turns = 0
Ask(p) == pc[p] = "idle" /\ pc' = [pc EXCEPT ![p] = "wait"] /\ waiting' = waiting \cup {p} /\ UNCHANGED turns
Enter(p) == /\ p \in waiting /\ \A q \in Procs : pc[q] # "in"
            /\ pc' = [pc EXCEPT ![p] = "in"] /\ waiting' = waiting \ {p} /\ UNCHANGED turns
Leave(p) == pc[p] = "in" /\ pc' = [pc EXCEPT ![p] = "idle"] /\ turns' = (turns + 1) % 3 /\ UNCHANGED waiting
Next == \E p \in Procs : Ask(p) \/ Enter(p) \/ Leave(p)
Spec == Init /\ [][Next]_vars /\ WF_vars(Next)
Alone == \A p, q \in Procs : pc[p] = "in" /\ pc[q] = "in" => p = q
Quiet == waiting # Procs
Turns == []<>(turns = 0)
Stays == []<>(waiting = {})
Swaps == Permutations(Procs)
====

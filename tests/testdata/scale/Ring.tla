---- MODULE Ring ----
\* N processes pass a turn around. The 3 * N * 2^(N - 1) states form one strongly connected component.
EXTENDS Naturals
CONSTANT N
VARIABLES turn, pc
vars == <<turn, pc>>
P == 0..N - 1
Init == turn = 0 /\ pc = [p \in P |-> "idle"]
Ask(p) == pc[p] = "idle" /\ pc' = [pc EXCEPT ![p] = "wait"] /\ UNCHANGED turn
Use(p) == /\ turn = p
          /\ IF pc[p] = "wait" THEN pc' = [pc EXCEPT ![p] = "in"] /\ UNCHANGED turn
                               ELSE pc' = [pc EXCEPT ![p] = "idle"] /\ turn' = (p + 1) % N
Next == \E p \in P : Ask(p) \/ Use(p)
Spec == Init /\ [][Next]_vars /\ \A p \in P : WF_vars(Use(p))
Served == \A p \in P : pc[p] = "wait" ~> pc[p] = "in"
====

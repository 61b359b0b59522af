---- MODULE Votes ----
EXTENDS Naturals, TLC
CONSTANT Node
VARIABLES votes, steps
Init == votes = [n \in Node |-> {}] /\ steps = 0
Next == \E n, m \in Node : votes' = [votes EXCEPT ![n] = @ \cup {m}] /\ steps' = steps + 1
Symmetry == Permutations(Node)
View == <<votes>>
====

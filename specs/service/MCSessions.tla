----------------------------- MODULE MCSessions -----------------------------
EXTENDS Sessions, TLC

Symmetry == Permutations(Process) \cup Permutations(Call) \cup Permutations(Session)
=============================================================================

--------------------------- MODULE MCReplacement ---------------------------
EXTENDS Replacement, TLC

Symmetry == Permutations(Member \ Faulty) \cup Permutations(Command)
=============================================================================

"""The parts of code generation that the Python and C++ generators share.

Whatever decides the order of evaluation is here, so that both engines find the same states, and the same error, as TLC.
Start with `walk`, which turns an action into nested loops. `bindings` decides when an argument or a LET definition is
evaluated, and `tree` has the statements that both generators build. `single_entry` rewrites `f[a]`, and `membership`
tests `x \\in S` without building S.
"""

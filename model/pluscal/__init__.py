"""Translates PlusCal algorithms to TLA+.

The passes, in order: `scanner` and `parser` read the algorithm, `macros` expands macro calls, `labels` applies the
label rules, `names` renames clashing names, `steps` turns control flow into assignments to `pc`, and `translation` and
`actions` write the TLA+. `modules` puts the result into a module's syntax tree, and `rewriting` into its file.

The result parses to the same definitions as that of the official translator, `pcal.trans`.
"""

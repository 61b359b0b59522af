"""Measures whether the gate notices a wrong line in the trusted code, which `tests/README.md` lists.

- `mutation` and `runtime` are the campaigns: one for Python, and one for C++.
- `faults.toml` has faults that were written by hand, for both of them.
- `forked` runs tests in a child of a process that has collected them, which saves the collection for each mutant.
- `coverage` records which lines each test executes.
"""

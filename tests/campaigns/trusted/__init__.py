"""Measures whether the gate notices a wrong line in the trusted code, which `tests/README.md` defines.

- `mutation` is the campaign that draws mutants of the Python code.
- `faults` plants the written faults of `faults.toml`, in Python and in C++.
- `forked` runs tests in a child of a process that has collected them, which saves the collection for each mutant.
- `coverage` records which lines each test executes.
"""

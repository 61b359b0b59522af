"""The engines, provers and commands. README.md in this folder is the map of its packages.

`start.py` is the entry point of the command line, and `api.py` that of Python programs. Both reach
`checking.run_check`, which loads a model and searches it. `hunts/` then samples its larger configurations.

TLA+ is parsed and resolved in `model/`, and the protocols are implemented in `impl/`.
"""

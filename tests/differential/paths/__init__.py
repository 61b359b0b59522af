"""Checks one model along each path that time, load, processors, memory or an earlier run can select.

`decisions.toml` lists those decisions. `machines.py` describes machines that force them, and `launch.py` starts the
real command on such a machine. `walk.py` takes the paths, and compares their results.
"""

"""Runs the real processes of a cluster on one Linux machine, with faults, and checks each run.

docs/test-code/real-processes.md is the guide.

`api` draws a `schedule` of faults from each seed, and `run` follows it. Each of the `nodes` runs below a `keeper`,
which ends its processes with the test. The nodes reach each other through the `relay`, which asks the kernel who
is calling (`sockets`), and so can partition them. Meanwhile the `clients` make calls, and record a history. `verdicts`
judges that history and the nodes' logs, and `reports` words the result. A run's files lie in its `workspace`.

The test's thread follows the schedule. The relay has one thread, and so has each client.
"""

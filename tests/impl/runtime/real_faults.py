"""Runs the key-value service under `comitia.Processes`, with its trace validated."""

import json
import threading
from contextlib import ExitStack

import comitia
from comitia.impl.protocols import BYZANTINE
from comitia.impl.runtime import NotLeader, connect, create_cluster
from comitia.impl.runtime.traces.tracing import merge

from ..service_commands import COMMAND


def check_service(protocol, seed, **options):
    """Return the report of one run."""
    is_byzantine = protocol in BYZANTINE
    client = threading.local()
    connections = ExitStack()

    def command(node):
        file = node.folder.parent / "cluster.json"
        if not file.exists():
            create_cluster(file, protocol, {member.name: str(member.address) for member in node.cluster})
        places = "--cluster", file, "--listen", node.listen, "--trace", f"../{node.name}.trace"
        # Each change of view repeats all recent requests in the trace, so a loaded machine must not cause more.
        limits = ["--log-megabytes", 0.05, "--election-timeout", 3] if is_byzantine else ["--log-megabytes", 0.01]
        return [*COMMAND, "node", node.name, *places, *limits]

    def call(node, function, key, value):
        # With a connection each, some clients stay at a deposed leader while others have found the new one.
        if not hasattr(client, "store"):
            store = connect(node.folder.parent / "cluster.json", timeout=30 if is_byzantine else 2)
            client.store = connections.enter_context(store)
        try:
            if function == "read":
                return client.store.get(key)
            if function == "write":
                return client.store.put(key, value)
            return client.store.compare_and_swap(key, *value)
        except NotLeader as error:
            raise comitia.Refused(error) from error

    def merge_traces(folder):
        header, *events = merge(sorted(folder.glob("*.trace")))
        if is_byzantine:  # A member without a trace would count as faulty, and go unchecked.
            assert json.loads(header)["constants"]["Byzantine"] == {"#set": []}
        trace = folder / "run.ndjson"
        trace.write_text("\n".join([header, *events, ""]), encoding="utf-8")
        return trace

    processes = comitia.Processes(
        command,
        call,
        count=4 if is_byzantine else 3,
        functions=["read", "write", "cas"],
        spec=protocol,
        events=merge_traces,
        interval=6 if is_byzantine else 0.5,
        outage=2 if is_byzantine else 0.7,
        patience=180,
        **options,
    )
    with connections:
        return processes.check([seed])

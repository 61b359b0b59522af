"""Runs PySyncObj on an in-process network with a virtual clock, and logs each Raft step as a line of JSON.

PySyncObj is unchanged. All logging is in a transport, its documented extension point, which reads the node's private
fields. Its log starts with a placeholder entry, so its indices are one higher than those of the specification.
"""

import json
import pickle
import random
from collections import deque
from unittest import mock

from pysyncobj import SyncObj, SyncObjConf, replicated
from pysyncobj.node import Node
from pysyncobj.transport import Transport

NAMES = ("a", "b", "c")
ROLES = ("Follower", "Candidate", "Leader")
TICK_SECONDS = 0.02


class Digits(SyncObj):
    """The replicated application: a list of digits."""

    def __init__(self, name, transport):
        others = [Node(other) for other in NAMES if other != name]
        super().__init__(Node(name), others, SyncObjConf(autoTick=False), transport=transport)
        self.digits = []

    @replicated
    def append(self, digit):
        self.digits.append(digit)


def value_of(command):
    """Return the digit in a log entry's command, which is a type byte and the pickled call."""
    return pickle.loads(command[1:])[1][0] if command[1:] else "no-op"


class TracedTransport(Transport):
    def __init__(self, name, cluster):
        super().__init__(None, None, None)
        self.name, self.cluster = name, cluster
        self.node = Digits(name, self)
        self.logged = self.state()
        for other in self.node.otherNodes:
            self._onNodeConnected(other)

    def private(self, name):
        return getattr(self.node, f"_SyncObj__{name}")

    def state(self):
        return {
            "term": self.private("raftCurrentTerm"),
            "voted": self.private("votedForNodeId") or "nobody",
            "state": ROLES[self.private("raftState")],
            "entries": [{"term": term, "value": value_of(command)} for command, _, term in self.private("raftLog")[1:]],
            "commit": self.private("raftCommitIndex") - 1,
        }

    def log(self, event, **fields):
        self.logged = self.state()
        print(json.dumps({"event": event, "node": self.name, **fields, **self.logged}), file=self.cluster.file)

    def log_own_steps(self):
        """Log the steps that the node took without receiving a message. PySyncObj has no hooks for them."""
        before, now = self.logged, self.state()
        if now["state"] == "Candidate" and now["term"] != before["term"]:
            self.log("timeout")
        elif now["state"] == "Leader" and before["state"] != "Leader":
            self.log("elected")
        elif now["state"] == "Leader":
            for index in range(len(before["entries"]), len(now["entries"])):
                self.log("appended", value=now["entries"][index]["value"], length=index + 1)
            if now["commit"] != before["commit"]:
                self.log("committed")

    def send(self, node, message):
        if message["type"] in ("request_vote", "append_entries"):
            self.log_own_steps()
        if message["type"] == "append_entries":
            self.log("entries_sent", peer=node.id, first=message["prevLogIdx"], count=len(message["entries"]))
        self.cluster.links[self.name, node.id].append(message)
        return True

    def receive(self, peer, message):
        kind = message["type"]
        if kind == "response_vote":  # Log this first: the handler may go on to become leader and send entries.
            self.log("vote_received", peer=peer, sent_in=message["term"])
        self._onMessageReceived(Node(peer), message)
        if kind == "request_vote":
            self.log("vote_requested", peer=peer, sent_in=message["term"])
        elif kind == "append_entries":
            sent = {"first": message["prevLogIdx"], "count": len(message["entries"]), "sent_in": message["term"]}
            self.log("entries_received", peer=peer, leader_commit=message["commit_index"] - 1, **sent)
        elif kind == "next_node_idx" and message["success"] and self.node._isLeader():
            matched = {name: max(0, self.private("raftMatchIndex").get(Node(name), 0) - 1) for name in NAMES}
            self.log("acknowledged", peer=peer, last=message["next_node_idx"] - 2, matched=matched)


class Cluster:
    """Three nodes. Each link delivers in order, as TCP does, and loses the messages of the `isolated` node."""

    def __init__(self, file, seed):
        self.file, self.random, self.now, self.isolated = file, random.Random(seed), 0.0, None
        self.links = {(sender, receiver): deque() for sender in NAMES for receiver in NAMES if sender != receiver}
        self.patch = mock.patch.multiple("pysyncobj.syncobj", monotonicTime=lambda: self.now, random=self.random)

    def __enter__(self):
        self.patch.start()
        self.transports = {name: TracedTransport(name, self) for name in NAMES}
        self.nodes = {name: transport.node for name, transport in self.transports.items()}
        return self

    def __exit__(self, *_):
        for node in self.nodes.values():
            node.destroy()
        self.patch.stop()

    def run(self, seconds):
        """Advance the virtual clock."""
        for _ in range(round(seconds / TICK_SECONDS)):
            self.now += TICK_SECONDS
            for transport in self.transports.values():
                transport.node.doTick()
                transport.log_own_steps()
            for (sender, receiver), link in self.links.items():
                while link and self.random.random() < 0.7:
                    message = link.popleft()
                    if self.isolated not in (sender, receiver):
                        self.transports[receiver].receive(sender, message)

    def leader(self):
        """Run until a node that is not isolated leads, and return its name."""
        for _ in range(200):
            for name, node in self.nodes.items():
                if node._isLeader() and name != self.isolated:
                    return name
            self.run(0.1)
        raise TimeoutError("no leader was elected")

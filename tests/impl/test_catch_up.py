"""Tests a Raft or Zab follower that needs a long snapshot transfer under steady load and compaction."""

import pytest
from comitia.impl import replication
from comitia.impl.raft import Config, RaftCore
from comitia.impl.zab import ZabCore

pytestmark = pytest.mark.slow

STATE, COMMAND, PART_BYTES = bytes(40_000), bytes(100), 1000


class Raft:
    def __init__(self, *arguments):
        name, peers, timeout = arguments
        self.core = RaftCore(name, peers, Config(max_bytes_per_message=PART_BYTES, retained_entries=20), timeout)

    def sizes(self):
        return self.core.last_applied, len(self.core.log.entries)


class Zab:
    def __init__(self, *arguments):
        self.core = ZabCore(*arguments, max_message_bytes=PART_BYTES, max_unanswered=1, retained=20)

    def sizes(self):
        return self.core.applied, self.core.history.last - self.core.history.base


def run(kind, restarts):
    """Return the snapshots that c installs after it joins late, its final lag, and the length of the leader's log."""

    def start(name):
        return kind(name, sorted(set("abc") - {name}), lambda: 10 if name == "a" else 19)

    servers, messages, installs = {name: start(name) for name in "ab"}, [], 0
    for tick in range(1, 800):
        if tick == 100 or (restarts and tick > 100 and tick % 20 == 0):
            servers["c"] = start("c")
        arrived, messages = messages, []
        for name, server in servers.items():
            causes = [replication.Compaction(STATE)] if name == "a" and tick > 30 and tick % 10 == 0 else []
            causes += [replication.Receipt(message) for message in arrived if message.dest == name]
            effects = server.core.handle([*causes, replication.Tick(), *[replication.Proposal(COMMAND)] * 2])
            messages += effects.send
            installs += effects.restore is not None
    applied, kept = servers["a"].sizes()
    assert applied > 1500
    return installs, applied - servers["c"].sizes()[0], kept


@pytest.mark.parametrize("kind", [Raft, Zab])
def test_a_follower_catches_up_and_needs_no_further_snapshots(kind):
    installs, lag, kept = run(kind, restarts=False)
    assert installs <= 2  # The first transfer may have begun while the follower was down.
    assert lag < 20
    assert kept < 60


@pytest.mark.parametrize("kind", [Raft, Zab])
def test_a_follower_that_keeps_restarting_does_not_pin_the_log(kind):
    assert run(kind, restarts=True)[2] < 200


@pytest.mark.parametrize("kind", [Raft, Zab])
def test_something_that_is_no_input_is_refused(kind):
    with pytest.raises(TypeError, match="this core takes the inputs of"):
        kind("a", [], lambda: 10).core.handle(["tick"])

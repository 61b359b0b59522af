"""Detects a Raft core with messages of its own. The made-up peers could neither answer nor imitate them."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable

from ....impl.raft import Config, DurableState
from ....impl.raft.inputs import Input, Proposal, Read, Receipt, Tick
from ....impl.raft.messages import MESSAGE_TYPES
from ..errors import reportable
from .harness import MakeCore, Unsupported
from .raft_logs import INITIAL

ROUNDS = 30
MAX_INPUTS_PER_ROUND = 200


def require_known(messages: Iterable[object]) -> None:
    for message in messages:
        if type(message) not in MESSAGE_TYPES:
            raise Unsupported(f"the core sends its own kind of message, {type(message).__name__}")


def probe_messages(make_core: MakeCore) -> None:
    """Run a cluster without faults, and raise Unsupported if it has unknown messages.

    This must come first: such a core may fail on an ordinary message before it has sent one of its own.
    """
    sent: list[object] = []
    try:
        _run_cluster(make_core, sent)
    except BaseException as failure:
        reportable(failure)  # The stages report a core that fails, with the steps that lead there.
    require_known(sent)


def _run_cluster(make_core: MakeCore, sent: list[object]) -> None:
    config = Config.service()
    cores = {}
    for rank, name in enumerate(sorted(INITIAL.voters), 1):
        peers = sorted(INITIAL.voters - {name})
        timeout = rank * config.election_ticks
        cores[name] = make_core(name, peers, config, lambda ticks=timeout: ticks, DurableState(), INITIAL, None)

    for _ in range(ROUNDS):
        causes = Tick(), Proposal(b"x"), Read(object())
        queue = deque[tuple[str, Input]]((name, cause) for name in cores for cause in causes)
        for _ in range(MAX_INPUTS_PER_ROUND):
            if not queue:
                break
            name, cause = queue.popleft()
            effects = cores[name].handle([cause])
            for message in (*effects.early, *effects.send):
                sent.append(message)
                queue.append((message.dest, Receipt(message)))

"""The operations in the signed requests of Byzantine protocols, and their results.

An operation is one byte for its kind, then a command or a query. Both are ordered alike, so that a client can compare
the replicas' answers. A result is one byte for the verdict, then the state machine's result.
"""

from __future__ import annotations

from collections.abc import Sequence

from ...pbft import Config
from ..limits import Limit
from ..logs import Log
from ..machine import Readable, StateMachine
from .sessions import Applied, Verdict, apply_command, read_machine

COMMAND, QUERY = b"\x00", b"\x01"
MAX_OPERATION_BYTES = 2**16
MAX_STATE_BYTES = 2**28
"""The largest state that PBFT transfers, in one frame."""
TOO_LARGE = b"a result that is too large"
NO_SUCH_OPERATION = b"no such operation"
_RESULT_LIMIT = Limit("result bytes", MAX_OPERATION_BYTES - 1, Log())


def service_config(nodes: Sequence[str], clients: Sequence[str]) -> Config:
    """Return the configuration of a cluster that serves `clients`. The order of the names does not matter.

    Clients use PBFT's client protocol, whichever protocol the replicas run.
    """
    return Config(
        tuple(sorted(nodes)),
        tuple(sorted(clients)),
        checkpoint_interval=64,
        window=256,
        max_batch=64,
        # Later requests are collected into one batch, because signatures cost more than the wait.
        max_in_flight=2,
        max_operation_bytes=MAX_OPERATION_BYTES,
        max_state_bytes=MAX_STATE_BYTES,
    )


def execute(machine: StateMachine, operation: bytes) -> bytes:
    """Return the result of an operation, even of a malformed one."""
    kind, argument = operation[:1], operation[1:]
    if kind == COMMAND:
        applied = apply_command(machine, argument)
    elif kind == QUERY and isinstance(machine, Readable):
        applied = read_machine(machine, argument)
    else:
        applied = Applied(Verdict.FAILED, NO_SUCH_OPERATION)
    if not _RESULT_LIMIT.admits(len(applied.result)):
        applied = Applied(Verdict.FAILED, TOO_LARGE)
    return bytes([applied.verdict]) + applied.result

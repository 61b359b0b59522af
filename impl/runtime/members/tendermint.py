"""Describes Tendermint to the runtime."""

from __future__ import annotations

from collections.abc import Sequence

from ...agreement.certificates import Certificate
from ...signing import Authentication
from ...tendermint import Config, DurableState, TendermintCore, effects, messages
from ...tendermint.tracing import derive_events, make_header, restart_event
from ..network.value_codec import ValueCodec
from .agreements import CHECKPOINT_CLASSES, CHECKPOINTS, Agreement
from .ledger import MAX_VALUE_BYTES, Ledger

_CODEC = ValueCodec(
    (
        messages.Propose,
        messages.Prevote,
        messages.Precommit,
        messages.Status,
        Certificate,
        messages.Proposal,
        messages.Certified,
        messages.Missed,
        effects.Choice,
        effects.Position,
        effects.Persist,
        effects.DurableState,
        effects.Decision,
        *CHECKPOINT_CLASSES,
    )
)


def _make_core(
    name: str, replicas: Sequence[str], authentication: Authentication, ledger: Ledger, durable: DurableState
) -> TendermintCore:
    config = Config(
        tuple(replicas),
        propose_ticks=10,
        vote_ticks=2,
        max_value_bytes=MAX_VALUE_BYTES,
        max_decisions_sent=128,
        checkpoints=CHECKPOINTS,
    )
    return TendermintCore(name, config, authentication, ledger, durable)


TENDERMINT = Agreement(
    name="tendermint",
    title="Tendermint",
    codec=_CODEC,
    first_state=DurableState(),
    make_core=_make_core,
    derive_events=derive_events,
    restart_event=restart_event,
    make_header=lambda replicas, faulty: make_header(Config(tuple(replicas)), faulty, ()),
    where=lambda position: {"height": position.height, "round": position.round},
)

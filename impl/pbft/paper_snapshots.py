"""Shows the state of `PaperPbft`, or of a copy of it, to the tests. No rule of the protocol is here."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from .messages import Signed
from .state import SlotPicture, Snapshot


def snapshot_of(core: Any, is_committed: Callable[[Any], bool]) -> Snapshot:
    """Return a frozen copy of a core's public attributes. `is_committed` is the core's own rule for a slot."""

    def picture(sequence: int, slot: Any) -> SlotPicture:
        vote = None if slot.pre_prepare is None else slot.pre_prepare.content
        return SlotPicture(
            sequence=sequence,
            view=None if vote is None else vote.view,
            digest=None if vote is None else vote.digest,
            prepares=_digests(slot.prepares),
            commits=_digests(slot.commits),
            is_prepared=core.replica_id in slot.commits,
            is_committed=is_committed(slot),
            prepared=None if slot.certificate is None else (slot.certificate.view, slot.certificate.digest),
            has_body=vote is not None and slot.body_of(vote.digest) is not None,
        )

    return Snapshot(
        view=core.view,
        is_active=core.is_active,
        low=core.low,
        executed=core.executed,
        slots={sequence: picture(sequence, slot) for sequence, slot in sorted(core.log.items())},
        checkpoints={sequence: _digests(votes) for sequence, votes in core.checkpoint_votes.items()},
        view_changes={sender: message.content.view for sender, message in core.view_changes.items()},
        timestamps={client: record.timestamp for client, record in core.last_replies.items()},
        waiting={client: request.content.timestamp for client, request in core.waiting.items()},
        is_missing_state=core.executed < core.latest_stable.sequence,
        last_checkpoint=core.last_checkpoint,
    )


def _digests(votes: Mapping[str, Signed[Any]]) -> dict[str, bytes]:
    return {sender: vote.content.digest for sender, vote in votes.items()}

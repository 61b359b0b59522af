"""Makes up the disk from which a replica starts."""

from __future__ import annotations

from dataclasses import replace

from .....impl.pbft import DurableState
from .....impl.pbft.effects import DurableSlot
from .....impl.pbft.messages import NULL_DIGEST, PrePrepare, ViewChange
from .peers import Peers


def make_disk(peers: Peers, view: int, near: int, proposals: int) -> DurableState:
    """Return the disk of a replica that has entered `view`, and has then voted for up to `proposals` new batches.

    Its checkpoint is close to the sequence number `near`.
    """
    random = peers.random("disk")
    primary = peers.config.primary(view)
    if view == 0:
        new_view = None
        stable = peers.stable(near, view)
        certificates = {}
        votes: dict[int, PrePrepare] = {}
    else:
        own = peers.view_change(peers.replica, view, near).content
        view_changes = peers.view_change_quorum(primary, view, near, random)
        new_view = peers.new_view(primary, view, view_changes)
        checkpoints = [own.stable, *(message.content.stable for message in view_changes)]
        stable = max(checkpoints, key=lambda certificate: certificate.sequence)
        certificates = {certificate.sequence: certificate for certificate in own.prepared}
        votes = {message.content.sequence: message.content for message in new_view.content.pre_prepares}

    last_carried = max([stable.sequence, *votes])
    for sequence in range(last_carried + 1, last_carried + proposals + 1):
        votes[sequence] = PrePrepare(view, sequence, peers.register(peers.new_batch(sequence, random)))

    slots: list[DurableSlot] = []
    for sequence in range(stable.sequence + 1, stable.sequence + peers.config.window + 1):
        certificate = certificates.get(sequence)
        stored = [] if certificate is None else [certificate.digest]
        pre_prepare = None
        if vote := votes.get(sequence):
            peers.support(vote)
            pre_prepare = peers.keys.seal(primary, vote)
            if sequence > last_carried or random.random() < 0.5:
                stored.append(vote.digest)
            if peers.digest_at(view, sequence) == vote.digest and random.random() < 0.5:
                certificate = peers.prepared(view, sequence)
        bodies = {digest: peers.batches[digest] for digest in stored if digest != NULL_DIGEST}
        if pre_prepare or certificate:
            slots.append(DurableSlot(sequence, pre_prepare, tuple(bodies.items()), certificate))

    # Only a NEW-VIEW raises the low water mark before the state has arrived.
    has_state = stable.sequence > 0 and (view == 0 or random.random() < 0.85)
    state = peers.state_at(stable.sequence, view) if has_state else None
    return DurableState(view, True, tuple(slots), stable, state, new_view)


def after_leaving(peers: Peers, disk: DurableState) -> DurableState:
    """Return the disk after its replica has asked for the next view."""
    prepared = tuple(slot.prepared for slot in disk.slots if slot.prepared is not None)
    view_change = peers.keys.seal(peers.replica, ViewChange(disk.view + 1, disk.stable, prepared))
    return replace(disk, view=disk.view + 1, is_active=False, view_change=view_change)

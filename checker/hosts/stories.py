"""Scripted runs of the cores, in which they persist every field in every way that a store must support."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import replace
from typing import Any

from ...impl import pbft, raft

Story = dict[str, list[Any]]
"""The `Persist`s of each server, in order."""
AWKWARD = b"\xff\0'\n\r\""
"""Bytes that are not UTF-8, and that break naive quoting and framing."""


def raft_story() -> Story:
    """Play elections, a truncation, snapshots with and without later entries, a join, and a joint change."""
    config = replace(raft.Config.service(), retained_entries=0)
    cores = {name: raft.RaftCore(name, sorted(set("abc") - {name}), config, lambda: 10) for name in "abc"}
    cores |= {name: raft.RaftCore.joining(name, config, lambda: 10, nonce=1) for name in "de"}
    story: Story = {name: [] for name in cores}

    def give(name: str, *causes: raft.Input | list[raft.Input], cut_off: str = "") -> None:
        for cause in causes:
            queue: list[tuple[str, raft.Input | list[raft.Input]]] = [(name, cause)]
            for at, given in queue:
                effects = cores[at].handle(given if isinstance(given, list) else [given])
                if effects.persist:
                    story[at].append(effects.persist)
                messages = effects.early + effects.send
                queue += [(sent.dest, raft.Receipt(sent)) for sent in messages if {at, sent.dest}.isdisjoint(cut_off)]

    def ticks(count: int) -> list[raft.Input]:
        return [raft.Tick()] * count

    def commands(text: bytes, count: int) -> raft.Proposals:
        return raft.Proposals(tuple(b"%s %d" % (text, number) for number in range(count)))

    # Indexes pass 9, in case a store sorts them as text.
    give("a", *ticks(10), raft.Proposal(b""), raft.Proposal(AWKWARD), commands(b"first", 8), *ticks(2))
    give("a", raft.CompactionAt(2, b""), commands(b"lost", 3), cut_off="a")
    give("c", *ticks(10), cut_off="a")
    give("b", *ticks(10), raft.Proposal(AWKWARD * 12_000), cut_off="a")
    give("b", *ticks(4))

    # b leads, and is cut off with a long log. It gets a snapshot that ends within that log.
    give("b", commands(b"lost", 5), cut_off="b")
    give("c", *ticks(10), cut_off="b")
    give("a", *ticks(10), raft.Proposal(b"second"), raft.Compaction(AWKWARD), cut_off="b")
    give("a", *ticks(4), raft.Change(raft.Membership(frozenset("abd"), frozenset("e"), data=AWKWARD)), *ticks(8))
    log = cores["b"].log
    replacing = next(index for index in range(log.first_index, log.last_index) if log.membership_at(index).predecessor)
    give("b", raft.CompactionAt(replacing, b"joint"))
    give("a", raft.Compaction(b"third"), raft.Transfer("d"))
    give("d", [raft.Compaction(b"fourth"), raft.Proposal(b"last")])

    # Only the term changes, and then only the vote.
    for candidate, last_entry in ("c", (0, 0)), ("a", (99, 99)):
        give("b", raft.Receipt(raft.VoteRequest(candidate, "b", 300, *last_entry, is_transfer=True)), cut_off="b")
    return story


def pbft_story() -> Story:
    """Play batches, checkpoints, view changes with prepared batches, and a replica that fetches a state."""
    config = pbft.Config(tuple("abcd"), ("x", "y", "z"), max_in_flight=1)
    secrets = {name: name.encode() * 16 for name in (*config.replicas, *config.clients)}
    keys = {name: pbft.Authentication(pbft.SymmetricKeyring(name, secrets), pbft.Scheme.SIGNATURES) for name in secrets}
    cores = {name: pbft.PbftCore(name, config, keys[name]) for name in config.replicas}
    story: Story = {name: [] for name in cores}
    network = deque[tuple[str, str, pbft.Message]]()
    dropped = network.copy()
    timestamps = iter(range(2**62, 2**63))

    def carry_out(name: str, effects: pbft.Effects) -> None:
        if effects.persist:
            story[name].append(effects.persist)
        network.extend((name, dest, send.message) for send in effects.send for dest in send.dests if dest in cores)
        if batch := effects.apply:
            state = AWKWARD * (batch.sequence - config.checkpoint_interval) if batch.is_checkpoint else None
            results = tuple(request.operation for request in batch.requests)
            carry_out(name, cores[name].executed_batch(pbft.Outcome(results, state)))

    def play(
        clients: str, ticks: int = 0, cut_off: str = "", drops: Callable[[object], bool] = lambda _: False
    ) -> None:
        """Let each client send a request, and let time pass."""
        dropped.clear()
        for client in clients:
            request = keys[client].sign(pbft.Request(next(timestamps), client, b"" if client == "y" else AWKWARD))
            network.extend((client, name, request) for name in cores)
        for tick in range(ticks + 1):
            for name in cores:
                if tick and name not in cut_off:
                    carry_out(name, cores[name].tick())
            while network:
                source, dest, message = network.popleft()
                if drops(getattr(message, "content", message)):
                    dropped.append((source, dest, message))
                elif {source, dest}.isdisjoint(cut_off):
                    carry_out(dest, cores[dest].step(message))

    play("xyz")
    for _ in range(3):
        play("x")
    for _ in range(4):
        play("y", cut_off="d")
    # A batch prepares, but does not commit. The view change stalls, while d learns of a checkpoint without its state.
    play("z", cut_off="d", drops=lambda content: isinstance(content, pbft.Commit))
    play("", 25, drops=lambda content: isinstance(content, pbft.Commit | pbft.NewView | pbft.StateBody))
    play("", 60)
    play("x")

    # A checkpoint becomes stable during the next view change. Meanwhile d has missed a batch, and accepted a later one.
    play("x", drops=lambda content: isinstance(content, pbft.Checkpoint))
    late_votes = dropped.copy()
    play("z", cut_off="d")
    play("y")
    play("z", 25, drops=lambda content: isinstance(content, pbft.Commit | pbft.NewView | pbft.Status))
    network.extend(late_votes)
    play("", 60)

    # Under a faulty primary, a slot may have several batches, and lose its pre-prepare with a view.
    first, second = (persist.slots[0] for persist in story["b"][-2:])
    slot = replace(second, pre_prepare=None, bodies=first.bodies + second.bodies)
    story["b"].append(replace(story["b"][-1], slots=(slot,)))

    # The votes for a checkpoint arrive after the next one was taken, so slots remain below `last_checkpoint`.
    late_votes.clear()
    for _ in range(config.window):
        play("x", drops=lambda content: isinstance(content, pbft.Checkpoint))
        late_votes.extend(dropped)
        if len(late_votes) > len(dropped) > 0:
            break
    network.extend(late_votes)
    play("")
    return {name: story[name] for name in "bd"}  # The others write much the same as b.


STORIES: dict[str, tuple[Callable[[], Story], Callable[[], Any]]] = {
    "raft": (raft_story, raft.DurableState),
    "pbft": (pbft_story, pbft.DurableState),
}
"""For each protocol, its story and the state of a new server."""

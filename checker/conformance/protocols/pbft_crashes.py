"""Derives the executions that a PBFT replica has saved, but had not yet logged when it was killed.

They matter only if no other replica has logged them. The state that the replica loads would then seem to be invented.
"""

from __future__ import annotations

from dataclasses import replace

from ..logs.merging import Line
from .pbft_lines import Cluster

Senders = dict[tuple[int, str], set[str | None]]
"""A view and a digest → the replicas that have sent that COMMIT."""


class UnloggedExecutions:
    """Follows the checked lines of the correct replicas, which must come in the order of the run."""

    def __init__(self, cluster: Cluster) -> None:
        quorum = (len(cluster.replicas) + cluster.tolerated) // 2 + 1
        self._needed_senders = quorum - len(cluster.faulty)
        self._last_decided = cluster.first_seq - 1
        self._commits: dict[int, Senders] = {}
        """The COMMITs of the sequence numbers that are not yet decided."""
        self._seen: set[str | None] = set()
        self._restarting: set[str | None] = set()

    def events(self, line: Line) -> list[Line]:
        """Return `line`, after the decisions that it reveals."""
        is_after_restart = line.node in self._restarting
        self._restarting.discard(line.node)
        if line.name == "started" and line.node in self._seen:
            self._restarting.add(line.node)
        self._seen.add(line.node)

        events = [*self._decisions(line), line] if is_after_restart and line.name == "loaded" else [line]
        for event in events:
            self._note(event)
        return events

    def _note(self, line: Line) -> None:
        fields = line.fields
        if line.name in ("executed", "decided"):
            self._last_decided = max(self._last_decided, fields["seq"])
            self._commits.pop(fields["seq"], None)
        elif line.name == "commit" and fields["seq"] > self._last_decided:
            senders = self._commits.setdefault(fields["seq"], {})
            senders.setdefault((fields["view"], fields["digest"]), set()).add(line.node)

    def _decisions(self, loaded: Line) -> list[Line]:
        """Decide all sequence numbers up to the loaded one. Return nothing if one of them lacks a quorum."""
        decisions: list[Line] = []
        for seq in range(self._last_decided + 1, loaded.fields["seq"] + 1):
            ballots = self._commits.get(seq, {})
            digests = [digest for (_, digest), senders in ballots.items() if len(senders) >= self._needed_senders]
            if not digests:
                return []
            decisions.append(
                replace(loaded, name="decided", fields={**loaded.fields, "seq": seq, "digest": digests[0]})
            )
        return decisions

"""Checks these properties after every step of a correct replica in a simulated cluster.

agreement     no two correct replicas decide differently at one height, or have different states there
validity      every decided value is one that the application accepts
certificates  a quorum has signed every decision
innocence     no correct replica signs two contradictory statements, even across crashes
evidence      only faulty replicas are accused, and others can verify the evidence
bounds        a replica stores a bounded amount of data from others, and of history below its checkpoint

The checks that all Byzantine protocols share are in `comitia.impl.simulator.byzantine`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import Any

from ...agreement import Effects
from ...evidence import Statement, contradict, is_convincing
from ...signing import Authentication, Signed
from ...snapshots import DECISION_OVERHEAD_BYTES, Checkpoint, Snapshot, split_state
from ..violations import Finding
from .ledger import INVALID
from .node import AnyCore


class Oracles(ABC):
    """Checks one run. `forks` has the proofs of both decisions for each height at which replicas disagree."""

    def __init__(self, config: Any, authentication: Authentication, faulty: Iterable[str]) -> None:
        self.config = config
        self.authentication = authentication
        self._faulty = frozenset(faulty)
        self._decisions: dict[int, tuple[str, bytes, Any]] = {}
        self._signed: dict[tuple[str, type, tuple[int, ...]], Statement] = {}
        self._checkpoints: dict[int, Checkpoint] = {}
        self.accused: set[str] = set()
        self.forks: list[tuple[Any, Any]] = []

    @property
    def decided(self) -> int:
        """The number of heights that at least one correct replica has decided."""
        return len(self._decisions)

    # Methods that each protocol implements ---------------------------------------------------------------------------

    @abstractmethod
    def signed_by(self, node: str, message: Any) -> Iterable[Statement]:
        """Return the statements in `message` that `node` has signed and must not contradict."""

    @abstractmethod
    def is_proven(self, core: Any, decided: Any) -> bool:
        """Return True if the decision has the certificates that the protocol requires."""

    @abstractmethod
    def excess(self, core: Any) -> str | None:
        """Return a description of what the core stores beyond its bounds, or None."""

    @abstractmethod
    def culprits(self, one: Any, other: Any, cores: Iterable[Any]) -> frozenset[str]:
        """Return the replicas that the evidence of a fork accuses, given both proofs and the correct replicas."""

    def proof_of(self, core: Any, decided: Any) -> Any:
        """Return the proof of a decision, from which the culprits of a fork can be found."""
        return decided

    # Checks that all protocols share ---------------------------------------------------------------------------------

    def stepped(self, node: str, core: AnyCore, effects: Effects[Any, Any, Any]) -> Finding | None:
        """Check a step of a correct replica, and return the first violation, if any."""
        return (
            self._check_signatures(node, effects)
            or self._check_evidence(node, effects)
            or self._check_bounds(node, core)
            or self._check_checkpoints(node, effects)
            or (None if effects.restore is None else self._check_snapshot(node, effects.restore))
            or (None if effects.decided is None else self._check_decision(node, core, effects.decided))
        )

    def _check_decision(self, node: str, core: AnyCore, decided: Any) -> Finding | None:
        height, value, proof = decided.height, decided.value, self.proof_of(core, decided)
        other, known, other_proof = self._decisions.setdefault(height, (node, value, proof))
        if known != value:
            self.forks.append((other_proof, proof))
            return Finding("agreement", f"{node} decides {value} at {height}, {other} {known}")
        if value == INVALID:
            return Finding("validity", f"{node} decides {value} at {height}")
        if not self.is_proven(core, decided):
            return Finding("certificates", f"{node} decides {value} at {height} without a quorum")
        return None

    def _check_checkpoints(self, node: str, effects: Effects[Any, Any, Any]) -> Finding | None:
        for send in effects.send:
            if isinstance(send.message, Signed) and isinstance(checkpoint := send.message.content, Checkpoint):
                known = self._checkpoints.setdefault(checkpoint.height, checkpoint)
                if known != checkpoint:
                    return Finding("agreement", f"{node} signs {checkpoint}, another replica {known}")
        return None

    def _check_snapshot(self, node: str, snapshot: Snapshot) -> Finding | None:
        known = self._checkpoints.get(snapshot.height)
        if known is None or known.digest != split_state(snapshot.state, self.config.checkpoints.part_bytes)[0].digest:
            return Finding("agreement", f"{node} loads a state that no correct replica had at {snapshot.height}")
        return None

    def max_history(self, core: AnyCore) -> int:
        """Return the most decisions that the core may keep up to its stable checkpoint; see `CheckpointPolicy`."""
        policy = self.config.checkpoints
        if policy is None:
            return core.height
        size = 0 if core.snapshot is None else core.snapshot.offer.checkpoint.size
        return policy.interval + max(policy.history_bytes, 2 * size) // DECISION_OVERHEAD_BYTES

    def _check_signatures(self, node: str, effects: Effects[Any, Any, Any]) -> Finding | None:
        for send in effects.send:
            for statement in self.signed_by(node, send.message):
                known = self._signed.setdefault((node, type(statement), statement.place), statement)
                if contradict(known, statement):
                    return Finding("innocence", f"{node} signs {statement} after {known}")
        return None

    def _check_evidence(self, node: str, effects: Effects[Any, Any, Any]) -> Finding | None:
        for evidence in effects.evidence:
            self.accused.add(evidence.culprit)
            if evidence.culprit not in self._faulty:
                return Finding("evidence", f"{node} accuses {evidence.culprit}, which is correct: {evidence}")
            if not is_convincing(self.authentication, evidence):
                return Finding("evidence", f"{node} accuses {evidence.culprit} without proof")
        return None

    def _check_bounds(self, node: str, core: AnyCore) -> Finding | None:
        history = 0 if core.snapshot is None else core.snapshot.height - core.pruned
        excess = f"{history} old decisions" if history > self.max_history(core) else self.excess(core)
        return None if excess is None else Finding("bounds", f"{node} stores {excess}")

"""Checks these properties after every step of a correct replica in a simulated cluster.

agreement     no two correct replicas decide differently at one height, or have different states there
validity      every decided value is one that the application accepts
certificates  a quorum has signed every decision
innocence     no correct replica signs two contradictory statements, even across crashes
evidence      only faulty replicas are accused, and others can verify the evidence; a replica never accepts
              two contradictory statements for its current round
bounds        a replica stores a bounded amount of data from others, and of history below its checkpoint
audit         a replica can prove each decision that it has not pruned, and the proofs accuse nobody
blame         the evidence of a fork names only faulty replicas, enough of them, and does not convince once altered

A proof restates the rules for quorums, locks and commits. If the specification has edited one, a proof needs only
genuine signatures in that respect. The evidence of a fork rests on all three rules, so it is then not checked.

The checks that all Byzantine protocols share are in `comitia.impl.simulator.byzantine`.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Sequence
from typing import Any, NamedTuple

from ...agreement import Effects
from ...agreement.certificates import Electorate
from ...agreement.evidence import Statement, contradict, is_convincing
from ...agreement.snapshots import DECISION_OVERHEAD_BYTES, Checkpoint, Snapshot, split_state
from ...signing import Authentication, Signed
from ..byzantine.mutations import nearby_values, parts_of, with_part
from ..violations import Finding, over_budget
from .ledger import INVALID
from .node import AnyCore


class _Decision(NamedTuple):
    replica: str
    value: bytes
    proof: Any


class _AnySigners(NamedTuple):
    """An electorate that leaves the size of a quorum to the specification."""

    replicas: tuple[str, ...]

    def is_quorum(self, members: Collection[str]) -> bool:
        return bool(members)


class Oracles(ABC):
    """Checks one run. `forks` has the proofs of both decisions for each height at which replicas disagree."""

    def __init__(
        self, config: Any, authentication: Authentication, faulty: Iterable[str], edited_rules: Collection[str] = ()
    ) -> None:
        self.config = config
        self.edited_rules = edited_rules
        self.electorate: Electorate = _AnySigners(config.replicas) if "quorum" in edited_rules else config
        self.authentication = authentication
        self._faulty = frozenset(faulty)
        # The first decision at each height.
        self._decisions: dict[int, _Decision] = {}
        # The first statement of each signer, type and place. A place is the round or view that a statement is for.
        self._signed: dict[tuple[str, type, tuple[int, ...]], Statement] = {}
        self._checkpoints: dict[int, Checkpoint] = {}
        self.accused: set[str] = set()
        self.forks: list[tuple[Any, Any]] = []
        self._first_fork_at: dict[int, tuple[Any, Any]] = {}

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
    def evidence(self, first: Any, second: Any, cores: Iterable[Any]) -> Sequence[Any]:
        """Return the evidence that follows from the proofs of two decisions, and from what `cores` can show."""

    @abstractmethod
    def is_convincing(self, proof: Any) -> bool:
        """Return True if a third party accepts a piece of evidence."""

    @abstractmethod
    def can_prove(self, core: Any, height: int) -> bool:
        """Return True if the core's proofs for a decided height are valid. Raises ValueError if they are pruned."""

    def proof_of(self, core: Any, decided: Any) -> Any:
        """Return the proof of a decision, from which the culprits of a fork can be found."""
        return decided

    # Checks that all protocols share ---------------------------------------------------------------------------------

    def stepped(self, node: str, core: AnyCore, effects: Effects[Any, Any, Any]) -> Finding | None:
        """Check a step of a correct replica, and return the first violation, if any."""
        finding = (
            self._check_signatures(node, effects)
            or self._check_evidence(node, effects)
            or self._check_checkpoints(node, effects)
        )
        if finding is None and effects.restore is not None:
            finding = self._check_snapshot(node, effects.restore)
        if finding is None and effects.decided is not None:
            finding = self._check_decision(node, core, effects.decided)
        # A budget comes last, so that it hides no violation.
        return finding or self._check_bounds(node, core)

    def audit(self, core: AnyCore) -> Finding | None:
        """Check the proofs that a replica gives for its first and last heights, and for those around the pruned."""
        for height in sorted({1, core.pruned, core.pruned + 1, core.pruned + 2, core.height} - {0}):
            if height <= core.height and not self._answers_audit(core, height):
                return Finding("audit", f"{core.replica_id} has a wrong proof of {height}; it has pruned {core.pruned}")

        proofs = [decision.proof for decision in list(self._decisions.values())[-2:]]
        if not self.edited_rules and any(self.evidence(first, second, ()) for first in proofs for second in proofs):
            return Finding("audit", "decisions that do not conflict accuse a replica")
        return None

    def _answers_audit(self, core: AnyCore, height: int) -> bool:
        """Return True if the core has a valid proof of a decided height, or raises ValueError for a pruned one."""
        try:
            return self.can_prove(core, height) and height > core.pruned
        except ValueError:
            # HotStuff's proof also needs the header of the height before.
            return core.pruned > 0 and height <= core.pruned + 1

    def blame(self, cores: Sequence[AnyCore]) -> Sequence[Any]:
        """Return the evidence of the fork at the lowest height, if there is one."""
        if not self.forks or self.edited_rules:
            return ()
        first, second = self._first_fork_at[min(self._first_fork_at)]
        return self.evidence(first, second, cores)

    def check_blame(self, cores: Sequence[AnyCore]) -> Finding | None:
        """Check the evidence of the lowest fork, given all correct replicas."""
        if not self.forks or self.edited_rules:
            return None
        proofs = self.blame(cores)
        culprits = {proof.culprit for proof in proofs}
        if not culprits <= self._faulty or not self.config.has_correct(culprits):
            return Finding("blame", f"the fork is blamed on {sorted(culprits)}, not on {sorted(self._faulty)}")
        if not all(map(self.is_convincing, proofs)):
            return Finding("blame", f"the evidence against {sorted(culprits)} does not convince")

        # Alter each field of one proof in turn, without signing it again.
        for path, part in parts_of(proofs[0]):
            for value in nearby_values(part, self.config.replicas):
                altered = with_part(proofs[0], path, value, lambda signed: signed)
                if altered != proofs[0] and self.is_convincing(altered):
                    return Finding("blame", f"evidence convinces with {value} at {path}")
        return None

    def _check_decision(self, node: str, core: AnyCore, decided: Any) -> Finding | None:
        height = decided.height
        value = decided.value
        proof = self.proof_of(core, decided)
        first = self._decisions.setdefault(height, _Decision(node, value, proof))
        if first.value != value:
            fork = (first.proof, proof)
            self.forks.append(fork)
            self._first_fork_at.setdefault(height, fork)
            return Finding("agreement", f"{node} decides {value} at {height}, {first.replica} {first.value}")
        if value == INVALID:
            return Finding("validity", f"{node} decides {value} at {height}")
        if not self.is_proven(core, decided):
            return Finding(
                "certificates", f"{node} decides {value} at {height} without the certificates that commit it"
            )
        return None

    def _check_checkpoints(self, node: str, effects: Effects[Any, Any, Any]) -> Finding | None:
        for send in effects.send:
            if isinstance(send.message, Signed) and isinstance(send.message.content, Checkpoint):
                checkpoint = send.message.content
                first = self._checkpoints.setdefault(checkpoint.height, checkpoint)
                if first != checkpoint:
                    return Finding("agreement", f"{node} signs {checkpoint}, another replica {first}")
        return None

    def _check_snapshot(self, node: str, snapshot: Snapshot) -> Finding | None:
        signed = self._checkpoints.get(snapshot.height)
        if signed is None or signed.digest != split_state(snapshot.state, self.config.checkpoints.part_bytes)[0].digest:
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
                earlier = self._signed.setdefault((node, type(statement), statement.place), statement)
                if contradict(earlier, statement):
                    return Finding("innocence", f"{node} signs {statement} after {earlier}")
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
        return None if excess is None else over_budget("bounds", f"{node} stores {excess}")

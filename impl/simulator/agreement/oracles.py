"""Judges every step of the correct replicas of a simulated cluster.

agreement      no two correct replicas decide differently at one height
validity       every application accepts what is decided
certificates   a quorum has signed what is decided
innocence      no correct replica signs two things that contradict each other, crashes or not
evidence       whoever is accused is faulty, and the evidence convinces others
bounds         what a replica stores of others is bounded
progress       once the network is live, correct replicas go on deciding
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable
from typing import Any

from ...agreement import Effects
from ...evidence import Statement, contradict, is_convincing
from ...signing import Authentication
from ..violations import Finding
from .node import INVALID, AnyCore


class Oracles(ABC):
    """Watches one run. `forks` has, for each height at which replicas have decided differently, the proof of each."""

    def __init__(self, config: Any, authentication: Authentication, faulty: Iterable[str]) -> None:
        self.config = config
        self.authentication = authentication
        self._faulty = frozenset(faulty)
        self._decisions: dict[int, tuple[str, bytes, Any]] = {}
        self._signed: dict[tuple[str, type, tuple[int, ...]], Statement] = {}
        self.accused: set[str] = set()
        self.forks: list[tuple[Any, Any]] = []

    @property
    def decided(self) -> int:
        """How many heights some correct replica has decided."""
        return len(self._decisions)

    # What a protocol brings ------------------------------------------------------------------------------------------

    @abstractmethod
    def signed_by(self, node: str, message: Any) -> Iterable[Statement]:
        """What `node` commits itself to with `message`."""

    @abstractmethod
    def is_proven(self, core: Any, decided: Any) -> bool:
        """Whether quorums have signed what the decision takes."""

    @abstractmethod
    def excess(self, core: Any) -> str | None:
        """What the core stores beyond its bounds."""

    @abstractmethod
    def culprits(self, one: Any, other: Any, cores: Iterable[Any]) -> frozenset[str]:
        """Whom the evidence names after a fork, given the proofs of both decisions and the correct replicas."""

    def proof_of(self, core: Any, decided: Any) -> Any:
        """What convinces others of the decision, and shows who is to blame for a fork."""
        return decided

    # What all have in common -----------------------------------------------------------------------------------------

    def stepped(self, node: str, core: AnyCore, effects: Effects[Any, Any, Any]) -> Finding | None:
        """A correct replica has completed a step."""
        return (
            self._check_signatures(node, effects)
            or self._check_evidence(node, effects)
            or self._check_bounds(node, core)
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
        excess = self.excess(core)
        return None if excess is None else Finding("bounds", f"{node} stores {excess}")

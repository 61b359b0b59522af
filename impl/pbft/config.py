"""The configuration that all members of a PBFT cluster share."""

from __future__ import annotations

from dataclasses import dataclass

from ..quorum import byzantine_quorum, byzantine_witness, tolerated_byzantine_faults


@dataclass(frozen=True, slots=True)
class Config:
    """The members of a cluster, and its timeouts and limits.

    The primary of view v is `replicas[v % n]`. A checkpoint is taken every `checkpoint_interval` sequence numbers (K in
    section 4.3), and the high water mark is `window` (L) above the low one.

    Times are in ticks. A replica asks for a new view if a request is not executed within `request_timeout_ticks`. That
    timeout doubles after each view that executes nothing, at most `max_timeout_doublings` times. A replica reports its
    progress every `status_ticks`. A client resends its request to all replicas after `client_timeout_ticks`, which
    doubles in the same way.

    A replica refuses a state above `max_state_bytes`, so with a larger service a lagging replica cannot catch up.
    A result has at most `max_result_bytes`, which defaults to `max_operation_bytes`.
    """

    replicas: tuple[str, ...]
    clients: tuple[str, ...]
    checkpoint_interval: int = 4
    window: int = 8
    max_batch: int = 16
    max_in_flight: int = 4
    request_timeout_ticks: int = 20
    max_timeout_doublings: int = 6
    status_ticks: int = 5
    client_timeout_ticks: int = 12
    max_operation_bytes: int = 4096
    max_state_bytes: int = 1 << 24
    max_result_bytes: int | None = None

    def __post_init__(self) -> None:
        members = (*self.replicas, *self.clients)
        if not self.replicas or len(set(members)) != len(members):
            raise ValueError(f"replicas and clients must be distinct, and one replica at least: {list(members)}")
        numbers = (
            self.checkpoint_interval,
            self.max_batch,
            self.max_in_flight,
            self.request_timeout_ticks,
            self.status_ticks,
            self.client_timeout_ticks,
        )
        if min(numbers) < 1 or min(self.max_timeout_doublings, self.max_operation_bytes, self.max_state_bytes) < 0:
            raise ValueError(f"every setting must be at least 1, every limit at least 0: {self}")
        # A window that ends at the next checkpoint would stop the protocol until that checkpoint is stable.
        if self.window < 2 * self.checkpoint_interval or self.window % self.checkpoint_interval != 0:
            raise ValueError(f"the window must be a multiple of the checkpoint interval, from its double on: {self}")

    @property
    def election_ticks(self) -> int:
        """The least time that a replica waits for a leader, under the name that Raft uses: `request_timeout_ticks`."""
        return self.request_timeout_ticks

    @property
    def result_limit(self) -> int:
        """The size of the largest result: `max_result_bytes`, by default that of the largest operation."""
        return self.max_operation_bytes if self.max_result_bytes is None else self.max_result_bytes

    @property
    def faults(self) -> int:
        """The number of faulty replicas that the cluster tolerates, f."""
        return tolerated_byzantine_faults(len(self.replicas))

    @property
    def quorum(self) -> int:
        """The size of a quorum: 2f + 1 if n = 3f + 1, and more for other n."""
        return byzantine_quorum(len(self.replicas))

    @property
    def witness(self) -> int:
        """The smallest number of replicas that must include a correct one, f + 1."""
        return byzantine_witness(len(self.replicas))

    def primary(self, view: int) -> str:
        """Return the primary of `view`. The replicas take turns (section 4)."""
        return self.replicas[view % len(self.replicas)]

    def backoff_ticks(self, base_ticks: int, attempts: int) -> int:
        """Return `base_ticks` doubled for each failed attempt, at most `max_timeout_doublings` times."""
        return base_ticks << min(attempts, self.max_timeout_doublings)


@dataclass(frozen=True, slots=True)
class QuorumSizes:
    """The number of replicas that prepare a batch (with the primary), commit it, and change the view."""

    prepare: int
    commit: int
    view_change: int

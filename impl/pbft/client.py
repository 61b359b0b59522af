"""The pure core of a PBFT client. It sends one request at a time, and waits for f + 1 matching replies."""

from __future__ import annotations

from dataclasses import dataclass

from .authentication import Authentication
from .config import Config
from .effects import Refusal, Send
from .messages import Message, Reply, Request, Signature, Signed, fault_of


@dataclass(frozen=True, slots=True)
class ClientEffects:
    """The result of one input to a client: the messages to send, and the request's result if it is now known."""

    send: tuple[Send, ...] = ()
    result: bytes | None = None
    refused: Refusal | None = None


class ClientCore:
    """One PBFT client (section 4.1).

    `timestamp` is the last timestamp that the client has used, or 0. After a restart it must be at least as great as
    every timestamp used before. A request goes to the primary first, and to all replicas after a timeout. With
    `asks_all` it goes to all at once, which suits protocols whose replicas take turns to propose.

    Raises ValueError if `client_id` is not in the configuration.
    """

    def __init__(
        self,
        client_id: str,
        config: Config,
        authentication: Authentication,
        timestamp: int = 0,
        *,
        asks_all: bool = False,
    ) -> None:
        if client_id not in config.clients:
            raise ValueError(f"{client_id!r} is none of the clients {list(config.clients)}")
        self.client_id = client_id
        self.config = config
        self.authentication = authentication
        self.timestamp = timestamp
        self.asks_all = asks_all
        # The latest known view. New requests go to its primary.
        self.view = 0
        self.refusals = dict.fromkeys(Refusal, 0)
        # The pending request, and the first reply to it from each replica.
        self._request: Signed[Request] | None = None
        self._replies: dict[str, Reply] = {}
        self._elapsed_ticks = 0
        self._attempts = 0

    @property
    def is_waiting(self) -> bool:
        """True while a request has no result."""
        return self._request is not None

    def invoke(self, operation: bytes) -> ClientEffects:
        """Submit `operation`. The next one may be submitted once `ClientEffects.result` has arrived.

        Raises ValueError if the last request has no result yet, or if the operation exceeds the configured size.
        """
        if self.is_waiting:
            raise ValueError("the last request has no result yet")
        if len(operation) > self.config.max_operation_bytes:
            raise ValueError(f"an operation has at most {self.config.max_operation_bytes} bytes, not {len(operation)}")

        # Replicas recognise a new request by its higher timestamp (section 4.1).
        self.timestamp += 1
        self._request = self.authentication.sign(Request(self.timestamp, self.client_id, operation))
        self._replies = {}
        self._elapsed_ticks = self._attempts = 0
        dests = self.config.replicas if self.asks_all else (self.config.primary(self.view),)
        return ClientEffects((Send(self._request, dests),))

    def tick(self) -> ClientEffects:
        """Advance logical time by one tick, and resend the pending request to all replicas if it has timed out."""
        if self._request is None:
            return ClientEffects()
        self._elapsed_ticks += 1
        if self._elapsed_ticks < self.config.backoff_ticks(self.config.client_timeout_ticks, self._attempts):
            return ClientEffects()
        self._elapsed_ticks = 0
        self._attempts += 1
        return ClientEffects((Send(self._request, self.config.replicas),))

    def send_again(self, replica: str) -> ClientEffects:
        """Send the pending request, if any, to a replica that has just become reachable."""
        return ClientEffects(() if self._request is None else (Send(self._request, (replica,)),))

    def step(self, message: Message) -> ClientEffects:
        """Handle a received message. An invalid message never raises an exception; it sets `ClientEffects.refused`."""
        fault = fault_of(message, self.config)
        if fault == "oversized":
            return self._refuse(Refusal.OVERSIZED)
        if fault is not None or not isinstance(message, Signed) or not isinstance(message.content, Reply):
            return self._refuse(Refusal.MALFORMED)

        reply = message.content
        if message.sender not in self.config.replicas:
            return self._refuse(Refusal.UNKNOWN_REPLICA)
        if not self.authentication.is_authentic(message):
            return self._refuse(Refusal.BAD_SIGNATURE if isinstance(message.proof, Signature) else Refusal.BAD_MAC)
        if self._request is None or (reply.client, reply.timestamp) != (self.client_id, self.timestamp):
            return self._refuse(Refusal.NOT_WANTED)

        earlier = self._replies.get(message.sender)
        if earlier is not None:
            return self._refuse(Refusal.DUPLICATE if earlier.result == reply.result else Refusal.CONFLICTING)
        self._replies[message.sender] = reply
        return self._accept(reply.result)

    def _accept(self, result: bytes) -> ClientEffects:
        """Complete the request if enough replicas have replied with `result`.

        Among f + 1 replicas that agree, at least one is correct (section 4.1).
        """
        matching = [reply for reply in self._replies.values() if reply.result == result]
        if len(matching) < self._replies_needed():
            return ClientEffects()
        # One of the f + 1 replies is from a correct replica, so the cluster has reached the lowest of their views.
        self.view = max(self.view, min(reply.view for reply in matching))
        self._request = None
        return ClientEffects(result=result)

    def _replies_needed(self) -> int:
        return self.config.witness

    def _refuse(self, reason: Refusal) -> ClientEffects:
        self.refusals[reason] += 1
        return ClientEffects(refused=reason)

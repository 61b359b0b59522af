"""Faults of the network, processes, clocks and disks. They are drawn in the background, whatever the operator does."""

from __future__ import annotations

import asyncio

from .deployment import CLIENTS, Deployment
from .hosts import Host


class Accidents:
    """Injects faults into `cluster`, and restarts its members as a supervisor does, unless they are `held`."""

    def __init__(self, cluster: Deployment) -> None:
        self.held: set[str] = set()
        self._cluster = cluster
        self._world = cluster.world
        self._draw = cluster.world.draw
        kinds = [self._crash, self._crash_in_write, self._crash_all, self._pause, self._fill_disk, self._reset]
        # Earlier releases do not survive these.
        later = [self._step_clocks, self._fork, self._slow_down] if cluster.is_upgraded else []
        # Each run has only some kinds, so that these happen often enough to meet each other.
        self._kinds = [
            self._partition,
            self._partition,
            self._heal,
            *self._draw.sample(kinds, self._draw.randint(0, 4)),
            *[kind for kind in later if self._draw.random() < 0.5],
        ]

    async def run(self) -> None:
        """Inject faults until cancelled."""
        while True:
            await asyncio.sleep(self._draw.uniform(0.1, 1.4))
            self._draw.choice(self._kinds)()

    def victim(self) -> Host:
        """Draw a member, with a preference for the leader."""
        leader = self._cluster.leader() if self._draw.random() < 0.4 else None
        return leader or self._draw.choice(list(self._cluster.hosts.values()))

    def _partition(self) -> None:
        """Cut off a member or a minority, from all others or from some. Clients may be cut off with it."""
        draw, names = self._draw, list(self._cluster.hosts)
        some = {self.victim().name, *draw.sample(names, max(0, self._cluster.tolerated - 1))}
        others = [name for name in names if name not in some]
        kind = draw.choice(("partition", "partition", "partition", "one-way partition", "partial partition"))
        if kind == "partial partition":
            others = others[1:]
        elif draw.random() < 0.3:
            some, others = some | {CLIENTS[0]}, [*others, *CLIENTS[1:]]
        sides = draw.sample([sorted(some), others], 2)
        self._world.network.partition(*sides, is_one_way=kind == "one-way partition")
        self._world.count(kind, sides)

    def isolate(self, hosts: list[Host]) -> None:
        """Cut off these members from all members and clients."""
        some = [host.name for host in hosts]
        self._world.network.partition(some, [name for name in (*self._cluster.hosts, *CLIENTS) if name not in some])
        self._world.count("partition", some)

    def _heal(self) -> None:
        self._world.network.heal()
        self._world.note("the network heals")

    def _reset(self) -> None:
        name = self._draw.choice([*self._cluster.hosts, *CLIENTS])
        if self._world.network.reset(name):
            self._world.count("reset", name)

    def _crash(self, host: Host | None = None) -> None:
        host, loses_power = host or self.victim(), self._draw.random() < 0.5
        if host.is_up:
            self._world.count("power loss" if loses_power else "crash", host.name)
            host.kill(loses_power=loses_power)
            self._restart_later(host)

    def _crash_all(self) -> None:
        for host in self._cluster.hosts.values():
            self._crash(host)

    def _crash_in_write(self) -> None:
        host = self.victim()
        host.disk.countdown, host.disk.loses_power = self._draw.randrange(12), self._draw.random() < 0.8
        self._world.note(f"{host.name} will crash within a write")
        host.process.on_exit.append(lambda _: self._restart_later(host))

    def _fill_disk(self) -> None:
        host = self.victim()
        host.disk.free_bytes = self._draw.randrange(400)
        self._world.note(f"the disk of {host.name} is nearly full")
        self._restart_later(host)
        self._later(2, lambda: (setattr(host.disk, "free_bytes", None), self._restart(host)))

    def _pause(self) -> None:
        host = self.victim()
        process = host.process
        if host.is_up:
            self._world.count("pause", host.name)
            process.is_paused = True
            self._later(2.5, lambda: self._world.loop.resume(process))

    def _step_clocks(self) -> None:
        members = list(self._cluster.hosts)
        names = self._draw.choice((members, members, self._draw.sample([*members, *CLIENTS], 2)))
        seconds = self._draw.choice((-3600, -5, 5, 90, 7200))
        for name in names:
            self._world.clocks.offsets[name] += seconds
        self._world.count("clock step", (names, seconds))

    def _fork(self) -> None:
        self._cluster.workload.fork()

    def _slow_down(self) -> None:
        """Make the next command slow, on one member or on all."""
        seconds = self._draw.uniform(0.2, 2.5)
        for host in self._draw.choice(([self.victim()], list(self._cluster.hosts.values()))):
            host.next_command_seconds = seconds

    def _restart_later(self, host: Host) -> None:
        self._later(1.5, lambda: self._restart(host))

    def _restart(self, host: Host) -> None:
        if host.name not in self.held and self._cluster.hosts.get(host.name) is host:
            host.start()

    def _later(self, longest: float, callback) -> None:
        self._world.loop.call_later(
            self._draw.uniform(0, longest), callback, context=self._world.operator.context.copy()
        )

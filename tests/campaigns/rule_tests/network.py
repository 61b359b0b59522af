"""Runs nodes in virtual time, with delays, losses, duplicates, partitions and crashes that a seed decides."""

import heapq
from itertools import count
from random import Random

TICK = 10


class Network:
    """Connects `nodes`, each of which has `receive`, `tick`, `flush` and `restart`.

    Two runs of one seed are equal until a bug changes what a node does. `focus` fixes some settings.
    """

    def __init__(self, seed, focus):
        self.random = Random(seed)
        self._focus = focus
        self.nodes = {}
        self.now = 0
        self._mean_delay = self.draw("mean_delay", [2, 5, 12])
        self._loss = self.draw("loss", [0, 0.03, 0.15])
        self._stragglers = self.draw("stragglers", [0, 0.03, 0.1])
        self._crashes = self.draw("crashes", [0, 0.004, 0.02])
        self._partition_ticks = self.draw("partition_ticks", [10, 20, 40])
        self._cut_off = set()
        self._queue = []
        self._order = count()

    def draw(self, setting, choices):
        """Return a random choice for a setting of the run, unless the focus fixes that setting."""
        return self._focus.get(setting, self.random.choice(choices))

    def send(self, source, dest, *message):
        random = self.random
        if (source in self._cut_off) != (dest in self._cut_off) or random.random() < self._loss:
            return
        for _ in range(1 + (random.random() < self._stragglers)):
            mean_delay = 10 * TICK if random.random() < self._stragglers else self._mean_delay
            arrival = self.now + random.expovariate(1 / mean_delay)
            heapq.heappush(self._queue, (arrival, next(self._order), dest, message))

    def run(self, ticks, cut_off=None):
        """Let some ticks pass. The nodes in `cut_off` are apart from the others; without it, partitions are random."""
        random = self.random
        names = list(self.nodes)
        if cut_off is not None:
            self._cut_off = cut_off
        first = int(self.now) // TICK + 1
        for tick in range(first, first + ticks):
            while self._queue and self._queue[0][0] < tick * TICK:
                self.now, _, dest, message = heapq.heappop(self._queue)
                self.nodes[dest].receive(*message)
                self._finish_step(self.nodes[dest])
            self.now = tick * TICK
            if cut_off is None and random.random() < 1 / self._partition_ticks:
                self._cut_off = set(random.sample(names, random.choice([0, 1, 1, 2, 2])))
            for node in self.nodes.values():
                node.tick()
                self._finish_step(node)

    def _finish_step(self, node):
        """Send the node's messages. A crash strikes before or after that, and the node restarts at once."""
        crashes = node.outbox and self.random.random() < self._crashes
        if not crashes or self.random.random() < 0.5:
            node.flush()
        if crashes:
            node.restart()

"""A service class, a member and clients that use only what the last release has, so that either release runs them."""

import asyncio
import itertools
import select
import signal
import sys
from contextlib import suppress

from comitia.impl.runtime import Context, LeaseExpired, command, connect, open_replica, query

PATIENCE_SECONDS = 200
# Releases digest such a statement in different ways.
WEIGHTS = {}
WEIGHTS.update(add=1)


class Tally:
    total: int = 0
    index: int = 0

    @command
    def add(self, amount: int, context: Context) -> int:
        assert context.index > self.index
        self.total, self.index = self.total + WEIGHTS["add"] * amount, context.index
        return self.total

    @query
    def current(self) -> int:
        return self.total


def member(name, _option, file, *_others):
    """Run a member until SIGTERM."""

    async def serve():
        must_stop = asyncio.Event()
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, must_stop.set)
        async with open_replica(file, name, Tally(), compact_bytes=5000) as replica:
            await must_stop.wait()
            await replica.hand_over()

    asyncio.run(serve())


def _rounds():
    """Count rounds until the input ends. Each line of input is answered after the next complete round."""
    for number in itertools.count(1):
        is_asked, _, _ = select.select([sys.stdin], [], [], 0.5)
        if is_asked and not sys.stdin.readline():
            return
        yield number
        if is_asked:
            print(number, flush=True)


def use_class(file):
    with connect(file, Tally, timeout=PATIENCE_SECONDS) as tally:
        for number in _rounds():
            assert tally.add(1) == number == tally.current()


def use_store(file):
    with connect(file, timeout=PATIENCE_SECONDS) as store, store.lock("long", 600) as held, store.lease(600) as lease:
        store.put("leased", "yes", lease=lease)
        changes, last = store.watch("count"), held
        for number in _rounds():
            with store.lock("short", 600) as token:
                assert token > last and store.transaction(put={"count": str(number)}, fence=("long", held))
            assert next(changes).value == str(number) and store.get("leased") == "yes"
            last = token
        # A lease that is not renewed must end, although only this client sends requests.
        with suppress(LeaseExpired):
            store.put("count", "brief", lease=store.grant(1))
            assert [next(changes).value, next(changes).value] == ["brief", None]

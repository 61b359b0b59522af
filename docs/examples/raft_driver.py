"""A replicated key-value store on RaftCore, with asyncio, TCP and a synced file. docs/run/embed-raft.md leads up to it.

python raft_driver.py serve a     run the server a of cluster.json
python raft_driver.py set x 1     write
python raft_driver.py append x 2  add to the end of a value
python raft_driver.py get x       read
"""

import asyncio
import itertools
import json
import os
import random
import sys
from contextlib import suppress
from pathlib import Path

from comitia.impl.codec import DecodeError, codec_for
from comitia.impl.raft import Compaction, Config, DurableState, Proposal, RaftCore, Read, Receipt, Refusal, Tick, Tracer

CODEC = codec_for("raft")
TICK_SECONDS = 0.05
SNAPSHOT_ENTRIES = int(os.environ.get("SNAPSHOT_ENTRIES", "100"))
MESSAGE, SET, GET, TRY_ANOTHER = b"m", b"s", b"g", b"?"


def read_cluster():
    """Return the address of each server, from the variable CLUSTER or else from cluster.json."""
    addresses = json.loads(os.environ.get("CLUSTER") or Path("cluster.json").read_text())
    return {name: address.rsplit(":", 1) for name, address in addresses.items()}


class Disk:
    """The durable state, in one file. After a crash it has the old or the new state, and after `save` the new."""

    def __init__(self, folder, name="raft"):
        self.file = folder / f"{name}.state"

    def load(self):
        self.durable = CODEC.decode_state(self.file.read_bytes()) if self.file.exists() else DurableState()
        self.write()  # a crash may have come before the last sync
        return self.durable

    def save(self, persist):
        self.durable = self.durable.after(persist)
        self.write()

    def write(self):
        with open(f"{self.file}.new", "wb") as file:
            file.write(CODEC.encode_state(self.durable))
            file.flush()
            os.fsync(file.fileno())
        os.replace(f"{self.file}.new", self.file)
        folder = os.open(self.file.parent, os.O_RDONLY)
        os.fsync(folder)
        os.close(folder)


def execute(store, command):
    """Carry out each line of a command: `key=value`, `key+=value`, or just `key`, which deletes it."""
    for line in command.decode(errors="replace").split("\n"):
        target, has_value, value = line.partition("=")
        key = target.removesuffix("+")
        if has_value:
            store[key] = value if key == target else store.get(key, "") + value
        else:
            store.pop(key, None)


def write_frame(writer, data):
    writer.write(len(data).to_bytes(4) + data)


async def read_frame(reader):
    return await reader.readexactly(int.from_bytes(await reader.readexactly(4)))


async def link(address, outbox):
    """Send the frames in `outbox` to one peer. While it is down they are lost, which Raft tolerates."""
    while True:
        frame = await outbox.get()
        with suppress(OSError):
            _, writer = await asyncio.wait_for(asyncio.open_connection(*address), 1)
            try:
                while True:
                    write_frame(writer, frame)
                    await writer.drain()
                    frame = await outbox.get()
            finally:
                writer.close()


class Server:
    def __init__(self, name):
        self.name, self.cluster = name, read_cluster()
        self.inbox = asyncio.Queue(1000)
        self.outboxes = {peer: asyncio.Queue(1000) for peer in self.cluster if peer != name}

    async def serve(self):
        # Listen first: a second copy of this server must fail before it touches the disk.
        async with await asyncio.start_server(self.receive, *self.cluster[self.name]):
            self.disk = Disk(Path(), self.name)
            is_restart = self.disk.file.exists()
            durable = self.disk.load()
            self.store = json.loads(durable.snapshot.data) if durable.snapshot else {}
            peers = list(self.outboxes)
            self.core = RaftCore(self.name, peers, Config.service(), lambda: random.randint(10, 20), durable)
            self.tracer = Tracer(self.core, is_restart)
            links = [link(self.cluster[peer], outbox) for peer, outbox in self.outboxes.items()]
            await asyncio.gather(self.run(), self.tick(), *links)

    async def tick(self):
        while True:
            await asyncio.sleep(TICK_SECONDS)
            await self.inbox.put(Tick())

    async def receive(self, reader, writer):
        """Turn the frames of a peer or a client into inputs. A request's context says where the answer goes."""
        with suppress(OSError, EOFError, DecodeError):
            while frame := await read_frame(reader):
                kind, body = frame[:1], frame[1:]
                if kind == MESSAGE:
                    await self.inbox.put(Receipt(CODEC.decode_message(body)))
                elif kind in (SET, GET):
                    await self.inbox.put(Proposal(body, writer) if kind == SET else Read((body, writer)))
        writer.close()

    async def run(self):
        while True:
            # Take all inputs that wait.
            inputs = [] if self.core.has_more else [await self.inbox.get()]
            inputs += [self.inbox.get_nowait() for _ in range(self.inbox.qsize())]
            # Now and then, replace the log by a snapshot of the store.
            if len(self.disk.durable.entries) >= SNAPSHOT_ENTRIES:
                inputs.append(Compaction(json.dumps(self.store).encode()))
            effects = self.core.handle(inputs)
            self.record(self.tracer.take())  # only for the check against the specification
            # Send, save, and send what had to wait for the disk.
            self.send(effects.early)
            await asyncio.sleep(0)  # lets those messages leave
            if effects.persist:
                self.disk.save(effects.persist)
            if effects.persist or effects.send:
                self.record(self.tracer.saved())  # only for the check against the specification
            self.send(effects.send)
            # Update the store, and answer the clients.
            self.apply(effects)
            self.turn_away(inputs, effects)

    def send(self, messages):
        for message in messages:
            with suppress(asyncio.QueueFull):
                self.outboxes[message.dest].put_nowait(MESSAGE + CODEC.encode_message(message))

    def apply(self, effects):
        if effects.restore:  # a snapshot from the leader
            self.store = json.loads(effects.restore.data)
        for committed in effects.apply:
            if isinstance(committed.entry.value, bytes):
                execute(self.store, committed.entry.value)
            if committed.context:  # a client of this server is waiting
                write_frame(committed.context, b'"ok"')
        for key, writer in effects.reads:
            write_frame(writer, json.dumps(self.store.get(key.decode(errors="replace"))).encode())

    def turn_away(self, inputs, effects):
        refused = [one for one, outcome in zip(inputs, effects.outcomes, strict=True) if isinstance(outcome, Refusal)]
        writes = [one.context for one in refused if isinstance(one, Proposal)] + list(effects.undecided)
        reads = [one.context for one in refused if isinstance(one, Read)] + list(effects.failed_reads)
        for writer in writes + [writer for _, writer in reads]:
            write_frame(writer, TRY_ANOTHER)

    def record(self, events):
        """Append to a file that all servers share, so that its order is one in which the events happened."""
        if not events:
            return
        with open("events.ndjson", "ab", buffering=0) as file:
            file.write("".join(event.to_json(0) + "\n" for event in events).encode())


async def ask(request):
    """Ask the servers in turn until the leader answers. A repeated write may be applied twice."""
    for address in itertools.islice(itertools.cycle(read_cluster().values()), 300):
        with suppress(OSError, EOFError):
            async with asyncio.timeout(2):
                reader, writer = await asyncio.open_connection(*address)
                write_frame(writer, request)
                answer = await read_frame(reader)
            writer.close()
            if answer != TRY_ANOTHER:
                return json.loads(answer)
        await asyncio.sleep(0.1)
    sys.exit("no leader has answered")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["serve", name] if name in read_cluster():
            asyncio.run(Server(name).serve())
        case ["set" | "append" as verb, key, value] if "=" not in key and "+" not in key and "\n" not in key + value:
            print(asyncio.run(ask(SET + f"{key}{'=' if verb == 'set' else '+='}{value}".encode())))
        case ["get", key]:
            print(asyncio.run(ask(GET + key.encode())))
        case _:
            sys.exit(__doc__)

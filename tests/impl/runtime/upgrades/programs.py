"""Generates the module of a service, and calls for it, from the habits that a release has served.

Each module has the class `App`, with the payments in `paid`, and the client's functions `connect`, `pay` and
`payments`. A call is an expression over the module's names and the connection `app`. The order of a list under the key
"unordered" of a result does not count.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from random import Random
from typing import NamedTuple

from .annotations import DEFINITIONS, Annotations

BROKEN_BY_CHECKPOINTS = frozenset({"incomplete save", "stored constant", "stored set in a result"})
"""Release 0.4.0 serves these habits only until it loads a checkpoint."""
PAYMENT = "self.paid[number] = 100"
EDITED_PAYMENT = "self.paid[number] = 93"
HARMLESS_EDIT = f"int(number); {PAYMENT}"
NEXT_VERSION = """
@version(2, previous=App)
@dataclass
class App2(App):
    title: str = "new"
"""
_IMPORTS = """
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple
from uuid import UUID
from msgspec import Struct
from comitia.impl.runtime import Context, command, connect_async, query, version

RIGHTS = {"reader": ["read"], "editor": ["read", "write"]}
"""
_CLASS = f"""
def connect(file, timeout):
    return connect_async(file, App, timeout=timeout)

def pay(app, number):
    return app.pay(number)

def payments(app):
    return app.payments()

@dataclass
class App:
    paid: dict[int, int] = field(default_factory=dict)

    @command
    def pay(self, number: int) -> int:
        {PAYMENT}
        return self.paid[number]

    @query
    def payments(self) -> dict[int, int]:
        return self.paid
"""
CLIENT_OF_BYTES = """
from msgspec import msgpack
from comitia.impl.runtime import connect_async as connect

async def pay(app, number):
    return msgpack.decode(await app.submit(b"%d" % number))

async def payments(app):
    return msgpack.decode(await app.read(b"paid"))
"""
_MACHINE_OF_BYTES = """
class App:
    def __init__(self):
        self.paid = dict()
        self.notes = []

    def apply(self, command):
        if command.isdigit():
            number = int(command)
            {payment}
            return msgpack.encode(self.paid[number])
        self.notes.append(command)
        return b""

    def read(self, query):
        return msgpack.encode(getattr(self, query.decode()))

    def save(self):
        return msgpack.encode([(name, getattr(self, name)) for name in {saved}])

    def load(self, state):
        vars(self).update(msgpack.decode(state))
"""


class Habit(NamedTuple):
    """A part of the class's `body`, and `calls` for it, which have placeholders for random arguments."""

    body: str
    calls: tuple[str, ...]


_HABITS = {
    "collections": Habit(
        """
    latest: deque[int] = field(default_factory=lambda: deque(maxlen=3))
    visits: Counter[str] = field(default_factory=Counter)
    by_use: OrderedDict[str, int] = field(default_factory=OrderedDict)
    groups: defaultdict[str, list[int]] = field(default_factory=lambda: defaultdict(list))

    @command
    def visit(self, name: str, number: int) -> list[str]:
        self.latest = deque([*self.latest, number], maxlen=3)
        self.visits[name] += 1
        self.by_use[name] = number
        self.by_use.move_to_end(name)
        self.groups[name].append(number)
        return list(self.by_use)

    @query
    def group(self, name: str) -> list[int]:
        return self.groups[name]
""",
        ("app.visit({name}, {number})", "app.group({name})"),
    ),
    "shared objects": Habit(
        """
    carts: dict[str, list[int]] = field(default_factory=dict)
    open_cart: list[int] = field(default_factory=list)

    @command
    def choose(self, name: str) -> None:
        self.open_cart = self.carts.setdefault(name, [])

    @command
    def buy(self, number: int) -> dict[str, list[int]]:
        self.open_cart.append(number)
        return self.carts
""",
        ("app.choose({name})", "app.buy({number})"),
    ),
    "exceptions": Habit(
        """
    attempts: int = 0

    @command
    def attempt(self, number: int = 2) -> int:
        self.attempts += 1
        if number % 2:
            raise ValueError(number)
        return self.attempts
""",
        ("app.attempt({number})", "app.attempt()"),
    ),
    "context": Habit(
        """
    @command
    def is_stamped(self, context: Context) -> bool:
        return context.index > 0 and context.time > 0
""",
        ("app.is_stamped()",),
    ),
    "stored constant": Habit(
        """
    users: list[list[str]] = field(default_factory=list)

    @command
    def admit(self) -> None:
        self.users.append(RIGHTS["editor"])
""",
        ("app.admit()",),
    ),
    "new set in a result": Habit(
        """
    @command
    def distinct(self, numbers: list[int]) -> dict:
        return {"unordered": set(numbers)}

    @query
    def identifiers(self, numbers: list[int]) -> Any:
        return [{"unordered": {UUID(int=number) for number in numbers}}]
""",
        ("app.distinct({numbers})", "app.identifiers({numbers})"),
    ),
    "stored set in a result": Habit(
        """
    numbers: set[int] = field(default_factory=set)

    @command
    def toggle(self, numbers: list[int]) -> dict:
        self.numbers ^= set(numbers)
        return {"unordered": self.numbers}
""",
        ("app.toggle({numbers})",),
    ),
    "untyped argument": Habit(
        """
    events: list[dict] = field(default_factory=list)

    @command
    def publish(self, event: dict) -> dict:
        self.events.append(event)
        return event
""",
        (
            "app.publish(dict(id=UUID(int={number})))",
            "app.publish(dict(price=Decimal({number}), days=[date(2024, 1, 1), datetime(2024, 1, 1)]))",
        ),
    ),
}
_STATE_DIGEST = """
    def state_digest(self) -> bytes:
        return repr(self.paid).encode()
"""
LOCAL_HABITS = {
    "state digest": ("", _STATE_DIGEST),
    "dictionary from a set": (
        "self.local = {name: number for _, name in {(HASH_SEED, name) for name in 'abcdef'}}; ",
        "    local: dict[str, int] = field(default_factory=dict)\n",
    ),
    "local value": ("self.local = HASH_SEED; ", "    local: int = 0\n" + _STATE_DIGEST),
}
"""A statement for each payment, and a part of the class. HASH_SEED differs between processes, and so may `local`."""
_TYPED_ATTRIBUTE = """
    {attribute}: dict[str, {annotation}] = field(default_factory=dict)

    @command
    def put_{attribute}(self, name: str, value: {annotation}) -> {annotation}:
        before = self.{attribute}.pop(name, value)
        self.{attribute}[name] = value
        return before

    @query
    def get_{attribute}(self) -> dict[str, {annotation}]:
        return self.{attribute}
"""


@dataclass
class Program:
    """The `source` of a module with these `habits`, and a function that returns a random call."""

    source: str
    habits: list[str]
    draw_call: Callable[[], str]
    is_class: bool

    def add_local_habit(self, name: str) -> None:
        statement, body = LOCAL_HABITS[name]
        self.source = self.source.replace(PAYMENT, statement + PAYMENT) + body
        self.habits = [*self.habits, name]


def generate_program(draw: Random, release: str, *, has_checkpoints: bool) -> Program:
    """Return a program that `release` serves. With `has_checkpoints`, members save their states while they run."""
    if release != "0.4.0":
        unserved = {"incomplete save", "stored constant", "untyped argument"}
    elif has_checkpoints:
        unserved = BROKEN_BY_CHECKPOINTS
    else:
        unserved = set()
    if draw.random() < 0.12:
        return _machine_of_bytes(draw, saves_notes="incomplete save" in unserved)
    habits = draw.sample([name for name in _HABITS if name not in unserved], draw.randint(1, 3))
    return _class_with(habits, draw)


def _machine_of_bytes(draw: Random, *, saves_notes: bool) -> Program:
    saved = ["paid", "notes"] if saves_notes else ["paid"]
    source = CLIENT_OF_BYTES + _MACHINE_OF_BYTES.format(payment=PAYMENT, saved=saved)
    habit = "machine of bytes" if saves_notes else "incomplete save"
    calls = "app.submit({name}.encode())", "app.read(b'notes')"
    return Program(source, [habit], lambda: _with_arguments(draw.choice(calls), draw), is_class=False)


def _class_with(habits: list[str], draw: Random) -> Program:
    annotations = Annotations(draw)
    types = {f"values{number}": annotations.generate(draw.randrange(4)) for number in range(draw.randint(1, 3))}
    parts = [_IMPORTS, DEFINITIONS, *annotations.records, _CLASS]
    parts += [_HABITS[name].body for name in habits]
    parts += [_TYPED_ATTRIBUTE.format(attribute=name, annotation=types[name].text) for name in types]

    def draw_call() -> str:
        subject = draw.choice([*habits, *types])
        if subject in habits:
            return _with_arguments(draw.choice(_HABITS[subject].calls), draw)
        if draw.random() < 0.3:
            return f"app.get_{subject}()"
        return f"app.put_{subject}({draw.choice('ab')!r}, {types[subject].draw_value()})"

    return Program("\n".join(parts), habits, draw_call, is_class=True)


def _with_arguments(call: str, draw: Random) -> str:
    # These numbers collide in a small hash table, so the order of their set depends on its history.
    numbers = draw.sample(range(1, 130, 8), draw.randint(1, 4))
    return call.format(name=repr(draw.choice(("ada", "bob", "eve"))), number=draw.randrange(10), numbers=numbers)

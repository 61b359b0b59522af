"""Checks that any state of a node is copied and compared faithfully, or refused with a clear error."""

import collections
import dataclasses
import datetime
import decimal
import enum
import functools
import logging
import random
import threading
import time
import uuid

import comitia
import pytest
from comitia.checker.verify.freezing import Freezer

Pair = collections.namedtuple("Pair", "left right")
Colour = enum.IntEnum("Colour", "RED")


class Box:
    def __init__(self, content=None):
        self.content = content

    def __eq__(self, other):
        return True

    def __hash__(self):
        return 0

    def __getstate__(self):
        return {}


@dataclasses.dataclass(frozen=True, slots=True)
class Record:
    content: object = dataclasses.field(compare=False)


class Slotted:
    __slots__ = ("__content", "unset")

    def __init__(self, content):
        self.__content = content


class Tally(collections.Counter):
    pass


def distinct_values():
    shared, cycle, tally = [], Box(), Tally()
    cycle.content, tally.extra = (cycle.__init__,), 1
    yield from (1, True, 1.0, 0.0, -0.0, float("nan"), Colour.RED, "1", b"1", None, (), [], {}, set(), frozenset())
    yield from ({1: 0, 2: 0}, {2: 0, 1: 0}, [[], []], [shared, shared], [shared, shared.append], cycle, tally, Tally())
    yield from (collections.deque(maxlen=1), collections.deque(), collections.defaultdict(lambda: 1), len, list[int])
    for one in (1, 2):
        yield from (Box(one), {Box(one), 0}, Record(one), Record([one]), Slotted(one), Pair(one, []), (one, []))
        yield from (random.Random(one), decimal.Decimal(one), bytearray(one), range(one), uuid.UUID(int=one))
        yield from (collections.OrderedDict(a=one), Tally(a=one), functools.partial(max, one), closure(one))


def closure(value):
    return lambda: value


def test_values_have_the_same_shape_exactly_if_they_are_alike():
    freezer = Freezer()
    shapes = [freezer.freeze(value, "") for value in distinct_values()]
    assert len(set(shapes)) == len(shapes)
    assert shapes == [freezer.freeze(value, "") for value in distinct_values()]
    assert shapes == [freezer.freeze(freezer.thaw(shape), "") for shape in shapes]
    assert freezer.freeze({0, 8}, "") is freezer.freeze({8, 0}, "")


SEEN, NOTHING, COUNT = set(), Box(), 0


def system_of(step, shared=None, **fields):
    """Return two nodes that each call `step` once."""

    class Node:
        votes = []  # noqa: RUF012

        def on_start(self, ctx):
            self.ctx, self.shared, self.value, self.names = ctx, shared, None, {"x", "y"}
            ctx.set_timer("t")

        def on_timer(self, ctx, name):
            self.value = step(self)

    return comitia.System(nodes={"a": Node, "b": Node}, **fields)


def set_global(node):
    global COUNT
    COUNT = 1


def with_default(node, seen=set()):  # noqa: B006
    seen.add(1)


@pytest.mark.parametrize(
    ("step", "message"),
    [
        (lambda node: random.random() < 1e-9, "not deterministic: it calls `Random.random`"),
        (lambda node: time.time() > 0, "not deterministic: it calls `time`"),
        (lambda node: datetime.datetime.now().year, "not deterministic: it calls `datetime.now`"),
        (lambda node: bool(uuid.uuid4()), "not deterministic: it calls `urandom`"),
        (lambda node: next(iter(node.names)), "two runs differ when . times out: t"),
        (id, "two runs differ"),
        (lambda node: SEEN.add(1), "`SEEN` is shared"),
        (set_global, "`COUNT` is shared"),
        (with_default, "`with_default` is shared"),
        (lambda node: node.votes.append(1), "`Node.votes` is shared"),
        (lambda node: setattr(type(node), "leader", 1), "`Node` is shared"),
        (lambda node: node.shared[0].append(1), "`shared` is shared"),
        (lambda node: Box(threading.Lock()), r"node ..value.content holds an object of type lock"),
        (lambda node: (one for one in ()), "type generator, which cannot be compared"),
        (lambda node: {Slotted(1), Slotted(2)}, "a set of Slotted objects"),
        (lambda node: node.ctx.send("c", 1), "sends to 'c', which is no member"),
        (lambda node: node.ctx.send("a", 1), "Node needs a method `on_message`"),
        (lambda node: node.ctx.record(1), "needs a system with a `history`"),
    ],
)
def test_code_that_cannot_be_searched_is_refused(step, message):
    with pytest.raises(comitia.SpecError, match=message) as caught:
        comitia.verify(system_of(step, [[]]))
    assert caught.value.exit_code == 75


def test_constants_keep_their_identity_and_logging_is_harmless(monkeypatch):
    class Stamps(logging.Handler):
        times = []  # noqa: RUF012

        def emit(self, record):
            self.times.append(time.time())

    def step(node):
        logging.getLogger(__name__).warning("a step")
        return node.shared is NOTHING

    monkeypatch.setattr(logging.getLogger(__name__), "handlers", [Stamps()])
    result = comitia.verify(system_of(step, NOTHING, invariants=[lambda nodes: nodes["a"].value is not False]))
    assert result and result.distinct == 4 and not result.unreached


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"invariants": [lambda nodes: (False for _ in nodes)]}, "must return True or False"),
        ({"invariants": [lambda nodes: not nodes["a"].names.clear()]}, "a property changes the Node"),
        ({"invariants": [lambda state: True]}, "must name what it reads"),
        ({"abstractions": {"none": lambda node: node}}, "must change the node, and return nothing"),
        ({"constraints": {"none": lambda node: False}}, "no initial state"),
        ({"prefix": ["c times out"]}, "no step matches"),
        ({"requests": [("x", ["c"])]}, "no node 'c'"),
        ({"losses": True}, "`losses` of the system is invalid"),
    ],
)
def test_mistakes_in_the_description_are_refused(fields, message):
    with pytest.raises(comitia.SpecError, match=message):
        comitia.verify(system_of(bool, **fields))


def test_a_coroutine_is_no_handler():
    class Node:
        async def on_start(self, ctx):
            pass

    with pytest.raises(comitia.SpecError, match="`on_start` returns a coroutine"):
        comitia.verify(comitia.System(nodes={"a": Node}))

"""Tests that sequences that share storage (`PersistentSequence`) behave like the tuples they represent."""

from __future__ import annotations

import operator
import pickle

from comitia.model.values import record, sequence, show
from comitia.model.values.base import Value
from comitia.model.values.core import LONG_SEQUENCE, differ
from comitia.model.values.kinds import Kinds
from comitia.model.values.persistent_sequences import PersistentSequence
from hypothesis import given, settings
from hypothesis import strategies as st

entries = st.builds(lambda term, text: record({"term": term, "text": text}), st.integers(0, 3), st.sampled_from("ab"))
changes = st.lists(st.tuples(st.integers(0, 5), st.integers(0, 9), st.lists(entries, max_size=3)), max_size=25)
TESTS = (
    (("term", 1, "="),),
    (("text", "a", "="), ("term", 2, ">")),
    (("term", 1, "\\geq"), ("term", 2, "\\leq")),
    (("term", "a", "="),),
    (("size", 1, "="),),
)
RELATIONS = {"=": operator.eq, ">": operator.gt, "\\geq": operator.ge, "\\leq": operator.le}


@given(st.lists(entries, min_size=LONG_SEQUENCE, max_size=40), changes)
@settings(deadline=None, derandomize=True)
def test_any_history_of_versions(first: list[Value], steps: list[tuple[int, int, list[Value]]]) -> None:
    """Sequences that share storage do not corrupt each other.

    Each new sequence extends a prefix of a random earlier one. At the end, all must still have the right entries.
    """
    versions: list[tuple[Value, Value]] = [(sequence(first), PersistentSequence.of(sequence(first)))]
    for origin, cut, more in steps:
        plain, persistent = versions[-1 - origin % len(versions)]
        size = max(LONG_SEQUENCE, len(plain) - 1 - cut)
        versions.append((sequence((*plain[1 : size + 1], *more)), persistent.up_to(size).with_items(more)))
    for plain, persistent in versions:
        assert (persistent.expand(), len(persistent), hash(persistent)) == (plain, len(plain), hash(plain))
        assert persistent == plain
        assert plain == persistent
        assert {plain, persistent} == {plain}
        assert pickle.loads(pickle.dumps(persistent)) == plain
        assert show(persistent) == show(plain)
        assert not differ(persistent, sequence(plain[1:-1]))
        for tests in TESTS:
            indices = range(1, len(plain))
            found = list(persistent.places(indices, tests))
            assert {at for at in indices if all(_may_pass(plain[at], *test) for test in tests)} <= set(found)
            assert len(found) == len(set(found))
            assert set(found) <= set(indices)
    assert all((a == b) == (c == d) for a, c in versions for b, d in versions)
    assert all((a == b) == (a == d) for a, _ in versions for b, d in versions)


def _may_pass(entry: Value, field: str, wanted: Value, relation: str) -> bool:
    """Return True if the record `entry` satisfies a test such as `entry.type = "a"`, or if that test is an error."""
    position = entry[0].get(field)
    return position is None or type(entry[position]) is not type(wanted) or RELATIONS[relation](entry[position], wanted)


def test_appending_does_not_change_earlier_versions() -> None:
    first = PersistentSequence.of(sequence(range(LONG_SEQUENCE)))
    later = first.with_items([7])
    other = first.with_items([8])
    assert (first[1:], later[1:], other[1:]) == (
        tuple(range(LONG_SEQUENCE)),
        (*range(LONG_SEQUENCE), 7),
        (*range(LONG_SEQUENCE), 8),
    )
    assert list(first.places(range(1, LONG_SEQUENCE + 1), ())) == list(range(1, LONG_SEQUENCE + 1))
    assert later != other
    assert first.up_to(5) == sequence(range(5))


def test_an_incomparable_sequence_is_rejected_every_time():
    kinds = Kinds()
    assert kinds.admit(sequence(["a", "b"]))
    numbers = PersistentSequence.of(sequence(range(LONG_SEQUENCE)))
    assert not kinds.admit(numbers)
    assert not kinds.admit(numbers)

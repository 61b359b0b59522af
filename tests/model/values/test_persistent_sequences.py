"""Tests that sequences that share storage (`PersistentSequence`) behave like the tuples they represent."""

from __future__ import annotations

import pickle

import pytest
from comitia.model.values import persistent_sequences, record, sequence, show
from comitia.model.values.base import Value
from comitia.model.values.core import LONG_SEQUENCE, differ
from comitia.model.values.persistent_sequences import PersistentSequence
from hypothesis import given, settings
from hypothesis import strategies as st

from .support import passes

entries = st.builds(lambda term, text: record({"term": term, "text": text}), st.integers(0, 3), st.sampled_from("ab"))
changes = st.lists(st.tuples(st.integers(0, 5), st.integers(0, 9), st.lists(entries, max_size=3)), max_size=25)
TESTS = (
    (("term", 1, "="),),
    (("text", "a", "="), ("term", 2, ">")),
    (("term", 1, "\\geq"), ("term", 2, "\\leq")),
    (("term", "a", "="),),
    (("size", 1, "="),),
)


@pytest.mark.slow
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
            assert {at for at in indices if passes(plain[at], tests) is not False} <= set(found)
            assert len(found) == len(set(found))
            assert set(found) <= set(indices)
    assert all((a == b) == (c == d) for a, c in versions for b, d in versions)
    assert all((a == b) == (a == d) for a, _ in versions for b, d in versions)


def test_appending_does_not_change_earlier_versions() -> None:
    first = PersistentSequence.of(sequence(range(LONG_SEQUENCE)))
    later = first.with_items([7])
    assert hash(later) == hash(later.expand())
    other = first.with_items([8])
    assert hash(other) == hash(other.expand())
    assert (first[1:], later[1:], other[1:]) == (
        tuple(range(LONG_SEQUENCE)),
        (*range(LONG_SEQUENCE), 7),
        (*range(LONG_SEQUENCE), 8),
    )
    assert list(first.places(range(1, LONG_SEQUENCE + 1), ())) == list(range(1, LONG_SEQUENCE + 1))
    assert later != other
    assert first.up_to(5) == sequence(range(5))


@pytest.mark.parametrize("size", [LONG_SEQUENCE, LONG_SEQUENCE + 1])
def test_a_prefix_is_indexed_like_its_tuple(size: int) -> None:
    whole = PersistentSequence.of(sequence(range(100, 150)))
    prefix, plain = whole.up_to(size), sequence(range(100, 100 + size))
    for index in (
        1,
        size,
        -1,
        slice(1, None),
        slice(2, -1),
        slice(3, 99),
        slice(1, None, 2),
        slice(None),
        slice(-2, None),
    ):
        assert prefix[index] == plain[index]
    for key in (-1, 0, 1, size, size + 1, "a"):
        assert prefix[0].get(key) == plain[0].get(key)
        if key in plain[0]:
            assert prefix.apply(key) == plain[key]
        else:
            with pytest.raises(KeyError):
                prefix.apply(key)
    with pytest.raises(IndexError):
        prefix[size + 1]
    assert prefix.domain_set == plain[0].as_set
    for shorter in (0, LONG_SEQUENCE - 1, LONG_SEQUENCE):
        assert {prefix.up_to(shorter)} == {sequence(plain[1 : shorter + 1])}


@pytest.mark.parametrize("at_once", [1, 5, persistent_sequences.COMPARED_AT_ONCE])
def test_the_common_prefix_ends_at_the_first_difference(at_once: int, monkeypatch) -> None:
    monkeypatch.setattr(persistent_sequences, "COMPARED_AT_ONCE", at_once)
    size = LONG_SEQUENCE + 3
    same = PersistentSequence.of(sequence([-1] * size))
    for common in range(size + 1):
        other = PersistentSequence.of(sequence([-1] * common + [-2] * (size - common)))
        assert same.shared_size(other) == other.with_items([0]).shared_size(same) == common
        assert (hash(same), same == other) == (hash(other), common == size)  # -1 and -2 have one hash
    assert same.shared_size(same.up_to(size - 1)) == size - 1


def test_a_lookup_keeps_to_its_indices_and_hides_none_outside_the_sequence() -> None:
    log = PersistentSequence.of(sequence([record({"term": 0})] * LONG_SEQUENCE))
    tests = [("term", 1, "=")]
    for term in (1, 0, 1, 1, 2):
        log = log.with_items([record({"term": term})])
        for indices in (range(1, len(log)), range(1, LONG_SEQUENCE + 1), range(len(log) - LONG_SEQUENCE, len(log))):
            assert sorted(log.places(indices, tests)) == [index for index in indices if passes(log[index], tests)]
        assert 0 in log.places(range(len(log)), tests)
        assert len(log) in log.places(range(1, len(log) + 1), tests)

"""Tests that sets that share storage (`PersistentSet`) behave like the frozensets they represent."""

from __future__ import annotations

import itertools
import operator
import pickle
from random import Random

import pytest
from comitia.model.diagnostics import EvaluationError
from comitia.model.values import persistent_sets, record, show
from comitia.model.values.base import Value
from comitia.model.values.core import sequence
from comitia.model.values.groups import field_of
from comitia.model.values.persistent_sets import PersistentSet
from comitia.model.values.set_family import Reads
from comitia.model.values.sets import cardinality, is_member, is_subset
from hypothesis import given, settings
from hypothesis import strategies as st

from .support import ERROR, outcome, passes, seq

messages = st.builds(
    lambda kind, term, entry: record({"type": kind, "term": term, **({} if entry is None else {"entry": entry})}),
    st.sampled_from(["vote", "append"]),
    st.integers(0, 3),
    st.sampled_from([None, 1, 2]),
)
changes = st.lists(st.tuples(st.booleans(), st.integers(0, 20), st.frozensets(messages, max_size=3)), max_size=25)


@given(st.frozensets(messages, max_size=6), changes)
@settings(deadline=None, derandomize=True)
def test_any_history_of_versions(first: frozenset[Value], steps: list[tuple[bool, int, frozenset[Value]]]) -> None:
    """Sets that share storage do not corrupt each other.

    Each new set is derived from a random recent one. At the end, all must still have the right elements.
    """
    versions: list[tuple[frozenset[Value], PersistentSet]] = [(first, PersistentSet.of(first))]
    for is_union, origin, elements in steps:
        plain, persistent = versions[-1 - origin % min(len(versions), 3)]
        changed = (
            (
                plain | elements,
                persistent.with_element(*elements) if len(elements) == 1 else persistent.with_elements(elements),
            )
            if is_union
            else (plain - elements, persistent.without(elements))
        )
        versions.append(changed)
    for plain, persistent in versions:
        assert (persistent.expand(), len(persistent), hash(persistent)) == (plain, len(plain), hash(plain))
        assert persistent == plain
        assert plain == persistent
        assert {plain, persistent} == {plain}
        assert pickle.loads(pickle.dumps(persistent)) == plain
        assert show(persistent) == show(plain)
        for tests in TESTS:
            wanted = {one for one in plain if passes(one, tests)}
            candidates = list(persistent.candidates(tests))
            assert wanted <= set(candidates) <= plain
            assert len(candidates) == len(set(candidates))
    for (earlier, before), (later, after) in itertools.combinations(versions, 2):
        changed = after.changed_since(before)
        assert changed is None or (set(changed) == later ^ earlier and len(changed) == len(set(changed)))
    assert all((a == b) == (c == d) for a, c in versions for b, d in versions)


TESTS = (
    (),
    (("type", "vote", "="),),
    (("type", frozenset(["vote"]), "\\in"), ("term", 1, "=")),
    (("type", "append", "="), ("term", 0, ">"), ("term", 3, "<")),
    (("term", 1, "\\geq"), ("term", 2, "\\leq"), ("type", "vote", "=")),
)


def test_candidates_omit_only_elements_that_fail_a_test() -> None:
    """Looking up a test such as `m.type = "a"` in a set's field index omits only records for which it is FALSE.

    If the test would raise an error for a record, for example because the field is missing, that record must be kept.
    """
    persistent = PersistentSet.of(
        frozenset([record({"type": "a", "n": 1}), record({"type": "b"}), record({"type": "a", "n": 2})])
    )
    assert len(list(persistent.candidates((("type", "a", "="), ("n", 1, "="))))) == 1
    assert len(list(persistent.candidates((("type", "a", "="), ("n", 1, ">"))))) == 1
    assert len(list(persistent.candidates((("type", "a", "="), ("m", 1, "="))))) == 2
    assert len(list(persistent.candidates((("type", "a", "="), ("n", "a", "="))))) == 2
    assert len(list(persistent.candidates((("n", 1, "="),)))) == 3
    assert len(list(persistent.candidates((("type", 5, "="),)))) == 3


def test_operators_treat_it_as_an_expanded_set() -> None:
    persistent = PersistentSet.of(frozenset(range(40)))
    assert (cardinality(persistent), is_member(3, persistent), is_member(50, persistent)) == (40, True, False)
    assert is_subset(frozenset([1, 2]), persistent)
    with pytest.raises(EvaluationError):
        is_member("a", persistent)
    with pytest.raises(EvaluationError):
        persistent.with_elements(["a"])
    with pytest.raises(EvaluationError):
        PersistentSet.of(frozenset(range(40))).with_element("a")


def test_tagged_values_of_several_kinds_are_added_without_a_sort(monkeypatch) -> None:
    messages = PersistentSet.of(frozenset(sequence([0, number]) for number in range(40)))
    with monkeypatch.context() as patch:
        patch.delattr("comitia.model.values.persistent_sets.ordered")
        for text in "abc":
            messages = messages.with_element(sequence([1, text]))
    assert messages.size() == 43
    for incomparable in sequence([1, 7]), sequence([0, "a"]):
        with pytest.raises(EvaluationError):
            messages.with_element(incomparable)


@pytest.mark.parametrize("seed", range(6))
def test_long_histories_of_few_elements(seed: int, monkeypatch) -> None:
    """Elements are removed and added again, old versions are continued, and the same change is made twice."""
    monkeypatch.setattr(persistent_sets, "MAX_UNDONE", seed)
    random = Random(seed)
    pool = [record({"n": n, "odd": n % 2}) for n in range(5 + seed)]
    versions = [(frozenset(pool[:3]), PersistentSet.of(frozenset(pool[:3])))]
    for _ in range(100):
        plain, persistent = random.choice(versions[-random.choice([1, 2, 9]) :])
        for _ in range(random.randint(1, 2)):
            elements = random.choices(pool, k=random.randint(1, 2))
            changes = [(plain | {*elements}, persistent.with_elements, elements)]
            changes += [(plain - {*elements}, persistent.without, elements)]
            changes += [(plain | {elements[0]}, persistent.with_element, elements[0])]
            expected, change, argument = random.choice(changes)
            versions.append((expected, change(argument)))
        for plain, persistent in (versions[-1], random.choice(versions)):
            assert (persistent.expand(), len(persistent), hash(persistent)) == (plain, len(plain), hash(plain))
            assert [element in persistent for element in pool] == [element in plain for element in pool]
            odd = plain & {*pool[1::2]}
            assert set(persistent.candidates([("odd", 1, "=")])) == set(persistent.with_key(_parity, 1)) == odd
            assert set(persistent.with_key(_number, 1)) == plain & {pool[1]}
            other_plain, other = random.choice(versions[-8:])
            changed = persistent.changed_since(other)
            assert changed is None or (set(changed), len(changed)) == (plain ^ other_plain, len(plain ^ other_plain))
            assert (persistent == other) == (plain == other_plain)


def _parity(element: Value) -> int | None:
    return field_of(element, "odd")


def _number(element: Value) -> int | None:
    return field_of(element, "n")


def test_sets_with_equal_hashes_differ() -> None:
    empty = PersistentSet.of(frozenset())
    first, second, apart = empty.with_element(-1), empty.with_element(-2), PersistentSet.of(frozenset({-2}))
    assert hash(first) == hash(second)
    assert first != second == apart != first
    assert set(first.changed_since(second)) == {-1, -2}


def test_each_read_is_logged() -> None:
    one, two = record({"odd": 1}), record({"odd": 0})

    def logged(read):
        persistent, reads = PersistentSet.of(frozenset({one})), Reads()
        persistent.note(reads)
        read(persistent)
        log = reads.everything, reads.members, reads.paths
        reads.clear()
        persistent.note(None)
        read(persistent)
        assert (reads.everything, reads.members, reads.paths) == (False, [], [])
        return log

    other = PersistentSet.of(frozenset())
    full_reads = [len, hash, list, pickle.dumps, other.__eq__, lambda values: values == other]
    full_reads += [
        operator.methodcaller(*call)
        for call in (
            ("candidates", ()),
            ("with_element", two),
            ("with_elements", [one]),
            ("without", [two]),
            ("with_key", _parity, 0),
            ("is_comparable_with", two),
            ("changed_since", other),
        )
    ]
    assert [logged(read)[0] for read in full_reads] == [True] * len(full_reads)
    assert logged(lambda values: (one in values, two in values)) == (False, [one, two], [])
    assert logged(lambda values: values.candidates([("odd", 0, "=")])) == (False, [], [(("odd", 0),)])


@pytest.mark.parametrize("has_kinds", [True, False])
def test_an_incomparable_value_is_an_error_in_every_operation(has_kinds: bool) -> None:
    elements = frozenset({seq(0, 1), seq(1, 1 if has_kinds else "a")})
    for value, is_comparable in ((seq(0, 2), True), (seq(0, "a"), False), (5, False)):
        expected = [False, elements | {value}, elements | {value}] if is_comparable else [ERROR] * 3
        operations = [("contains", value), ("with_element", value), ("with_elements", [value])]
        assert [outcome(operator.methodcaller(*call), PersistentSet.of(elements)) for call in operations] == expected
        assert PersistentSet.of(elements).is_comparable_with(value) == (is_comparable and has_kinds)


def test_the_index_decides_only_tests_that_cannot_fail() -> None:
    persistent = PersistentSet.of(frozenset({record({"n": 1}), record({"n": 2, "k": 0})}))
    for tests, is_decided in (([("n", 2, "="), ("k", 0, "=")], True), ([("k", 0, "=")], False), ([], True)):
        assert persistent.decides(tests) == persistent.decides_for(record({"n": 1}), tests) == is_decided

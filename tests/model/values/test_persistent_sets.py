"""Tests that sets that share storage (`PersistentSet`) behave like the frozensets they represent."""

from __future__ import annotations

import itertools
import operator
import pickle

import pytest
from comitia.model.diagnostics import EvaluationError
from comitia.model.values import record, show
from comitia.model.values.base import Value, model_value
from comitia.model.values.core import function, sequence
from comitia.model.values.kinds import Kinds
from comitia.model.values.order import compare
from comitia.model.values.persistent_sets import PersistentSet
from comitia.model.values.sets import cardinality, is_member, is_subset
from hypothesis import given, settings
from hypothesis import strategies as st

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
            wanted = {one for one in plain if all(_passes(one, *test) for test in tests)}
            candidates = list(persistent.candidates(tests))
            assert wanted <= set(candidates) <= plain
            assert len(candidates) == len(set(candidates))
    for (earlier, before), (later, after) in itertools.combinations(versions, 2):
        changed = after.changed_since(before)
        assert changed is None or (set(changed) == later ^ earlier and len(changed) == len(set(changed)))
    assert all((a == b) == (c == d) for a, c in versions for b, d in versions)


RELATIONS = {
    "=": operator.eq,
    "\\in": lambda value, values: value in values,
    "<": operator.lt,
    ">": operator.gt,
    "\\leq": operator.le,
    "\\geq": operator.ge,
}
TESTS = (
    (),
    (("type", "vote", "="),),
    (("type", frozenset(["vote"]), "\\in"), ("term", 1, "=")),
    (("type", "append", "="), ("term", 0, ">"), ("term", 3, "<")),
    (("term", 1, "\\geq"), ("term", 2, "\\leq"), ("type", "vote", "=")),
)


def _passes(message: Value, field: str, wanted: Value, relation: str) -> bool:
    return RELATIONS[relation](message[message[0][field]], wanted)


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


def test_values_that_are_admitted_together_are_comparable() -> None:
    atoms = [1, "a", *map(model_value, ("n", "A_x", "A_y", "B_x"))]
    values = [*atoms, *(sequence([one]) for one in atoms), *(function({one: 1}) for one in atoms)]
    for triple in itertools.product(values, repeat=3):
        for a, b in itertools.combinations(filter(Kinds().admit, triple), 2):
            assert (compare(a, b) == 0) == (a == b)

"""Values are sorted and compared as in TLC, in every representation, and values of different kinds are not."""

import itertools
from random import Random

import pytest
from comitia.model.diagnostics import EvaluationError
from comitia.model.values import FALSE, TRUE, compare, differ, function, kind_of, model_value, order, ordered, record
from comitia.model.values.persistent_sequences import PersistentSequence
from comitia.model.values.sets import INT, NAT, Interval, RecordSet, Subset

from .support import A_X, A_Y, B_X, ERROR, M, N, lazy_seq, outcome, seq, set_of

STRINGS = list("zyxwvutsrqpo")


@pytest.fixture(autouse=True)
def strings():
    with order.isolated():
        order.current_order().reset([*STRINGS, "n", "A_y", "m", "A_x"])
        yield


def ascending_lists():
    """Return one list for each kind of value."""
    return [
        [-1, 0, 2, 10],
        [FALSE, TRUE],
        STRINGS,
        [A_Y, A_X],
        [B_X],
        [set_of(), set_of(1), Interval(2, 2), set_of(1, 2), set_of(1, 3), Interval(2, 3), set_of(0, 1, 2)],
        [seq(), function({0: 5}), seq(1), lazy_seq(2), function({2: 0}), seq(1, 3), seq(2, 1), function({1: 0, 3: 0})],
    ]


@pytest.mark.parametrize("cache_limit", [3, order.CACHE_LIMIT])
def test_sorting_and_comparing_agree_with_a_list_in_order(cache_limit, monkeypatch):
    monkeypatch.setattr(order, "CACHE_LIMIT", cache_limit)
    random = Random(0)
    records = [record({"z": 2}), record({"y": 1}), record({"z": 1, "y": 2}), record({"z": 2, "y": 1})]
    lists = [*ascending_lists(), records, [N, A_Y, M, A_X], [N, M], [N, M, 0, 1], [M, "z"], [M, set_of()]]
    for values in lists:
        for nested in (values, [seq(0, value) for value in values], [set_of(value) for value in values]):
            for a, b in itertools.combinations(nested, 2):
                assert compare(a, b) < compare(a, a) == 0 < compare(b, a)
                assert order.sort([a, b]) == order.sort([b, a]) == ordered(set_of(a, b)) == (a, b)
                assert differ(a, b) is differ(b, a) is False
            assert order.sort(random.sample(nested, len(nested))) == ordered(frozenset(nested)) == tuple(nested)


def test_values_of_different_kinds_are_incomparable_at_any_depth():
    for first, second in itertools.permutations(ascending_lists(), 2):
        for wrap in (lambda value: value, lambda value: seq(0, value), set_of, lambda value: function({value: 0})):
            a, b = wrap(first[0]), wrap(second[-1])
            assert outcome(compare, a, b) == outcome(differ, a, b) == ERROR, (a, b)
            assert outcome(order.sort, [a, b]) == outcome(order.require_comparable, set_of(a, b)) == ERROR
            assert outcome(order.united, [set_of(a), set_of(b)]) == ERROR
            assert order.display_order(set_of(a, b)) in ((a, b), (b, a))


def test_equality_fails_only_where_the_first_difference_is_undecided():
    mixed = set_of(1, "z")
    decided = [
        (NAT, INT),
        (set_of(1, 2), set_of("y", "z", "x")),
        (set_of(seq(0), seq(1, 1)), set_of(seq(1), seq("z", 1))),
    ]
    undecided = [(NAT, set_of()), (NAT, Interval(1, 2)), (Subset(NAT), NAT), (mixed, set_of()), (lazy_seq(1), seq("z"))]
    for pairs, expected in ((decided, False), (undecided, ERROR)):
        for a, b in pairs:
            assert outcome(differ, a, b) == outcome(differ, b, a) == expected, (a, b)


@pytest.mark.parametrize(("name", "type_name"), [("A_x", "A"), ("A_", None), ("Ax_y", None), ("1_x", None)])
def test_the_type_of_a_model_value(name, type_name):
    assert type(M)(name).type == type_name
    assert model_value(name) is model_value(name)


def test_a_sorted_set_has_its_own_elements_although_equal_ones_were_sorted_before():
    lazy = RecordSet({"z": set_of()})
    for empty in (set_of(), lazy, lazy, set_of()):
        first, second = ordered(set_of(set_of(1), empty))
        assert (first is empty, second) == (True, set_of(1))


def test_only_a_set_is_sorted_and_one_element_is_never_compared():
    assert outcome(ordered, seq(1)) == outcome(order.display_order, NAT) == ERROR
    assert ordered(set_of(NAT)) == (NAT,)
    assert order.display_order(set_of("z", 2, 1, M)) == (M, 1, 2, "z")


def test_an_error_names_the_kinds():
    long = PersistentSequence.of(seq(*range(40)))
    values = [1, TRUE, "z", M, set_of(), NAT, seq(), seq(1), long, record({"z": 1}), function({0: 1}), lazy_seq(1)]
    kinds = "integer,boolean,string,model value,set,set,empty sequence,tuple,tuple,record,function,function"
    assert list(map(kind_of, values)) == kinds.split(",")
    with pytest.raises(EvaluationError, match='the integer 1 with the string "z"'):
        compare(1, "z")


def test_new_strings_come_last_and_stay_in_their_own_order():
    known = order.string_count()
    assert list(function(dict.fromkeys("fedcba", 0))[0]) == order.strings_since(known) == list("fedcba")
    assert [order.has_rank(name, known) for name in ("A_x", "f", "new")] == [True, False, False]
    with order.isolated():
        assert (order.ranked("a"), order.ranked("f"), order.string_order()) == ("a", "f", ["a", "f"])
        assert ordered(set_of("a", "f")) == ("a", "f")
    assert ordered(set_of("a", "f")) == ("f", "a")

    with order.frozen_strings(), pytest.raises(order.NewString):
        order.ranked("new")
    assert order.rank_of("new") == known + 6
    order.current_order().trim(0)
    assert ordered(set_of("a", "f")) == ("f", "a")
    order.current_order().reset("af")
    assert ordered(set_of("a", "f")) == ("a", "f")

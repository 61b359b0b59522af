"""Lazy sets have the members, size and errors that their definitions give them."""

import itertools

import pytest
from comitia.model.diagnostics import InfiniteSetError
from comitia.model.values import TRUE, LazyFunction, cardinality, function, is_member, is_subset, ordered, record, sets
from comitia.model.values.core import LONG_SEQUENCE
from comitia.model.values.enumeration import LargeEnumeration, enumerating_at_most
from comitia.model.values.persistent_sequences import PersistentSequence
from comitia.model.values.persistent_sets import PersistentSet
from comitia.model.values.set_operators import difference, intersection, union
from comitia.model.values.sets import (
    ANY,
    INT,
    NAT,
    STRING,
    FunctionSet,
    Interval,
    Product,
    RecordSet,
    Sequences,
    Subset,
    Union,
    filtered,
)

from .support import A_X, ERROR, M, lazy_seq, outcome, seq, set_of

EMPTY, S, T = set_of(), set_of(1, 2), set_of(2, 3)
HUGE = Subset(Subset(Interval(1, 30)))


def is_even(number):
    return number % 2 == 0


def test_a_lazy_set_has_exactly_the_values_of_its_definition():
    numbers = range(5)
    small = [frozenset(chosen) for size in range(4) for chosen in itertools.combinations(range(1, 4), size)]

    def functions(*domains):
        rows = [(keys, row) for keys in domains for row in itertools.product((1, 2, 3), repeat=len(keys))]
        return [dict(zip(keys, row, strict=True)) for keys, row in rows]

    def assert_is(values, candidates, belongs, convert=lambda value: value):
        expected = frozenset(convert(candidate) for candidate in candidates if belongs(candidate))
        assert {value for value in map(convert, candidates) if value in values} == expected, values.describe()
        assert tuple(values.elements()) == tuple(values.loop_elements()) == tuple(values) == ordered(expected)
        assert (len(values), values.is_finite(), hash(values)) == (len(expected), True, hash(expected))
        assert values.exceeds(len(expected) - 1) and not values.exceeds(len(expected))
        assert values == expected and values != expected | {M} and values != NAT and values != 1
        assert values == Union(set_of(expected)) and values != Union(set_of(expected | {M}))

    for low, high in ((1, 3), (2, 2), (3, 1)):
        assert_is(Interval(low, high), numbers, range(low, high + 1).__contains__)
    assert_is(filtered(Interval(1, 3), is_even), numbers, lambda n: n == 2)
    on_numbers = functions(*small)
    records = functions("a", "ab", "ac", "abc")
    for a, b in ((S, T), (T, set_of(1)), (EMPTY, S), (S, EMPTY)):
        assert_is(Subset(a), small, a.issuperset)
        assert_is(Union(set_of(a, b)), numbers, (a | b).__contains__)
        assert_is(FunctionSet(a, b), on_numbers, lambda f: f.keys() == a and b >= {*f.values()}, function)  # noqa: B023
        assert_is(Product((a, b)), on_numbers, lambda f: f.keys() == S and f[1] in a and f[2] in b, function)  # noqa: B023
        fields = RecordSet({"b": b, "a": a})
        assert_is(fields, records, lambda r: list(r) == ["a", "b"] and r["a"] in a and r["b"] in b, record)  # noqa: B023


def test_members_other_values_and_values_of_the_wrong_kind():
    named = record({"a": 1})
    table = [
        (NAT, [0, 7], [-1], ["a", TRUE]),
        (INT, [-1], [], ["a"]),
        (STRING, ["a"], [], [1]),
        (sets.interval(-5, 1000), [-5, 1000], [-6, 1001], ["a"]),
        (sets.interval(-5, 5), [-5, 5], [-6, 6], ["a"]),
        (Subset(NAT), [EMPTY, S, Interval(0, 2)], [set_of(1, -1)], [1, NAT, set_of("a")]),
        (Subset(S), [Interval(1, 2)], [T], [seq(), set_of("a")]),
        (FunctionSet(S, NAT), [lazy_seq(0, 1)], [function({2: 0, 3: 0}), seq(0), seq(0, -1)], [1, seq(0, "a")]),
        (FunctionSet(set_of(1), NAT), [seq(0)], [], [named]),
        (FunctionSet(5, NAT), [], [], [seq(0)]),
        (RecordSet({"a": NAT}), [named], [seq(), record({"b": 1})], [1, seq(1), function({"a": 1, M: 1})]),
        (Product((STRING, STRING)), ["ab", lazy_seq("a", "b")], ["a", seq()], [1, named, function({1: 1, M: 1})]),
        (Sequences(S), [seq(), seq(2, 1), ""], [seq(3, 1), seq(1, 3)], [1, named, "a"]),
        (Union(set_of(NAT)), [1], [-1], ["a"]),
        (S, [1], [3], ["a"]),
        (set_of(seq(1)), [seq(1)], [seq(2), seq("a", "b")], [seq("a")]),
        (set_of(S), [Interval(1, 2)], [T], [set_of("a", "b"), NAT]),
    ]
    for values, members, others, wrong in table:
        for candidates, expected in ((members, True), ([*others, M], False), ([*wrong, A_X], ERROR)):
            assert [outcome(is_member, value, values) for value in candidates] == [expected] * len(candidates)
    assert is_member(M, ANY) and not is_member("a", EMPTY) and not is_member("a", set_of(M))
    assert outcome(is_member, "a", set_of(M, 1)) == outcome(is_member, 1, seq(1)) == ERROR
    assert outcome(is_member, 1, Union(S)) == outcome(sets.interval, 1, "a") == outcome(sets.interval, "a", 1) == ERROR


def test_values_with_the_same_hash_or_the_same_parts_differ():
    def forms(number):
        elements = set_of(number)
        yield from (elements, Interval(number, number), Union(set_of(elements)), PersistentSet.of(elements))

    def functions(key, number):
        yield from (function({key: number}), LazyFunction(set_of(key), lambda _: number))

    def sequences(number):
        entries = seq(number, *range(LONG_SEQUENCE))
        yield from (entries, lazy_seq(*entries[1:]), PersistentSequence.of(entries))

    assert hash(-1) == hash(-2)
    classes = [[*make(number)] for make in (forms, sequences) for number in (-1, -2)]
    classes += [[*functions(key, number)] for key, number in itertools.product((-1, -2), repeat=2)]
    classes += [[sets.interval(1, 3)], [sets.interval(3, 1)], [difference(NAT, INT)], [difference(INT, NAT)]]
    for first, second in itertools.product(classes, repeat=2):
        assert {a == b for a, b in itertools.product(first, second)} == {first is second}


def test_infinite_sets_are_equal_if_their_definitions_are():
    def infinite_sets():
        for base in (NAT, INT):
            yield from (base, Subset(base), Sequences(base), Union(set_of(base)))
            yield from (union(base, S), union(base, T), difference(base, S), intersection(base, ANY))
            yield from (FunctionSet(base, S), FunctionSet(S, base), FunctionSet(T, base), Product((S, base)))
            yield from (RecordSet({"a": base}), RecordSet({"b": base}), Product((base, EMPTY)))

    for (i, a), (j, b) in itertools.product(enumerate(infinite_sets()), repeat=2):
        assert (a == b) == (i == j), (a.describe(), b.describe())
    for a, b in zip(infinite_sets(), infinite_sets(), strict=True):
        assert hash(a) == hash(b) and a != S and not sets.is_finite(a)
        for evaluate in (cardinality, ordered):
            with pytest.raises(InfiniteSetError):
                evaluate(a)
    evens = filtered(NAT, is_even)
    assert evens in [evens] and evens != filtered(NAT, bool)


def test_subsets():
    table = {
        True: [(S, S), (EMPTY, 5), (EMPTY, set_of(1, "a")), (S, NAT), (Interval(1, 2), S), (Subset(S), Subset(NAT))],
        False: [(S, T), (T, S), (S, EMPTY), (Interval(-1, 1), NAT), (Subset(T), Subset(S)), (Subset(S), set_of(S))],
        ERROR: [(5, S), (S, 5), (NAT, INT), (S, STRING), (S, set_of(1, 2, "a")), (filtered(NAT, is_even), NAT)],
    }
    for expected, pairs in table.items():
        assert [outcome(is_subset, *pair) for pair in pairs] == [expected] * len(pairs)
    for a, b in itertools.product([Interval(*bounds) for bounds in itertools.product(range(3), repeat=2)], repeat=2):
        assert is_subset(a, b) == (a.expand() <= b.expand())
    assert is_subset(HUGE, Subset(Subset(NAT)))
    assert not is_subset(filtered(Interval(1, 2), lambda n: 1 // (2 - n)), T)  # the second element is never tested


def test_sizes_of_sets_that_cannot_be_expanded():
    table = [
        (Product((EMPTY, NAT)), 0),
        (Product((set_of(1), NAT)), ERROR),
        (Product((HUGE, S, EMPTY)), 0),
        (Product((HUGE, EMPTY)), 0),
        (Product((HUGE, set_of(1))), ERROR),
        (FunctionSet(Interval(1, 10**7), set_of(1)), 1),
        (FunctionSet(Interval(1, 100), S), 2**100),
        (HUGE, ERROR),
        (set_of(1, "a"), ERROR),
        (seq(), ERROR),
    ]
    assert [outcome(cardinality, values) for values, _ in table] == [size for _, size in table]
    assert HUGE.exceeds(10) and Product((EMPTY, NAT)) == EMPTY
    assert outcome(filtered, Subset(5), is_even) == outcome(sets.is_finite, Union(S)) == ERROR


@pytest.mark.parametrize("make", [lambda size: Interval(1, size), lambda size: filtered(Interval(1, size), bool)])
def test_a_set_beyond_the_limit_is_refused_and_never_cut(make, monkeypatch):
    monkeypatch.setattr(sets, "SET_LIMIT", 4)
    monkeypatch.setattr(sets, "MIN_CACHED_ORDER", 2)
    assert ordered(make(4)) == (1, 2, 3, 4)
    assert outcome(ordered, make(5)) == outcome(ordered, make(9)) == ERROR
    for size in (4, 5):
        values = make(size)
        values.adopt(frozenset(range(1, size + 1)))
        assert values.is_expanded == (size == 4)


def test_a_caller_can_refuse_a_large_expansion():
    with enumerating_at_most(3):
        assert len(Interval(1, 3).expand()) == 3
        with pytest.raises(LargeEnumeration):
            Interval(1, 4).expand()


def test_lazy_sets_are_described_by_their_definitions():
    described = [union(NAT, S), filtered(NAT, is_even), RecordSet({"a": NAT}), Product((NAT, INT))]
    texts = [r"(Nat \cup {1, 2})", r"{x \in Nat : …}", "[a: Nat]", r"(Nat \X Int)"]
    assert [values.describe() for values in described] == texts

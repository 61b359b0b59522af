"""Union, intersection and difference give the same sets for all representations of their operands."""

import itertools
import operator

import pytest
from comitia.model.values import as_frozenset, is_member, ordered, set_operators, show
from comitia.model.values.persistent_sets import PersistentSet
from comitia.model.values.set_operators import (
    candidate_count,
    difference,
    intersection,
    is_finite_set,
    union,
    union_of,
    union_of_each,
)
from comitia.model.values.sets import (
    INT,
    NAT,
    FunctionSet,
    Interval,
    Product,
    RecordSet,
    Subset,
    Union,
    filtered,
    is_reducible,
)

from .support import ERROR, M, outcome, seq, set_of

EMPTY, S = set_of(), set_of(1, 2)
NUMBERS = frozenset(range(-2, 6))


def operands():
    """Yield sets in each representation, with their elements among NUMBERS, and whether they are finite."""
    for low, high in ((1, 0), (-1, 2), (2, 4)):
        plain = frozenset(range(low, high + 1))
        for values in (
            plain,
            Interval(low, high),
            PersistentSet.of(plain),
            filtered(Interval(low, high), NUMBERS.__contains__),
        ):
            yield values, plain, True
    yield NAT, frozenset(range(6)), False
    yield INT, NUMBERS, False


@pytest.mark.parametrize(
    ("evaluate", "reference", "is_finite"),
    [
        (union, operator.or_, operator.and_),
        (intersection, operator.and_, operator.or_),
        (difference, operator.sub, lambda a, _: a),
    ],
)
def test_an_operator_agrees_with_that_of_python(evaluate, reference, is_finite):
    for (a, plain_a, is_a_finite), (b, plain_b, is_b_finite) in itertools.product(operands(), repeat=2):
        result, expected = evaluate(a, b), reference(plain_a, plain_b)
        assert is_reducible(result) or not (is_reducible(a) and is_reducible(b))
        assert {number for number in NUMBERS if is_member(number, result)} == expected
        assert outcome(ordered, result) == (ordered(expected) if is_finite(is_a_finite, is_b_finite) else ERROR)


def test_an_operand_of_the_wrong_kind_is_an_error_if_tlc_looks_at_it():
    lazy_empty, lazy_one = filtered(Interval(1, 0), bool), filtered(Interval(1, 1), bool)
    for evaluate in (intersection, difference):
        assert [evaluate(a, 5) for a in (EMPTY, Interval(1, 0), lazy_empty)] == [EMPTY] * 3
        wrong = [(S, 5), (lazy_one, 5), (NAT, 5), (5, NAT), (5, S), (S, set_of("a")), (Interval(1, 2), set_of("a"))]
        assert [outcome(evaluate, *pair) for pair in wrong] == [ERROR] * len(wrong)
    assert intersection(5, EMPTY) == intersection(S, set_of(M)) == EMPTY
    assert difference(set_of(1, "a"), set_of("a", 1)) == EMPTY
    assert union(EMPTY, 5) == union(5, EMPTY) == 5
    for values in (union(S, 5), union(5, S)):
        assert [outcome(is_member, number, values) for number in (1, 3)] == [True, ERROR]
    assert outcome(union_of, 5) == outcome(union_of, set_of(S, M)) == ERROR
    assert outcome(as_frozenset, union_of(Interval(1, 2))) == ERROR


def test_a_union_of_sets():
    assert union_of(set_of(S, set_of(3))) == union_of(set_of(S, Interval(2, 3))) == set_of(1, 2, 3)
    assert union_of(Subset(NAT)) == NAT
    assert union_of(filtered(Subset(S), lambda subset: 2 not in subset)) == set_of(1)
    assert is_member(7, union_of(set_of(NAT)))


@pytest.mark.parametrize("few", [0, set_operators.FEW_FUNCTIONS])
def test_a_union_of_sets_of_functions(few, monkeypatch):
    monkeypatch.setattr(set_operators, "FEW_FUNCTIONS", few)
    of_length = [FunctionSet(Interval(1, length), S) for length in range(3)]
    same_size = FunctionSet(set_of(1), set_of(3, 4))
    for parts in (of_length[::-1], [*of_length, same_size], [*of_length, set_of(seq(9))]):
        expected = frozenset().union(*parts)
        result = union_of_each(parts)
        assert all(is_member(element, result) for element in expected) and not is_member(seq(7), result)
        assert ordered(result) == ordered(expected)
        assert type(result) is frozenset or result.describe() == f"UNION {show(frozenset(parts))}"
    assert is_member(seq(7), union_of_each([FunctionSet(set_of(1), NAT)]))
    assert outcome(union_of_each, [*of_length, FunctionSet(set_of(1), set_of(1, 2, "a"))]) == ERROR


def test_finiteness_is_decided_as_in_tlc():
    finite, undecided = Subset(S), filtered(NAT, bool)
    table = {
        True: [S, filtered(finite, bool), intersection(NAT, finite), difference(finite, NAT), union(finite, S)],
        False: [NAT, difference(NAT, S), union(finite, NAT), FunctionSet(S, NAT), FunctionSet(NAT, S)],
        ERROR: [undecided, intersection(NAT, INT), difference(INT, NAT), union(S, undecided), 5],
    }
    for expected, operands in table.items():
        for wrap in (
            lambda values: values,
            Subset,
            lambda values: Product((S, values)),
            lambda values: RecordSet({"a": values}),
        ):
            assert [outcome(is_finite_set, wrap(values)) for values in operands] == [expected] * len(operands)
    assert is_finite_set(Product((EMPTY, NAT)))


def test_the_number_of_candidates_is_a_lower_bound():
    expanded = Subset(S)
    expanded.expand()
    functions = union_of_each([FunctionSet(Interval(1, length), S) for length in (9, 10)])
    costs = [(S, 0), (NAT, 0), (expanded, 0), (Union(set_of(S)), 0), (Subset(S), 4), (functions, 1536)]
    costs += [
        (filtered(expanded, bool), 4),
        (union(Subset(S), Subset(set_of(1))), 6),
        (difference(Subset(S), expanded), 4),
    ]
    assert [candidate_count(values) for values, _ in costs] == [cost for _, cost in costs]

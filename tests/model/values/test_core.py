"""Functions are equal however they were built, and a lazy one behaves like its expansion."""

import sys

import pytest
from comitia.model.values import LazyFunction, core, domain_of, function, is_function, is_sequence, sequence
from comitia.model.values.base import PYTHON_DIGITS, decimal
from comitia.model.values.sets import NAT, Interval

from .support import ERROR, M, lazy_seq, outcome, seq, set_of


@pytest.mark.parametrize("length", [0, 1, core.LONG_SEQUENCE - 1, core.LONG_SEQUENCE, core.LONG_SEQUENCE + 1])
def test_only_the_domain_from_one_makes_a_sequence(length):
    keys = range(1, length + 1)
    assert function({key: -key for key in reversed(keys)}) == sequence(-key for key in keys)
    assert is_sequence(function(dict.fromkeys(keys, 0)))
    for extra in (0, length + 2, M):
        other = function({key: key for key in (extra, *keys)})
        assert is_function(other) and not is_sequence(other)
        assert all(other[other[0][key]] == key for key in (extra, *keys))
    assert not is_function(set_of()) and not is_sequence(set_of())


def test_a_lazy_function_is_applied_and_changed_without_an_expansion():
    double = LazyFunction(NAT, lambda n: 2 * n)
    changed = double.replaced(double[0].get(3), 0)
    assert [f[f[0][n]] for f in (double, changed) for n in (3, 4, 3)] == [6, 8, 6, 0, 8, 0]
    changed_again = changed.replaced(changed[0].get(4), 1)
    assert [f[f[0][n]] for f in (changed_again, changed) for n in (3, 4, 5)] == [0, 1, 10, 0, 8, 10]
    assert double[0].get(-1) is None
    assert outcome(len, double) == ERROR
    assert (len(lazy_seq(5, 6)), lazy_seq(5, 6), lazy_seq(5, 6)) == (3, lazy_seq(5, 6), seq(5, 6))
    assert lazy_seq(5, 6) != lazy_seq(5, 7)


def test_cached_values_have_no_finite_lazy_part():
    def is_plain(value):
        if type(value) in (tuple, frozenset):
            return all(map(is_plain, value[1:] if type(value) is tuple else value))
        return type(value) is int or value is NAT

    wraps = [lambda value: value, lambda value: seq(1, value), lambda value: set_of(1, value), lazy_seq]
    for value in [outer(inner(part)) for outer in wraps for inner in wraps for part in (Interval(1, 2), NAT, 3)]:
        assert core.written_out(value) == value and is_plain(core.written_out(value))
    assert all(map(is_plain, domain_of(set_of(Interval(71, 72)))))


@pytest.mark.parametrize("zeros", [0, PYTHON_DIGITS, sys.int_info.default_max_str_digits, 2 * PYTHON_DIGITS])
def test_an_integer_of_any_size_is_printed(zeros):
    number, text = 12 * 10 ** (zeros + 1) + 3, "12" + "0" * zeros + "3"
    assert (decimal(number), decimal(-number)) == (text, "-" + text)

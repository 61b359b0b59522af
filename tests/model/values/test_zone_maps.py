"""A zone map excludes a block only if a test is FALSE, without an error, for all its records."""

import itertools

import pytest
from comitia.model.values import FALSE, TRUE, record, zone_maps
from comitia.model.values.sets import NAT
from comitia.model.values.zone_maps import build_zone_map, excludes, join_zone_maps

from .support import A_X, A_Y, B_X, ORDERS, M, N, passes, seq, set_of

UNIFORM = [[1], [2, 1, 3], [3, 4], ["a"], ["b", "c"], [TRUE], [M], [A_X]]
MIXED = [[1, M], [M, A_X], [A_X, B_X], [seq(1)], ["a", "b", "c"]]
WANTED = [*range(6), "a", "b", "z", TRUE, FALSE, M, N, A_X, A_Y, B_X, seq(1), seq("a")]
TESTS = [("f", value, relation) for value in WANTED for relation in ("=", *ORDERS)]
TESTS += [("f", values, "\\in") for values in (set_of(), set_of(0, 1), set_of(0, 5), set_of("a", "z"), set_of(0, A_Y))]


def zones_of(column):
    records = [record({"f": value, "g": 0}) for value in column]
    return build_zone_map(records[0][0], records)


def is_false(column, *tests):
    return all(passes(record({"f": value, "g": 0}), tests) is False for value in column)


@pytest.mark.parametrize("column", UNIFORM, ids=str)
def test_a_test_of_the_same_kind_is_decided_exactly(column):
    zones = zones_of(column)
    for test in TESTS:
        _, wanted, _ = test
        options = wanted if type(wanted) is frozenset else [wanted]
        if all(type(option) is type(column[0]) is not type(M) for option in options):
            assert excludes(zones, [test]) == excludes(zones, [("g", 0, "="), test]) == is_false(column, test), test
    assert not excludes(zones, []) and not excludes(zones, [("f", NAT, "\\in")])
    assert not excludes(zones, [("absent", 0, "="), ("g", 1, "=")])


def test_joined_zones_hide_no_match_and_no_error(monkeypatch):
    monkeypatch.setattr(zone_maps, "MAX_LISTED", 2)
    for first, second in itertools.product(UNIFORM + MIXED, repeat=2):
        zones = join_zone_maps(zones_of(first), zones_of(second))
        for test in TESTS:
            assert not excludes(zones, [test]) or is_false(first + second, test), (first, second, test)
    for column, test in itertools.product(UNIFORM + MIXED, TESTS):
        tests = test, ("g", 1, "=")
        assert not excludes(zones_of(column), tests) or is_false(column, *tests), (column, test)
    assert excludes(join_zone_maps(zones_of(["a"]), zones_of(["b"])), [("f", "z", "=")])

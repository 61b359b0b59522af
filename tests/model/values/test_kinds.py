"""`Kinds` admits values of one structure, and never two that are incomparable."""

import itertools

from comitia.model.values import FALSE, TRUE, compare, function, record
from comitia.model.values.core import LONG_SEQUENCE
from comitia.model.values.kinds import Kinds
from comitia.model.values.persistent_sequences import PersistentSequence
from comitia.model.values.sets import NAT, Interval

from .support import A_X, A_Y, B_X, ERROR, M, N, lazy_seq, outcome, seq, set_of

WRAPS = [
    lambda value: value,
    seq,
    set_of,
    lambda value: seq(M, value),
    lambda value: seq(value, M),
    lambda value: set_of(M, value),
    lambda value: record({"a": value, "b": 0}),
    lambda value: record({"a": 0, "b": value}),
    lambda value: function({M: value}),
    lambda value: PersistentSequence.of(seq(value, *[M] * LONG_SEQUENCE)),
    lambda value: PersistentSequence.of(seq(*[M] * LONG_SEQUENCE, value)),
]


def test_values_of_one_structure_are_admitted():
    functions = [seq(), seq(1), seq(2, 3), function({0: 1}), PersistentSequence.of(seq(*range(LONG_SEQUENCE)))]
    records = [record({"a": 1}), record({"b": "x"}), record({"a": 2})]
    for values in ([M, 1, N, 2], ["a", "b"], [TRUE, FALSE], [M, A_X, A_Y], [set_of(), set_of(1)], functions, records):
        for wrap in WRAPS:
            assert all(map(Kinds().admit, map(wrap, values)))


def test_incomparable_values_are_never_admitted_together():
    atoms = [1, "a", TRUE, A_X, B_X]
    keyed = [function({key: 0}) for key in (*atoms, seq(1), seq("a"))]
    keyed += [function({M: 0, key: 0}) for key in atoms]
    values = [*atoms, *keyed, seq("a"), lazy_seq(1), lazy_seq("a"), set_of("a"), Interval(1, 1), NAT]
    pairs = [pair for pair in itertools.permutations(values, 2) if outcome(compare, *pair) == ERROR]
    pairs += [(wrap(a), wrap(b)) for wrap in WRAPS for a, b in itertools.permutations(atoms, 2)]
    for a, b in pairs:
        kinds = Kinds()
        assert not kinds.admit(a) or [kinds.admit(b), kinds.admit(M), kinds.admit(b)] == [False, True, False], (a, b)


def test_each_new_entry_of_a_shared_sequence_is_checked():
    log = PersistentSequence.of(seq(*range(LONG_SEQUENCE)))
    kinds = Kinds()
    versions = [log, log.with_items([1]), log.with_items([1, "a"]), log.with_items([1, "a", 2]), log]
    assert list(map(kinds.admit, versions)) == [True, True, False, False, True]

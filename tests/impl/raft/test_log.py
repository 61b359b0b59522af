"""Tests the Raft log, especially the changes that it reports for persisting, against a plain list."""

from __future__ import annotations

import pytest
from comitia.impl.raft import DurableState, Entry, Persist
from comitia.impl.raft.log import Log
from hypothesis import given, settings
from hypothesis import strategies as st

from .support import log_of

CHANGES = st.lists(
    st.one_of(
        st.tuples(st.just("append"), st.integers(1, 3)),
        st.tuples(st.just("truncate"), st.integers(1, 8)),
        st.tuples(st.just("take"), st.just(0)),
    )
)


@pytest.mark.slow
@settings(deadline=None)
@given(st.integers(0, 4), CHANGES)
def test_what_is_taken_and_persisted_yields_the_log(restored: int, changes: list[tuple[str, int]]) -> None:
    durable = DurableState(1, None, log_of(*[1] * restored))
    log = Log(durable.entries)
    for term, (change, number) in enumerate([*changes, ("take", 0)], start=1):
        if change == "append":
            log.append([Entry(term, b"x")] * number)
        elif change == "truncate" and number <= log.last_index:
            log.truncate_from(number)
        elif change == "take":
            durable = durable.after(Persist(term, None, *log.take_changes()))
            assert durable.entries == log.entries
    assert log.take_changes() == (None, ())


def test_index_0_precedes_the_first_entry() -> None:
    log = Log(log_of(1, 1, 2))
    assert (log.term_at(0), log.last_index, log.last_term) == (0, 3, 2)
    assert log.holds(0, 0)
    assert not log.holds(0, 1)
    assert (Log().last_index, Log().last_term) == (0, 0)


def test_first_conflict_is_the_first_difference_in_term() -> None:
    log = Log(log_of(1, 1, 2, 2))
    assert log.first_conflict(1, log_of(1, 2, 3)) == 4
    assert log.first_conflict(1, log_of(1, 2)) is None
    assert log.first_conflict(4, log_of(3)) is None
    assert log.first_conflict(9, log_of(3)) is None
    assert log.slice(2, 9) == log.entries[1:]


PERSISTS = st.lists(st.tuples(st.integers(0, 5), st.integers(0, 3), st.integers(0, 2)), max_size=12)


@settings(deadline=None)
@given(PERSISTS)
def test_states_made_from_one_another_do_not_disturb_each_other(changes: list[tuple[int, int, int]]) -> None:
    """States share their entries. Deriving a new state from any earlier one must leave all others unchanged."""
    states: list[tuple[DurableState, tuple[Entry, ...]]] = [(DurableState(), ())]
    for number, (truncate_from, added, back) in enumerate(changes, 1):
        state, expected = states[-1 - back % len(states)]
        new = tuple(Entry(number, b"%d" % index) for index in range(added))
        is_shorter = 0 < truncate_from <= len(expected)
        kept = expected[: truncate_from - 1] if is_shorter else expected
        persist = Persist(number, None, truncate_from if is_shorter else None, new)
        states.append((state.after(persist), kept + new))
    for state, expected in states:
        assert state.entries == expected
        assert state == DurableState(state.term, None, expected)

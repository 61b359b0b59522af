"""Tests the rules by which one member withholds locks after a loss of writes, without a cluster or a real clock."""

import math
import time

import pytest
from comitia.impl.runtime.coordination import (
    GRACE_LEASE,
    MIN_TTL_SECONDS,
    REVISION_GAP,
    Acquire,
    Grant,
    Renew,
    Revoke,
    Transaction,
)
from comitia.impl.runtime.grace import Grace, Record
from comitia.impl.runtime.keyvalue import KeyValueStore
from comitia.impl.runtime.timers import MAX_RATE_RATIO

from .memory_storage import MemoryNotebook

MEMBERS = frozenset("abcd")
FIRST_REVISION = 1000


@pytest.fixture(autouse=True)
def clock(monkeypatch):
    """Return a list whose only item is the monotonic time."""
    now = [100.0]
    monkeypatch.setattr(time, "monotonic", lambda: now[0])
    return now


def new_store(*ttls):
    """Return a store with timers, in which a lease of each time to live holds a lock."""
    store = KeyValueStore()
    store.resume_numbers(1, True, None, False)
    store.coordination.start_timers()
    for ttl in ttls:
        take_lock(store, ttl)
    return store


def take_lock(store, ttl):
    lease = store.coordination.apply(Grant(ttl))
    return lease, store.coordination.apply(Acquire(f"lock {ttl}", lease))


def seconds_of_grace(store):
    return dict(store.coordination.timed().timers.running.values())[GRACE_LEASE] / 1000


def notebook_with(*ttls):
    """Return the notes of a member of MEMBERS that has seen such locks."""
    notebook = MemoryNotebook()
    Grace("a", MEMBERS, new_store(*ttls), notebook, 0).follow_store(MEMBERS)
    return notebook


@pytest.mark.parametrize(
    ("liars", "claims", "believed"),
    [(0, (9,), 9), (0, (5, 9, 7), 9), (1, (9,), 0), (1, (5, 9, 7), 7), (1, (9, 9), 9), (3, (9, 9, 9), 0)],
)
def test_a_time_is_believed_if_more_members_report_it_than_may_lie(liars, claims, believed):
    notebook = MemoryNotebook()
    grace = Grace("a", MEMBERS, None, notebook, 0)
    for peer, seconds in [*zip("bcd", claims, strict=False), ("stranger", 99)] * 2:
        grace.hear(peer, Record(seconds, MEMBERS), liars)
    assert grace.record == Grace("a", MEMBERS, None, notebook, 0).record == Record(believed)


@pytest.mark.parametrize(
    ("has_own_record", "last", "is_known"),
    [
        (True, Record(7, MEMBERS), True),
        (True, Record(7, frozenset("ad")), True),
        (False, Record(7, MEMBERS), False),
        (True, Record(7), False),
        (True, Record(7, MEMBERS | {"gone"}), False),
    ],
    ids=["all", "grown", "own-missing", "hearsay", "old-member-missing"],
)
def test_the_grace_has_an_end_only_with_the_records_of_all_old_members(has_own_record, last, is_known):
    store = new_store()
    store.resume_numbers(FIRST_REVISION, True, 1.0, True)
    grace = Grace("a", MEMBERS, store, notebook_with(7) if has_own_record else None, FIRST_REVISION)
    for peer, record in ("b", Record(2, MEMBERS)), ("c", Record(2, MEMBERS)), ("d", last):
        assert store.grace_ends_at == math.inf
        grace.hear(peer, record, 0)
    assert store.grace_ends_at == (100 + 7 * MAX_RATE_RATIO if is_known else math.inf)
    until = "lock_seconds" if is_known else "resume-locks"
    assert [grace.status(least) for least in (1, 8)] == [
        {"lock_seconds": seconds, "withholds_locks_until": until} for seconds in (7, 8)
    ]


def test_a_record_keeps_the_longest_time_and_the_latest_members():
    notebook, store = notebook_with(5), new_store(2)
    grace = Grace("a", "a", store, notebook, 1)
    grace.follow_store(frozenset("a"))
    assert Grace("a", "a", None, notebook, 0).record == Record(5, frozenset("a"))
    store.coordination.apply(Grant(99))
    lease, _ = take_lock(store, 8)
    store.coordination.apply(Revoke(lease))
    take_lock(store, 3)
    grace.follow_store(frozenset("a"))
    assert Grace("a", "a", None, notebook, 0).record == Record(8, frozenset("a"))
    assert store.grace_ends_at == 100 + 8 * MAX_RATE_RATIO


def test_a_member_vouches_for_no_locks_until_its_grace_has_begun_and_ended():
    store = new_store(5)
    grace = Grace("a", MEMBERS, store, None, FIRST_REVISION)
    grace.follow_store(MEMBERS)
    store.resume_numbers(FIRST_REVISION, True, 1.0, True)
    grace.follow_store(MEMBERS)
    assert grace.record == Record()
    store.coordination.apply(Revoke(GRACE_LEASE))
    grace.follow_store(MEMBERS)
    assert grace.record == Record(5, MEMBERS)


def test_a_loaded_state_tells_the_longest_time_of_its_locks():
    store, loaded = new_store(5, 7, 6), KeyValueStore()
    store.coordination.apply(Grant(99))
    loaded.load(store.save())
    assert loaded.coordination.lock_seconds == 7


@pytest.mark.parametrize(
    ("ttls", "lock_seconds", "expected"), [((), 0, MIN_TTL_SECONDS), ((5,), 9, 9), ((5, 7, 6), 2, 7)]
)
def test_the_grace_outlasts_each_known_lock_also_after_a_second_loss(ttls, lock_seconds, expected):
    store = new_store(*ttls)
    store.coordination.apply(Grant(99))
    store.resume_numbers(FIRST_REVISION, True, lock_seconds, True)
    assert (seconds_of_grace(store), store.lease_count) == (expected, 2)
    store.resume_numbers(2 * FIRST_REVISION, True, 0, True)
    assert seconds_of_grace(store) == expected


def test_a_lock_is_granted_only_after_the_grace_and_with_a_later_token(clock):
    store = new_store(5)
    store.resume_numbers(FIRST_REVISION, True, 1.0, True)
    store.grace_ends_at = 120
    lease, token = take_lock(store, 50)
    for clock[0], is_granted in (119, False), (120, True):
        store.elapse(store.due_timers(10), 0.0)
        token = store.coordination.token_of("lock 50", lease)
        assert token > FIRST_REVISION if is_granted else token == 0


def test_the_grace_prolongs_no_other_lease(clock):
    store = new_store()
    store.resume_numbers(FIRST_REVISION, True, 1.0, True)
    store.grace_ends_at = math.inf
    store.coordination.apply(Grant(1))
    clock[0] += 2
    store.elapse(store.due_timers(10), 0.0)
    assert store.coordination.is_in_grace and store.lease_count == 1


@pytest.mark.parametrize(
    ("first_revision", "is_successor", "is_loss"),
    [(1, True, False), (2, True, True), (0, True, False), (0, False, True)],
)
def test_locks_end_only_if_writes_may_be_lost(first_revision, is_successor, is_loss):
    store = new_store()
    lease, token = take_lock(store, 5)
    store.resume_numbers(first_revision, is_successor, 1.0, True)
    assert store.coordination.is_in_grace == is_loss
    assert store.coordination.token_of("lock 5", lease) == (None if is_loss else token)
    assert (store.coordination.changes_after(1) is None) == is_loss
    if not is_successor:
        assert store.coordination.apply(Grant(1)) > token + REVISION_GAP


def claim(store, lease):
    return store.coordination.apply(Transaction({"leader": None}, {"leader": b"me"}, [], [], None, lease)).succeeded


@pytest.mark.pinned
@pytest.mark.parametrize("withholds_keys", [False, True], ids=["earlier log", "today"])
def test_a_claim_fails_during_the_grace_also_after_a_snapshot(withholds_keys):
    store, loaded = new_store(), KeyValueStore()
    store.resume_numbers(FIRST_REVISION, True, 1.0, withholds_keys)
    loaded.load(store.save())
    lease = loaded.coordination.apply(Grant(5))
    assert loaded.coordination.apply(Transaction({}, {"worker": b""}, [], [], None, lease)).succeeded
    assert loaded.coordination.apply(Transaction({"plain": None}, {"plain": b""}, [], [], None, None)).succeeded
    assert claim(loaded, lease) != withholds_keys
    loaded.coordination.apply(Revoke(GRACE_LEASE))
    assert claim(loaded, lease) == withholds_keys
    assert len(loaded.coordination.saved()) == 6, "an earlier release saves other bytes"


def test_a_claim_counts_like_a_lock_and_a_mere_key_only_once_it_is_renewed():
    store = new_store()
    cache = store.coordination.apply(Grant(99))
    store.coordination.apply(Transaction({}, {"cached": b""}, [], [], None, cache))
    claim(store, store.coordination.apply(Grant(7)))
    assert store.coordination.lock_seconds == 7
    store.coordination.apply(Renew(cache))
    assert store.coordination.lock_seconds == 99


def test_a_record_without_claims_vouches_for_nothing():
    notebook = MemoryNotebook()
    notebook.write_note("locks", b'{"lock_seconds":5.0,"members":["a"],"format":1}')
    grace = Grace("a", "a", None, notebook, 0)
    assert (grace.record, grace.seconds) == (Record(5), None)

"""Tests the backoff for snapshots and their parts."""

from __future__ import annotations

from comitia.impl.common.transfers import BYTES_PER_TIMEOUT, RetryTimer, SnapshotTransfers


def ticks_of_sends(size: int) -> list[int]:
    transfers = SnapshotTransfers[int](lambda: 10)
    return [now for now in range(120) if transfers.begin("b", 7, size, now)]


def test_the_wait_doubles_up_to_a_limit_that_depends_on_the_size() -> None:
    assert ticks_of_sends(100) == list(range(0, 120, 10))
    assert ticks_of_sends(3 * BYTES_PER_TIMEOUT) == [0, 10, 30, 70, 110]


def test_entries_are_kept_for_a_peer_only_for_a_while() -> None:
    transfers = SnapshotTransfers[int](lambda: 10)
    transfers.begin("b", 7, 100, 0)
    assert (transfers.positions(19), transfers.positions(20)) == ([7], [])


def test_the_next_part_gets_twice_the_time_that_the_last_one_took() -> None:
    timer = RetryTimer()
    timer.sent(0, 2**20, 4)
    timer.answered(15)
    assert timer.is_due(15)
    timer.sent(15, 2**20, 4)
    assert not timer.is_due(44) and timer.is_due(45)

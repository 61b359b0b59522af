"""Sessions: however often and late a command comes, it is applied once, on every replica alike."""

from __future__ import annotations

from comitia.impl.runtime.members.sessions import MAX_UNANSWERED, NEW_SESSION, Applied, Sessions, Verdict, envelope
from hypothesis import given, settings
from hypothesis import strategies as st

from .support import Counter


@settings(deadline=None)
@given(st.data())
def test_copies_of_a_command_have_no_effect(data):
    """Two clients send commands, some again and again, in any order; a second replica joins in from a saved state."""
    first, second = Sessions(Counter()), Sessions(Counter())
    names = [int(first.apply(index, NEW_SESSION).result) for index in (1, 2)]
    second.load(first.save())
    expected, results = 0, {}
    for index in range(3, 40):
        name, number = data.draw(st.sampled_from(names)), data.draw(st.integers(1, 12))
        applied = first.apply(index, envelope(name, number, 0, b"1"))
        if (name, number) not in results:
            expected += 1
            results[name, number] = Applied(Verdict.APPLIED, b"%d" % expected)
        assert applied == results[name, number]
        assert second.apply(index, envelope(name, number, 0, b"1")) == applied
        if data.draw(st.integers(0, 9)) == 0:
            second = Sessions(Counter())
            second.load(first.save())
    assert first.machine.total == second.machine.total == expected
    assert first.save() == second.save()


def test_what_the_client_has_is_forgotten_and_never_applied_again():
    sessions = Sessions(Counter())
    name = int(sessions.apply(1, NEW_SESSION).result)
    for number in range(1, 100):
        assert sessions.apply(number + 1, envelope(name, number, number - 1, b"1")).verdict is Verdict.APPLIED
    assert len(sessions.save()) < 60
    assert sessions.apply(200, envelope(name, 50, 40, b"1")) == Applied(Verdict.EXPIRED)
    assert sessions.machine.total == 99


def test_a_client_that_forgets_nothing_is_stopped():
    sessions = Sessions(Counter())
    name = int(sessions.apply(1, NEW_SESSION).result)
    for number in range(1, MAX_UNANSWERED + 1):
        sessions.apply(number + 1, envelope(name, number, 0, b"1"))
    assert sessions.apply(5000, envelope(name, 5000, 0, b"1")) == Applied(Verdict.TOO_MANY)
    assert sessions.apply(5001, envelope(name, 1, 0, b"1")) == Applied(Verdict.APPLIED, b"1")
    # Numbers that no client reaches take no time.
    assert sessions.apply(5002, envelope(name, 2**63, 2**62, b"1")).verdict is Verdict.APPLIED
    assert sessions.apply(5003, envelope(name, 2**64 - 1, 2**64 - 2, b"1")).verdict is Verdict.APPLIED


def test_the_session_used_longest_ago_ends():
    sessions = Sessions(Counter(), max_sessions=2)
    one, two = (int(sessions.apply(index, NEW_SESSION).result) for index in (1, 2))
    sessions.apply(3, envelope(one, 1, 0, b"1"))
    sessions.apply(4, NEW_SESSION)
    assert sessions.apply(5, envelope(two, 1, 0, b"1")) == Applied(Verdict.EXPIRED)
    assert sessions.apply(6, envelope(one, 1, 0, b"1")) == Applied(Verdict.APPLIED, b"1")

"""No two servers use one ballot."""

from comitia.impl.common.ballots import MAX_BALLOT, Ballots
from hypothesis import given
from hypothesis import strategies as st

MEMBERS = ("c", "a", "b")


@given(st.sampled_from(MEMBERS), st.integers(0, 100))
def test_the_next_ballot_is_the_first_of_its_owner(member: str, highest: int) -> None:
    ballots = Ballots(MEMBERS)
    ballot = ballots.next(member, highest)
    assert ballot is not None and ballot > highest
    assert [number for number in range(highest + 1, ballot + 1) if ballots.owner(number) == member] == [ballot]


def test_numbers_end() -> None:
    assert Ballots(MEMBERS).next("a", MAX_BALLOT) is None

"""Tests the choice of a value in an EPaxos* recovery, on answers that simulation rarely produces."""

from __future__ import annotations

import pytest
from comitia.impl.epaxos import EPaxosCore
from comitia.impl.epaxos.messages import ACCEPTED, Accept, Entry, Joined, Recover
from comitia.impl.replication import Receipt, Tick


@pytest.mark.parametrize("order", [1, -1])
def test_a_recovery_adopts_the_last_vote_whichever_ballot_the_voters_have_joined(order: int) -> None:
    core, id, deps = EPaxosCore("a", "bcde", lambda: 1), (4, 1), (0,) * 5
    core.handle([Receipt(Recover("b", "a", id, 20))])
    (ballot,) = {one.ballot for one in core.handle([Tick()]).send if isinstance(one, Recover)}
    entries = {"b": Entry(ACCEPTED, 20, 0, False, b"old", deps), "c": Entry(ACCEPTED, 10, 10, True, None, deps)}
    answers = [Receipt(Joined(name, "a", id, ballot, entry)) for name, entry in entries.items()]
    assert {one.command for one in core.handle(answers[::order]).send if isinstance(one, Accept)} == {None}

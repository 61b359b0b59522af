"""What a Raft member tells clients when it loses the lead."""

from __future__ import annotations

from comitia.impl.raft import Config, Entry, Role
from comitia.impl.raft.messages import AppendRequest, VoteResponse
from comitia.impl.runtime.keyvalue import KeyValueStore
from comitia.impl.runtime.members.raft_member import RaftMember, encode_message
from comitia.impl.runtime.members.sessions import NEW_SESSION
from comitia.impl.runtime.network.requests import Kind, Status
from comitia.impl.runtime.storage.interface import Recovered


def test_the_outcome_of_an_overwritten_command_is_unknown():
    """Figure 8 of the Raft paper: another server may still hold the entry, win an election and commit it."""
    nodes = {f"n{number}": f"127.0.0.1:{7000 + number}" for number in range(1, 6)}
    member = RaftMember("n1", nodes, KeyValueStore(), Recovered(), Config(election_ticks=10))

    def run_round(*messages, ticks=0):
        for message in messages:
            member.message_received(message.source, b"".join(encode_message(message)))
        member.handle(ticks)
        member.apply()

    while member.core.role is not Role.CANDIDATE:
        run_round(ticks=1)
    run_round(VoteResponse("n2", "n1", 1, True), VoteResponse("n3", "n1", 1, True))
    told = []
    member.request_received("client", Kind.SUBMIT, NEW_SESSION, lambda status, _: told.append(status))
    run_round()
    run_round(AppendRequest("n5", "n1", 2, 0, 0, (Entry(2, None),), 0))
    assert told == [Status.UNDECIDED]

"""Tests the public codec with the messages and states that simulated runs generate, whole and damaged."""

from collections import defaultdict
from contextlib import suppress
from dataclasses import replace
from functools import cache
from itertools import product
from random import Random
from unittest.mock import patch

import msgspec
import pytest
from comitia.impl import raft, zab
from comitia.impl.codec import DecodeError, codec_for
from comitia.impl.protocols import BYZANTINE, PROTOCOLS
from comitia.impl.simulator.disk import Disk
from comitia.impl.simulator.network import Network
from comitia.impl.simulator.registry import SIMULATORS

STORED_KINDS = ("persist", "state")
KINDS = ("message", *STORED_KINDS)
"""The kinds of value that a codec handles: a message, a change of the durable state, and the whole state."""
DAMAGED_VALUES_PER_RUN = 300
INVALID_ENCODINGS = (
    b"",
    b"\x80",  # {} in MessagePack
    b"\xc0",  # nil
    b"\x00",  # 0
    b"\x91" * 10**5,  # deeply nested arrays
    b"\x81\x7f\x90",  # {127: []}
    b"\x81\x00\x05",  # {0: 5}
    b"\xd4\x01\x00",  # an extension type
)


def choose_scenario(protocol, seed):
    """Return a scenario in which correct cores send many kinds of message."""
    if protocol == "raft":
        return "membership"
    if protocol not in BYZANTINE:
        return "unrest"
    # In the scenarios whose number is 3 or 8 modulo 13, a replica must fetch a state.
    remainder = 3 if seed % 2 == 0 else 8
    scenario = SIMULATORS[protocol].draw(13 * seed + remainder)
    # Faulty replicas would send messages that no core does.
    attack_type = type(scenario.attack)
    return replace(scenario, attack=attack_type("none"), other_attacks=(), faulty=0)


@cache
def record_values(protocol, runs):
    """Simulate some runs, and return the values that they send and store, by kind."""
    values = defaultdict(list)
    real_send = Network.send
    real_write = Disk.write

    def send(network, envelope):
        values["message"].append(envelope.payload)
        real_send(network, envelope)

    def write(disk, persist, done):
        values["persist"].append(persist)
        values["state"].append(disk.durable)
        real_write(disk, persist, done)

    with patch.object(Network, "send", send), patch.object(Disk, "write", write):
        for seed in range(runs):
            SIMULATORS[protocol].simulate(seed, choose_scenario(protocol, seed))
    return values


def encode(protocol, kind, value):
    return getattr(codec_for(protocol), f"encode_{kind}")(value)


def decode(protocol, kind, data):
    return getattr(codec_for(protocol), f"decode_{kind}")(data)


def damage(data, random):
    """Replace, delete or insert one byte."""
    position = random.randrange(len(data))
    any_byte = random.randrange(256)
    flipped_byte = data[position] ^ (1 << random.randrange(8))
    new_byte = bytes([random.choice((any_byte, flipped_byte))])

    replaced = data[:position] + new_byte + data[position + 1 :]
    deleted = data[:position] + data[position + 1 :]
    inserted = data[:position] + new_byte + data[position:]
    return random.choice((replaced, deleted, inserted))


@pytest.mark.full(but=["epaxos-1", "multipaxos-1", "paxos-1"])
@pytest.mark.parametrize("runs", [1, 10])
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_values_survive_the_round_trip_and_damage_raises_only_decode_error(protocol, runs):
    random = Random(0)
    for kind in KINDS:
        values = record_values(protocol, runs=runs)[kind]
        assert len(values) >= 5
        for value in values:
            assert decode(protocol, kind, encode(protocol, kind, value)) == value

        for value in random.choices(values, k=DAMAGED_VALUES_PER_RUN * runs):
            data = encode(protocol, kind, value)
            with suppress(DecodeError):  # the damage may also give another valid value
                decode(protocol, kind, damage(data, random))
            truncated = data[: random.randrange(len(data))]
            with pytest.raises(DecodeError):
                decode(protocol, kind, truncated)


@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_bytes_that_are_no_value_raise_decode_error(protocol):
    for kind, data in product(KINDS, INVALID_ENCODINGS):
        with pytest.raises(DecodeError, match=f"of {protocol}"):
            decode(protocol, kind, data)


@pytest.mark.slow
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_stored_bytes_are_read_only_as_their_own_kind_and_protocol(protocol):
    values = record_values(protocol, runs=1)
    for kind in STORED_KINDS:
        data = encode(protocol, kind, values[kind][-1])
        # In these two protocols a change has the same fields as a state.
        readable_kinds = STORED_KINDS if protocol in ("epaxos", "multipaxos") else [kind]
        for other_protocol, other_kind in product(PROTOCOLS, STORED_KINDS):
            if other_protocol == protocol and other_kind in readable_kinds:
                continue
            with pytest.raises(DecodeError):
                decode(other_protocol, other_kind, data)


@pytest.mark.slow
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_after_takes_any_number_of_changes(protocol):
    values = record_values(protocol, runs=1)
    state = values["state"][0]
    change = values["persist"][0]
    assert state.after() == state
    assert state.after(change) != state
    assert state.after(change, change) == state.after(change).after(change)


def test_a_value_of_another_kind_or_protocol_is_refused():
    with pytest.raises(TypeError, match="is no Persist of raft"):
        codec_for("raft").encode_persist(None)
    with pytest.raises(TypeError, match="is no durable state of zab"):
        codec_for(zab.PROTOCOL).encode_state(raft.DurableState())
    with pytest.raises(TypeError, match="is bytes, not str"):
        codec_for("pbft").decode_message("text")
    with pytest.raises(ValueError, match="no protocol is called 'Raft'; there are raft"):
        codec_for("Raft")


def test_a_raft_record_without_a_snapshot_has_the_five_fields_that_released_services_read():
    data = codec_for("raft").encode_persist(raft.Persist(2, "a", None, ()))
    assert msgspec.msgpack.decode(data) == [2, "a", None, [], None]

"""What is measured is what the papers say, at every size."""

from __future__ import annotations

from pathlib import Path

import pytest
from comitia.impl.commands.simulation import bars, measurement_table
from comitia.impl.pbft import Scheme
from comitia.impl.protocols import REGISTERED, find_protocol
from comitia.impl.simulator.measure import (
    measure_all,
    measure_basic_hotstuff,
    measure_conflict,
    measure_hotstuff,
    measure_pbft,
    measure_pipeline,
    measure_raft,
    measure_service,
    measure_tendermint,
)


@pytest.mark.parametrize("servers", [2, 3, 4, 5, 7])
def test_raft(servers: int) -> None:
    others = servers - 1
    measured = measure_raft(servers)
    assert measured.cost == measured.expected
    assert measured.kinds == {"AppendRequest": others, "AppendResponse": 2 * others, "commit notice": others}
    assert measured.cost.delays == 4


@pytest.mark.parametrize("servers", [2, 3, 4, 5, 7])
@pytest.mark.parametrize("name", REGISTERED)
def test_services(name: str, servers: int) -> None:
    measured = measure_service(find_protocol(name), servers)
    assert measured.cost == measured.expected


@pytest.mark.parametrize("servers", [3, 5, 7])
def test_two_commands_at_once(servers: int) -> None:
    measured = measure_conflict(find_protocol("epaxos"), servers)
    assert measured.cost == measured.expected
    assert set(measured.kinds.values()) == {servers - 1}


@pytest.mark.full
def test_what_a_command_costs() -> None:
    """Messages between servers that tolerate two faults, and delays from the client's call to its result."""
    measured = {one.protocol: (one.cost.messages, one.cost.delays) for one in measure_all(2) if one.faults == 2}
    known = {
        "Raft": (16, 4),
        "EPaxos*": (12, 4),
        "EPaxos* conflict": (20, 7),
        "Multi-Paxos": (12, 4),
        "Paxos": (20, 6),
        "Zab": (12, 4),
        "PBFT": (84, 5),
        "PBFT with MACs": (84, 5),
        "Tendermint": (90, 5),
        "HotStuff": (48, 9),
        "HotStuff, basic": (48, 9),
        "HotStuff, busy": (12, 9),
    }
    assert known.items() <= measured.items()


@pytest.mark.slow
@pytest.mark.parametrize("scheme", Scheme)
@pytest.mark.parametrize("servers", [4, 5, 7, 10])
def test_pbft(servers: int, scheme: Scheme) -> None:
    n = servers
    measured = measure_pbft(n, scheme)
    assert measured.cost == measured.expected
    assert measured.kinds == {"PrePrepare": n - 1, "Prepare": (n - 1) ** 2, "Commit": n * (n - 1)}
    assert (measured.cost.messages, measured.cost.client_messages) == (2 * n * (n - 1), 1 + n)
    assert measured.cost.delays == 5


@pytest.mark.parametrize("servers", [4, 5, 7])
def test_tendermint(servers: int) -> None:
    n = servers
    measured = measure_tendermint(n)
    assert measured.cost == measured.expected
    assert measured.cost.messages == (n - 1) * (2 * n + 1)
    assert measured.cost.signatures_made == 2 * n + 1 + n


@pytest.mark.slow
@pytest.mark.parametrize("servers", [4, 5, 7])
def test_hotstuff(servers: int) -> None:
    n = servers
    measured = measure_pipeline(n)
    assert measured.cost == measured.expected
    assert measured.kinds == {"Proposal": n - 1, "Vote": n - 1}
    alone = measure_hotstuff(n)
    assert alone.cost == alone.expected
    assert (alone.cost.messages, alone.cost.delays) == (8 * (n - 1), measured.cost.delays)
    basic = measure_basic_hotstuff(n)
    assert basic.cost == basic.expected
    assert basic.kinds == {"Proposal": n - 1, "Vote": 3 * (n - 1), "Certificate": 4 * (n - 1)}


@pytest.mark.full
def test_the_table_the_bars_and_the_picture(tmp_path: Path) -> None:
    measured = measure_all(2)
    text = measurement_table(measured)
    assert len(bars(measured).splitlines()) == 1 + len(measured)
    for one in measured:
        assert any(one.protocol in line and f" {one.cost.messages:g} " in line for line in text.splitlines())
    pytest.importorskip("matplotlib")
    from comitia.impl.simulator.plots import draw

    draw(measured, tmp_path / "cost.svg")
    first = (tmp_path / "cost.svg").read_text()
    assert "faults tolerated" in first
    assert "PBFT with MACs" in first
    draw(measured, tmp_path / "cost.svg")
    assert (tmp_path / "cost.svg").read_text() == first
    draw(measured, tmp_path / "cost.png")
    assert (tmp_path / "cost.png").read_bytes().startswith(b"\x89PNG")

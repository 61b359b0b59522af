"""Tests `comitia measure --latency`: the results against closed forms, and the reading of matrices."""

from __future__ import annotations

import random
from pathlib import Path

import pytest
from click.testing import CliRunner, Result
from comitia.impl.commands.simulation import measure
from comitia.impl.simulator.latency import Matrix, MatrixError, measure_latencies, read_matrix

EXAMPLE = Path(__file__).parents[3] / "docs" / "examples" / "round-trips.csv"


def make_matrix(times: list[list[float]]) -> Matrix:
    return Matrix(tuple(f"site {number}" for number in range(len(times))), tuple(map(tuple, times)))


def kth(k: int, times) -> float:
    return sorted(times)[k - 1]


class ClosedForms:
    """The latency of each protocol for a client at `client`, if no detour is faster than a direct link."""

    def __init__(self, matrix: Matrix, client: int) -> None:
        self.times, self.client = matrix.round_trips_ms, client
        self.n = len(self.times)
        self.sites, self.f = range(self.n), (self.n - 1) // 3
        self.quorum = (self.n + self.f) // 2 + 1

    def delay(self, source: int, dest: int) -> float:
        return 0 if source == dest else self.times[source][dest] / 2

    def request(self, dest: int) -> float:
        return self.times[self.client][dest] / 2

    def gather(self, k: int, sent: dict[int, float], dest: int) -> float:
        """Return the time at which `dest` has k of the messages that the members send at the times `sent`."""
        return kth(k, (time + self.delay(source, dest) for source, time in sent.items()))

    def broadcast(self, source: int, time: float) -> dict[int, float]:
        return {site: time + self.delay(source, site) for site in self.sites}

    def replies(self, k: int, sent: dict[int, float]) -> float:
        return kth(k, (time + self.times[source][self.client] / 2 for source, time in sent.items()))

    def rounds(self, asked: int, rounds: int, quorum: int) -> float:
        round_trip = self.gather(quorum, self.broadcast(asked, 0), asked)
        return self.replies(1, {asked: self.request(asked) + rounds * round_trip})

    def pbft(self, primary: int) -> float:
        ordered = self.broadcast(primary, self.request(primary))
        backups = {site: time for site, time in ordered.items() if site != primary}
        prepared = {site: max(ordered[site], self.gather(self.quorum - 1, backups, site)) for site in self.sites}
        committed = {site: max(prepared[site], self.gather(self.quorum, prepared, site)) for site in self.sites}
        return self.replies(self.f + 1, committed)

    def tendermint(self, proposer: int) -> float:
        times = self.broadcast(proposer, self.request(proposer))
        for _ in ("prevote", "precommit"):
            times = {site: self.gather(2 * self.n // 3 + 1, times, site) for site in self.sites}
        return self.replies(self.f + 1, times)

    def hotstuff(self, first: int) -> float:
        times = self.broadcast(first, self.request(first))
        for leader in ((first + view) % self.n for view in (1, 2, 3)):
            times = self.broadcast(leader, self.gather(self.quorum, times, leader))
        return self.replies(self.f + 1, times)


@pytest.mark.full(only=["6-4"])
@pytest.mark.parametrize(("sites", "fast_quorum"), [(2, 2), (3, 2), (4, 3), (5, 3), (6, 4)])
def test_latencies_equal_their_closed_forms(sites: int, fast_quorum: int) -> None:
    chance = random.Random(sites)
    # Times from 100 to 199 satisfy the triangle inequality. The two directions of a link differ.
    times = [[chance.uniform(*((0, 9) if a == b else (100, 199))) for b in range(sites)] for a in range(sites)]
    matrix = make_matrix([[round(time, 3) for time in row] for row in times])
    leader, majority = chance.randrange(sites), sites // 2 + 1
    measured = measure_latencies(matrix, leader)
    for client in range(sites):
        forms = ClosedForms(matrix, client)
        expected = {
            **{name: [forms.rounds(leader, 1, majority)] for name in ("Raft", "Multi-Paxos", "Zab")},
            "Paxos": [forms.rounds(client, 2, majority)],
            "EPaxos*": [forms.rounds(client, 1, fast_quorum)],
            "PBFT": [forms.pbft(leader)],
            "Tendermint": list(map(forms.tendermint, range(sites))),
            "HotStuff": list(map(forms.hotstuff, range(sites))),
        }
        assert {one.protocol: list(one.samples_ms[client]) for one in measured} == {
            name: pytest.approx(values) for name, values in expected.items()
        }


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
def test_every_client_is_answered_when_detours_are_faster(seed: int) -> None:
    chance = random.Random(seed)
    matrix = make_matrix([[chance.choice((0, 1, 30, 10_000)) for _ in range(4)] for _ in range(4)])
    assert all(0 <= mean < 100_000 for one in measure_latencies(matrix) for mean in one.means_ms)


def read(tmp_path: Path, content: str | bytes) -> Matrix:
    path = tmp_path / "times.csv"
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return read_matrix(path)


@pytest.mark.parametrize(
    "content",
    [
        "A,Zürich,site,C,Remarks\n0,1.5,A,1200,far\n1.5,0,Zürich,30\n1200,30,C,0",
        ",A,Zürich,C\nA,0,1.5,1200\nZürich,1.5,0,30\nC,1200,30,0",
        "\ufefffrom/to,A,Zürich,C,,\r\nc,1200,30\r\n,,,\r\n a , - ,1.5 ms\r\nZu\u0308rich\r\nSource: ping\r\n",
        "sep=;\nTimes;in;ms\n\n;A;Zürich;C\nA;;1,5;1.200\nZürich;;;30\nC;;;\n",
        '\t\tA\tZürich\tC\n\tA\t0\t1.5\t"1,200"\n\tZürich\t1.500\t0\t3E+01\n\tC\t1 200\t30\t0\n'.encode("utf-16"),
    ],
)
def test_a_matrix_is_read_however_it_is_saved(tmp_path: Path, content: str | bytes) -> None:
    assert read(tmp_path, content) == Matrix(("A", "Zürich", "C"), ((0, 1.5, 1200), (1.5, 0, 30), (1200, 30, 0)))


def test_names_that_are_not_utf_8_stay_different(tmp_path: Path) -> None:
    assert read(tmp_path, ",Rä,Rö\nRä,0,1\nRö,1,0".encode("cp1252")).sites == (r"R\xe4", r"R\xf6")


@pytest.mark.parametrize(
    ("content", "message"),
    [
        ("", "no table found"),
        (",70,90\n70,,145\n90,145,\n", "no table found"),
        (b"PK\x03\x04\0\0", "not a text file"),
        ("x" * 2**18 + "x", "larger than 256 KiB"),
        (",A,B\nA,0,x\nB,1,0", ":2: 'x' in the column 'B' is not a number"),
        (",A,B\nA,0,1\nB,-1,0", ":3: '-1' in the column 'A' is not a number"),
        (",A,B\nA,0,nan\nB,1,0", ":2: 'nan' in the column 'B' is not a number"),
        (",A,B\nA,0,1e999\nB,1,0", "from 0 to 10000"),
        (";A;B\nA;0;1.234\nB;1;0", ":2: '1.234' in the column 'B' is ambiguous"),
        (',A,B\nA,0,"1,234"\nB,1,0', ":2: '1,234' in the column 'B' is ambiguous"),
        (",A,B\nA,0,1,5\nB,1,0", ":2: '5' is in the column '', but no row has that name"),
        (",A,B\nA,0\nB,,0", ":2: the time between 'A' and 'B' is missing"),
        (",A,B\nA,0,1\nC,1,0", ":3: 'C' is not one of the sites in line 1"),
        (",A,B\nA,0,1\nA,1,0\nB,1,0", ":3: the site 'A' already has a row, in line 2"),
        (",A,a,B\nA,0,1\nB,1,0", ":1: the site 'a' has two columns"),
        (",A,B\nA,0,1\n", ":2: '1' is in the column 'B', but no row has that name"),
        (",A,B\nA,0\n", ":1: at least two sites"),
        (",A" + ",B" * 16 + "\nA\nB", "17 sites; the limit is 16"),
    ],
    ids=lambda value: str(value)[:30],
)
def test_a_wrong_matrix_is_refused_with_its_line(tmp_path: Path, content: str | bytes, message: str) -> None:
    with pytest.raises(MatrixError, match=message):
        read(tmp_path, content)


def run(*arguments: object) -> Result:
    return CliRunner().invoke(measure, list(map(str, arguments)), catch_exceptions=False)


@pytest.mark.slow
def test_the_example_with_another_leader() -> None:
    result = run("--latency", EXAMPLE, "--leader", "tokyo")
    assert result.exit_code == 0
    assert "with the leader in Tokyo" in result.output
    # Raft: 100 ms to the leader and back, and 150 ms to the second nearest follower.
    assert ["Oregon", "250.0", "101.0"] in [line.split()[:3] for line in result.output.splitlines()]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("--latency", "missing.csv"), "missing.csv: No such file"),
        (("--latency", EXAMPLE, "--leader", "Oslo"), "'Oslo' is not one of Virginia, Oregon"),
        (("--latency", EXAMPLE, "--faults", 1), "--faults does not apply"),
        (("--leader", "Oslo"), "--leader needs --latency"),
    ],
)
def test_wrong_use_exits_with_2(arguments: tuple[object, ...], message: str) -> None:
    result = run(*arguments)
    assert (result.exit_code, message in result.output) == (2, True)


@pytest.mark.full
def test_names_of_sites_stay_text_in_the_table_and_the_plot(tmp_path: Path) -> None:
    (tmp_path / "times.csv").write_text(",[red]a[/x],$\\b$ <i>\n[red]a[/x],0,10\n$\\b$ <i>,10,0\n")
    result = run("--latency", tmp_path / "times.csv", "--plot", tmp_path / "plot.svg")
    assert result.output.count("[red]a[/x]") == 2
    picture = (tmp_path / "plot.svg").read_text()
    assert "$\\b$ &lt;i&gt;" in picture
    assert "HotStuff, f = 0" in picture

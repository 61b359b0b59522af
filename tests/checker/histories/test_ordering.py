"""Tests each rule by which a history gets its order, and the doubts about that order and about its reads."""

import json

import pytest
from comitia.checker.conformance.logs.docker import DOCKER
from comitia.checker.histories.checking import HistoryChecker
from comitia.checker.histories.formats import Entry
from comitia.checker.histories.history import read_history
from comitia.checker.histories.ordering import index_gaps, orders_by_time
from comitia.model.diagnostics import TraceError
from comitia.model.source import Source

EPOCH = 1_780_000_000
TYPES = {"(": "invoke", ")": "ok", "!": "info"}


def entries(script, **columns):
    """Make entries from words such as `p(`, an invocation by p, and `p)`. Each column gives a further field."""
    words = ((int(word[:-1]) if word[0].isdigit() else word[:-1], word[-1]) for word in script.split())
    rows = ({"process": process, "type": TYPES[mark]} for process, mark in words)
    return [
        Entry(number + 1, row | {name: values[number] for name, values in columns.items()})
        for number, row in enumerate(rows)
    ]


def clock(*seconds):
    return [f"2026-05-01T12:00:0{second}.5Z" for second in seconds]


@pytest.mark.parametrize(
    ("script", "columns", "order", "rival"),
    [
        ("p( p) q( q)", {}, None, None),
        ("p( p) q( q)", {"time": [1, 2, 2, 3]}, None, None),
        ("p( p) q( q)", {"time": [1, -1, None, 3]}, None, None),
        ("p( p) q( q)", {"time": [3, 4, 1, 2]}, [2, 3, 0, 1], None),
        ("p( p) q( q)", {"time": [-7, -6, -9, -8]}, [2, 3, 0, 1], None),
        ("p( p) q( q)", {"time": ["30", "40", "9", "10.5"]}, [2, 3, 0, 1], None),
        ("p( p) q( q)", {"time": clock(3, 4, 1, 2)}, [2, 3, 0, 1], None),
        ("p( p) q( q)", {"time": [{"_value": time} for time in clock(3, 4, 1, 2)]}, [2, 3, 0, 1], None),
        ("p( p) q( q)", {"time": [-1] * 4, "seconds": [3, 4, 1, 2]}, [2, 3, 0, 1], None),
        ("p( p) q( q)", {"time": [1, 2, 3, 4], "seconds": [3, 4, 1, 2]}, None, None),
        ("p( p) q( q)", {"time": [2, 3, 1, 2]}, [2, 0, 3, 1], None),
        ("p( p) q( q!", {"time": [2, 3, 1, 2]}, [2, 0, 3, 1], None),
        ("p( p) q( q)", {"time": [str(EPOCH * 10**9 + n) for n in (3, 4, 1, 2)]}, [2, 3, 0, 1], None),
        ("p( p) q( q)", {"time": [1, 3, 2, 4]}, [0, 2, 1, 3], None),
        ("p( p) p( p) q( q)", {"time": [3, 4, 4, 5, 1, 2]}, [4, 5, 0, 2, 1, 3], [4, 5, 0, 1, 2, 3]),
        ("p( p) q( q)", {"time": [3, 4, 1, 2], "index": [0, 1, 2, 3]}, None, [2, 3, 0, 1]),
        ("p( p) q( q)", {"time": [3, 4, 1, 2], "index": [0, 1, 2, -1]}, [2, 3, 0, 1], None),
        ("p( nemesis! p)", {"time": [2, 1, 3]}, None, None),
        ("p( nemesis! p) q( q)", {"time": [3, None, 4, 1, 2]}, [3, 4, 0, 1, 2], None),
        ("p( p) q( q)", {"time": [EPOCH + second for second in (3, 4, 1, 2)]}, [2, 3, 0, 1], None),
        ("p( p) q( q)", {"time": [EPOCH + second for second in (2, 3, 1.5, 2)]}, [2, 0, 3, 1], None),
        ("p( q( p) q)", {"time": [3, 1, 4, 2]}, [1, 3, 0, 2], [0, 1, 2, 3]),
        ("p( q( p) q) r( r)", {"time": [3, 4, 5, 6, 1, 2]}, [4, 5, 0, 1, 2, 3], None),
        ("p( q( p) q) r( r)", {"time": [4, 3, 5, 6, 1, 2]}, [4, 5, 1, 0, 2, 3], [4, 5, 0, 1, 2, 3]),
        ("p( p) q( q) p( p)", {"time": [1, 4, 2, 6, 5, 7]}, [0, 2, 1, 4, 3, 5], None),
        ("p( p) q( q) p( p)", {"time": [3, 4, 1, 2, 5, 6]}, [2, 3, 0, 1, 4, 5], [0, 1, 2, 3, 4, 5]),
        ("p( p) q( q)", {"expires": [EPOCH + second for second in (30, 31, 12, 13)]}, None, None),
        ("p( q( p) q)", {"wall": [EPOCH + second for second in (0.2, 0.1, 0.3, 0.4)]}, None, None),
        ("p( p) q( q)", {"time": [1, 2, 3000, 4000]}, None, None),
        ("p( p) p( p) q( q)", {"call": [1, 1, 2, 2, 1, 1], "entry": [1, 2, 3, 4, 1, 2]}, None, None),
        ("p( p) p( p) q( q)", {"latency": [0, 7, 0, 5, 0, 9]}, None, None),
        ("p( p) q( q)", {"ts": [1, 2, 2, 3], "size": [4, 3, 2, 1]}, None, None),
    ],
)
def test_times_decide_the_order_only_where_they_contradict_the_lines(script, columns, order, rival):
    orders = orders_by_time(entries(script, **columns))
    assert (orders.order, orders.doubts) == (order, ())
    assert [found.order for found in orders.rivals] == ([] if rival is None else [rival])


@pytest.mark.parametrize(
    ("columns", "cause"),
    [
        ({"time": [1, 2, "soon", 4]}, "cannot be read"),
        ({"time": [1, 2, *clock(3, 4)]}, "another form"),
        ({"time": [EPOCH, EPOCH + 1, EPOCH * 1000, EPOCH * 1000 + 1]}, "different units"),
        ({"time": [3, 4, 1, None]}, "none to sort by"),
        ({"time": [1, 2, 4, 3]}, "within one process"),
        ({"time": [EPOCH + second for second in (2, 3, 1, 2)]}, "whole seconds"),
        ({DOCKER: [{"time": time} for time in clock(3, 4, 1, 2)]}, "goes back"),
        ({"wall": [EPOCH + second for second in (0.3, 0.4, 0.1, 0.2)]}, "`wall` goes back"),
        ({"timestamp": [3, 4, 1, 2]}, "`timestamp` goes back"),
        ({"nanos": [30, 40, 10, 50]}, "`nanos` goes back"),
    ],
)
def test_times_that_cannot_be_trusted_cast_a_doubt(columns, cause):
    (doubt,) = orders_by_time(entries("p( p) q( q)", **columns)).doubts
    assert doubt.label == "order time" and cause in doubt.text


def test_the_start_of_a_call_that_is_written_whole_casts_a_doubt_if_it_goes_back():
    (doubt,) = orders_by_time(entries("q( q) p( p) q( q)", start=[0.2, 0.2, 0.1, 0.1, 0.5, 0.5])).doubts
    assert "`start` goes back in line 3" in doubt.text


@pytest.mark.parametrize(
    ("indexes", "labels"),
    [([0, 1, 2], []), ([-1, -1, -1], []), ([0, 1, 3], ["left_out entries"]), ([0, 2, 3], ["left_out entries"])],
)
def test_a_single_missing_index_is_a_gap(indexes, labels):
    assert [doubt.label for doubt in index_gaps(Source("run", ""), entries("p( p) p(", index=indexes))] == labels


@pytest.mark.parametrize("indexes", [[0, 0], [1, 0]])
def test_an_index_must_rise(indexes):
    with pytest.raises(TraceError, match="out of order"):
        list(index_gaps(Source("run", "a\nb\n"), entries("p( p)", index=indexes)))


@pytest.mark.parametrize(
    ("script", "columns", "expected"),
    [
        ("p( p) p( p) q( q) q( q)", {}, True),
        ("p( p) p( p) q( q) q( q)", {"time": [0] * 8}, True),
        ("p( p) p( p) q( q) q( q)", {"time": [None] * 8}, True),
        ("p( p) p( p) q( q) q( q)", {"time": [1] * 4 + [2] * 4}, True),
        ("p( p) p( p) q( q) q( q)", {"time": [1] + [None] * 7}, True),
        ("s( s) p( p) p( p) q( q) q( q) s( s)", {}, True),
        ("p( p) p( p) q( q) q( q)", {"time": ["2027-01-08"] * 8}, True),
        ("p( p) p( p) q( q) q( q)", {"ts": [EPOCH] * 8}, True),
        ("p( p) p( p) q( q) q( q)", {"time": range(8)}, False),
        ("p( p) p( p) q( q) q( q)", {"ts": range(8)}, False),
        ("p( p) p( p) q( q) q( q)", {"index": range(8)}, False),
        ("p( p) p( p) q( q)", {}, False),
        ("p( p) p( q( q) q( q) p)", {}, False),
        ("p( p) p( q( p) q) q( q)", {}, False),
        ("p( q( p) q) p( p) r( s( r) s) r( r)", {}, True),
        ("p( q( p) q) r( s( r) s)", {}, False),
        ("p( p) p( p) q( q) q( q)", {"time": [1, 2, 3, 4] + [None] * 4}, True),
        ("0( 0) 0( 0! 1( 1) 1( 1!", {}, True),
        ("0( 1( 0) 0( 0! 1! 2( 3( 2) 2( 2! 3!", {}, True),
        ("0( 1( 0) 0( 0! 1! 2( 3( 2) 2( 2! 4( 4) 3)", {}, False),
        ("0( 1( 0) 0( 0! 1) 2( 3( 2) 2( 2! 4( 4) 3)", {}, True),
        ("0( 0) 0( 2( 0! 3( 2) 3) 1( 1) 1( 1)", {}, True),
    ],
)
def test_the_order_is_in_doubt_if_two_busy_clients_never_alternate_and_no_time_passes(script, columns, expected):
    doubts = orders_by_time(entries(script, **columns)).doubts
    assert [doubt.label for doubt in doubts] == ["order time"] * expected


CALL = '{"process": 0, "type": "invoke", "f": "read", "value": null}'
RETURN = CALL.replace("invoke", "ok")


@pytest.mark.parametrize(
    ("text", "is_read"),
    [
        (f"{CALL}\n{RETURN[:20]}", True),
        (f"{CALL}\n{RETURN[:20]}\n", False),
        (f"{CALL}\n{RETURN[:20]}}}", False),
        (f"{CALL}\n{RETURN[:20]}\n{RETURN[:20]}", False),
        (f"[{CALL},\n{RETURN[:20]}", False),
        (f"{CALL} {RETURN[:20]}", False),
        (CALL[:20], False),
    ],
    ids=["cut", "ended", "closed", "earlier", "list", "one line", "only line"],
)
def test_only_a_last_line_that_a_crash_has_cut_is_skipped(tmp_path, text, is_read):
    (tmp_path / "run").write_text(text)
    if is_read:
        history = read_history(tmp_path / "run")
        assert [operation.outcome for operation in history.operations] == ["info"]
        assert [warning.label for warning in history.warnings] == ["recording last line"]
    else:
        with pytest.raises(TraceError):
            read_history(tmp_path / "run")


@pytest.fixture(scope="module")
def store():
    return HistoryChecker("kv")


@pytest.mark.pinned
@pytest.mark.parametrize(
    ("calls", "is_doubted"),
    [
        ([("put", "a", 1, "ok")], True),
        ([("put", "a", 1, "ok"), ("get", "a", 1, "ok")], False),
        ([("put", "a", 1, "ok"), ("get", "a", None, "info")], True),
        ([("put", "a", 1, "ok"), ("get", "a", None, "fail")], True),
        ([("put", "a", 1, "ok"), ("get", "b", None, "ok")], True),
        ([("put", "a", 1, "ok"), ("get", "b", None, "ok"), ("get", "a", 1, "ok")], False),
        ([("put", "a", 1, "ok"), ("cas", "a", [1, 2], "ok")], False),
        ([("put", "a", 1, "ok"), ("cas", "a", [1, 2], "info")], True),
        ([("get", "a", None, "ok")], True),
        ([("put", "a", 1, "fail"), ("delete", "a", None, "ok"), ("get", "a", None, "ok")], True),
        ([("get", "a", None, "ok"), ("put", "a", 1, "ok")], True),
        ([("put", "a", 1, "fail"), ("put", "a", 2, "info"), ("get", "a", None, "ok")], True),
        ([("put", "a", 1, "info"), ("get", "a", 1, "ok")], False),
    ],
)
def test_only_an_answer_about_a_written_key_tests_a_store(store, tmp_path, calls, is_doubted):
    lines = [
        json.dumps({"process": process, "type": kind, "f": function, "key": key, "value": value}) + "\n"
        for process, (function, key, value, outcome) in enumerate(calls)
        for kind in ("invoke", outcome)
    ]
    (tmp_path / "run").write_text("".join(lines))
    result = store.check(tmp_path / "run")
    assert (result.exit_code, result.doubts) == ((3, ("empty reads",)) if is_doubted else (0, ()))


@pytest.mark.parametrize(("gap", "is_read"), [("\t", True), (" ", False)])
def test_only_a_tab_separates_the_error_of_a_successful_call_in_a_text_log(tmp_path, gap, is_read):
    (tmp_path / "run").write_text(f'4\t:invoke\t:write\t51\n4\t:ok\t:write\t51{gap}[:not-found "no lease"]\n')
    if is_read:
        assert [(call.outcome, call.output) for call in read_history(tmp_path / "run").operations] == [("ok", 51)]
    else:
        with pytest.raises(TraceError, match="text after the value"):
            read_history(tmp_path / "run")

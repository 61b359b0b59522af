"""Validates logs and histories of other projects. Each test is skipped unless an option gives a copy of its project."""

from __future__ import annotations

import json
import re
from pathlib import Path

import comitia
import pytest
from click.testing import CliRunner
from comitia.checker.commands.cli import main

MAPPINGS = Path(__file__).parents[3] / "testdata" / "public_logs"


def project(request: pytest.FixtureRequest, option: str) -> Path:
    folder = request.config.getoption(option)
    if folder is None:
        pytest.skip(f"no {option} DIR given")
    return Path(folder)


def validate(log: Path, *options: str | Path) -> dict:
    result = CliRunner().invoke(main, ["validate", str(log), *map(str, options), "--json", "-"])
    return json.loads(result.stdout)["traces"][0]


def changed(log: Path, folder: Path, old: str, new: str) -> Path:
    """Return a copy of a log in which the first occurrence of `old` is replaced."""
    text = log.read_text()
    assert old in text
    (folder / log.name).write_text(text.replace(old, new, 1))
    return folder / log.name


def test_the_trace_of_etcd(request: pytest.FixtureRequest, tmp_path: Path) -> None:
    log = project(request, "--etcd-raft") / "tla" / "example.ndjson"
    options = ("--spec", MAPPINGS / "EtcdRun.tla", "--library", log.parent, "--accept", "left_out idle events")
    result = validate(log, *options)
    assert (result["verdict"], result["events"], result["ignored"]) == (
        "conforms",
        len(log.read_text().splitlines()),
        0,
    )
    assert validate(changed(log, tmp_path, '"commit":6', '"commit":7'), *options)["exit_code"] == 1


def test_the_log_of_ewd998(request: pytest.FixtureRequest, tmp_path: Path) -> None:
    log = project(request, "--examples") / "specifications" / "ewd998" / "EWD998ChanTrace.ndjson"
    options = ("--spec", log.with_name("EWD998Chan.tla"), "--mapping", MAPPINGS / "EWD998Chan.trace.toml")
    options += ("--accept", "left_out other lines")  # the first line gives the number of nodes
    result = validate(log, *options)
    assert (result["verdict"], result["ignored"]) == ("conforms", 1)
    assert validate(changed(log, tmp_path, '"q":0', '"q":1'), *options)["exit_code"] == 1


def test_the_histories_of_porcupine(request: pytest.FixtureRequest) -> None:
    folder = project(request, "--porcupine")
    tests = (folder / "porcupine_test.go").read_text()
    expected = {
        (f"jepsen/etcd_{int(number):03}.log", "register"): verdict
        for number, verdict in re.findall(r"checkJepsen\(t, (\d+), (true|false)\)", tests)
    }
    expected |= {
        (f"kv/{name}.txt", "kv"): verdict for name, verdict in re.findall(r'checkKv\(t, "(.*?)", (\w+)', tests)
    }
    assert len(expected) > 100
    for (name, spec), verdict in expected.items():
        constants = {"Initial": ""} if spec == "kv" else {}
        result = comitia.linearize(folder / "test_data" / name, spec, constants=constants, order="lines")
        assert result.exit_code == (0 if verdict == "true" else 1), name

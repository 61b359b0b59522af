"""Checks a sample of generated commands against the recorded results of TLC, and with thresholds forced low."""

import json
from contextlib import closing
from pathlib import Path

import pytest

from .commands.bench import Bench
from .commands.cases import MODES, generate

pytestmark = pytest.mark.full

RECORDED = Path(__file__).parents[1] / "testdata" / "generated_commands.json"
CASES = [generate(seed) for seed in range(16)]


@pytest.mark.usefixtures("compiler")
def test_whole_commands_agree_with_tlc_at_any_threshold(tmp_path, request):
    with closing(Bench(tmp_path / "work")) as bench:
        if request.config.getoption("--regenerate"):
            with closing(bench.start_tlc(tmp_path)) as tlc:
                RECORDED.write_text(json.dumps({case.digest: bench.as_tlc(case, tlc.run) for case in CASES}) + "\n")
        recorded = json.loads(RECORDED.read_text())
        assert list(recorded) == [case.digest for case in CASES], "the generator has changed: pass --regenerate"
        found = {seed: bench.differences(case, recorded[case.digest]) for seed, case in enumerate(CASES)}
    assert not {seed: one for seed, one in found.items() if one}
    assert {case.mode for case in CASES} == set(MODES)
    assert {"hand-over", "recompilation", "early check", "resume"} <= set(bench.events)

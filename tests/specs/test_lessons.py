"""A lesson on a lying primary shows the lie."""

import json

import pytest

from ..support import run

pytestmark = pytest.mark.full


def test_the_primary_sends_two_rival_proposals(tmp_path):
    saved = tmp_path / "bug.json"
    result = run("check", "pbft/lesson-vote-twice", "--engine=interpreted", f"--json={saved}")
    assert "FaultyPropose(r0, 1, a)" in result.stdout
    assert "FaultyPropose(r0, 1, b)" in result.stdout

    # The releases up to 0.6.0 saved this counterexample without the primary's steps.
    trace = json.loads(saved.read_text(encoding="utf-8"))["trace"]
    del trace["states"][1:3]
    for state in trace["states"]:
        state["votes"]["#map"] = [entry for entry in state["votes"]["#map"] if entry[0] != "r0"]
    saved.write_text(json.dumps(trace), encoding="utf-8")
    replayed = run("replay", "pbft/lesson-vote-twice", str(saved))
    assert "invariant Agreement is violated in state 9" in replayed.stdout

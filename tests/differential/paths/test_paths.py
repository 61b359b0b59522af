"""A model has the same verdict, counts and warnings on each path that the machine or the cache can select."""

import pytest

from ...plugins.compiler_cache import RUN_FOLDER
from .decisions import DECISIONS
from .models import LONG, MODELS
from .walk import Walk

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("compiler")]


@pytest.mark.full(but=["locks"])
@pytest.mark.parametrize("name", MODELS)
def test_all_paths_agree(name, tmp_path, pytestconfig):
    model = MODELS[name]
    decisions = {key: decision for key, decision in DECISIONS.items() if decision.get("model") == name}
    watched = {event.split()[0] for decision in decisions.values() for event in decision.get("events", ())}
    walk = Walk(tmp_path, [model.write(tmp_path)], pytestconfig.stash[RUN_FOLDER], watched)
    walk.take_users_paths()
    walk.take_forced_paths()
    if model.suite is None:
        walk.take_paths_without_compiler()

    assert walk.disagreement() is None
    assert walk.results["empty cache"].outcome.verdict == model.verdict
    for key, decision in decisions.items():
        taken, avoided = (walk.results[decision[way]].events for way in ("taken", "avoided"))
        if events := set(decision.get("events", ())):
            assert events <= taken and not events <= avoided, f"{key} is not forced both ways"


def test_a_long_model_fails_on_an_idle_machine(tmp_path, pytestconfig):
    walk = Walk(tmp_path, [LONG.write(tmp_path)], pytestconfig.stash[RUN_FOLDER])
    walk.take_users_paths()
    assert walk.disagreement() is None
    assert walk.results["empty cache"].outcome.verdict == LONG.verdict

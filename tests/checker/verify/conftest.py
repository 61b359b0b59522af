"""Makes the stages of `comitia verify PROTOCOL` small."""

import pytest
from comitia.checker.targets.code_models import StageSizes
from comitia.checker.verify import hunt, stages


@pytest.fixture
def shrink(monkeypatch):
    def shrunk(
        model_states=0,
        seeds_per_mix=0,
        random_seeds=0,
        hunt_steps=1,
        alone_runs=0,
        measures_tolerance=False,
        recovery_seeds=0,
    ):
        sizes = StageSizes(
            seeds_per_mix=seeds_per_mix,
            random_seeds=random_seeds,
            hunt_steps=hunt_steps,
            alone_runs=alone_runs,
            measures_tolerance=measures_tolerance,
            recovery_seeds=recovery_seeds,
        )
        monkeypatch.setattr(stages, "stage_sizes", lambda protocol: sizes)
        monkeypatch.setattr(stages, "paper_stage_sizes", lambda protocol: sizes)
        monkeypatch.setattr(stages, "MAX_MODEL_STATES", model_states)
        monkeypatch.setattr(stages, "MIN_STATE_LIMIT", 1)
        monkeypatch.setattr(hunt, "SHORTENING_STEPS", 0)

    return shrunk

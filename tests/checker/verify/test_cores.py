"""Searches the bundled models of the cores."""

from dataclasses import replace

import comitia
import pytest
from comitia.checker.targets.code_models import code_models
from comitia.checker.verify.cores import system_of
from comitia.impl.protocols import PROTOCOLS

MODELS = {model.name: model for model in code_models()}
CHEAP = ("raft/join", "paxos/reads", "multipaxos/pipeline", "zab/second-epoch", "epaxos/reads", "pbft/checkpoints")
CHEAP += ("tendermint/locks", "hotstuff/small")


def test_each_protocol_has_one_default_model():
    assert sorted(model.protocol for model in MODELS.values() if model.default) == sorted(PROTOCOLS)


@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.slow if name in CHEAP else pytest.mark.full) for name in MODELS]
)
def test_a_model_passes_with_its_recorded_states(name):
    result = comitia.verify(name)
    assert result and not result.warnings and result.distinct == MODELS[name].distinct


@pytest.mark.full
@pytest.mark.parametrize("name", CHEAP)
def test_the_cores_deserve_to_be_trusted(name):
    result = comitia.verify(replace(system_of(MODELS[name]), trusted=False))
    assert result and result.distinct == MODELS[name].distinct

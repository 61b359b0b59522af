"""Simulated clusters of Tendermint and HotStuff under attack."""

from __future__ import annotations

from dataclasses import replace
from itertools import count, islice
from types import ModuleType
from typing import Any

import pytest
from comitia.impl.hotstuff import accountability
from comitia.impl.simulator import OracleViolation, hotstuff, tendermint
from comitia.impl.simulator.agreement import CLUSTER, AgreementScenario, Attack, attack_scenario
from comitia.impl.simulator.hotstuff.behaviours import BEHAVIOURS as HOTSTUFF_BEHAVIOURS
from comitia.impl.simulator.tendermint.behaviours import BEHAVIOURS as TENDERMINT_BEHAVIOURS
from comitia.impl.simulator.twins import Sides, sides_of, twin_of
from comitia.impl.tendermint import Authentication, Refusal, Scheme, SymmetricKeyring, evidence_of, is_convincing

pytestmark = pytest.mark.slow

PROTOCOLS = [tendermint, hotstuff]
NAMES = ["tendermint", "hotstuff"]
SCENARIOS: dict[str, type[AgreementScenario]] = {
    "tendermint": tendermint.TendermintScenario,
    "hotstuff": hotstuff.HotStuffScenario,
}


@pytest.mark.full(
    but=[
        "tendermint-slow-link",
        "tendermint-early-timeouts",
        "tendermint-old-proofs",
        "tendermint-garbling",
        "tendermint-long-delays",
        "hotstuff-slow-link",
        "hotstuff-none",
        "hotstuff-silence",
        "hotstuff-delay",
        "hotstuff-withholding",
        "hotstuff-equivocation",
        "hotstuff-mutation",
        "hotstuff-twins",
        "hotstuff-mixed",
        "hotstuff-staggering",
        "hotstuff-garbling",
        "hotstuff-nagging",
    ]
)
@pytest.mark.parametrize("name", tendermint.SCENARIOS)
@pytest.mark.parametrize("protocol", PROTOCOLS, ids=NAMES)
def test_correct_replicas_agree_and_go_on(protocol: ModuleType, name: str) -> None:
    runs = [protocol.simulate(seed, name) for seed in range(2)]
    assert all(run.decided >= (1 if name == "long-delays" else 2) for run in runs)
    assert all(run.accused <= set(run.faulty) for run in runs)
    assert runs[0].trace_lines == protocol.simulate(0, name).trace_lines


@pytest.mark.parametrize("protocol", PROTOCOLS, ids=NAMES)
def test_seven_replicas_tolerate_two(protocol: ModuleType) -> None:
    kind = SCENARIOS[protocol.__name__.rpartition(".")[2]]
    run = protocol.simulate(1, attack_scenario(kind, Attack.MIXED, replicas=7))
    assert len(run.faulty) == 2
    assert run.decided >= 2


def test_every_attack_has_its_behaviours() -> None:
    assert set(TENDERMINT_BEHAVIOURS) == set(HOTSTUFF_BEHAVIOURS) == set(Attack)


@pytest.mark.full(but=["hotstuff"])
@pytest.mark.parametrize("protocol", PROTOCOLS, ids=NAMES)
def test_forgeries_are_refused(protocol: ModuleType) -> None:
    refusals = sum(
        (protocol.simulate(seed, "forgery").refusals for seed in range(6)), protocol.simulate(6, "bad-proofs").refusals
    )
    assert {Refusal.BAD_SIGNATURE, Refusal.BAD_CERTIFICATE, Refusal.MALFORMED} <= set(refusals)


def judge(scenario: AgreementScenario) -> Authentication:
    """Return keys with which a third party can verify the signatures of all replicas."""
    secrets = {name: name.encode() * 4 for name in scenario.replica_ids}
    return Authentication(SymmetricKeyring("r1", secrets), Scheme.SIGNATURES, CLUSTER)


def test_beyond_f_tendermint_replicas_disagree_and_the_guilty_are_known() -> None:
    scenario = replace(
        attack_scenario(tendermint.TendermintScenario, Attack.EQUIVOCATION, faulty=2), liveness_phase_ms=500
    )
    with pytest.raises(OracleViolation, match="agreement"):
        tendermint.simulate(2, scenario)
    run = tendermint.simulate(2, scenario, judge=False)
    one, other = run.forks[0]
    proofs = evidence_of(scenario.config, one.certificate, other.certificate)
    assert {proof.culprit for proof in proofs} == set(run.faulty)
    assert all(is_convincing(judge(scenario), proof) for proof in proofs)
    assert evidence_of(scenario.config, one.certificate, one.certificate) == ()


def find_fork(protocol: ModuleType, first_seed: int, *, across_rounds: bool = False, **options: Any) -> Any:
    """Simulate two faulty replicas of four as twins on separate sides, until a run has a fork."""
    twins = attack_scenario(SCENARIOS[protocol.__name__.rpartition(".")[2]], Attack.TWINS, faulty=2)
    scenario = replace(twins, liveness_phase_ms=0, safety_phase_ms=600, **options)
    seeds = (
        seed for seed in count(first_seed) if is_split(sides_of(seed, scenario.replica_ids, 2), scenario.replica_ids)
    )
    for seed in islice(seeds, 40):
        run = protocol.simulate(seed, scenario, judge=False)
        places = [[proof.certificate.vote.place for proof in fork] for fork in run.forks[:1]]
        if places and (places[0][0] != places[0][1] or not across_rounds):
            assert run.findings[0].oracle == "agreement"
            return run
    raise AssertionError("no run has a fork")


@pytest.mark.full
def test_beyond_f_hotstuff_replicas_disagree_and_the_guilty_are_known() -> None:
    run = find_fork(hotstuff, 70010)
    scenario, (one, other) = run.scenario, run.forks[0]
    assert all(accountability.is_committed(judge(scenario), scenario.config, proof) for proof in (one, other))
    proofs = accountability.evidence_of(scenario.config, one, other)
    assert {proof.culprit for proof in proofs} == set(run.faulty)
    assert all(accountability.is_convincing(judge(scenario), proof) for proof in proofs)
    assert accountability.evidence_of(scenario.config, one, one) == ()


@pytest.mark.full(but=["tendermint"])
@pytest.mark.parametrize(
    ("protocol", "seed", "options"),
    [(tendermint, 84278, {}), (hotstuff, 153139, {"is_basic": True}), (hotstuff, 70010, {})],
    ids=["tendermint", "basic-hotstuff", "hotstuff"],
)
def test_a_fork_across_rounds_names_the_faulty_replicas(protocol: ModuleType, seed: int, options: dict) -> None:
    run = find_fork(protocol, seed, across_rounds=True, **options)
    assert run.culprits == set(run.faulty)


def is_split(sides: Sides, replicas: tuple[str, ...]) -> bool:
    """Return True if each side always has one correct replica and one copy of each faulty replica."""
    (side, *others) = sides.sides
    correct = [replica for replica in replicas if replica not in sides.faulty]
    return (
        all(other == side for other in others)
        and sum(replica in side for replica in correct) == 1
        and all((replica in side) != (twin_of(replica) in side) for replica in sides.faulty)
    )

"""Validates runs of PySyncObj against Raft: `pip install pysyncobj`, then `pytest` in this folder."""

import pytest
from traced import NAMES, Cluster


@pytest.mark.comitia(spec="PipelinedRaft.tla", strict=True)
@pytest.mark.parametrize("seed", [1, 2])
def test_leader_changes(comitia_run, seed):
    with comitia_run.path.open("w") as file, Cluster(file, seed) as cluster:
        for lost, kept in ("01", "23"):
            # Cut off the leader with an entry that it cannot commit. The others elect a new one and go on.
            cluster.isolated = cluster.leader()
            cluster.nodes[cluster.isolated].append(lost)
            cluster.nodes[cluster.leader()].append(kept)
            cluster.run(0.5)
            cluster.isolated = None
            cluster.run(0.5)

        # Cut off a follower until its log is stale and it campaigns. It must not get votes when it returns.
        leader = cluster.leader()
        cluster.isolated = next(name for name in NAMES if name != leader)
        cluster.nodes[leader].append("4")
        cluster.run(2)
        cluster.isolated = None
        cluster.run(5)
        assert all(node.digits for node in cluster.nodes.values())  # the run made progress

"""Tests the option of pytest that moves the whole process into a private network."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from .support import require_namespaces

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="needs Linux")

OPTION = "--comitia-private-network"
CONFTEST = """
from concurrent.futures import ThreadPoolExecutor
pool = ThreadPoolExecutor(1)
pool.submit(int).result()
"""
TESTS = """
import os, socket
from dataclasses import replace
import pytest
from comitia.checker.processes import namespaces
from conftest import pool
from processes.support import STORE, call

store = replace(STORE, call=lambda *request: pool.submit(call, *request).result())

def test_the_process_has_left_the_network():
    assert os.readlink("/proc/self/ns/net") != os.environ["OUTER_NETWORK"]
    assert [name for _, name in socket.if_nameindex()] == ["lo"]

@pytest.mark.parametrize("network", ["namespaces", "relay"])
def test_an_older_thread_reaches_the_nodes(network, monkeypatch):
    monkeypatch.delattr(namespaces, "_install_filter")
    home = os.readlink("/proc/thread-self/ns/net")
    report = replace(store, network=network, schedule=["crash of n1 for 0 s"]).check(1)
    assert "crash 1" in report and "these threads" not in report
    assert os.readlink("/proc/thread-self/ns/net") == home
"""


def run_pytest(*options, prefix=()):
    variables = {
        "PYTHONPATH": str(Path(__file__).parents[1]),
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "OUTER_NETWORK": os.readlink("/proc/self/ns/net"),
    }
    line = [*prefix, sys.executable, "-m", "pytest", "-q", OPTION, *options]
    return subprocess.run(line, env=os.environ | variables, capture_output=True, text=True, check=False)


@pytest.mark.pinned
def test_any_thread_reaches_the_nodes_without_root():
    require_namespaces()
    Path("conftest.py").write_text(CONFTEST)
    Path("test_it.py").write_text(TESTS)
    # Unlike root, another user loses the rights over the namespaces at each `exec`.
    ended = run_pytest("-p", "comitia", prefix=["unshare", "--map-user=1000", "--map-group=1000"])
    assert "3 passed" in ended.stdout, ended.stdout + ended.stderr


@pytest.mark.parametrize(
    ("options", "conftest", "message"),
    [
        (["-p", "comitia", "-p", "xdist", "-n", "2"], "", "pass `-n 0`"),
        (
            [],
            f"{CONFTEST}pytest_plugins = ['comitia.checker.conformance.pytest_plugin']",
            "these have started: ThreadPoolExecutor-0_0",
        ),
    ],
    ids=["xdist", "thread"],
)
def test_a_process_that_cannot_enter_runs_no_test(options, conftest, message):
    Path("conftest.py").write_text(conftest)
    ended = run_pytest(*options)
    assert ended.returncode == pytest.ExitCode.USAGE_ERROR
    assert message in ended.stderr


def test_a_system_that_forbids_namespaces_runs_no_test():
    """The limit applies only within the user namespace that this test creates."""
    require_namespaces()
    forbid = 'echo 0 > /proc/sys/user/max_user_namespaces && exec "$@"'
    ended = run_pytest("-p", "comitia", prefix=["unshare", "--map-root-user", "sh", "-c", forbid, "sh"])
    assert ended.returncode == pytest.ExitCode.USAGE_ERROR
    assert "sysctl -w user.max_user_namespaces=" in ended.stderr

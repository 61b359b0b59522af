"""The installed package works on Windows, with the interpreter.

These tests run on Windows itself, or with the Python that `.ci/wine` writes and $COMITIA_WINDOWS_PYTHON names. They
use no other file of the tests, because those need Linux or macOS.
"""

import json
import os
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

IS_NATIVE = sys.platform == "win32"
WINDOWS_PYTHON = sys.executable if IS_NATIVE else os.environ.get("COMITIA_WINDOWS_PYTHON")
pytestmark = [pytest.mark.slow, pytest.mark.skipif(not WINDOWS_PYTHON, reason="see .ci/wine")]

COUNTER = """---- MODULE Counter ----
EXTENDS Naturals
CONSTANT N
VARIABLE x
Init == x = 0
Next == x' = (x + 1) % N
Spec == Init /\\ [][Next]_x /\\ WF_x(Next)
RECURSIVE Sum(_)
Sum(n) == IF n = 0 THEN 0 ELSE n + Sum(n - 1)
====
"""


@pytest.fixture(autouse=True, scope="module")
def idle_process():
    """Keep a process running, since Wine would otherwise start and stop its services for each command."""
    command = [WINDOWS_PYTHON, "-c", "import sys; print(flush=True); sys.stdin.read()"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
        process.stdout.readline()
        yield


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    """Work in a folder with an awkward name. It has a model that is too large to finish, with Windows' line ends."""
    specs = tmp_path / "Zoë's 模型" / "specs"
    specs.mkdir(parents=True)
    (specs / "Counter.tla").write_text(COUNTER, newline="\r\n")
    (specs / "Counter.cfg").write_text("CONSTANT N = 2000000000\nSPECIFICATION Spec\n", newline="\r\n")
    monkeypatch.chdir(specs.parent)
    monkeypatch.delenv("GITHUB_ACTIONS", raising=False)


def python(*arguments, code=0, program=WINDOWS_PYTHON):
    command = [program, *arguments]
    result = subprocess.run(command, input="", capture_output=True, encoding="utf-8", check=False, timeout=500)
    assert result.returncode == code, result.stdout + result.stderr
    return result


def comitia(line, **options):
    return python("-m", "comitia", *shlex.split(line), **options)


def report(line, **options):
    return json.loads(comitia(f"{line} --json -", **options).stdout)


def test_the_wheel_is_pure():
    program = "from importlib.metadata import distribution; print(distribution('comitia').read_text('WHEEL'))"
    assert "Tag: py3-none-any" in python("-c", program).stdout


@pytest.mark.full
def test_a_new_project_has_its_recorded_counts():
    comitia("new mine")
    assert report("check mine")["distinct"] == report(r"check 'mine\small'")["distinct"] == 38
    # Start comitia.exe, because the processes of the tests must be able to start from that too.
    program = (
        "import subprocess, sysconfig;"
        "subprocess.run([sysconfig.get_path('scripts') + '/comitia.exe', 'test', 'mine', '--strict'], check=True)"
    )
    assert "5 passed" in python("-c", program).stdout


@pytest.mark.full
def test_symmetry_liveness_and_a_violation_have_their_recorded_counts():
    line = "test paxos/small paxos/live raft/lesson-forget-vote --only 'model *' --strict"
    assert "3 passed" in comitia(line).stdout


@pytest.mark.full
def test_a_simulated_run_conforms_and_equals_that_of_the_host():
    comitia("simulate raft --seed 7 --out raft.ndjson")
    comitia("simulate raft --seed 7 --out host.ndjson", program=sys.executable)
    assert Path("raft.ndjson").read_bytes() == Path("host.ndjson").read_bytes()
    result = report("validate raft.ndjson --spec raft --html run.html --junit run.xml")
    assert result["verdict"] == "pass"
    assert result["exercised"] == report("validate host.ndjson --spec raft", program=sys.executable)["exercised"]


@pytest.mark.full
def test_the_cluster_of_the_readme_runs():
    readme = (Path(__file__).parents[2] / "README.md").read_text(encoding="utf-8")
    program = readme.split("```python\n")[1].split("```")[0] + "print(cluster.leader)"
    assert python("-c", program).stdout == python("-c", program, program=sys.executable).stdout


@pytest.mark.full
def test_a_search_stops_in_time_and_resumes():
    stopped = report("check specs/Counter.tla --stop-after 20 --checkpoint saved", code=3)
    limit = stopped["distinct"] + 10
    assert stopped["distinct"] > 0
    assert report(f"check specs/Counter.tla --resume saved --max-states {limit}", code=3)["distinct"] >= limit


@pytest.mark.full
def test_a_checkpoint_folder_is_locked():
    program = """if True:
        import subprocess, sys
        from comitia.model.platforms import locked
        with locked("saved", is_shared=False):
            sys.exit(subprocess.call([sys.executable, *"-m comitia check paxos/small --checkpoint saved".split()]))
    """
    assert "another search is using" in python("-c", program, code=255).stderr


@pytest.mark.full
def test_adoption_stops_a_slow_model_and_writes_portable_paths():
    comitia("new --adopt . --stop-after 1")
    suite = Path("models.toml").read_text(encoding="utf-8")
    assert 'module = "specs/Counter.tla"' in suite
    assert "no result within 1 s" in suite


@pytest.mark.full
def test_a_report_replaces_an_earlier_one_without_a_copy():
    for limit in (1, 2):
        comitia(f"check specs/Counter.tla --invariant 'x < {limit}' --html bug.html", code=12)
    assert not list(Path().glob(".*.bak"))


@pytest.mark.full
def test_only_lists_of_files_are_patterns():
    assert report("eval ~FALSE")["value"] is True
    assert comitia("parse specs/*.tla --json NUL").stdout == "specs\\Counter.tla: module Counter is well formed\n"


@pytest.mark.full
def test_deep_recursion_and_unicode():
    assert report("""eval --spec specs/Counter.tla '<<Sum(3000), "模">>'""")["value"] == [4501500, "模"]


@pytest.mark.full
def test_a_proof():
    line = r"prove inductive specs/Counter.tla --constant N=3 --invariant 'x \in 0..2'"
    assert report(line)["verdict"] == "proved"


@pytest.mark.full
@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("check paxos/small --engine compiled", 255),
        ("check paxos/small --search hunt", 255),
        ("check paxos/small --distributed", 255),
        ("mutate paxos/small", 255),
        ("cluster raft", 2),
        ("node n1", 2),
        ("client status", 2),
        ("vscode", 255),
    ],
)
def test_other_features_name_wsl(line, code):
    assert "needs Linux or macOS; on Windows, use WSL" in comitia(line, code=code).stderr


@pytest.mark.full
def test_every_command_and_export_can_be_imported():
    assert "Run a service" in comitia("--help").stdout
    python("-c", "from comitia import *")

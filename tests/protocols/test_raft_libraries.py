"""Runs the jobs of `comitia new --from LIBRARY` against Debian's packages (docs/test-code/raft-libraries.md)."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from comitia.checker.suite.library_jobs import LIBRARIES

from ..support import run
from ..tools.rafts.jobs import GOPATH, PACKAGES, environment, missing, write_job

pytestmark = pytest.mark.slow

LIBRARY_BUGS = {
    "etcd-raft": ("log.go", " && l.zeroTermOnErrCompacted(l.term(maxIndex)) == term", "", "CommitOwnTerm"),
    "hashicorp-raft": ("commitment.go", "matched[(len(matched)-1)/2]", "matched[len(matched)-1]", "CommitOnQuorum"),
}
BATCHES = """
func (s *keyValue) ApplyBatch(entries []*raft.Log) []interface{} { panic("a batch") }
"""
CONFIGURATIONS = """
func (s *keyValue) StoreConfiguration(uint64, raft.Configuration) { panic("a configuration") }
"""
RARE_ORDERS = """package raftcheck

import (
	"os"
	"testing"

	"github.com/hashicorp/raft"
)

func TestLateBackup(*testing.T) {
	recorder, backup := NewRecorder(os.Stdout), position{6, 2}
	recorder.restores[backup] = true
	receive := func(id raft.ServerID) *node {
		n := &node{Recorder: recorder, id: id, logs: raft.NewInmemStore(), incoming: backup}
		n.logRestore()
		return n
	}
	receive("early")
	receive("confirming").confirmRestore()
	receive("late")
}

func behindSnapshot() *node {
	n := &node{Recorder: NewRecorder(os.Stdout), id: "n1", logs: raft.NewInmemStore(), incoming: position{6, 2}}
	n.logs.StoreLog(&raft.Log{Index: 3, Term: 1})
	return n
}

func TestStart(*testing.T) {
	n := behindSnapshot()
	n.logRestore()
	n.logKeptEntries()
}

func TestCampaignBeforeAnswer(*testing.T) {
	n := behindSnapshot()
	n.server = &raft.Raft{}
	n.request = &request{command: &raft.InstallSnapshotRequest{LastLogIndex: 6}, term: 2}
	n.logRestore()
	n.logCampaign(3, n.last)
	n.logKeptEntries()
}
"""


@pytest.fixture
def package(library, tmp_path):
    if reason := missing(library):
        pytest.skip(reason)
    return write_job(library, tmp_path / "job")


def check(package, *arguments, overlays=()):
    path = {"PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    command = ["sh", package / "check.sh", "-seed=1", *arguments]
    settings = os.environ | environment(*overlays) | path
    done = subprocess.run(command, env=settings, capture_output=True, text=True, check=False)
    return done.returncode, done.stdout + done.stderr


def assert_conformance(code, output):
    """Require a pass. Only the known effects of HashiCorp's waived bugs may make the job inconclusive."""
    assert re.search(r"(\d+) traces: \1 conform", output), output
    failures = set(re.findall(r'"event":"failed","message":"([^"]*)"', output))
    assert all(text.startswith(("panic: log not found", "two state machines differ")) for text in failures), output
    assert code == (3 if failures else 0), output


def edit(path, old, new):
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))


@pytest.mark.full(but=["etcd-raft"])
@pytest.mark.parametrize("library", LIBRARIES)
def test_the_job_passes_as_it_is(library, package):
    """Keep HashiCorp's job out of the gate: its runs do not repeat, and the library's bugs have rare forms."""
    code, output = check(package)
    assert_conformance(code, output)
    assert code == 0 or library == "hashicorp-raft", output


@pytest.mark.parametrize("library", ["hashicorp-raft"])
def test_an_installed_snapshot_is_logged_before_its_effects(package):
    """Otherwise an effect precedes the event that a waiver excuses. Few runs reach these orders."""
    orders = {
        "TestLateBackup": [("snapshot_installed", "confirming"), ("snapshot_installed", "late")],
        "TestStart": [("snapshot_installed", "n1"), ("loaded", "n1")],
        "TestCampaignBeforeAnswer": [("snapshot_installed", "n1"), ("loaded", "n1"), ("campaigned", "n1")],
    }
    (package / "orders_test.go").write_text(RARE_ORDERS)
    subprocess.run(["go", "test", "-c", "-o", "orders"], cwd=package, env=os.environ | environment(), check=True)
    for test, events in orders.items():
        output = subprocess.check_output([package / "orders", f"-test.run=^{test}$"], cwd=package, text=True)
        assert re.findall(r'"event":"(\w+)".*"node":"(\w+)"', output) == events, test


@pytest.mark.full(but=["etcd-raft"])
@pytest.mark.parametrize("library", LIBRARIES)
def test_the_job_names_a_bug_of_the_library(library, package, tmp_path):
    file, old, new, rule = LIBRARY_BUGS[library]
    source = Path("src", PACKAGES[library][2])
    shutil.copytree(GOPATH / source, tmp_path / source)
    edit(tmp_path / source / file, old, new)
    code, output = check(package, "-runs=6", overlays=[tmp_path])
    assert code == 1 and f"  {rule}, in " in output, output


@pytest.mark.full
@pytest.mark.parametrize("library", LIBRARIES)
def test_the_job_finds_a_restore_that_keeps_old_keys(library, package):
    edit(package / "system_test.go", "\ts.values = map[string]string{}\n", "")
    code, output = check(package, "-runs=12" if library == "etcd-raft" else "-runs=40")
    assert code == 1 and "two state machines differ" in output, output


@pytest.mark.full
@pytest.mark.parametrize("library", ["hashicorp-raft"])
def test_a_snapshot_that_cannot_be_saved_fails_the_job(package):
    edit(package / "system_test.go", "return sink.Close()", "return io.ErrShortWrite")
    code, output = check(package, "-runs=2")
    assert code == 1 and "failed to persist snapshot" in output, output


@pytest.mark.full
@pytest.mark.parametrize("library", ["etcd-raft"])
def test_a_run_that_hangs_shows_where_and_ends_the_job(package):
    edit(package / "runs_test.go", "90 * time.Second", "3 * time.Second")
    edit(package / "system_test.go", "\tvar c struct", "\tfor len(command) > 0 {\n\t}\n\tvar c struct")
    code, output = check(package, "-runs=1000")
    assert code == 1 and "the run did not end" in output, output
    assert "system_test.go" in (package / "runs" / "seed-1.txt").read_text()


@pytest.mark.full
@pytest.mark.parametrize("library", ["etcd-raft"])
def test_a_required_situation_that_is_missing_fails_the_job(package):
    with (package / "required.txt").open("ab") as required:
        required.write(b"OldMessageIgnored\r\n")
    code, output = check(package, "-runs=1")
    assert code == 2 and re.search("never reached: .*OldMessageIgnored", output), output


@pytest.mark.full(but=["hashicorp-raft-batches"])
@pytest.mark.parametrize("method", [BATCHES, CONFIGURATIONS], ids=["batches", "configurations"])
@pytest.mark.parametrize("library", ["hashicorp-raft"])
def test_an_optional_interface_is_kept_and_its_panic_fails_the_run(package, method):
    with (package / "system_test.go").open("a") as system:
        system.write(method)
    code, output = check(package, "-runs=1")
    assert code == 1 and "NeverFail" in output and "panic: a " in output, output
    assert "system_test.go" in (package / "runs" / "seed-1.txt").read_text()


@pytest.mark.parametrize("library", LIBRARIES)
def test_the_job_joins_an_existing_module_and_overwrites_no_edit(library, tmp_path):
    assert run("new", str(tmp_path / "alone"), "--from", library).exit_code == 0
    assert {path.name for path in (tmp_path / "alone").iterdir()} == {".github", "go.mod", "raftcheck"}

    (tmp_path / "go.mod").write_text("module mine\n")
    for folder in (tmp_path, tmp_path / "inner"):
        assert run("new", str(folder), "--from", library).exit_code == 0
    assert (tmp_path / "go.mod").read_text() == "module mine\n" and not (tmp_path / "inner" / "go.mod").exists()

    (tmp_path / "raftcheck" / "system_test.go").write_text("mine")
    assert "will not overwrite raftcheck/system_test.go" in run("new", str(tmp_path), "--from", library).output


def test_a_job_in_the_current_folder_needs_no_change_of_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    output = run("new", ".", "--from", "etcd-raft").output
    assert output.endswith(" files to this folder. Next: go mod tidy && sh raftcheck/check.sh\n")


@pytest.mark.parametrize(("event", "validation", "code"), [("failed", 0, 3), ("failed", 1, 1), ("applied", 0, 0)])
def test_a_failure_that_the_validation_has_not_reached_is_no_pass(tmp_path, event, validation, code):
    """No seed reliably fails just after a waived step, so scripts stand in for the recording and the validation."""
    assert run("new", str(tmp_path / "job"), "--from", "etcd-raft").exit_code == 0
    recording = f"""mkdir -p runs; echo '{{"event":"{event}"}}' > runs/seed-1.ndjson"""
    for name, body in (("go", recording), ("comitia", f"exit {validation}")):
        (tmp_path / name).write_text(f"#!/bin/sh\n{body}\n")
        (tmp_path / name).chmod(0o755)
    path = {"PATH": f"{tmp_path}{os.pathsep}{os.environ['PATH']}"}
    done = subprocess.run(["sh", tmp_path / "job/raftcheck/check.sh"], env=path, capture_output=True, check=False)
    assert done.returncode == code

"""Plants each fault of `faults.toml` in a copy of the project, and runs the test that is recorded to kill it.

    python -m tests.campaigns.trusted.faults [NAME...] [--search PATH...]

If a fault has no test, or if that passes, the gate's tests under `--search` follow. Record the one that is printed.
A fault in C++ compiles the runtime again. The exit code is 1 if a fault survives.
"""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import pytest

from ...imports import ROOT, SOURCE_FOLDERS
from ...plugins.compiler_cache import DEFAULT_STORE
from ...tools.runner import log_of, parser_of, project_files
from .sources import FAULTS, read_faults


def copy_project(folder):
    """Copy the project, so that `folder/site` holds the package `comitia`."""
    for path in project_files(ROOT):
        target = folder / path.relative_to(ROOT)
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, target)
    package = shutil.copytree(folder / "model" / "comitia", folder / "site" / "comitia")
    for name in SOURCE_FOLDERS:
        (package / name).symlink_to(folder / name)


def first_failure(folder, tests):
    """Run the tests in the copy. Return the first case that fails, or None."""
    log = folder / "build" / "failures.jsonl"
    log.unlink(missing_ok=True)
    options = ["--exitfirst", "--test-seconds=300", f"--compiler-cache={ROOT / DEFAULT_STORE}", f"--out={log}"]
    command = [sys.executable, "-m", "pytest", *options, *tests]
    environment = os.environ | {"PYTHONPATH": str(folder / "site")}
    run = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    if run.returncode == pytest.ExitCode.OK:
        return None
    if run.returncode != pytest.ExitCode.TESTS_FAILED or "CompilationFailed" in run.stdout:
        sys.exit(f"the tests cannot run\n{run.stdout}{run.stderr}")
    return json.loads(log.read_text(encoding="utf-8").splitlines()[-1])["test"]


def killing_test(folder, fault, searched_paths):
    """Return a case that fails with the fault, or None."""
    path = folder / fault.file
    path.write_text(fault.faulty_text(), encoding="utf-8")
    failure = first_failure(folder, [fault.test]) if fault.test else None
    if failure is None and searched_paths:
        failure = first_failure(folder, searched_paths)
    shutil.copy(ROOT / fault.file, path)
    return failure


def main():
    parser = parser_of(__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="plant only these faults")
    parser.add_argument("--faults", type=Path, default=FAULTS, metavar="FILE", help="file of faults (faults.toml)")
    parser.add_argument("--search", nargs="+", default=[], metavar="PATH", help="look for a killing test in these")
    options = parser.parse_args()
    faults = {fault.name: fault for fault in read_faults(options.faults)}
    if unknown := set(options.names) - faults.keys():
        parser.error(f"no such fault: {', '.join(sorted(unknown))}")
    log = log_of("faults", options, may_differ=("names",))
    with tempfile.TemporaryDirectory() as temporary:
        folder = Path(temporary)
        copy_project(folder)
        killers = []
        for name in options.names or faults:
            killers.append(log.once(name, partial(killing_test, folder, faults[name], options.search)))
            print(f"{name}: {f'killed by {killers[-1]}' if killers[-1] else 'survived'}", flush=True)
        if any(killers) and (failure := first_failure(folder, sorted(set(filter(None, killers))))):
            sys.exit(f"{failure} also fails without a fault")
    print(f"{len(killers) - killers.count(None)} of {len(killers)} faults are killed")
    sys.exit(0 if all(killers) else 1)


if __name__ == "__main__":
    main()

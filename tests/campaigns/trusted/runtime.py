"""Plants each C++ fault of `faults.toml` in a copy of the project, and runs the gate's tests that the fault names.

    python -m tests.campaigns.trusted.runtime [NAME...]

Each fault compiles the runtime again, and every model of its tests.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import pytest

from ...imports import ROOT, SOURCE_FOLDERS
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


def first_failure(folder, fault):
    """Return pytest's line for the first test that fails with the fault, or None."""
    path = folder / fault.file
    path.write_text(fault.faulty_text(), encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "--exitfirst", "-rfE", "--test-seconds=300", *fault.tests]
    environment = os.environ | {"PYTHONPATH": str(folder / "site")}
    run = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, check=False)
    shutil.copy(ROOT / fault.file, path)
    if run.returncode == pytest.ExitCode.OK:
        return None
    if run.returncode != pytest.ExitCode.TESTS_FAILED or "CompilationFailed" in run.stdout:
        sys.exit(f"{fault.name}: the tests cannot run\n{run.stdout}{run.stderr}")
    return next(line for line in run.stdout.splitlines() if line.startswith(("FAILED", "ERROR")))


def main():
    parser = parser_of(__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="plant only these faults")
    parser.add_argument("--faults", type=Path, default=FAULTS, metavar="FILE", help="file of faults (faults.toml)")
    options = parser.parse_args()
    faults = {fault.name: fault for fault in read_faults(options.faults) if not fault.file.endswith(".py")}
    if unknown := set(options.names) - faults.keys():
        parser.error(f"no such fault in C++: {', '.join(sorted(unknown))}")
    log = log_of("runtime", options, may_differ=("names",))
    with tempfile.TemporaryDirectory() as folder:
        copy_project(Path(folder))
        for name in options.names or faults:
            failure = log.once(name, partial(first_failure, Path(folder), faults[name]))
            print(f"{name}: {f'killed: {failure}' if failure else 'survived'}", flush=True)


if __name__ == "__main__":
    main()

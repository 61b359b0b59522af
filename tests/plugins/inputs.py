"""Computes the key of a test: a hash of everything on which its result depends.

A test of the job `code` depends on the whole project. A test of a protocol's job depends on all files except those that
`is_input` rules out, so a new file or folder counts by default.
"""

import hashlib
import os
import platform
import sys
from functools import cache, cached_property
from importlib.metadata import distributions
from pathlib import Path

from comitia.checker.compiled.toolchain.compilers import CompilerMissing, find_compiler
from comitia.checker.targets.catalog import bundled_protocols, catalog, proofs
from comitia.model.caching import CACHE_VARIABLE

from ..tools.runner import project_files
from .times import TABLE

CODE = "code"
SETTINGS = (
    "all_cases",
    "corpus",
    "crashes",
    "etcd_raft",
    "examples",
    "examples_engine",
    "examples_workers",
    "histories",
    "mutants",
    "porcupine",
    "regenerate",
    "tlc_states",
)
"""The options that change what a test does."""
TEMPORARY_PATHS = (CACHE_VARIABLE, "COMITIA_WINDOWS_PYTHON")
"""These variables differ in each run."""
SERVICES = ("impl/runtime", "tests/impl/runtime", "checker/processes", "tests/checker/processes")
"""No test of a protocol's job imports these folders, as `test_inputs.py` checks."""


def digest_of(*parts):
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:32]


def file_digest(path):
    return hashlib.sha256(path.read_bytes()).hexdigest()


def describe_tools():
    """Return the versions of the C++ compiler and of all packages, which include the solvers, Java and TLC."""
    try:
        compiler = find_compiler()
        compiler_version = compiler.identity or compiler.version
    except CompilerMissing:
        compiler_version = None
    return compiler_version, sorted({f"{package.name} {package.version}" for package in distributions()})


def describe_settings(config):
    names = sorted(name for name in os.environ if name.startswith(("COMITIA_", "CXX")) and name not in TEMPORARY_PATHS)
    jar = Path(os.environ.get("TLA2TOOLS_JAR", ""))
    return (
        (sys.version, sys.platform, platform.machine(), platform.libc_ver()),
        [config.getoption(name, None) for name in SETTINGS],
        [(name, os.environ[name]) for name in names],
        file_digest(jar) if jar.is_file() else str(jar),
    )


@cache
def unrelated_folders(protocol):
    """Return the folders that a protocol's job does not read, each with a final slash."""
    entries = [entry for entry in (*catalog(), *proofs()) if entry.protocol == protocol]
    used = {protocol, *(folder.name for entry in entries for folder in entry.library)}
    others = [f"specs/{name}" for name in bundled_protocols() if name not in used]
    return tuple(f"{folder}/" for folder in ("docs", ".github", *SERVICES, *others))


def is_input(name, job):
    """Test whether a file, given by its relative path, can affect a job's tests other than those that it holds."""
    if job == CODE:
        return True
    is_page = name.endswith(".md") and not name.startswith(("specs/", "tests/testdata/"))
    is_test_module = name.startswith("tests/") and Path(name).match("test_*.py")  # nothing imports one
    # The times decide to which job a case belongs, but not its result.
    return not (is_page or is_test_module or name == TABLE or name.startswith(unrelated_folders(job)))


class Inputs:
    """The state of the project at the start of a run."""

    def __init__(self, config):
        self._config = config
        root = config.rootpath
        self._files = {path.relative_to(root).as_posix(): file_digest(path) for path in project_files(root)}
        self._settings = describe_settings(config)
        self.key_of = cache(self._compute_key)

    @cached_property
    def _tools(self):
        return describe_tools()

    def _compute_key(self, job, test_file):
        files = [(name, digest) for name, digest in self._files.items() if is_input(name, job)]
        # The gate installs more packages between its two runs, which share a log.
        is_gate = job == CODE and not self._config.getoption("--all-cases")
        return digest_of(files, file_digest(test_file), self._settings, None if is_gate else self._tools)

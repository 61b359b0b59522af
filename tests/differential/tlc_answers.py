"""Keeps TLC's answers beside the log of `--out`, so that TLC runs only when a case or the jar changes."""

import json
from functools import cache
from pathlib import Path

from comitia.checker.commands import tlc_runner as tlc
from comitia.model.caching import read_entry, write_entry
from comitia.model.modules.library import STANDARD_FOLDER

from ..plugins.inputs import digest_of, file_digest

HELPERS = ("support.py", "tlc_exit_codes.py", "../archive.py")


@cache
def runner_digest():
    """Hash the jar, the modules that TLC may borrow, and the code that starts TLC and reads its output."""
    helpers = [Path(__file__).parent / name for name in HELPERS]
    paths = [tlc.installation().jar, Path(tlc.__file__), *helpers, *sorted(STANDARD_FOLDER.glob("*.tla"))]
    return digest_of(*map(file_digest, paths))


def assert_tlc_answers(request, expected, ask_tlc, files, *options):
    """Assert that `ask_tlc()` is `expected`, unless it has been with the same files and options."""
    log = request.config.getoption("--out")
    if log is None:
        assert ask_tlc() == expected
        return
    folder = request.config.invocation_params.dir / f"{log}.tlc"
    entry = folder / digest_of(request.node.nodeid)
    contents = [(path.name, file_digest(path)) for path in (request.path, *files)]
    key = digest_of(runner_digest(), contents, options).encode()
    answer = json.dumps(expected).encode()
    if read_entry(entry, key) != answer:
        assert ask_tlc() == expected
        folder.mkdir(exist_ok=True)
        write_entry(entry, key, answer)

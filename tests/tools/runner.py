"""The options, log and worker processes that all campaigns and benchmarks share.

    options = parser_of(__doc__, count=100, is_parallel=True).parse_args()
    cases = {str(seed): partial(check, seed) for seed in seeds_of(options)}
    for case, result in log_of("example", options).run(cases, options.workers): ...

A log is a file of JSON lines. The first identifies the source tree and the settings, and each other one is a pair of a
case and its result. A log of another tree or of other settings is refused, so old results never count for new code.
"""

from __future__ import annotations

import argparse
import hashlib
import json
import multiprocessing
import os
import sys
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from concurrent.futures import ProcessPoolExecutor
from contextlib import closing
from pathlib import Path
from typing import Any, NoReturn

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = (".ci", ".github", "checker", "docs", "impl", "model", "specs", "tests")
TOP_LEVEL_SUFFIXES = (".md", ".toml", ".yaml", ".yml")
SELECTING_OPTIONS = ("out", "first", "count", "workers")
"""These options do not change the result of a case, so they may differ when a campaign resumes."""
Job = Callable[[], Any]

_jobs: Sequence[Job] = ()
"""The workers inherit the jobs, which therefore need not be picklable."""


def project_files(root: Path) -> list[Path]:
    """List the project's files, whether they are committed or not."""
    paths = [path for path in root.iterdir() if path.suffix in TOP_LEVEL_SUFFIXES]
    for folder in FOLDERS:
        for parent, children, names in os.walk(root / folder):
            children[:] = [name for name in children if not name.startswith((".", "__pycache__"))]
            paths += [Path(parent, name) for name in names if not name.startswith(".")]
    return sorted(filter(Path.is_file, paths), key=str)


def tree_hash(root: Path = ROOT) -> str:
    """Hash the names and contents of the project's files."""
    digest = hashlib.sha256()
    for path in project_files(root):
        digest.update(bytes(path.relative_to(root)) + b"\0" + hashlib.sha256(path.read_bytes()).digest())
    return digest.hexdigest()[:16]


def parser_of(description: str | None, count: int | None = None, is_parallel: bool = False) -> argparse.ArgumentParser:
    """Return a parser with the shared options. A campaign with seeds gives their default `count`."""
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--out", type=Path, metavar="FILE", help="append the results to FILE, and resume from it")
    if count is not None:
        parser.add_argument("--first", type=int, default=0, metavar="N", help="first seed (0)")
        parser.add_argument("--count", type=int, default=count, metavar="N", help=f"number of seeds ({count})")
    if is_parallel:
        parser.add_argument("--workers", type=int, default=1, metavar="N", help="number of cases to run at once (1)")
    return parser


def seeds_of(options: argparse.Namespace) -> range:
    return range(options.first, options.first + options.count)


def log_of(program: str, options: argparse.Namespace, may_differ: Sequence[str] = ()) -> Log:
    """Open the log that `--out` names. `may_differ` lists further options that do not change any result."""
    settings = {name: value for name, value in vars(options).items() if name not in (*SELECTING_OPTIONS, *may_differ)}
    return Log(options.out, {"program": program, **settings})


def read_log(path: Path) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the header and the results of any tree's log, without a last line that an interruption has cut short."""
    try:
        header, *pairs = map(json.loads, path.read_bytes().split(b"\n")[:-1])
        return {"tree": header["tree"], **header}, dict(pairs)
    except OSError as error:
        _refuse(f"{path}: {error.strerror}")
    except (ValueError, TypeError, KeyError):
        _refuse(f"{path} is not a log of results; name another file")


def _refuse(message: str) -> NoReturn:
    print(f"error: {message}", file=sys.stderr)
    sys.exit(2)


class Log:
    """The results of cases, as JSON values. Without a path they are kept only in memory."""

    def __init__(self, path: Path | None, settings: Mapping[str, Any], root: Path = ROOT) -> None:
        self._path = path
        self.results: dict[str, Any] = {}
        if path is None:
            return
        line = json.dumps({"tree": tree_hash(root), **settings}, default=str)
        if not path.exists() or not path.stat().st_size:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(line + "\n", encoding="utf-8")
        header, self.results = read_log(path)
        for name, value in json.loads(line).items():
            if header.get(name) != value:
                _refuse(f"{path} has results for {name} {header.get(name)}, not {value}; name another file")
        os.truncate(path, path.read_bytes().rindex(b"\n") + 1)

    def add(self, case: str, result: Any) -> Any:
        """Record a result, and return it as a resumed run would read it."""
        line = json.dumps([case, result])
        if self._path is not None:
            with self._path.open("a", encoding="utf-8") as file:
                file.write(line + "\n")
        self.results[case] = json.loads(line)[1]
        return self.results[case]

    def once(self, case: str, job: Job) -> Any:
        """Return the recorded result of a case, or else run it."""
        return self.results[case] if case in self.results else self.add(case, job())

    def run(self, cases: Mapping[str, Job], workers: int = 0) -> Iterator[tuple[str, Any]]:
        """Yield each case with its result, in order. Only those run that the log lacks."""
        with closing(run_jobs([job for case, job in cases.items() if case not in self.results], workers)) as results:
            for case in cases:
                yield case, self.once(case, results.__next__)


def run_jobs(jobs: Sequence[Job], workers: int) -> Generator[Any, None, None]:
    """Yield the results of the jobs in order. They run in forked processes, or in this one if `workers` is 0."""
    global _jobs
    if not workers:
        yield from (job() for job in jobs)
        return
    _jobs = jobs
    pool = ProcessPoolExecutor(workers, multiprocessing.get_context("fork"))
    try:
        yield from pool.map(_run_job, range(len(jobs)))
    finally:
        pool.shutdown(cancel_futures=True)


def _run_job(index: int) -> Any:
    return _jobs[index]()

"""Builds the driver of Canonical's libraft, and records its runs for `comitia validate --spec raft/RaftGeneral`.

    python -m tests.tools.rafts.record libraft runs/ --count 30

It needs a C compiler, and the library's package from Debian 12.
"""

from __future__ import annotations

import argparse
import shutil
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).parent
DRIVERS = {"libraft": [], "libraft-states": ["-DSTATES"]}


def missing_package(package: str, version: str, compiler: str) -> str | None:
    """Return a message unless the compiler and that version of a Debian package are installed."""
    if shutil.which(compiler) and shutil.which("dpkg-query"):
        query = ["dpkg-query", "--show", "--showformat=${Version}", package]
        if subprocess.run(query, capture_output=True, text=True, check=False).stdout.startswith(version):
            return None
    return f"needs Debian's {package} {version} and `{compiler}`"


def missing() -> str | None:
    """Return a message if the driver cannot be built here."""
    return missing_package("libraft-dev", "0.15.0", "cc")


def record(name: str, folder: Path, count: int) -> list[Path]:
    """Build the driver in `folder`, and return the logs of the first `count` seeds."""
    folder.mkdir(parents=True, exist_ok=True)
    program = folder.resolve() / name
    subprocess.run(["cc", "-o", program, HERE / "libraft.c", "-lraft", *DRIVERS[name]], check=True)
    logs = [folder / f"{name}-{seed}.ndjson" for seed in range(count)]
    for seed, log in enumerate(logs):
        with log.open("wb") as output:
            subprocess.run([program, str(seed)], stdout=output, check=True, timeout=300)
    program.unlink()
    return logs


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", choices=DRIVERS)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--count", type=int, default=30)
    options = parser.parse_args()
    if message := missing():
        sys.exit(message)
    record(options.name, options.folder, options.count)


if __name__ == "__main__":
    main()

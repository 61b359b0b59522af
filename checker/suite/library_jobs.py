"""Assembles the CI job that `comitia new --from LIBRARY` writes for a Raft library in Go.

`libraries/common` has the files that the jobs share, and each other folder there has those of one library.
"""

from __future__ import annotations

from pathlib import Path

TEMPLATES = Path(__file__).with_name("libraries")
LIBRARIES = ("etcd-raft", "hashicorp-raft")
PACKAGE = "raftcheck"
GO_MODULE = "go.mod"
PLACES = {
    "go.mod.in": GO_MODULE,
    "gitignore.in": f"{PACKAGE}/.gitignore",
    f"{PACKAGE}.yml": f".github/workflows/{PACKAGE}.yml",
}
"""The templates that do not keep their name in the package's folder."""


def job_files(library: str, folder: Path) -> dict[str, str]:
    """Return the text of each file of the job, by its path in `folder`. Within a Go module, the job joins that."""
    paths = sorted(path for part in ("common", library) for path in (TEMPLATES / part).glob("[!.]*.*"))
    texts = {PLACES.get(path.name, f"{PACKAGE}/{path.name}"): path.read_text(encoding="utf-8") for path in paths}
    root = folder.resolve()
    if any((parent / GO_MODULE).is_file() for parent in (root, *root.parents)):
        del texts[GO_MODULE]
    return texts

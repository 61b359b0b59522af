"""Finds the original of a copy: the bundled protocol as it was when the copy was made.

Each protocol's folder has a file ORIGIN with a digest of its modules and configurations, which a copy takes along. If
the installed protocol has another digest, the original is taken from ARCHIVE, which has those of all releases since
0.8.0. Its member INDEX lists the files of each. Those are stored under their hashes, so that releases share them.
"""

from __future__ import annotations

import json
import shutil
import tomllib
import weakref
from pathlib import Path

from ....model.files import is_file, read_data
from ...targets.catalog import Suite, bundled_suite, specs_folder

ORIGIN = "origin.toml"
ARCHIVE = Path(__file__).with_name("originals.zip")
INDEX = "index.json"


def digest_in(folder: Path) -> str | None:
    """Return the digest in a folder's file ORIGIN, or None if there is none."""
    if not is_file(folder / ORIGIN):
        return None
    try:
        return str(tomllib.loads(read_data(folder / ORIGIN).decode("utf-8-sig")).get("digest"))
    except (tomllib.TOMLDecodeError, UnicodeDecodeError):  # the report says that the original is unknown
        return None


def original_of(copy: Path, protocol: str) -> Suite | None:
    """Return the suite from which a folder was copied, or None if that is unknown."""
    digest = digest_in(copy)
    if digest is None:
        return None
    if digest == digest_in(specs_folder() / protocol):
        return bundled_suite(protocol)
    return _from_archive(protocol, digest)


def _from_archive(protocol: str, digest: str) -> Suite | None:
    """Unpack an earlier original into a temporary folder, which lasts as long as the suite."""
    from tempfile import mkdtemp
    from zipfile import ZipFile

    with ZipFile(ARCHIVE) as archive:
        files = json.loads(archive.read(INDEX)).get(f"{protocol}/{digest}")
        if files is None:
            return None
        root = Path(mkdtemp(prefix="comitia-original-"))
        (root / protocol).mkdir()
        for name, member in files.items():
            (root / protocol / name).write_bytes(archive.read(member))
    suite = Suite(protocol, root)
    weakref.finalize(suite, shutil.rmtree, root, ignore_errors=True)
    return suite

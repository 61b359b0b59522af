"""Adds the bundled protocols to the archive from which later releases take the originals of copies.

    python -m tests.tools.originals

Run it for each release.
"""

import json
from hashlib import sha256
from zipfile import ZIP_DEFLATED, ZipFile, ZipInfo

from comitia.checker.hunts.edits.origins import ARCHIVE, INDEX, digest_in
from comitia.checker.targets.catalog import MODELS, specs_folder
from comitia.checker.targets.protocol_folders import FOLLOWED_MODULES


def read_members():
    if not ARCHIVE.exists():
        return {}
    with ZipFile(ARCHIVE) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def main():
    members = read_members()
    index = json.loads(members.get(INDEX, "{}"))
    for protocol in FOLLOWED_MODULES:
        folder = specs_folder() / protocol
        paths = [*folder.glob("*.tla"), *folder.glob("*.cfg"), folder / MODELS]
        key = f"{protocol}/{digest_in(folder)}"
        if key not in index:
            index[key] = {path.name: sha256(path.read_bytes()).hexdigest() for path in paths}
            members |= {index[key][path.name]: path.read_bytes() for path in paths}
    members[INDEX] = json.dumps(index, indent=1, sort_keys=True).encode()
    with ZipFile(ARCHIVE, "w") as archive:
        for name, content in sorted(members.items()):
            archive.writestr(ZipInfo(name), content, ZIP_DEFLATED, compresslevel=9)


if __name__ == "__main__":
    main()

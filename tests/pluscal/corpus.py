"""Compares our translator with the official one on every algorithm under some folders.

python -m tests.pluscal.corpus --jar tla2tools.jar FOLDER...
"""

import argparse
import sys
from collections import Counter
from pathlib import Path

from comitia.model.files import read_source
from comitia.model.pluscal.algorithm import find_algorithm

from .official import AGREEMENT, Official, compare


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.pluscal.corpus", description=__doc__)
    parser.add_argument("folders", nargs="+", type=Path)
    parser.add_argument("--jar", type=Path, required=True)
    arguments = parser.parse_args()
    counts = Counter()
    with Official(arguments.jar) as official:
        for path in sorted(path for folder in arguments.folders for path in folder.rglob("*.tla")):
            source = read_source(path)
            if find_algorithm(source):
                outcome = compare(source, official.translate(source))
                counts[outcome.partition(":")[0]] += 1
                if outcome not in AGREEMENT:
                    print(f"{path}: {outcome}", flush=True)
    print(dict(counts))
    return int(not counts.keys() <= set(AGREEMENT))


if __name__ == "__main__":
    sys.exit(main())

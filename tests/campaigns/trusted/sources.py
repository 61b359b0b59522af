"""Lists the trusted modules, and the faults that were written by hand."""

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

from ...imports import ROOT

FAULTS = Path(__file__).with_name("faults.toml")


def trusted_patterns():
    """Return the patterns of paths in the README's list. Each item names a folder, and then its files."""
    readme = (ROOT / "tests" / "README.md").read_text(encoding="utf-8")
    section = readme.partition("\n## Trusted code\n")[2].partition("\n## ")[0]
    patterns = []
    for item in section.split("\n- ")[1:]:
        folder, *names = re.findall(r"`(.+?)`", item)
        patterns += [folder + name for name in names]
    return patterns


def trusted_modules():
    return sorted({path for pattern in trusted_patterns() for path in ROOT.glob(pattern) if path.suffix == ".py"})


@dataclass(frozen=True)
class Fault:
    """Replaces the only occurrence of `old` in a file. A fault in C++ names the `tests` to run."""

    name: str
    file: str
    old: str
    new: str
    effect: str
    tests: tuple[str, ...] = ()

    def faulty_text(self):
        text = (ROOT / self.file).read_text(encoding="utf-8")
        if text.count(self.old) != 1:
            raise ValueError(f"{self.name}: {self.file} has its old text {text.count(self.old)} times")
        return text.replace(self.old, self.new)

    def lines(self):
        text = (ROOT / self.file).read_text(encoding="utf-8")
        first = text.count("\n", 0, text.index(self.old)) + 1
        return range(first, first + self.old.rstrip().count("\n") + 1)


def read_faults(path):
    return [Fault(name, **fields) for name, fields in tomllib.loads(path.read_text(encoding="utf-8")).items()]

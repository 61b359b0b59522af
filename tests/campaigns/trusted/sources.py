"""Lists the trusted files, and the written faults."""

import re
import tomllib
from dataclasses import dataclass
from pathlib import Path

from ...imports import ROOT, SOURCE_FOLDERS

FAULTS = Path(__file__).with_name("faults.toml")
SUFFIXES = (".py", ".cpp", ".hpp")


def exempt_paths():
    """Return the files and folders in the README's list of the code that is not trusted."""
    readme = (ROOT / "tests" / "README.md").read_text(encoding="utf-8")
    section = readme.partition("\n## Trusted code\n")[2].partition("\n## ")[0]
    items = re.findall(r"^- .+", section, re.MULTILINE)
    return [ROOT / name for item in items for name in re.findall(r"`(.+?)`", item)]


def trusted_files():
    """Return all Python and C++ of the package that is not exempt. So a new file is trusted."""
    exempt = exempt_paths()
    sources = (path for folder in SOURCE_FOLDERS for path in (ROOT / folder).rglob("*") if path.suffix in SUFFIXES)
    return sorted(path for path in sources if not any(map(path.is_relative_to, exempt)))


def trusted_modules():
    return [path for path in trusted_files() if path.suffix == ".py"]


@dataclass(frozen=True)
class Fault:
    """Replaces the only occurrence of `old` in a file. `test` is a case of the gate that then fails."""

    name: str
    file: str
    old: str
    new: str
    effect: str
    test: str | None = None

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

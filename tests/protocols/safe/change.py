"""A safe change of a core, with the edits of the specification that it needs."""

import pkgutil
from dataclasses import dataclass
from importlib import import_module
from pathlib import Path

from click.testing import CliRunner
from comitia.checker.commands.cli import main


@dataclass(frozen=True)
class SafeChange:
    """A subclass of a core. Each of `edits` is a file of the protocol's copy, a text in it, and its replacement."""

    core: type
    edits: tuple[tuple[str, str, str], ...] = ()
    needs_more_servers: bool = False
    """True if the change tolerates fewer faults in a cluster of some size."""

    def target(self, protocol, folder):
        """Return what `verify` compares the core with: the protocol, or an edited copy in `folder`."""
        if not self.edits:
            return protocol
        copy = folder / "mine"
        assert CliRunner().invoke(main, ["new", str(copy), "--from", protocol]).exit_code == 0
        for file, old, new in self.edits:
            text = (copy / file).read_text(encoding="utf-8")
            assert text.count(old) == 1, f"{file} has changed"
            (copy / file).write_text(text.replace(old, new), encoding="utf-8")
        return copy


def safe_changes():
    """Return the protocol and the change for each id. Each protocol's module in this package has `CHANGES`."""
    protocols = [
        module.name for module in pkgutil.iter_modules([str(Path(__file__).parent)]) if module.name != "change"
    ]
    return {
        f"{protocol}-{change.core.__name__}": (protocol, change)
        for protocol in protocols
        for change in import_module(f"{__package__}.{protocol}").CHANGES
    }

"""Keeps models working that take `GeneralSpec` from RaftGeneral, which defined it up to release 0.4.0.

It has moved to RaftPipelined. RaftGeneral cannot export it again: such models also need `Init`, `vars` and `TypeOK` of
Raft.tla, and later models use these names for other variables. So a model that cannot be loaded gets a second try, in
which RaftGeneral stands for RaftPipelined. A model that can be loaded never changes its meaning.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

from ..diagnostics import ConfigError, SemanticError, SpecError
from ..files import UNSAVED, is_file
from ..warning_kinds import old_warning

OLD_HOME = "RaftGeneral.tla"
NEW_HOME = "RaftPipelined.tla"
FORWARDING_MODULE = "---- MODULE RaftGeneral ----\nEXTENDS RaftPipelined\n====\n"
WARNING = old_warning(
    "RaftGeneral is read as RaftPipelined, to which GeneralSpec and the other definitions that this model needs have "
    "moved; name that module instead"
)
T = TypeVar("T")


def with_moved_definitions(load: Callable[[], T]) -> T:
    """Call `load`, a second time if need be. If both tries fail, raise the first error."""
    # `files.read_source` asks the function in UNSAVED for a text that replaces a file. The first try uses this hook
    # only to learn whether RaftGeneral is read, and the second to replace it.
    unsaved_text = UNSAVED.get()
    old_homes: set[Path] = set()

    def note_old_home(path: Path) -> str | None:
        if path.name == OLD_HOME and is_file(path.with_name(NEW_HOME)):
            old_homes.add(path)
        return unsaved_text(path)

    token = UNSAVED.set(note_old_home)
    try:
        return load()
    except (SemanticError, ConfigError) as error:
        # The second try must not hide a mistake in an edited RaftGeneral.
        if not old_homes or error.span is None or error.span.source.path in old_homes:
            raise
        UNSAVED.set(lambda path: FORWARDING_MODULE if path in old_homes else unsaved_text(path))
        try:
            return load()
        except SpecError:
            raise error from None
    finally:
        UNSAVED.reset(token)

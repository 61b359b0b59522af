"""`comitia.check_store`: feeds a store what a core persists, and compares what it loads after restarts and crashes."""

from __future__ import annotations

import asyncio
import inspect
import sys
import tempfile
from collections.abc import Callable, Generator, Iterable, Sequence
from contextlib import closing, contextmanager
from pathlib import Path
from types import FrameType
from typing import Any

from ...model.diagnostics import require_posix
from .disk import Contents, StrictDisk
from .durable import difference, interrupted
from .stories import STORIES
from .syncs import WRITING_CALLS, track_syncs

NEW = "in an empty folder"
NO_FILES = "the store has written nothing to its folder; if it keeps its data elsewhere, pass `crashes=False`"
SYNC_HINT = "hint: before `save` returns, flush and fsync each file, and fsync the folder after a rename"


def check_store(protocol: str, open_store: Callable[[Path], Any], *, crashes: bool = True) -> None:
    """Test a store for the core of `protocol`, "raft" or "pbft". Raise AssertionError with the step and the field.

    `open_store(folder)` returns the store of one server, with the methods `load()`, which returns a `DurableState`,
    `save(persist)`, and optionally `close()`. They may be `async`. With `crashes`, all data must be in the folder,
    since it is copied as a crash or a power loss would leave it.
    """
    __tracebackhide__ = True
    if protocol not in STORIES:
        raise ValueError(f"there is a suite for the stores of {' and '.join(STORIES)}, but none for {protocol!r}")
    if crashes:
        require_posix("`check_store` with crashes")
    tell_story, new_state = STORIES[protocol]
    story = tell_story()
    with tempfile.TemporaryDirectory(prefix="comitia-") as root, closing(asyncio.Runner()) as runner:
        suite = _Suite(open_store, Path(root).resolve(), runner, new_state())
        for check in (suite.reopen_each_time, suite.crash_each_time) if crashes else (suite.reopen_each_time,):
            for server, persists in story.items():
                check(server, persists)
        if crashes:
            suite.fail_sync(*next(iter(story.items())))


class _Suite:
    def __init__(self, open_store: Callable[[Path], Any], root: Path, runner: asyncio.Runner, new_state: Any) -> None:
        self._open_store = open_store
        self._root = root
        self._runner = runner
        self._new_state = new_state

    def reopen_each_time(self, server: str, persists: Sequence[Any]) -> None:
        """Give each write to a store that has just been opened."""
        __tracebackhide__ = True
        folder = self._new_folder({})
        expected = self._new_state
        moment = NEW
        for number, persist in enumerate([*persists, None], 1):
            with self._opened(folder, moment, [expected]) as (store, _):
                if persist is not None:
                    moment = f"after {_write_text(server, number, persist)}, and a restart"
                    self._call(_write_text(server, number, persist), store.save, persist)
                    expected = expected.after(persist)

    def crash_each_time(self, server: str, persists: Sequence[Any]) -> None:
        """Give all writes to one store. Start others from each state in which it leaves the disk."""
        __tracebackhide__ = True
        disk = StrictDisk(self._new_folder({}))
        expected = self._new_state
        writes = []
        with closing(disk), track_syncs(lambda: disk), self._opened(disk.folder, NEW, [expected]) as (store, _):
            for number, persist in enumerate(persists, 1):
                with _watching(disk) as during:
                    self._call(_write_text(server, number, persist), store.save, persist)
                writes.append((during, disk.contents(), disk.after_power_loss()))

        for number, (during, crashed, unpowered) in enumerate(writes, 1):
            write = _write_text(server, number, persists[number - 1])
            possible = list(interrupted(expected, persists[number - 1]))
            expected = possible[0]
            if not crashed:
                raise AssertionError(NO_FILES)
            self._recover(crashed, f"after {write}, and a crash", [expected], persists[number:])
            if unpowered != crashed:
                self._recover(unpowered, f"after {write}, and a power loss", [expected], persists[number:], SYNC_HINT)
            for fault, contents in during:
                if contents != crashed:
                    self._recover(contents, f"after {fault} during {write}", possible, persists[number - 1 :])

    def fail_sync(self, server: str, persists: Sequence[Any]) -> None:
        """Let the first write fail. The store must raise, unless it has made that write durable after all."""
        __tracebackhide__ = True
        disk = StrictDisk(self._new_folder({}))
        with closing(disk), track_syncs(lambda: disk), self._opened(disk.folder, NEW, [self._new_state]) as (store, _):
            disk.on_failure = lambda: None
            try:
                with _watching(disk):
                    self._call("", store.save, persists[0])
            except AssertionError:
                return
            disk.on_failure = None
            contents = disk.after_power_loss()
        moment = f"after {_write_text(server, 1, persists[0])}, whose fsync has failed, and a power loss"
        self._recover(contents, moment, [self._new_state.after(persists[0])], [], "hint: let `save` raise the error")

    def _recover(
        self, contents: Contents, moment: str, possible: Sequence[Any], later: Sequence[Any], hint: str = ""
    ) -> None:
        """Start a store from some files. It must load one of the `possible` states, and go on with the next write."""
        __tracebackhide__ = True
        folder = self._new_folder(contents)
        with self._opened(folder, moment, possible, hint) as (store, position):
            # A store that has lost the interrupted write gets it again. No core would follow a part of it with all.
            is_whole = len(possible) == 1 or position == 1
            if not (later and is_whole):
                return
            self._call(f"{moment}, the next write", store.save, later[0])
        with self._opened(folder, f"{moment}, another write and a restart", [possible[position].after(later[0])]):
            pass

    @contextmanager
    def _opened(self, folder: Path, moment: str, possible: Sequence[Any], hint: str = "") -> Generator[tuple[Any, int]]:
        """Open a store, and yield it with the position of the state that it has loaded in `possible`."""
        __tracebackhide__ = True
        store = self._call(moment, self._open_store, folder, hint=hint)
        try:
            found = self._call(moment, store.load, hint=hint)
            position = next((index for index, state in enumerate(possible) if not difference(found, state)), None)
            if position is None:
                lines = [f"{moment}: {difference(found, possible[0])}", hint]
                if len(possible) > 1:
                    lines[1] = f"Nor is it the state before, where {difference(found, possible[1])}; write atomically"
                raise AssertionError("\n".join(filter(None, lines)))
            yield store, position
        finally:
            if hasattr(store, "close"):
                self._call(moment, store.close)

    def _call(self, moment: str, function: Callable[..., Any], *arguments: object, hint: str = "") -> Any:
        __tracebackhide__ = True
        try:
            result = function(*arguments)
            return self._runner.run(result) if inspect.iscoroutine(result) else result
        except Exception as error:
            raise AssertionError(f"{moment}: the store raises {error!r:.200}\n{hint}".rstrip()) from error

    def _new_folder(self, contents: Contents) -> Path:
        folder = Path(tempfile.mkdtemp(dir=self._root))
        for name, data in contents.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_bytes(data)
        return folder


@contextmanager
def _watching(disk: StrictDisk) -> Generator[list[tuple[str, Contents]]]:
    """Yield a list that receives each new state in which a crash or a power loss would leave the disk."""
    seen: list[tuple[str, Contents]] = []

    def watch(_frame: FrameType, event: str, function: Any) -> None:
        if event != "c_return":
            return
        if function.__name__ in ("fsync", "fdatasync"):  # It was imported by name, before it was replaced.
            disk.sync_all()
        elif function.__name__ in WRITING_CALLS:
            for fault, contents in ("a crash", disk.contents()), ("a power loss", disk.after_power_loss()):
                if all(contents != earlier for _, earlier in seen):
                    seen.append((fault, contents))

    previous = sys.getprofile()
    sys.setprofile(watch)
    try:
        yield seen
    finally:
        sys.setprofile(previous)


def _write_text(server: str, number: int, persist: Any) -> str:
    return f"write {number} of {server} ({', '.join(_parts(persist))})"


def _parts(persist: Any) -> Iterable[str]:
    """Name the fields that a write sets."""
    return (name for name in persist.__dataclass_fields__ if getattr(persist, name) not in (None, ()))

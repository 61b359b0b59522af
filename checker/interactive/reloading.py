"""Keeps every walk that a page has shown, and loads the explorer's model again when its files change.

A page knows a walk only by its number, so undo and redo are lists of numbers. A number stands for the same trail for
ever, and each version of the model retraces that. So the steps that an edit forbids return when the edit is undone.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any, TypeVar

from ...model.diagnostics import InputError, SpecError
from ...model.values.steps import watched_by
from ..page.data import Data
from ..page.options import DiagramOptions
from ..targets.catalog import MODELS, Target
from .explorer import NO_REQUEST, Explorer, Reply, Request
from .session import Session
from .trail import Trail
from .walk import Walk

T = TypeVar("T")
BEATS_PER_REPORT = 200
"""A beat is a searched state, or one period of the evaluator's steps. So many take a few hundredths of a second."""
ANY_VERSION = ("start", "show", "load", "save")
"""The commands that refer to nothing on the screen, so that an edit does not outdate them."""


class _Progress:
    """Passes on the status of a command regularly. `send` may raise a BaseException to abandon the command."""

    def __init__(self, send: Callable[[str], None]) -> None:
        self._send = send
        self._status = ""
        self._beats = 0

    def beat(self, status: str | None = None) -> None:
        self._status = status or self._status
        self._beats += 1
        if self._beats % BEATS_PER_REPORT == 0:
            self._send(self._status)


class ReloadingExplorer:
    """The last version of a model that could be loaded. The constructor raises SpecError if the first one cannot."""

    def __init__(self, find: Callable[[], Target], diagram: DiagramOptions) -> None:
        self._find = find
        self._diagram = diagram
        self._lock = threading.Lock()
        self._version = 0
        self._trails = [Trail()]
        self._walks: dict[int, Walk] = {}
        """The walks that the current version has made or retraced, by the index of their trail."""
        self._hashes: dict[Path, object] = {}
        """The files to watch, each with its hash at the last successful load."""
        self._explorer = self._load()

    def _load(self) -> Explorer:
        # Hash before reading, so that an edit during the loading causes another one.
        before = _hashes(self._hashes)
        target = self._find()
        session = Session.open(target)
        explorer = Explorer(session, self._diagram)
        self._version += 1
        self._walks = {}

        files = [target.config, *(source.path for source in session.problem.sources if source.path)]
        if entry := target.model or target.proof:
            files.append(entry.root / entry.protocol / MODELS)
        self._hashes = _hashes([*files, *target.config.parent.glob("*.toml")]) | before
        return explorer

    def _reload(self) -> str:
        """Load the model if a file has changed. Return the error that prevents it, or ""."""
        try:
            if _hashes(self._hashes) != self._hashes:
                self._explorer = self._load()
        except SpecError as error:
            return f"The page shows the model as it was before this error.\n{error}"
        return ""

    def answer(self, command: str, request: Any, report: Callable[[str], None] = lambda _: None) -> Data:
        """Run a command, and pass its progress to `report`. Raise SpecError if it fails.

        The reply has a `run` if the page is to show a walk. If the page is out of date, that is its own walk, retraced.
        """
        number, length, choice = (_field(request, name, 0) for name in ("walk", "length", "choice"))
        text = _field(request, "text", "")
        if min(number, length, choice) < 0 or number >= len(self._trails):
            raise InputError(NO_REQUEST)

        progress = _Progress(report)
        with self._lock, watched_by(progress.beat):
            stale = self._reload()
            if number not in self._walks:
                self._walks[number] = self._explorer.retrace(self._trails[number])
            walk = self._walks[number]

            if _field(request, "version", self._version) != self._version and command not in ANY_VERSION:
                advice = "" if command in ("poll", "choices") else " Repeat your last command."
                reply = Reply({"note": f"The model was reloaded.{advice}"}, walk)
            elif command == "poll":
                reply = Reply()
            else:
                reply = self._explorer.answer(command, Request(walk, length, choice, text, progress.beat))

            data = {**reply.data, "stale": stale}
            if reply.walk is not None:
                data |= self._explorer.page_data(reply.walk)
                data |= {"version": self._version, "walk": number if reply.walk is walk else self._keep(reply.walk)}
            if reply.offer is not None:
                data["offer"] = self._keep(reply.offer)
            return data

    def _keep(self, walk: Walk) -> int:
        """Give a new walk its number."""
        self._trails.append(self._explorer.trail(walk))
        number = len(self._trails) - 1
        self._walks[number] = walk
        return number


def _field(request: Any, name: str, default: T) -> T:
    """Return a field of a request. Raise InputError unless it has the type of `default`."""
    value: Any = request.get(name, default) if isinstance(request, dict) else None
    if type(value) is not type(default):
        raise InputError(NO_REQUEST)
    return value


def _hashes(files: Iterable[Path]) -> dict[Path, object]:
    """Return a hash of each file, or the reason why it cannot be read."""
    stamps: dict[Path, object] = {}
    for file in files:
        try:
            stamps[file] = hash(file.read_bytes())
        except OSError as error:
            stamps[file] = error.strerror
    return stamps

"""Shows a running search's statistics on one line that is updated in place.

Outside a terminal, a long search prints a separate line now and then.
"""

from __future__ import annotations

import time
from typing import TextIO

from ..results.check_result import Stats, Usage

ERASE_LINE = "\r\x1b[2K"
LOG_SECONDS = 30.0
"""The time between two progress lines outside a terminal."""


class ProgressLine:
    """An Observer that keeps the latest statistics, and shows them on `stream`."""

    def __init__(self, stream: TextIO) -> None:
        self.last: Stats | None = None
        self._stream = stream
        self._is_terminal = stream.isatty()
        self._is_shown = False
        self._start = time.monotonic()
        self._previous = (self._start, 0)

    def progress(self, stats: Stats) -> None:
        """Show `stats`, with the rate measured since the previous call."""
        if stats.hint is not None and (self.last is None or self.last.hint != stats.hint):
            self.clear()
            print(f"hint: {stats.hint}", file=self._stream, flush=True)
        self.last = stats
        now = time.monotonic()
        then, generated = self._previous
        if not self._is_terminal and now - then < LOG_SECONDS:
            return
        rate = (stats.generated - generated) / (now - then) if now > then else 0.0
        self._previous = (now, stats.generated)
        if not self._is_terminal:
            print(f"progress: {progress_text(stats, rate, now - self._start)}", file=self._stream, flush=True)
            return
        import shutil  # slow to import

        width = shutil.get_terminal_size().columns - 1
        self._stream.write(ERASE_LINE + progress_text(stats, rate, now - self._start)[:width])
        self._stream.flush()
        self._is_shown = True

    def clear(self) -> None:
        """Erase the progress line, if it is shown."""
        if self._is_shown:
            self._stream.write(ERASE_LINE)
            self._stream.flush()
            self._is_shown = False


class ProgressBar:
    """Shows the finished share of a task on `stream`."""

    WIDTH = 20

    def __init__(self, stream: TextIO) -> None:
        self._stream = stream
        self._logged = time.monotonic()

    def show(self, share: float, text: str) -> None:
        if self._stream.isatty():
            import shutil  # slow to import

            line = f"[{'#' * int(share * self.WIDTH):{self.WIDTH}}] {share:.0%}, {text}"
            print(ERASE_LINE + line[: shutil.get_terminal_size().columns - 1], end="", file=self._stream, flush=True)
        elif time.monotonic() - self._logged >= LOG_SECONDS:
            self._logged = time.monotonic()
            print(f"progress: {share:.0%}, {text}", file=self._stream, flush=True)

    def close(self) -> None:
        if self._stream.isatty():
            print(ERASE_LINE, end="", file=self._stream, flush=True)


def progress_text(stats: Stats, rate: float, elapsed_seconds: float) -> str:
    """Format progress as `12,345 generated, 678 distinct, 90 on queue, depth 12, 3,456 states/s, 0:07`."""
    minutes, seconds = divmod(int(elapsed_seconds), 60)
    if stats.queries is not None:
        return f"nothing violated up to depth {stats.depth}, {stats.queries:,} solver queries, {minutes}:{seconds:02}"
    return (
        f"{stats.generated:,} generated, {stats.distinct:,} distinct, {stats.queue:,} on queue, "
        f"depth {stats.depth}, {rate:,.0f} states/s, {minutes}:{seconds:02}"
    ) + ("" if stats.usage is None else f"; {usage_text(stats.usage)}")


def usage_text(usage: Usage) -> str:
    """Format the use of resources as `peak memory 950 MB, disk 2,400 MB`."""
    disk = f", disk {usage.disk_bytes / 1e6:,.0f} MB" if usage.disk_bytes else ""
    return f"peak memory {usage.memory_bytes / 1e6:,.0f} MB{disk}"

"""The number of workers that `--workers auto` stands for."""

from __future__ import annotations

import os

AUTO = "auto"


def processors() -> int:
    """Return the number of processors that this process may use."""
    return len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1

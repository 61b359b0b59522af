"""Counts the processors that this process may use."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import suppress
from math import ceil
from pathlib import Path

AUTO = "auto"
QUOTA_FILES = (("cpu.max",), ("cpu.cfs_quota_us", "cpu.cfs_period_us"))
"""The files that hold a control group's quota and period, in versions 2 and 1."""


def processors(root: Path = Path("/")) -> int:
    """Return the number of processors that this process may use, by its affinity and its control groups."""
    count = len(os.sched_getaffinity(0)) if hasattr(os, "sched_getaffinity") else os.cpu_count() or 1
    for folder in control_groups("cpu", root):
        for names in QUOTA_FILES:
            with suppress(OSError, ValueError):  # the file is missing, or the quota is "max"
                text = " ".join((folder / name).read_text() for name in names)
                quota, period = map(int, text.split())
                if quota > 0:
                    count = min(count, ceil(quota / period))
    return count


def control_groups(controller: str, root: Path = Path("/")) -> Iterator[Path]:
    """Yield the folders of this process's control groups and their ancestors. In a container, not all of them exist."""
    try:
        membership = os.fsdecode((root / "proc/self/cgroup").read_bytes())
    except OSError:
        return
    for line in membership.splitlines():
        # A line is `4:cpu,cpuacct:/group` in version 1, and `0::/group` for all controllers in version 2.
        _, controllers, name = line.split(":", 2)
        if not controllers or controller in controllers.split(","):
            group = Path(name.lstrip("/"))
            mount = root / "sys/fs/cgroup" / (controller if controllers else "")
            yield from (mount / folder for folder in (group, *group.parents))

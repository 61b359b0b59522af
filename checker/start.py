"""Where the command `comitia` starts: a request to stop before it has anything to report ends it without a word.

Importing `cli` takes longer than a user may wait before pressing Ctrl-C. What is imported stays, so that it need not be
gone through for what can be collected, then or later.
"""

import gc
import sys
from collections.abc import Callable

from ..model.gc_pause import gc_paused
from .commands.interrupts import STOP_REQUESTS, exit_code_of
from .commands.streams import finish_streams, prepare_streams

CHECK_ALLOCATIONS = 500_000
"""New objects between two garbage collections. Most checks end sooner, and nearly all their objects stay in use."""
STACK_WORDS = 1 << 17


def _with_large_stack(command: Callable[[], object]) -> None:
    """Run a command below a frame that is so large that CPython allocates room for thousands more with it.

    CPython keeps frames in chunks of 16 KiB. Each call across the end of a chunk maps and unmaps memory, which slows
    deep recursion down.
    """
    command()


_with_large_stack.__code__ = _with_large_stack.__code__.replace(co_stacksize=STACK_WORDS)


def main() -> None:
    """Run the command line of `sys.argv`, and leave with its exit code."""
    try:
        STOP_REQUESTS.listen()
        prepare_streams()
        with gc_paused():
            from .cli import main as command

            gc.freeze()
        if sys.argv[1:2] == ["check"]:
            gc.set_threshold(CHECK_ALLOCATIONS)
        _with_large_stack(command)
    except KeyboardInterrupt as interrupt:
        sys.exit(exit_code_of(interrupt))
    except SystemExit as end:
        if isinstance(end.code, int):
            sys.exit(finish_streams(end.code))
        raise
    finally:
        gc.freeze()  # the system takes back what is left, faster than it could be looked through

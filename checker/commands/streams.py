"""Standard streams that hold whatever a terminal, a pipe or a job runner makes of them.

A stream that was closed is opened to nowhere, so that no file of ours gets its number. What a closed pipe does not take
is dropped: `comitia check … | head` still writes its files and ends with the exit code of its verdict. What a full disk
does not take is dropped too, and the end of the command says so. Characters that the encoding lacks are written as
escapes.
"""

from __future__ import annotations

import codecs
import io
import os
import sys

STANDARD_OUTPUT, STANDARD_ERROR = 1, 2
INCOMPLETE_OUTPUT = 255
"""The exit code of a command that succeeded but for its output."""


class _Output(io.FileIO):
    """Goes on where nobody reads any more, or nothing more can be written."""

    failure: OSError | None = None

    def write(self, data: object, /) -> int:
        try:
            return super().write(data)  # type: ignore[arg-type]
        except BrokenPipeError:
            pass
        except OSError as error:
            self.failure = self.failure or error
        return memoryview(data).nbytes  # type: ignore[arg-type]


_outputs: list[_Output] = []


def prepare_streams() -> None:
    """To be called once, before anything is opened or written."""
    codecs.register_error("json", _escaped)
    for number in range(STANDARD_ERROR + 1):
        try:
            os.fstat(number)
        except OSError:
            os.open(os.devnull, os.O_RDWR)  # which takes the lowest number that is free
    sys.stdout = _stream(STANDARD_OUTPUT, sys.stdout)
    sys.stderr = _stream(STANDARD_ERROR, sys.stderr)


def finish_streams(exit_code: int) -> int:
    """To be called at the end: the exit code of the command, which is no success if its output could not be written."""
    sys.stdout.flush()
    failure = next((output.failure for output in _outputs if output.failure is not None), None)
    if failure is None:
        return exit_code
    print(f"cannot write to standard output: {failure.strerror}", file=sys.stderr)
    return exit_code or INCOMPLETE_OUTPUT


def _stream(number: int, before: object) -> io.TextIOWrapper:
    encoding = before.encoding if isinstance(before, io.TextIOWrapper) else "utf-8"
    raw = _Output(number, "wb", closefd=False)
    if number == STANDARD_OUTPUT:
        _outputs.append(raw)
    is_prompt = number == STANDARD_ERROR or raw.isatty()
    return io.TextIOWrapper(io.BufferedWriter(raw), encoding, "json", line_buffering=is_prompt)


def _escaped(error: UnicodeError) -> tuple[str, int]:
    r"""Characters that the encoding of the output lacks are written `\u6f22`, which JSON reads too."""
    from json import dumps

    assert isinstance(error, UnicodeEncodeError)
    return dumps(error.object[error.start : error.end])[1:-1], error.end

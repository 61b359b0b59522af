"""Separates the exceptions that a fault explains from those that show a bug. Simulated hosts import this module too."""

from __future__ import annotations

OUTAGES = frozenset(
    {
        *("builtins.OSError", "builtins.EOFError", "http.HTTPException", "subprocess.TimeoutExpired"),
        *("httpx.TransportError", "aiohttp.ClientConnectionError", "aiohttp.ClientPayloadError"),
        "comitia.OutcomeUnknown",
    }
)
"""The classes that stand for a lost connection or a timeout, each with its top-level package. None is imported."""
ASSERTION_FAILED = "assertion failed"
CALL_FAILED = "call failed"
CALL_HINT = """hint: if this stands for a lost connection or a timeout, catch it and raise OSError
hint: if the node has turned the request away, raise comitia.Refused"""


class Refused(Exception):
    """A function of a test raises this if its request has certainly had no effect, and never will."""

    __module__ = "comitia"


def is_outage(error: BaseException) -> bool:
    """Return True if `error` is one of OUTAGES, or translates one with `raise … from`.

    An exception that merely occurs while an outage is handled is a bug of the handler.
    """
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_outage, error.exceptions))
    seen: list[BaseException] = []
    link: BaseException | None = error
    while link is not None and link not in seen and not isinstance(link, AssertionError):
        if any(f"{kind.__module__.partition('.')[0]}.{kind.__name__}" in OUTAGES for kind in type(link).__mro__):
            return True
        seen.append(link)
        link = link.__cause__ or (link.__context__ if link.__suppress_context__ else None)
    return False


def call_failure(error: BaseException, text: str) -> tuple[str, str]:
    """Return the rule and the report for an exception of a test's function that no fault explains."""
    return (ASSERTION_FAILED, text) if isinstance(error, AssertionError) else (CALL_FAILED, f"{text}\n{CALL_HINT}")

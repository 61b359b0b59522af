"""Consensus protocols specified in TLA+, checked, implemented, and compared with their specifications by trace
validation.

This is the top-level package. Its subpackages `checker`, `impl`, `model` and `specs` are top-level folders of the
source tree. The names exported here are imported on first use, so that `import comitia` stays fast.
"""

from __future__ import annotations

from importlib import import_module

TYPE_CHECKING = False  # replaces `typing.TYPE_CHECKING`, because importing `typing` would slow down `import comitia`
if TYPE_CHECKING:
    # These relative imports resolve only in the installed package, not in the source tree.
    from .checker.api import (  # pyright: ignore[reportMissingImports]
        Result,
        check,
        linearize,
        load,
        mutate,
        prove_inductive,
        prove_infer,
        scenarios,
        simulate,
        sweep,
        validate,
    )
    from .model.diagnostics import SpecError  # pyright: ignore[reportMissingImports]

__all__ = [
    "Result",
    "SpecError",
    "check",
    "linearize",
    "load",
    "mutate",
    "prove_inductive",
    "prove_infer",
    "scenarios",
    "simulate",
    "sweep",
    "validate",
]
__version__: str


def __getattr__(name: str) -> object:
    if name == "__version__":
        from importlib.metadata import version

        return version(__name__)
    if name in __all__:
        return getattr(import_module(".model.diagnostics" if name == "SpecError" else ".checker.api", __name__), name)
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> list[str]:
    return sorted({*globals(), *__all__, "__version__"})

"""The result of one tool on one spec, in a form that is the same for all tools."""

from __future__ import annotations

from dataclasses import dataclass

INTERNAL, TIMEOUT = "internal", "timeout"


@dataclass(frozen=True, slots=True)
class Outcome:
    """The result of checking one spec with one tool.

    `verdict` is a verdict of the checker, or INTERNAL or TIMEOUT. `steps` is the length of a finite counterexample.
    """

    verdict: str
    exit_code: int = 0
    generated: int | None = None
    distinct: int | None = None
    depth: int | None = None
    steps: int | None = None
    violated: str | None = None
    message: str = ""
    program: str = ""
    """The hash of the generated C++."""
    evaluations: dict[str, int] | None = None
    """The number of lines that each probe has printed, if any; see `generator.folds`."""
    warnings: str = ""
    """One line for each warning. They decide the exit code under `--strict`, so both engines must agree on them."""

    def __str__(self) -> str:
        counts = f"{self.generated} generated, {self.distinct} distinct, depth {self.depth}, {self.steps} steps"
        if self.evaluations:
            counts += f", probes {sorted(self.evaluations.items())}"
        heading = f"{self.verdict} {self.violated or ''} (exit code {self.exit_code}; {counts})"
        return "\n".join(filter(None, [heading, self.message, self.warnings]))

"""Runs the `check` commands of Apalache's integration tests: `python -m tests.campaigns.symbolic.apalache`.

Each command of test/tla/cli-integration-tests.md is translated to a configuration. Options that only concern Apalache's
own files and solver are dropped. Besides the usual classes of result, there are two that count as no agreement:
`answered` if Apalache rejects the input and Comitia gives a verdict, and `unstated` if the test shows no verdict.
"""

from __future__ import annotations

import re
import sys
import tempfile
from functools import partial
from pathlib import Path

import comitia

from ...support import worded
from .outcomes import AGREES, REFUSED, UNDECIDED, WRONG, Outcome, run_cases, timed_parser, verdict_of

COMMAND = re.compile(r"^\$ [^\n]*?apalache-mc check ([^\n|]*)[^\n]*\n(.*?)(?=^\$ |^```)", re.DOTALL | re.MULTILINE)
BEHAVIOUR = re.compile(r"\b(INIT|NEXT)\s+(\w+)")
DEFAULT_LENGTH = 10
NO_ERROR, VIOLATION, REJECTION = "no error", "violation", "rejection"


def expectation(output: str) -> str | None:
    """Return the kind of result that a test's expected output shows."""
    if "EXITCODE: ERROR (12)" in output:
        return VIOLATION
    if "EXITCODE: ERROR" in output:
        return REJECTION
    return NO_ERROR if re.search("EXITCODE: OK|outcome is: NoError|reports no error", output) else None


def configuration(folder: Path, flags: dict[str, str]) -> str:
    """Write the configuration for a command. As in Apalache, its flags take precedence over the file of `--config`."""
    text = (folder / flags["config"]).read_text(encoding="utf-8") if "config" in flags else ""
    for flag, keyword in (("init", "INIT"), ("next", "NEXT")):
        if flag in flags or not re.search(rf"^\s*({keyword}|SPECIFICATION)\b", text, re.MULTILINE):
            text = re.sub(rf"\b({keyword}|SPECIFICATION)\s+\w+", "", text)
            text += f"\n{keyword} {flags.get(flag, keyword.capitalize())}"
    for flag, keyword in (("inv", "INVARIANT"), ("temporal", "PROPERTY")):
        text += f"\n{keyword} {flags[flag]}" if flag in flags else ""
    return text


def without_stuttering(module: Path, config: Path) -> Path:
    """Add WF(Next) to a model with INIT and NEXT, because Apalache's behaviours do not stutter. Return the new root."""
    text = config.read_text(encoding="utf-8")
    names = dict(re.findall(BEHAVIOUR, text))
    if not names:
        return module
    variables = f"<<{', '.join(comitia.load(module, config=config).variables)}>>"
    spec = f"FairSpec == {names['INIT']} /\\ [][{names['NEXT']}]_{variables} /\\ WF_{variables}({names['NEXT']})"
    root = config.with_name("Fair.tla")
    root.write_text(f"---- MODULE Fair ----\nEXTENDS {module.stem}\n{spec}\n====\n", encoding="utf-8")
    config.write_text(BEHAVIOUR.sub("", text) + "\nSPECIFICATION FairSpec", encoding="utf-8")
    return root


def check(folder: Path, command: str) -> comitia.Result:
    """Run a command. Apalache reports a deadlock only if no behaviour reaches the length, so do the same."""
    flags = dict(re.findall(r"--([\w-]+)=(\S+)", command))
    module = folder / next(word for word in command.split() if not word.startswith("-"))
    depth = int(flags.get("length", DEFAULT_LENGTH)) + 1
    with tempfile.TemporaryDirectory() as scratch:
        config = Path(scratch) / "Model.cfg"
        config.write_text(configuration(folder, flags), encoding="utf-8")
        root = without_stuttering(module, config) if "PROPERT" in config.read_text(encoding="utf-8") else module
        options = {"config": config, "library": [module.parent], "cinit": flags.get("cinit")}
        run = partial(comitia.check, root, engine="symbolic", max_depth=depth, **options)
        result = run(deadlock=False)
        is_short = verdict_of(result) in ("pass", "incomplete") and result.depth < depth
        return run() if is_short and "no-deadlock" not in flags else result


def outcome(folder: Path, command: str, expected: str | None) -> Outcome:
    try:
        result = check(folder, command)
    except (comitia.SpecError, FileNotFoundError) as error:
        return AGREES if expected == REJECTION else REFUSED, str(error)
    headline = result.report.partition("\n")[0]
    if result.error is not None or verdict_of(result) == "assumption":
        return AGREES if expected == REJECTION else REFUSED, result.error or headline
    # A model without an initial state is a deadlock for Apalache. Like TLC, Comitia passes it, with a warning.
    is_empty = any("nothing was checked" in warning for warning in worded(result.warnings))
    found = NO_ERROR if verdict_of(result) in ("pass", "incomplete") and not is_empty else VIOLATION
    if any("gave up" in warning for warning in worded(result.warnings)):
        return UNDECIDED, headline
    if expected in (None, REJECTION):
        return "unstated" if expected is None else "answered", headline
    return AGREES if found == expected else WRONG, f"{expected} expected; {headline}"


def main() -> int:
    parser = timed_parser(__doc__, 30)
    parser.add_argument("--apalache", type=Path, required=True, help="a checkout of apalache-mc/apalache")
    options = parser.parse_args()
    folder = options.apalache / "test" / "tla"
    commands = COMMAND.findall((folder / "cli-integration-tests.md").read_text(encoding="utf-8"))
    cases = {
        f"{number} {command.strip()}": partial(outcome, folder, command, expectation(output))
        for number, (command, output) in enumerate(commands, 1)
    }
    return run_cases(cases, options)


if __name__ == "__main__":
    sys.exit(main())

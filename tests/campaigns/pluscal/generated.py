"""Compares generated algorithms with the official translator and, with --check, their state counts with TLC's.

python -m tests.campaigns.pluscal.generated --jar tla2tools.jar --first 0 --count 2000 --check --out results.jsonl
"""

import random
import re
import sys
import tempfile
from contextlib import closing
from functools import partial
from pathlib import Path

from comitia.model.pluscal.algorithm import find_markers
from comitia.model.pluscal.modules import parse_with_algorithm
from comitia.model.source import Source

from ...differential.generator.specs import Spec
from ...differential.runner.bench import Bench, Setup
from ...differential.runner.comparison import TLC, disagreement
from ...differential.runner.outcome import TIMEOUT
from ...model.pluscal.generator import CONFIG, generate
from ...model.pluscal.official import AGREEMENT, Official, compare
from ...support import worded
from ...tools.runner import log_of, parser_of, seeds_of
from .tally import Tally

CHECKED = ("equal counts", "equal verdicts", "too large", "edit noticed", "edit without effect")
EDITS = (
    (r"\b[02]\b", "1"),
    (r" \+ ", " - "),
    (r" = ", " # "),
    (r"\bfair\+? ", ""),
    (r"\b(await|when) ", "assert "),
    (r"\bx\b", "y"),
    (r" => ", " /\\ "),
    (r"\bStep\d+:[+-]?", ""),
    (r"(?m)^ *[^\n]*:= [^\n]*;$", "skip;"),
)


def compare_checks(bench, algorithm, translated):
    """Check the untranslated module in Comitia, and the official translation in TLC."""
    ours = bench.run(Spec({"Main.tla": algorithm, "Main.cfg": CONFIG}, "pluscal"), ["interpreted"])["interpreted"]
    if ours.verdict == TIMEOUT:
        return "too large"
    config = CONFIG + "CONSTANT defaultInitValue = defaultInitValue\n" * ("defaultInitValue" in translated)
    theirs = bench.run(Spec({"Main.tla": translated, "Main.cfg": config}, "pluscal"), [TLC])[TLC]
    return disagreement(ours, theirs) or ("equal counts" if ours.verdict == "pass" else "equal verdicts")


def edited(text, seed):
    """Change one token of the algorithm in a module, or delete one of its lines."""
    chooser = random.Random(seed)
    start, end = text.index("algorithm Main"), text.index("\\* BEGIN TRANSLATION")
    pattern, new = chooser.choice(EDITS)
    matches = list(re.compile(pattern).finditer(text, start, end))
    match = chooser.choice(matches) if matches else None
    return text[: match.start()] + new + text[match.end() :] if match else text


def compare_edit(official, translated, seed):
    """Edit a translated algorithm. We must warn if, and only if, the official translation changes."""

    def definitions(source):
        begin, end = find_markers(source)
        text = re.sub(r'\\\*.*|"Failure of[^"]*"', "", source.text[begin.end() : end.start()])
        return text.split()

    source = Source("Main.tla", edited(translated.text, seed))
    again = official.translate(source)
    is_changed = isinstance(again, str) or definitions(again) != definitions(translated)
    is_noticed = any("PlusCal algorithm" in text for _, text in worded(parse_with_algorithm(source).warnings))
    return {(True, True): "edit noticed", (False, False): "edit without effect"}.get(
        (is_changed, is_noticed), "edit missed" if is_changed else "false alarm"
    )


def main():
    parser = parser_of(__doc__, count=200)
    parser.add_argument("--jar", type=Path, required=True)
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--check", action="store_true", help="also check each model; TLA2TOOLS_JAR must name the jar")
    mode.add_argument("--edit", action="store_true", help="instead edit each algorithm after its translation")
    arguments = parser.parse_args()
    kind = "check" if arguments.check else "edit" if arguments.edit else "translation"
    tally = Tally((*AGREEMENT, *CHECKED), log_of("pluscal.generated", arguments, may_differ=("check", "edit")))
    with (
        tempfile.TemporaryDirectory() as scratch,
        Official(arguments.jar) as official,
        closing(Bench(Setup(Path(scratch)))) as bench,
    ):

        def outcome_of(seed):
            source = Source("Main.tla", generate(seed))
            theirs = official.translate(source)
            outcome = compare(source, theirs)
            if outcome == "equal" and arguments.edit:
                return compare_edit(official, theirs, seed)
            return (
                compare_checks(bench, source.text, theirs.text) if outcome == "equal" and arguments.check else outcome
            )

        for seed in seeds_of(arguments):
            tally.add(f"{kind} of seed {seed}", partial(outcome_of, seed))
    return tally.finish()


if __name__ == "__main__":
    sys.exit(main())

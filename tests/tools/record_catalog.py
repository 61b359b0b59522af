"""Checks bundled models and writes their state counts and warnings into `models.toml`.

    python -m tests.tools.record_catalog 'paxos/*' 'raft/with-*'

A model whose verdict differs from the recorded one is reported and left unchanged. Models that generate at most
`--tlc-states` states are also checked by TLC, which must agree and is then named as the source of the counts.
New warnings are printed. Read them: one may show that the model misses its purpose.
"""

from __future__ import annotations

import argparse
import json
import re
import sys
from collections import Counter
from fnmatch import fnmatch
from pathlib import Path
from tempfile import TemporaryDirectory

from comitia.checker.api import Request, run_check
from comitia.checker.commands import tlc_runner as tlc
from comitia.checker.results.check_result import CheckResult, Verdict
from comitia.checker.targets.catalog import MODELS, CatalogModel, catalog, find_target, specs_folder
from comitia.checker.targets.expected_warnings import KINDS, Topic, count_topics, topic_of

from ..differential.test_catalog import figures_of, run_in_tlc

FIELDS = re.compile(r"^(?:generated|distinct|depth|source) = .*\n", re.MULTILINE)
TWIN = re.compile(r"^twin = .*$", re.MULTILINE)


def source_of(model: CatalogModel, ours: CheckResult, tlc_states: int) -> str:
    """Return the source to record for the counts, after comparing them with TLC's if the model is small enough."""
    if model.simulate is not None or (tlc_states and ours.stats.generated > tlc_states):
        return "Comitia"
    with TemporaryDirectory() as folder:
        theirs = run_in_tlc(model, Path(folder))
    figures = (theirs.verdict, theirs.violated, theirs.generated, theirs.distinct, theirs.depth)
    compared = slice(1 if ours.verdict is Verdict.PROPERTY else None)  # TLC stops early at a liveness violation
    if figures[compared] != figures_of(ours)[compared]:
        sys.exit(f"{model.name}: Comitia gives {figures_of(ours)}, TLC gives {figures}\n{theirs.message}")
    version = re.search(r"TLC2 Version (\d+\.\d+)", theirs.output)
    return f"TLC {version[1] if version else tlc.installation().jar.name}, -workers 1"


def entry_range(text: str, model: CatalogModel) -> tuple[int, int]:
    """Return the start and end of the model's entry in `text`. A twin shares the entry of its seeded bug."""
    name = (model.twin_of or model.name).partition("/")[2]
    start = text.index(f'\nname = "{name}"\n')
    return start, (text + "\n").index("\n\n", start) + 1


def with_warnings(text: str, model: CatalogModel, topics: Counter[Topic]) -> str:
    """Return the text of `models.toml` in which the model expects the warnings on `topics`."""
    key = "warnings" if model.twin_of is None else "twin_warnings"
    start, end = entry_range(text, model)
    entry = re.sub(rf"^{key}\..*\n", "", text[start:end], flags=re.MULTILINE)
    for kind in KINDS:
        names = sorted(name + f"*{count}" * (count > 1) for (of, name), count in topics.items() if of == kind)
        if names:
            entry += f"{key}.{kind} = {json.dumps(True if names == [''] else names)}\n"
    return text[:start] + entry + text[end:]


def record_warnings(model: CatalogModel, warnings: tuple[str, ...]) -> None:
    file = specs_folder() / model.protocol / MODELS
    file.write_text(with_warnings(file.read_text(encoding="utf-8"), model, count_topics(warnings)), encoding="utf-8")


def record(model: CatalogModel, result: CheckResult, source: str) -> None:
    """Write the counts into the model's entry or, for a derived twin, into the `twin` field of its seeded bug."""
    stats, file = result.stats, specs_folder() / model.protocol / MODELS
    fields = [f"generated = {stats.generated}", f"distinct = {stats.distinct}", f"depth = {stats.depth}"]
    text = file.read_text(encoding="utf-8")
    if f'source = "{source}"' not in text.partition("[[model]]")[0]:
        fields.append(f'source = "{source}"')
    start, end = entry_range(text, model)
    entry = text[start:end]
    if model.twin_of is None:
        twin = "".join(line + "\n" for line in TWIN.findall(entry))
        entry = FIELDS.sub("", entry.replace(twin, "")) + "".join(line + "\n" for line in fields) + twin
    else:
        simulate = re.findall(r"simulate = \{.*?\}", TWIN.findall(entry)[0])
        entry = TWIN.sub(f"twin = {{ {', '.join(simulate + fields)} }}", entry)
    file.write_text(text[:start] + entry + text[end:], encoding="utf-8")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="+", metavar="PATTERN", help="model names, with * as a wildcard")
    parser.add_argument("--missing", action="store_true", help="only models that have no counts yet")
    parser.add_argument("--engine", default="auto")
    parser.add_argument("--tlc-states", type=int, default=200_000, metavar="N", help="default 200000; 0: all")
    options = parser.parse_args()
    status = 0
    for model in catalog():
        if not any(fnmatch(model.name, one) for one in options.patterns) or (options.missing and model.generated):
            continue
        result = run_check(find_target(model.name), Request(options.engine))
        figures = figures_of(result)
        if figures[:2] != (model.verdict, model.violated):
            status, outcome = 1, f"UNEXPECTED {result.error or ''}"
        elif figures[2:] == (model.generated, model.distinct, model.depth) and (model.source or "").startswith("TLC"):
            outcome = "same counts"
        else:
            outcome = source_of(model, result, options.tlc_states)
            record(model, result, outcome)
        print(model.name, *figures, f"{result.stats.seconds:.1f} s:", outcome, flush=True)
        if figures[:2] == (model.verdict, model.violated):
            record_warnings(model, result.warnings)
        for warning in result.unexpected_warnings:
            print("  new warning:" if topic_of(warning) else "  UNEXPECTED warning:", warning, flush=True)
            status |= topic_of(warning) is None
    return status


if __name__ == "__main__":
    sys.exit(main())

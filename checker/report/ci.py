"""Formats the outcomes of tests for CI servers: as JUnit XML, and as annotations for GitHub Actions."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from xml.etree import ElementTree

from ..results.outcome import Outcome

NOT_IN_XML = re.compile("[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
ESCAPES = {"%": "%25", "\r": "%0D", "\n": "%0A"}
PROPERTY_ESCAPES = {**ESCAPES, ":": "%3A", ",": "%2C"}


def junit_report(command: str, outcomes: Sequence[Outcome]) -> str:
    """Return a JUnit XML document with one test case for each outcome."""
    counts = Counter(outcome.status for outcome in outcomes)
    totals = {
        "name": command,
        "tests": str(len(outcomes)),
        "failures": str(counts["failure"]),
        "errors": str(counts["error"]),
        **({"skipped": str(counts["skipped"])} if counts["skipped"] else {}),
        "time": f"{sum(outcome.seconds for outcome in outcomes):.3f}",
    }
    suite = ElementTree.Element("testsuite", totals)
    for outcome in outcomes:
        name, (file, line) = _text(outcome.name), outcome.place
        attributes = {"classname": command, "name": name, "file": _text(file), "line": str(line)}
        case = ElementTree.SubElement(suite, "testcase", attributes, time=f"{outcome.seconds:.3f}")
        if outcome.status != "passed":
            reason = ElementTree.SubElement(case, outcome.status, type=outcome.verdict, message=_text(outcome.title))
            reason.text = _text(outcome.text)
        if outcome.warnings:
            ElementTree.SubElement(case, "system-err").text = _text("\n".join(outcome.warnings))
    root = ElementTree.Element("testsuites")
    root.append(suite)
    ElementTree.indent(root)
    return ElementTree.tostring(root, encoding="unicode", xml_declaration=True) + "\n"


def workflow_commands(outcomes: Iterable[Outcome]) -> Iterator[str]:
    """Yield an `::error` workflow command for each test that has failed."""
    for outcome in outcomes:
        if outcome.has_failed:
            file, line = outcome.place
            title = _escaped(f"{outcome.name}: {outcome.verdict}", PROPERTY_ESCAPES)
            place = f"file={_escaped(file, PROPERTY_ESCAPES)},line={line}"
            yield f"::error {place},title={title}::{_escaped(outcome.text, ESCAPES)}"


def _text(text: str) -> str:
    """Replace the characters that XML cannot represent, even in escaped form."""
    return NOT_IN_XML.sub("\N{REPLACEMENT CHARACTER}", text)


def _escaped(text: str, escapes: dict[str, str]) -> str:
    return text.translate(str.maketrans(escapes))

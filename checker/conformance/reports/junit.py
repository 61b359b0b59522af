"""Formats results as JUnit XML with one test case per trace, for display by CI servers."""

from __future__ import annotations

import re
from collections.abc import Sequence
from xml.etree import ElementTree

from ..batch import Judgement
from ..validation import Verdict

NOT_IN_XML = re.compile("[^\t\n\r\u0020-\ud7ff\ue000-\ufffd\U00010000-\U0010ffff]")
SUITE = "comitia validate"


def junit_report(judgements: Sequence[Judgement]) -> str:
    """Return the JUnit XML document for the judgements."""
    failed = [judgement for judgement in judgements if judgement.verdict is not Verdict.CONFORMS]
    errors = sum(judgement.verdict is Verdict.ERROR for judgement in failed)
    totals = {
        "name": SUITE,
        "tests": str(len(judgements)),
        "failures": str(len(failed) - errors),
        "errors": str(errors),
        "time": f"{sum(judgement.seconds for judgement in judgements):.3f}",
    }
    suite = ElementTree.Element("testsuite", totals)
    for judgement in judgements:
        name, (file, line) = _text(judgement.name), judgement.place
        attributes = {"classname": SUITE, "name": name, "file": _text(file), "line": str(line)}
        case = ElementTree.SubElement(suite, "testcase", attributes, time=f"{judgement.seconds:.3f}")
        if judgement.verdict is not Verdict.CONFORMS:
            tag = "error" if judgement.verdict is Verdict.ERROR else "failure"
            reason = ElementTree.SubElement(case, tag, type=str(judgement.verdict), message=_text(judgement.title))
            reason.text = _text(judgement.text)
        if judgement.warnings:
            ElementTree.SubElement(case, "system-err").text = _text("\n".join(judgement.warnings))
    root = ElementTree.Element("testsuites")
    root.append(suite)
    ElementTree.indent(root)
    return ElementTree.tostring(root, encoding="unicode", xml_declaration=True) + "\n"


def _text(text: str) -> str:
    """Replace the characters that XML cannot represent, even in escaped form."""
    return NOT_IN_XML.sub("\N{REPLACEMENT CHARACTER}", text)

"""Finds the PlusCal algorithm in a TLA+ module. If there is none, as is usual, no other PlusCal code is imported."""

from __future__ import annotations

import re

from ..source import Source

ALGORITHM = re.compile(r"--(?:fair[ \t]+)?algorithm[ \t\n]+\w+")
BEGIN = r"(?m)^[^\n]*\\\*+[ \t]*BEGIN[ \t]+TRANSLATION\b([^\n]*)\n"
UNTRANSLATED = "the PlusCal algorithm of this module is not translated; run `java -cp tla2tools.jar pcal.trans`"
"""A note added to errors about undefined names when the module's PlusCal algorithm has not been translated."""


def has_algorithm(source: Source) -> bool:
    return ALGORITHM.search(source.text) is not None


def is_untranslated(source: Source) -> bool:
    """Test whether a module contains a PlusCal algorithm but no translation."""
    return has_algorithm(source) and re.search(BEGIN, source.text) is None

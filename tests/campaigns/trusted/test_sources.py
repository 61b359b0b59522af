"""The list of the trusted code and the written faults fit today's sources."""

from ...imports import ROOT
from .sources import FAULTS, read_faults, trusted_modules, trusted_patterns


def test_each_pattern_of_the_trusted_code_matches_a_file():
    assert trusted_modules()
    assert [pattern for pattern in trusted_patterns() if not any(ROOT.glob(pattern))] == []


def test_each_written_fault_changes_trusted_code():
    trusted = {path for pattern in trusted_patterns() for path in ROOT.glob(pattern)}
    for fault in read_faults(FAULTS):
        path = ROOT / fault.file
        assert path in trusted
        assert fault.faulty_text() != path.read_text(encoding="utf-8")

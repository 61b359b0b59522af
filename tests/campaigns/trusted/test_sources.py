"""The list of the exempt code and the written faults fit today's sources and tiers."""

from functools import cache

import pytest

from ...imports import ROOT
from ...plugins.tiers import TIER
from .sources import FAULTS, exempt_paths, read_faults, trusted_files

pytestmark = pytest.mark.slow


def test_each_exempt_path_exists():
    assert exempt_paths()
    assert [path for path in exempt_paths() if not path.exists()] == []


def test_each_written_fault_changes_trusted_code():
    trusted = set(trusted_files())
    for fault in read_faults(FAULTS):
        path = ROOT / fault.file
        assert path in trusted
        assert fault.faulty_text() != path.read_text(encoding="utf-8")


def test_the_killing_test_of_each_fault_is_in_the_gate(request):
    @cache
    def tiers_in(file):
        module = pytest.Module.from_parent(request.session, path=ROOT / file)
        return {case.nodeid: case.stash.get(TIER, None) for case in module.collect()}

    def is_in_gate(test):
        return test is not None and tiers_in(test.partition("::")[0]).get(test) in ("quick", "slow")

    assert {fault.name: fault.test for fault in read_faults(FAULTS) if not is_in_gate(fault.test)} == {}

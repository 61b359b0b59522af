"""Fixtures for the tests of the provers."""

import pytest
from comitia.checker.symbolic.checks import strategy


@pytest.fixture
def without_cross_check(monkeypatch):
    """Let the prover for any size answer alone, so that a counterexample cannot hide a false proof."""
    monkeypatch.setattr(strategy, "cross_checked", lambda proof, *_: proof)

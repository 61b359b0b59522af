"""Tests that `gc_paused` restores the garbage collector's previous state."""

from __future__ import annotations

import gc

import pytest
from comitia.model.gc_pause import gc_paused


@pytest.mark.parametrize("was", [True, False])
def test_the_previous_state_is_restored_after_an_exception(was: bool) -> None:
    before = gc.isenabled()
    (gc.enable if was else gc.disable)()
    try:
        with pytest.raises(ValueError, match="whatever"), gc_paused():
            assert not gc.isenabled()
            raise ValueError("whatever")
        assert gc.isenabled() == was
    finally:
        (gc.enable if before else gc.disable)()

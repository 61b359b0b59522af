"""Finds out whether the `load` of a state machine of bytes adds to a state that `blank_machine` cannot reset.

The only evidence is what `save` returns after further loads. A correct machine is not harmed by those, but its bytes
may vary too. So in case of doubt, a `load` counts as correct.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from .blank_machine import BlankMachine

_MAX_GROWTH_BY_LOAD = 1.5
"""Appending about doubles a state. Equal states may differ a little in length, as with compression or a timestamp."""
_MAX_GROWING_LOADS = 10
"""Appending only a small part shows in that every further `load` makes the state longer."""


class LoadProbe:
    """Tests a machine's `load`. `try_save` returns None if it fails. `blank` is the new machine's state, if known."""

    def __init__(
        self,
        try_save: Callable[[], bytes | None],
        load: Callable[[bytes], None],
        blank_machine: BlankMachine,
        blank: bytes | None,
    ) -> None:
        self._try_save = try_save
        self._load = load
        self._blank_machine = blank_machine
        self._blank = blank

    def keeps_adding(self, state: bytes, replayed_bytes: int, first: bytes) -> bool:
        """Return True if `load` adds despite the reset. Otherwise, leave the machine with `state`.

        The machine has loaded `state` once, over a state of `replayed_bytes`, and has then saved `first`.
        """
        self._load_again(state)
        return self._has_appended(state, max(len(state), replayed_bytes)) or self._has_added_up(state, first)

    def _load_again(self, state: bytes) -> None:
        self._blank_machine.repeat_load(partial(self._load, state))

    def _has_appended(self, state: bytes, expected_bytes: int) -> bool:
        """Return True if `load` has evidently appended `state` to the one that the log had built."""
        previous_bytes = len(state)
        for _ in range(_MAX_GROWING_LOADS):
            loaded = self._try_save()
            if loaded is None or len(loaded) <= previous_bytes:
                return False
            if len(loaded) > _MAX_GROWTH_BY_LOAD * expected_bytes:
                return True
            previous_bytes = len(loaded)
            self._load_again(state)
        return True

    def _has_added_up(self, state: bytes, first: bytes) -> bool:
        """Return True if `load` evidently adds to a sum."""
        latest = first
        for _ in range(_MAX_GROWING_LOADS):
            loaded = self._try_save()
            if loaded is None:  # A sum has outgrown its field, unless `save` fails after any `load`.
                return latest != first
            # Bytes that also change without a `load`, as with a timestamp, show nothing.
            if loaded == latest or loaded != self._try_save():
                return False
            latest = loaded
            # This doubles a sum, so that it soon needs more digits.
            self._load_again(latest)

        # A correct `load` may change the bytes too, as in the header of a database.
        has_added = len(latest) > len(first) and self._outlasts_blank_state()
        self._load_again(state)
        return has_added

    def _outlasts_blank_state(self) -> bool:
        """Return True if data stays when the blank state is loaded, and loading it again changes nothing."""
        if self._blank is None:
            return False
        self._load(self._blank)
        emptied = self._try_save()
        self._load(self._blank)
        return emptied is not None and len(emptied) > len(self._blank) and emptied == self._try_save()

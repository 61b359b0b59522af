"""Tracks the structure of a collection of values, to prove cheaply that any two of them are comparable.

In TLC, comparing values of different kinds is an error, at any depth. A `Kinds` is a tree with the kind seen at each
place. After `[term |-> 1]`, it admits `[term |-> 2]`, but not `[term |-> "a"]`. A refusal proves nothing: the caller
must then compare the values themselves.

A function, record or sequence is the tuple `(domain, v1, …, vn)`; see `core`.
"""

from __future__ import annotations

from weakref import WeakKeyDictionary

from .base import ATOMIC, Bool, LazySetBase, ModelValue, Value
from .core import LazyFunction


def python_type(value: Value) -> type:
    """Return the Python type of a value. A function or sequence with shared storage counts as a tuple."""
    kind = type(value)
    return tuple if isinstance(value, LazyFunction) and value.is_written_out else kind


class Kinds:
    """The common structure of the values added so far. Any two values with this structure are comparable in TLC."""

    __slots__ = ("atomic", "buffers", "fields", "items", "keys", "kind")

    def __init__(self) -> None:
        self.kind: type | str | None = None
        """The Python type of the values or, for typed model values such as `A_x`, the letter A.

        It is None until a value sets it. An untyped model value never does, because it is comparable with anything.
        """
        self.atomic: type | None = None
        """Equal to `kind` if the values have no parts."""
        self.keys: type | None = None
        """For functions, the Python type of their keys."""
        self.items: Kinds | None = None
        """For sets and sequences, the common structure of their elements."""
        self.fields: dict[Value, list[tuple[int, Kinds]]] = {}
        """For each domain of records that was admitted, the position and the structure of each field."""
        self.buffers: WeakKeyDictionary[object, int] | None = None
        """Maps each buffer of sequence entries to the number of entries already checked for comparability.

        Long sequences share such buffers, so their common entries are checked only once.
        """

    def admit(self, value: Value) -> bool:
        """Record the structure of `value`. Return True if it is certainly comparable with all values added before."""
        kind = type(value)
        # The fast path, for a record whose domain has been admitted before.
        if kind is tuple and (fields := self.fields.get(value[0])) is not None:
            for position, kinds in fields:
                if type(value[position]) is not kinds.atomic and not kinds.admit(value[position]):
                    return False
            return True

        if kind is ModelValue:
            if value.type is not None and self.kind is None:
                self.kind = value.type
            return value.type is None or value.type == self.kind

        if self.kind is not kind:
            kind = python_type(value)
            if self.kind is None and kind in (int, str, Bool, tuple, frozenset):
                self.kind = kind
                self.atomic = kind if kind in ATOMIC else None
            elif self.kind is not kind:
                return False

        if kind is tuple:
            return self._admit_function(value)
        if kind is frozenset:
            return all(map(self._inner().admit, value))
        return True

    def _inner(self) -> Kinds:
        if self.items is None:
            self.items = Kinds()
        return self.items

    def _admit_function(self, value: Value) -> bool:
        domain = value[0]
        if isinstance(domain, LazySetBase):  # a `PersistentFunction`
            return self.admit(value.expand())
        if len(value) == 1:  # the empty function
            return True
        key_type = int if domain.is_sequence else type(domain.keys_in_order[0])
        if self.keys is not key_type:
            if self.keys is not None or key_type not in (int, str, ModelValue):
                return False
            self.keys = key_type

        if domain.is_sequence:
            return self._admit_entries(value)
        for key in domain.keys_in_order:
            is_typed_model_value = type(key) is ModelValue and key.type is not None
            if type(key) is not key_type or is_typed_model_value:
                return False
        self.fields[domain] = [(position, Kinds()) for position in range(1, len(value))]
        return self.admit(value)  # now takes the fast path, which checks the fields

    def _admit_entries(self, value: Value) -> bool:
        """Admit the entries of a sequence, which is a tuple or a `PersistentSequence`."""
        if type(value) is tuple:
            inner = self._inner()
            return inner.admit(value[1]) if len(value) == 2 else all(map(inner.admit, value[1:]))

        if self.buffers is None:
            self.buffers = WeakKeyDictionary()
        checked = self.buffers.get(value.buffer, 0)
        if checked < len(value) - 1:
            if not all(map(self._inner().admit, value[checked + 1 :])):
                return False
            self.buffers[value.buffer] = len(value) - 1
        return True

"""The judge of histories, beside one that tries all orders."""

from __future__ import annotations

import itertools

import pytest
from comitia.impl.linearizability import Operation, is_linearizable
from hypothesis import given, settings
from hypothesis import strategies as st

from ..sampling import sample_size

pytestmark = pytest.mark.slow


def register(state, operation):
    """A register: ("write", value) and ("read",)."""
    return (operation[1], None) if operation[0] == "write" else (state, state)


def some_order_explains(operations):
    """By definition: all orders that keep what was over before another began; what is unknown may be left out."""
    known = [one for one in operations if one.returned_at is not None]
    unknown = [one for one in operations if one.returned_at is None]
    for count in range(len(unknown) + 1):
        for extra in itertools.combinations(unknown, count):
            for order in itertools.permutations([*known, *extra]):
                if any(
                    later.returned_at is not None and later.returned_at < earlier.called_at
                    for place, earlier in enumerate(order)
                    for later in order[place + 1 :]
                ):
                    continue
                state = 0
                for one in order:
                    state, output = register(state, one.input)
                    if one.returned_at is not None and output != one.output:
                        break
                else:
                    return True
    return False


@st.composite
def histories(draw):
    operations = []
    for _ in range(draw(st.integers(1, 5))):
        begin = draw(st.integers(0, 12))
        is_write, is_known, value = draw(st.booleans()), draw(st.integers(0, 3)) > 0, draw(st.integers(0, 2))
        end = begin + draw(st.integers(1, 6)) if is_known else None
        operation = ("write", value) if is_write else ("read",)
        operations.append(Operation(operation, begin, None if is_write or not is_known else value, end))
    return operations


@settings(max_examples=sample_size(400), deadline=None)
@given(histories())
def test_it_agrees_with_the_definition(operations):
    assert is_linearizable(operations, 0, register) == some_order_explains(operations)


def test_a_stale_read_is_found_among_many_operations():
    writes = [Operation(("write", number), number, None, number + 0.5) for number in range(500)]
    reads = [Operation(("read",), number + 0.6, number, number + 0.9) for number in range(500)]
    assert is_linearizable(writes + reads, 0, register)
    reads[300] = Operation(("read",), 300.6, 299, 300.9)
    assert not is_linearizable(writes + reads, 0, register)


def test_many_overlapping_operations_are_judged_quickly():
    operations = [Operation(("write", number), number, None, number + 6.5) for number in range(1000)]
    operations += [Operation(("read",), number + 7, number, number + 7.2) for number in range(0, 1000, 7)]
    assert is_linearizable(operations, 0, register)

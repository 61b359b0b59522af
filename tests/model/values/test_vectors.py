"""Compares `Vector` with a list, across the bounds of its leaves and branches."""

from __future__ import annotations

from itertools import zip_longest
from random import Random

import pytest
from comitia.model.values.vectors import ABSENT, WIDTH, Vector


@pytest.mark.parametrize("size", [1, WIDTH - 3, WIDTH * WIDTH - 3, 2 * WIDTH * WIDTH + 1])
def test_versions_behave_like_lists(size):
    random = Random(size)
    first = [str(index) for index in range(size)]
    versions = [(Vector.of(first), first)]
    for number in range(60):
        vector, items = random.choice(versions[-3:])
        if number % 3 == 0:
            index = random.randrange(len(items))
            vector, items = vector.with_item(index, f"new {number}"), items.copy()
            items[index] = vector[index]
        elif number % 10 == 1:
            end = max(1, len(items) - random.randrange(WIDTH + 2))
            vector, items = vector.prefix(end), items[:end]
        else:
            vector, items = vector.prefix(len(items)), [*items, f"last {number}"]
            vector.append(items[-1])
        versions.append((vector, items))

    for vector, items in versions:
        start, stop = random.randrange(len(items) + 2), random.randrange(len(items) + 2)
        assert (len(vector), vector[:], vector[start:stop]) == (len(items), items, items[start:stop])
        assert vector.total(lambda *pair: hash(pair)) == sum(map(hash, enumerate(items)))
        other, other_items = random.choice(versions)
        pairs = enumerate(zip_longest(items, other_items))
        assert list(vector.differences(other)) == [index for index, (a, b) in pairs if a is not b]


def test_gaps_are_absent():
    far = 2 * WIDTH * WIDTH + WIDTH + 1
    short = Vector.of(["a"])
    long = short.with_item(far, "z")
    assert long.padded() == ["a", *[ABSENT] * (far - 1), "z"]
    assert [long.get(index) for index in (1, WIDTH, far - 1, far, far + 1)] == [ABSENT, ABSENT, ABSENT, "z", ABSENT]
    assert list(long.differences(short)) == list(short.differences(long)) == [far]
    assert long.total(lambda index, _: index + 1) == far + 2

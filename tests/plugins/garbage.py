"""Keeps Python's garbage collector from walking over the objects of earlier tests.

A worker that has run thousands of tests holds millions of objects in caches. A full collection then takes seconds, and
`comitia mutate` and `comitia sweep` ask for one before each model.
"""

import gc

import pytest

ALLOCATIONS = 50_000
"""The collector's threshold. The commands raise it too."""


@pytest.fixture(scope="module", autouse=True)
def frozen_heap():
    gc.set_threshold(ALLOCATIONS)
    gc.collect()
    gc.freeze()

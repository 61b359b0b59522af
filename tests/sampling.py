"""Lets the gate try fewer random inputs than the complete run."""

import math

from hypothesis import settings

FULL_EXAMPLES = 100
GATE_EXAMPLES = 30
"""How many examples Hypothesis tries by default, with and without `--all-cases`."""


def sample_size(full_size):
    """Scale a number of random inputs as this run scales the examples of Hypothesis."""
    return math.ceil(full_size * settings().max_examples / FULL_EXAMPLES)

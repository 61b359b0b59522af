"""Runs many Tendermint simulations, each with its own seed, and cycles through the attacks."""

from __future__ import annotations

from functools import partial

from .. import agreement
from .run import simulate
from .scenarios import ATTACKS

run_campaign = partial(agreement.run_campaign, simulate, ATTACKS)
"""`run_campaign(runs, first_seed, attack, finished)`: see `comitia.impl.simulator.agreement.run_campaign`."""

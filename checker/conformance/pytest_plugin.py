"""The entry point of the pytest plugin, whose hooks and fixtures are in `pytest_hooks`.

Every pytest run loads this file once Comitia is installed, also in unrelated projects. So it must load with any
version of pytest. If that is too old for the hooks, only the tests that use Comitia's fixtures fail.
"""

from inspect import signature

import pytest

if hasattr(pytest, "StashKey") and "wrapper" in signature(pytest.hookimpl).parameters:
    from .pytest_hooks import *  # noqa: F403 (pytest looks for the hooks in this module)

    pytest_plugins = ["comitia.checker.processes.pytest_network"]
else:
    _TOO_OLD = "Comitia's fixtures need pytest 7 and pluggy 1.2, or newer: pip install --upgrade pytest pluggy"

    @pytest.fixture(name="comitia_run")
    def _refuse_run() -> None:
        pytest.fail(_TOO_OLD, pytrace=False)

    @pytest.fixture(name="comitia_trace")
    def _refuse_trace() -> None:
        pytest.fail(_TOO_OLD, pytrace=False)

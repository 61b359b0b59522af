"""The setting that all tests of the runtime share."""

import pytest


@pytest.fixture(autouse=True)
def without_top_level_code_of_tests(monkeypatch):
    """Let the classes of one test module stand for editions of a program, although its tests mention them all."""
    from comitia.impl.runtime.classes import text, top_level

    def runs_code(statement, module):
        return not module.__name__.startswith("tests.") and top_level.runs_code(statement, module)

    monkeypatch.setattr(text, "runs_code", runs_code)

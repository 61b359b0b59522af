"""Helpers for the tests of all folders."""

from importlib.util import find_spec

import pytest
from click.testing import CliRunner, Result
from comitia.checker.commands.cli import main


def needs(*modules: str) -> pytest.MarkDecorator:
    """Return a marker that skips a test, and names a module of an extra, if that is not installed."""
    missing = [module for module in modules if find_spec(module) is None]
    return pytest.mark.skipif(bool(missing), reason=f"not installed: {', '.join(missing)}")


def run(*arguments: str) -> Result:
    """Run `comitia` with these arguments in this process."""
    return CliRunner().invoke(main, list(arguments), catch_exceptions=False)


def worded(warnings):
    """Return the texts of a tuple or list of warnings."""
    return type(warnings)(map(str, warnings))

"""Makes the collection of the tests cheaper. Each worker of xdist collects them all."""

import gc

import pytest
from hypothesis.internal.conjecture import providers


def pytest_configure():
    # Hypothesis would parse every imported source file, to draw its constants as inputs. That takes seconds, and lets
    # an edit of any module change the examples of the gate.
    providers._get_local_constants = lambda: providers._local_constants


@pytest.hookimpl(wrapper=True)
def pytest_collection():
    """Pause the garbage collector, since nearly all new objects stay."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


def worker_number(config):
    return int(config.workerinput["workerid"].removeprefix("gw")) if hasattr(config, "workerinput") else None


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    """Let every second worker go through the folders backwards. Each then compiles half of the files for both."""
    report = yield
    if isinstance(collector, pytest.Directory) and (worker_number(collector.config) or 0) % 2:
        report.result.reverse()
    return report


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config, items):
    """Give all workers the same order."""
    if worker_number(config) is not None:
        items.sort(key=lambda item: item.nodeid.partition("::")[0])

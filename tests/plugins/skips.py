"""With `--strict-skips`, fails each test that is skipped for a reason which is not listed here."""

import re
import sys

import pytest

ALWAYS = (
    # The test needs files from outside the repository.
    r"no --[\w-]+ [A-Z]+",
    r"the corpus (has|holds) ",
    r"needs a current TLC",
    r"needs Debian's ",
    r"this needs a JDK on the PATH, and a current tla2tools",
    r"the cases hold the codes of TLC 2\.15",
    # The case has nothing to compare.
    r"a module that others use",
    r"`/` is not integer division",
    r"depends on chance or on files",
    r"every operator of this module differs from TLC",
    r"may be repeated",
    r"the simulated sockets follow Linux",
    r"more than [\d,]+ states",
    r"no initial predicate",
    r"TLC's figures are those of a complete search",
    # Only root can run the test.
    r"this user may not make devices",
)
IN_THE_GATE = (
    r"no network namespace",
    r"not a git checkout",
    r"the commit \w+ is not in this checkout",
    r"the compiler is not g\+\+",
    r"needs (etcd|consul)",
    r"see \.ci/(full|wine)",
)
"""`.ci/run` does not install what these tests lack, so it only lists them. The complete run fails."""


def pytest_addoption(parser):
    parser.addoption("--strict-skips", action="store_true", help="fail the tests that are skipped unexpectedly")


def _fail_if_unexpected(report, node):
    if report.skipped and not hasattr(report, "wasxfail") and node.config.getoption("--strict-skips"):
        reason = report.longrepr[2].removeprefix("Skipped: ")
        expected = ALWAYS if node.config.getoption("--all-cases") else ALWAYS + IN_THE_GATE
        needs_linux = sys.platform != "linux" and node.get_closest_marker("skipif")
        if not needs_linux and not re.match("|".join(expected), reason):
            report.outcome, report.longrepr = "failed", f"unexpected skip: {reason} (see tests/plugins/skips.py)"
    return report


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    return _fail_if_unexpected((yield), item)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector):
    return _fail_if_unexpected((yield), collector)

"""The options and fixtures of all suites, and the account of skipped tests."""
import os
import pathlib
import signal
import subprocess

import pytest

from tests.harness import sites
from tests.harness.cluster import Cluster
from tests.harness.program import ROOT, TARGET, Program, workplace

LOG_LINES_MAX = 30


def pytest_addoption(parser):
    add = parser.getgroup("retrograph").addoption
    add("--program", type=pathlib.Path, default=TARGET / "debug/retrograph", help="the retrograph command under test")
    add("--old-program", type=pathlib.Path, help="upgrade: the program that the members run at first")
    add("--every", type=int, default=1, metavar="N", help="copilot: ask every Nth question")
    add("--misses", action="store_true", help="copilot: list the questions that were answered or refused wrongly")
    add("--pages", type=pathlib.Path, metavar="DIR", help="governance: keep the planted report here as HTML, PDF and PNG")
    add("--rows", type=int, default=1_000_000, help="import_kills: the size of the import")
    add("--kills", type=int, default=100, help="import_kills: how often the import is killed")
    add("--seed", type=int, default=1, help="import_kills: the seed of the moments")


def pytest_configure():
    # The caller's settings could name another server, repository or collector of traces.
    for name in [name for name in os.environ if name.startswith("RETROGRAPH_")]:
        del os.environ[name]
    # After an interrupt, pytest tears down the fixtures, which stops the servers and removes their directories.
    signal.signal(signal.SIGTERM, signal.default_int_handler)


def pytest_runtest_logreport(report):
    """Notes every skipped test, so that `make test` lists it and CI fails."""
    if report.skipped:
        reason, _, remedy = report.longrepr[2].removeprefix("Skipped: ").partition("\n")
        subprocess.run([ROOT / "scripts/skips.sh", "note", report.nodeid, reason, remedy], check=True)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item):
    """Adds the ends of the servers' logs to the report of a failure."""
    report = yield
    if report.failed:
        for folder in {value.folder for value in (item.funcargs or {}).values() if isinstance(value, Program)}:
            for log in sorted(folder.glob("*.log")):
                report.sections.append((log.name, "\n".join(log.read_text(errors="replace").splitlines()[-LOG_LINES_MAX:])))
    return report


@pytest.fixture
def program(pytestconfig):
    """The program, with a temporary folder and a data directory in it, for one test."""
    with workplace(pytestconfig.option.program) as opened:
        yield opened


@pytest.fixture(scope="module")
def shared_program(pytestconfig):
    """The same for all tests of a file."""
    with workplace(pytestconfig.option.program) as opened:
        yield opened


@pytest.fixture
def server(program):
    """A server on the data directory of `program`, which has to stop in order after the test."""
    with program.serving() as running:
        yield running


@pytest.fixture(scope="module")
def site(shared_program):
    """A server for all tests of a file. A test may kill it and start it again."""
    with sites.server(shared_program) as running:
        yield running


@pytest.fixture(scope="module")
def cluster(shared_program):
    """Three members for all tests of a file."""
    with Cluster(shared_program) as members:
        members.found()
        yield members

"""The timers and the workflow of deploy/. Their commands are run as they stand, but not by systemd or a forge's runner."""
import os
import re
import shlex
import string
import subprocess

import pytest

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.processes import SECONDS_MAX, free_port
from tests.harness.program import ENVIRONMENT, ROOT, Program
from tests.harness.sites import Site

from .test_proposals import FILE
from .tools import find

UNITS = ROOT / "deploy/systemd"
TIMERS = "retrograph-propose", "retrograph-report", "retrograph-digest"
# systemd looks for a bare name in /usr/local/bin and in /usr/bin, where the Debian package puts the program.
START = "ExecStart=retrograph"


@pytest.fixture(scope="module")
def port():
    return free_port()


@pytest.fixture(scope="module")
def site(shared_program, port):
    with sites.server(shared_program, "--grpc-listen", f"127.0.0.1:{port}") as running:
        yield running


def test_systemd_accepts_the_units(program: Program) -> None:
    find("Install systemd.", "systemd-analyze")
    names = [f"{name}.{kind}" for name in TIMERS for kind in ("service", "timer")]
    for name in names:
        (program.folder / name).write_text((UNITS / name).read_text().replace(START, f"ExecStart={program.path}"))
    done = subprocess.run(["systemd-analyze", "verify", *names], cwd=program.folder, capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "retrograph" not in done.stderr, done


@pytest.mark.parametrize("name", TIMERS)
def test_the_program_knows_the_options_of(program: Program, name: str) -> None:
    """The settings name hosts that do not exist, so the command only gets as far as its help."""
    settings = dict(re.findall(r"^(\w+)=(.*)", (UNITS / "retrograph-governance.env").read_text(), re.MULTILINE))
    unit = (UNITS / f"{name}.service").read_text().replace("\\\n", "")
    [command] = re.findall(f"^{START} (.*)", unit, re.MULTILINE)
    program.run("", *shlex.split(string.Template(command).substitute(settings, STATE_DIRECTORY="state")), "--help")


def test_the_workflow_plans_and_applies(site: Site, port: int) -> None:
    program = site.program
    (program.folder / "access").mkdir()
    (program.folder / FILE).write_text(program.run("access export") + "\n[tenants.acme]\n")
    (program.folder / "retrograph").symlink_to(program.path)
    tests, plan, apply = re.findall(r"^ +run: (.*)", (ROOT / "deploy/ci/access.yml").read_text(), re.MULTILINE)
    environment = ENVIRONMENT | {
        "PATH": f"{program.folder}:{os.defpath}",
        "RETROGRAPH_SERVER": f"http://127.0.0.1:{port}",
        "RETROGRAPH_API_KEY": site.value("system", "CALL apiKey.create('admin', 'workflow') YIELD key"),
    }
    for command, is_applied in (tests, False), (plan, False), (apply, True):
        shell = ["sh", "-c", command]
        done = subprocess.run(shell, cwd=program.folder, env=environment, capture_output=True, timeout=SECONDS_MAX, check=False)
        assert done.returncode == 0, done
        assert_equal(program.attempt(f"access plan {FILE} --check").returncode, 0 if is_applied else 1)

"""Short drills from a backup with receipts."""
import contextlib
import html
import itertools
import json
import os
import pathlib
import re
import signal
import subprocess

import pytest
from pages import anchors

from tests.harness import sites, tools
from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for
from tests.harness.program import ROOT, Program

from .files import assert_unchanged, fingerprint
from .tenant import Tenant

SECONDS_MAX = 600
REQUESTS = 30
# Two random orders of the eight faults begin with the same three once in 336 times.
FAULTS_COMPARED = 3


@pytest.fixture(scope="module")
def program(shared_program):
    """The program with a backup of recorded traffic."""
    with sites.server(shared_program) as site:
        Tenant(site, "harbor", has_alias=True).create().send_traffic(REQUESTS)
        shared_program.run("backup create", str(shared_program.folder / "backup"))
    return shared_program


def started(program: Program, options: str) -> subprocess.Popen[str]:
    """Starts a drill, whose copies go to the folder `scratch`."""
    (program.folder / "scratch").mkdir(exist_ok=True)
    command = [str(program.path), "drill", "--from", "backup", "--rate", "10", "--output", "json", *options.split()]
    environment = os.environ | {"TMPDIR": str(program.folder / "scratch")}
    pipe = subprocess.PIPE
    return subprocess.Popen(command, cwd=program.folder, env=environment, text=True, stdout=pipe, stderr=pipe)


def processes(program: Program) -> list[int]:
    """The processes that work in the folder of a drill."""
    found = []
    for entry in pathlib.Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (entry / "cwd").readlink().is_relative_to(program.folder.resolve()):
                found.append(int(entry.name))
    return found


def test_a_drill_loses_nothing_and_alerts(program: Program) -> None:
    untouched = fingerprint(program.folder / "backup")
    with started(program, "--faults leader,quota --hold 8s --seed 7 --report drill.html") as drill:
        try:
            output, remarks = drill.communicate(timeout=SECONDS_MAX)
        finally:
            drill.kill()
    assert drill.returncode == 0, f"the drill exits with {drill.returncode}:\n{output}{remarks}"
    assert_unchanged(program.folder / "backup", untouched)
    assert_equal((processes(program), list((program.folder / "scratch").iterdir())), ([], []))
    quiet, leader, quota = phases = [json.loads(line) for line in output.splitlines()]
    assert_equal([(phase["phase"], phase["lostCommits"]) for phase in phases], [("quiet", 0), ("leader", 0), ("quota", 0)])
    assert all(phase["requests"] > 0 for phase in phases) and quiet["failed"] == 0, phases
    assert leader["recoverySeconds"] is not None and quota["recoverySeconds"] is not None, phases

    page = (program.folder / "drill.html").read_text(encoding="utf-8")
    for part in ("<svg", "--seed 7", f"of {REQUESTS} recorded requests"):
        assert part in page, f"the report lacks `{part}`"
    links = [html.unescape(link) for link in re.findall(r'href="([^"]*)"', page)]
    assert_equal(links, [leader["runbook"], quota["runbook"]])
    for file, anchor in (link.split("#") for link in links):
        assert anchor in anchors((ROOT / file).read_text(encoding="utf-8")), f"{file} has no heading for #{anchor}"

    tools.require(tools.TEST_TOOLS, "prometheus")
    assert "RetrographDown" in leader["alerts"] and leader["alertSeconds"] is not None, leader
    assert "RetrographPrivacyBudget" in quota["alerts"], quota
    failed, requests = (sum(phase[column] for phase in phases) for column in ("failed", "requests"))
    print(f"no commit was lost, {failed} of {requests} requests failed, alerts: {leader['alerts'] + quota['alerts']}")


def test_a_seed_decides_the_schedule(program: Program) -> None:
    def schedule() -> list[str]:
        """The first faults of a drill, which is then interrupted."""
        with started(program, "--hold 1s --seed 7") as drill:
            assert drill.stderr
            try:
                faults = (line.split()[-1] for line in drill.stderr if "fault: " in line)
                first = list(itertools.islice(faults, FAULTS_COMPARED))
                drill.send_signal(signal.SIGINT)
                assert_equal(drill.wait(SECONDS_MAX), 130)
            finally:
                drill.kill()
        assert_equal((len(first), processes(program)), (FAULTS_COMPARED, []))
        return first

    assert_equal(schedule(), first := schedule())
    print(", ".join(first))


def test_a_killed_drill_leaves_no_process(program: Program) -> None:
    untouched = fingerprint(program.folder / "backup")
    with started(program, "--faults pause --hold 3s") as drill:
        assert drill.stderr
        try:
            assert any("fault: pause" in line for line in drill.stderr), "the drill has ended before its fault"
            assert len(processes(program)) > 3, "the members are not found"
        finally:
            drill.kill()
    try:
        wait_for("the end of the drill's processes", lambda: not processes(program))
    finally:
        for process in processes(program):
            os.kill(process, signal.SIGKILL)
    assert_unchanged(program.folder / "backup", untouched)

"""Steps during which the server is killed, or its disk fills up."""
import concurrent.futures
import contextlib
import errno
import pathlib
import subprocess
from collections.abc import Iterator

import pytest

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for
from tests.harness.program import Program
from tests.harness.sites import Single
from tests.harness.tools import skip

from .tenant import ACCOUNTS, Tenant

# The statement waits for as long as the graph has a gate, so a step is killed at a known point.
GATE = "MATCH (:Gate) CALL apoc.util.sleep(3600000) RETURN 1;\n"
DISK_MEBIBYTES = 512
# The log has reserved space that a small change never uses up. Behind a gate, this one writes until the disk is full.
FLOOD = f"""MATCH (:Gate) UNWIND range(1, {DISK_MEBIBYTES}) AS number
CALL () {{ CREATE (:Flood {{text: reduce(text = randomUUID(), doubling IN range(1, 15) | text + text)}}) }}
IN TRANSACTIONS OF 1 ROW;
"""


@pytest.mark.parametrize("remedy", ["resumed", "removed"])
@pytest.mark.parametrize("step", ["start", "promote"])
def test_a_killed_step(site: Single, step: str, remedy: str) -> None:
    tenant = Tenant(site, f"{step}{remedy}").create()
    before = tenant.state()
    # A change that is made twice, or by half, leaves another number of marks.
    command = tenant.start_command(f"CREATE (:Mark);\n{tenant.improvement()}CREATE (:Mark);\n{GATE}")
    if step == "promote":
        tenant.take(command)
        command = "promote --force"
    site.run(tenant.name, "CREATE (:Gate)")

    def is_at_gate() -> bool:
        assert not interrupted.done(), f"the step has ended by itself: {interrupted.result()}"
        graph = tenant.name if step == "promote" else tenant.latest_release().get("candidate")
        return any(row["graph"] == graph for row in site.rows("system", "SHOW POLICIES"))

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        interrupted = pool.submit(tenant.attempt, command)
        try:
            wait_for("the first parts of the change", is_at_gate)
            tenant.refuses("is running", command)
        finally:
            site.server.kill()
            site.server.start()
        assert interrupted.result().returncode != 0, "the killed step reports success"
    assert_equal(tenant.latest_release()["state"], {"start": "starting", "promote": "promoting"}[step])
    if step == "start":
        assert_equal(tenant.state(), before)
    site.run(tenant.name, "MATCH (g:Gate) DELETE g", "CREATE (:Later)")

    if remedy == "removed":
        assert_equal(tenant.take("remove")["state"], "removed")
    else:
        tenant.take(command)
        if step == "start":
            assert_equal(len(tenant.forks()), 2)
            tenant.take("promote --force")
        tenant.assert_improved()
        assert_equal(site.value(tenant.name, "MATCH (m:Mark) RETURN count(m)"), 2)
        tenant.take("rollback")
    assert_equal((tenant.state(), tenant.passports(), tenant.forks()), (before, [ACCOUNTS], set()))
    assert_equal(site.value(tenant.name, "MATCH (n) WHERE NOT n:Account RETURN collect(labels(n))"), [["Later"]])


@pytest.mark.parametrize("step", ["start", "promote"])
def test_a_full_disk(program: Program, step: str) -> None:
    """The step fails, and the same command succeeds when there is space again."""
    disk = program.folder / f"disk-{step}"
    with small_disk(disk) as is_mounted:
        if not is_mounted:
            skip("A tmpfs cannot be mounted.", "Run the suite as root on Linux.")
        with sites.server(program.on(f"{disk.name}/data")) as site:
            tenant = Tenant(site, "full").create()
            before, command = tenant.state(), tenant.start_command(tenant.improvement() + FLOOD)
            if step == "promote":
                tenant.take(command)
                command = "promote --force"
            site.run(tenant.name, "CREATE (:Gate)")
            fill(disk / "ballast")
            done = tenant.attempt(command)
            assert done.returncode != 0 and "space" in done.stderr, f"the step does not name the cause: {done}"
            (disk / "ballast").unlink()
            site.server.kill()
            site.server.start()
            site.run(tenant.name, "MATCH (g:Gate) DELETE g")
            if step == "start":
                assert_equal(tenant.state(), before)
                tenant.take(command)
            tenant.take("promote --force")
            tenant.assert_improved()
            tenant.take("rollback")
            assert_equal((tenant.state(), tenant.forks()), (before, set()))
            assert_equal(site.value(tenant.name, "MATCH (n) RETURN count(n)"), ACCOUNTS)


@contextlib.contextmanager
def small_disk(folder: pathlib.Path) -> Iterator[bool]:
    """Mounts a file system in memory, and tells whether that was possible."""
    folder.mkdir()
    command = ["mount", "-t", "tmpfs", "-o", f"size={DISK_MEBIBYTES}m", "tmpfs", str(folder)]
    try:
        subprocess.run(command, check=True, capture_output=True)
    except (OSError, subprocess.CalledProcessError):
        yield False
        return
    try:
        yield True
    finally:
        subprocess.run(["umount", folder], check=True)


def fill(file: pathlib.Path) -> None:
    with file.open("wb", buffering=0) as ballast:
        try:
            for _ in range(DISK_MEBIBYTES + 1):
                ballast.write(bytes(1 << 20))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise

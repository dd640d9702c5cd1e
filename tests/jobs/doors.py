"""The members of a cluster as their users reach them, and the jobs that they show."""
import contextlib
import dataclasses
import json
import pathlib
import subprocess
import uuid
from collections.abc import Iterator
from typing import Any

import neo4j

from tests.harness.assertions import assert_equal
from tests.harness.cluster import Cluster, Member
from tests.harness.processes import SECONDS_MAX, Process, wait_for
from tests.harness.program import ENVIRONMENT, Program, Row
from tests.harness.sites import PASSWORD

# This administrator starts the jobs, and `admin` cancels them.
OWNER = "olga"
# The public keys of all members.
KEYS = "members.pub"
# The jobs of all other kinds belong to the server.
GRAPH_KINDS = {"import", "export", "query", "verification", "index", "adapter"}


class Command(Process):
    """A command that runs beside the test. Its results and its messages share the log."""

    def await_end(self) -> int:
        assert self.child
        return self.child.wait(SECONDS_MAX)

    def assert_fails(self, cause: str) -> None:
        status = self.await_end()
        assert status != 0 and cause in self.output, f"expected a failure with `{cause}`, but got {status}:\n{self.output}"

    def assert_succeeds(self) -> None:
        assert self.await_end() == 0, self.output


@dataclasses.dataclass(frozen=True)
class Door:
    """One member, as one user reaches it. Commands go to `address` if there is one."""

    cluster: Cluster
    member: Member
    user: str = "admin"
    address: str | None = None

    def __str__(self) -> str:
        return str(self.member)

    @property
    def program(self) -> Program:
        return self.member.program

    def of(self, user: str) -> Door:
        return dataclasses.replace(self, user=user)

    def via(self, address: str) -> Door:
        return dataclasses.replace(self, address=address)

    @property
    def login(self) -> list[str]:
        credential = str(self.cluster.credential) if self.user == "admin" else f"{self.user}.credential"
        return ["--server", f"http://{self.address or self.member.grpc}", "--credential", credential]

    def attempt(self, command: str, *texts: str) -> subprocess.CompletedProcess[str]:
        return self.program.attempt(command, *texts, *self.login)

    def run(self, command: str, *texts: str) -> str:
        return self.program.run(command, *texts, *self.login)

    def rows(self, command: str, *texts: str) -> list[Row]:
        return self.program.rows(command, *texts, *self.login)

    def refuses(self, cause: str, command: str, *texts: str) -> None:
        self.program.refuses(cause, command, *texts, *self.login)

    def value(self, graph: str, text: str) -> Any:
        [row] = self.rows(f"query {graph}", text)
        [value] = row.values()
        return value

    def start(self, command: str, *texts: str) -> Command:
        """The command runs within a `with` block."""
        return background(self.program, command, *texts, *self.login)

    def jobs(self, graph: str) -> list[Row]:
        """The rows of `SHOW JOBS`. It is a read over Bolt, which this member answers from its own copies."""
        with self.session(graph, neo4j.READ_ACCESS) as session:
            return session.run("SHOW JOBS YIELD *").data()

    def call_cancel(self, graph: str, job: str) -> None:
        with self.session(graph, neo4j.WRITE_ACCESS) as session:
            session.run("CALL job.cancel($job)", job=job).consume()

    @contextlib.contextmanager
    def session(self, graph: str, mode: str) -> Iterator[neo4j.Session]:
        with (
            self.cluster.site.connect(self.user, self.member.port) as driver,
            driver.session(database=graph, default_access_mode=mode) as session,
        ):
            yield session

    def find(self, kind: str, graph: str, command: Command | None = None, state: str = "running", user: str = OWNER) -> str:
        """Waits until `job list` has an unfinished job of a kind and a graph, checks it, and returns its id."""
        found: list[Row] = []

        def is_listed() -> bool:
            if command:
                command.assert_running()
            jobs = self.rows("job list")
            found[:] = [job for job in jobs if job["id"].startswith(f"{kind}:{graph}:") and job["state"] == state]
            return bool(found)

        wait_for(f"{self} to list a job of the kind `{kind}` as {state}", is_listed)
        [job] = found
        assert_equal(job["user"], user)
        assert_equal(self.state(job["id"]), state)
        shown = self.await_shown(job["id"], state)
        assert_equal((shown["kind"], shown["graph"], shown["user"]), (kind, graph, user))
        return str(job["id"])

    def state(self, job: str) -> str:
        [row] = self.rows(f"job show {job}")
        return str(row["state"])

    def await_shown(self, job: str, state: str) -> Row:
        """Waits until `SHOW JOBS` has a job in a state, and returns its row."""
        kind, graph, _ = job.split(":", 2)
        graph = graph if kind in GRAPH_KINDS else "system"
        found: list[Row] = []

        def is_shown() -> bool:
            found[:] = [row for row in self.jobs(graph) if row["id"] == job]
            states = [row["state"] for row in found]
            assert state in states or not {"complete", "failed", "cancelled"} & {*states}, f"expected {state}: {found}"
            return states == [state]

        wait_for(f"{self} to show {job} as {state}", is_shown)
        return found[0]

    def manifest(self, job: str) -> list[Row]:
        """The lines of the manifest of a job, once the job has ended. They have been verified."""
        file = self.program.folder / f"{job.replace(':', '-')}.manifest"
        file.write_text(self.run(f"job manifest {job}"))
        done = verify(self.program, file)
        assert done.returncode == 0, done.stderr
        return [json.loads(line) for line in file.read_text().splitlines()]

    def assert_cancelled(self, job: str) -> None:
        """The listings and the manifest say that a job is cancelled, and `job watch` fails."""
        self.await_shown(job, "cancelled")
        assert_equal(self.state(job), "cancelled")
        self.refuses("it was cancelled", f"job watch {job}")
        assert_equal(self.manifest(job)[-1]["state"], "cancelled")


def add_user(cluster: Cluster, user: str, role: str | None = None) -> None:
    """Makes a user and the file `USER.credential`."""
    cluster.site.run("system", f"CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED")
    if role:
        cluster.site.run("system", f"GRANT ROLE {role} TO {user}")
    cluster.site.credential(user)


def background(program: Program, command: str, *texts: str) -> Command:
    log = program.folder / f"{command.split()[0]}-{uuid.uuid4().hex[:8]}.out"
    return Command([program.path, *command.split(), *texts], log, lambda: True, cwd=program.folder, env=ENVIRONMENT)


def verify(program: Program, manifest: pathlib.Path, options: str = "") -> subprocess.CompletedProcess[str]:
    return program.attempt(f"verify --log-key {KEYS} {options} --manifest", str(manifest))

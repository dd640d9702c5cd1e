"""A server or a cluster with logins, on loopback."""
import contextlib
import dataclasses
import io
import subprocess
from collections.abc import Iterator
from typing import Any

import neo4j

from tests.harness.processes import SECONDS_MAX, wait_for
from tests.harness.program import Program, Row
from tests.upgrade.test_upgrade import Cluster, Member, free_ports, hand_over

# The password of every user but the administrator.
PASSWORD = "correct horse battery"


@dataclasses.dataclass
class Site:
    """The command line and the Bolt ports of running servers."""

    program: Program
    ports: list[int]

    def connect(self, user: str = "admin", port: int | None = None) -> neo4j.Driver:
        """A driver that routes, or that asks only the server at a port."""
        credential = self.program.folder / self.program.data / "admin.credential"
        password = credential.read_text().strip().split(":", 1)[1] if user == "admin" else PASSWORD
        url = f"bolt://127.0.0.1:{port}" if port else f"neo4j://127.0.0.1:{self.ports[0]}"
        return neo4j.GraphDatabase.driver(url, auth=(user, password), telemetry_disabled=True)

    def rows(self, graph: str, text: str) -> list[Row]:
        """Runs a statement as the administrator."""
        return self.program.rows(f"query {graph}", text)

    def value(self, graph: str, text: str) -> Any:
        [row] = self.rows(graph, text)
        [value] = row.values()
        return value

    def run(self, graph: str, *texts: str) -> None:
        with self.connect() as driver:
            for text in texts:
                driver.execute_query(text, database_=graph)

    def graphs(self) -> set[str]:
        return {row["name"] for row in self.rows("system", "SHOW DATABASES YIELD name")}

    def credential(self, user: str) -> str:
        """The option by which a command logs in as a user."""
        (self.program.folder / f"{user}.credential").write_text(f"{user}:{PASSWORD}\n")
        return f"--credential {user}.credential"


class Server(Site):
    """One server, which keeps its ports when it is started again."""

    def __init__(self, program: Program, *options: str) -> None:
        bolt, self.http = free_ports(2)
        super().__init__(program, [bolt])
        self.options = ["--listen", f"127.0.0.1:{bolt}", "--http-listen", f"127.0.0.1:{self.http}", *options]

    def start(self) -> None:
        log = self.program.folder / f"{self.ports[0]}.log"
        command = [str(self.program.path), "serve", "--data", self.program.data, *self.options]
        with log.open("w") as output:
            self.process = subprocess.Popen(command, cwd=self.program.folder, stdout=output, stderr=output)
        wait_for("the server", lambda: "listening on http" in log.read_text() or self.process.poll() is not None)
        assert self.process.poll() is None, f"the server did not start:\n{log.read_text()}"

    def kill(self) -> None:
        self.process.kill()
        self.process.wait(SECONDS_MAX)


@contextlib.contextmanager
def server(program: Program, *options: str) -> Iterator[Server]:
    site = Server(program, *options)
    try:
        site.start()
        yield site
    finally:
        site.kill()


@contextlib.contextmanager
def cluster(program: Program) -> Iterator[tuple[Site, Cluster]]:
    """Three members. Commands and drivers go to the first one."""
    members = Cluster(program.folder, str(program.path))
    try:
        members.found()
        yield Site(program.on("1"), [member.port for member in members.members]), members
    finally:
        for member in members.members:
            member.kill()


def make_leader(members: Cluster, leader: Member) -> None:
    with contextlib.redirect_stdout(io.StringIO()):
        hand_over(members, leader)

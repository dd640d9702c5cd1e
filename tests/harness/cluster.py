"""A cluster of three members on loopback."""
import csv
import io
import subprocess
from typing import Any, Self

from neo4j import Address, Driver, GraphDatabase, RoutingControl
from neo4j.exceptions import DriverError, Neo4jError

from .processes import free_port, wait_for
from .program import Program, Server
from .sites import Site

# The graph that a server makes by itself.
DEFAULT_GRAPH = "neo4j"


class Member:
    """A member, which keeps its ports when it is started again."""

    def __init__(self, program: Program, number: int) -> None:
        self.number, self.program, self.port = number, program.on(str(number)), free_port()
        self.address, self.grpc, self.http = (f"127.0.0.1:{free_port()}" for _ in range(3))
        self.server: Server | None = None

    def __str__(self) -> str:
        return f"member {self.number}"

    def start(self) -> None:
        """Does not wait for the member. `Cluster.await_members` does."""
        options = f"--listen 127.0.0.1:{self.port} --grpc-listen {self.grpc} --http-listen {self.http} --http-metrics {self.http}"
        self.server = Server(self.program, *options.split())
        self.server.ready = ""
        self.server.start()

    def stop(self) -> None:
        if self.server:
            self.server.stop()
        self.server = None

    def kill(self) -> None:
        if self.server:
            self.server.kill()
        self.server = None


class Cluster:
    """Three members. Those that still run at the end of a `with` block are killed."""

    def __init__(self, program: Program) -> None:
        self.members = [Member(program, number) for number in (1, 2, 3)]
        self.credential = program.folder / "1/admin.credential"
        # Commands and drivers go to the first member.
        self.site = Site(self.members[0].program, [member.port for member in self.members])

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for member in self.members:
            member.kill()

    def found(self) -> None:
        first = self.members[0]
        for member in self.members:
            how = "init" if member is first else f"join {first.address} --authority 1/cluster/authority.pem"
            member.program.run(f"cluster {how} --data {member.number} --address {member.address}")
            member.start()
            self.await_members()

    def running(self) -> list[Member]:
        return [member for member in self.members if member.server]

    def attempt(self, member: Member, command: str) -> subprocess.CompletedProcess[str]:
        """Runs a command about the cluster at this member."""
        return member.program.attempt(f"cluster {command} --data {member.number} --credential", str(self.credential))

    def roles(self, member: Member) -> dict[int, str]:
        """The roles of the members that are up, as this one tells; none if it does not answer."""
        rows = csv.DictReader(io.StringIO(self.attempt(member, "status --output csv").stdout))
        return {int(row["id"]): row["role"] for row in rows if row["isUp"] == "true"}

    def await_members(self) -> Member:
        """Waits until all that run know that all of them vote and that the same one leads, and returns that one."""
        running = self.running()
        leader = running[0]

        def agree() -> bool:
            nonlocal leader
            for member in running:
                assert member.server
                member.server.assert_running()
            known = [[roles.get(other.number) for other in running] for roles in map(self.roles, running)]
            if any(roles != known[0] for roles in known) or known[0].count("follower") != len(running) - 1:
                return False
            if "leader" not in known[0]:
                return False
            leader = running[known[0].index("leader")]
            return True

        wait_for("the members to come together", agree)
        return leader

    def await_leader(self, leader: Member) -> None:
        """Waits until this member leads the cluster and the default graph, and every other graph has a leader that runs."""

        def leads() -> bool:
            try:
                rows = self.ask(leader, "CALL cluster.graphs() YIELD graph, leader RETURN graph, leader")
            except (DriverError, Neo4jError):
                return False
            running = {member.number for member in self.running()}
            are_led = [DEFAULT_GRAPH, leader.number] in rows and all(number in running for _, number in rows)
            return are_led and self.roles(leader).get(leader.number) == "leader"

        wait_for(f"{leader} to lead, and every graph to have a leader", leads)

    def hand_over(self, successor: Member) -> None:
        if (leader := self.await_members()) is not successor:
            asked = self.attempt(leader, f"transfer-leader {successor.number}")
            assert asked.returncode == 0, f"the hand-over from {leader} to {successor} fails: {asked.stderr}"
            self.await_leader(successor)

    def auth(self) -> tuple[str, str]:
        name, password = self.credential.read_text().strip().split(":")
        return name, password

    def connect(self) -> Driver:
        addresses = [Address(("127.0.0.1", member.port)) for member in self.members]
        uri = f"neo4j://{addresses[0]}"
        return GraphDatabase.driver(uri, auth=self.auth(), resolver=lambda _: addresses, telemetry_disabled=True)

    def ask(
        self, member: Member, text: str, graph: str = DEFAULT_GRAPH, mode: RoutingControl = RoutingControl.READ
    ) -> list[list[Any]]:
        """The rows of a statement that is sent to this member."""
        with GraphDatabase.driver(f"bolt://127.0.0.1:{member.port}", auth=self.auth(), telemetry_disabled=True) as driver:
            return [record.values() for record in driver.execute_query(text, database_=graph, routing_=mode).records]

    def administer(self, member: Member, text: str) -> None:
        self.ask(member, text, "system", RoutingControl.WRITE)

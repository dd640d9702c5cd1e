#!/usr/bin/env python3
"""Exchanges the program of three members one after the other, while clients write and read through the driver.

While the members run different programs, each hands the leadership to each other one, each program wins an election with the vote
of the other, and idle graphs sleep and wake under a leader of each. After each exchange a file is imported and a graph is made.

No request may fail, beyond what the driver tries again by itself; only the outcome of a commit may be unknown, and only when a
leader is killed. In the end every member must have each acknowledged write, once.

    scripts/python.sh -m tests.upgrade.test_upgrade --old path/to/released/retrograph --new target/release/retrograph
"""
import argparse
import collections
import contextlib
import csv
import io
import logging
import pathlib
import socket
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import urllib.request
from collections.abc import Callable, Iterator
from typing import Any

from neo4j import Address, Driver, GraphDatabase, RoutingControl
from neo4j.exceptions import DriverError, IncompleteCommit, Neo4jError

CLIENTS = 6
PATIENCE_SECONDS = 60

# Enough for a bulk batch, whose files the members send to each other.
IMPORTED_ROWS = 100_000

# A group sleeps after two seconds without entries.
FALLING_ASLEEP_SECONDS = 4

# Several times as long as a follower that is awake waits for its leader.
SLEEP_SECONDS = 6

# The graph that a server makes by itself, and that the clients use.
BUSY_GRAPH = "neo4j"

COMMIT_OUTCOME_UNKNOWN = "Neo.DatabaseError.Transaction.TransactionCommitFailed"


def free_ports(count: int) -> list[int]:
    with contextlib.ExitStack() as stack:
        probes = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [probe.getsockname()[1] for probe in probes]


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + PATIENCE_SECONDS
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"It was not seen within {PATIENCE_SECONDS} seconds that {what}.")
        time.sleep(0.2)


class Member:
    """A member of the cluster, and the program that runs it."""

    def __init__(self, place: pathlib.Path, number: int, program: str) -> None:
        self.number, self.program = number, program
        self.is_new = False
        self.data = place / str(number)
        self.log = place / f"{number}.log"
        ports = free_ports(4)
        self.port = ports[0]
        self.address, self.grpc, self.http = (f"127.0.0.1:{port}" for port in ports[1:])
        self.process: subprocess.Popen[bytes] | None = None

    def __str__(self) -> str:
        return f"member {self.number} ({'new' if self.is_new else 'old'})"

    def start(self) -> None:
        listen = ["--listen", f"127.0.0.1:{self.port}", "--grpc-listen", self.grpc]
        listen += ["--http-listen", self.http, "--http-metrics", self.http]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([self.program, "serve", "--data", str(self.data), *listen], stdout=log, stderr=log)

    def stop(self) -> None:
        if self.process is not None:
            self.process.terminate()
            self.process.wait(PATIENCE_SECONDS)
            self.process = None

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def log_entries(self) -> float:
        """How many entries it has written to its log, for all graphs."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://{self.http}/metrics", timeout=PATIENCE_SECONDS) as answer:
            lines = answer.read().decode().splitlines()
        return next(float(line.split()[1]) for line in lines if line.startswith("retrograph_log_entries_total "))


class Cluster:
    """Three members."""

    def __init__(self, place: pathlib.Path, program: str) -> None:
        self.members = [Member(place, number, program) for number in (1, 2, 3)]
        self.credential = self.members[0].data / "admin.credential"
        # The graphs that no client uses, and how many nodes each has.
        self.idle: dict[str, int] = {}

    def found(self) -> None:
        first = self.members[0]
        for member in self.members:
            join = ["join", first.address, "--authority", str(first.data / "cluster/authority.pem")]
            how = ["init"] if member is first else join
            command = [member.program, "cluster", *how, "--data", str(member.data), "--address", member.address]
            subprocess.run(command, check=True, capture_output=True)
            member.start()
            self.await_members()

    def running(self) -> list[Member]:
        return [member for member in self.members if member.process is not None]

    def run(self, member: Member, *arguments: str) -> subprocess.CompletedProcess[str]:
        """Runs a command about the cluster at this member."""
        command = [member.program, "cluster", *arguments, "--data", str(member.data), "--credential", str(self.credential)]
        return subprocess.run(command, check=False, capture_output=True, text=True, timeout=PATIENCE_SECONDS)

    def roles(self, member: Member) -> dict[int, str]:
        """The roles of the members that are up, as this one tells; none if it does not answer."""
        rows = csv.DictReader(io.StringIO(self.run(member, "status", "--output", "csv").stdout))
        return {int(row["id"]): row["role"] for row in rows if row["isUp"] == "true"}

    def await_members(self) -> Member:
        """Waits until all that run know that all of them vote and that the same one leads, and returns that one."""
        running = self.running()
        leader = running[0]

        def agree() -> bool:
            nonlocal leader
            for member in running:
                if member.process is not None and member.process.poll() is not None:
                    sys.exit(f"The program of {member} has ended by itself.")
            known = [[roles.get(other.number) for other in running] for roles in map(self.roles, running)]
            if any(roles != known[0] for roles in known) or known[0].count("follower") != len(running) - 1:
                return False
            if "leader" not in known[0]:
                return False
            leader = running[known[0].index("leader")]
            return True

        wait_until("the members come together", agree)
        return leader

    def await_leader(self, leader: Member) -> None:
        """Waits until this member leads the cluster and the busy graph, and every other graph has a leader that runs."""

        def leads() -> bool:
            try:
                rows = self.ask(leader, "CALL cluster.graphs() YIELD graph, leader RETURN graph, leader")
            except (DriverError, Neo4jError):
                return False
            running = {member.number for member in self.running()}
            are_led = [BUSY_GRAPH, leader.number] in rows and all(number in running for _, number in rows)
            return are_led and self.roles(leader).get(leader.number) == "leader"

        wait_until(f"{leader} leads, and every graph has a leader", leads)

    def auth(self) -> tuple[str, str]:
        name, password = self.credential.read_text().strip().split(":")
        return name, password

    def connect(self) -> Driver:
        addresses = [Address(("127.0.0.1", member.port)) for member in self.members]
        uri = f"neo4j://{addresses[0]}"
        return GraphDatabase.driver(uri, auth=self.auth(), resolver=lambda _: addresses, telemetry_disabled=True)

    def ask(
        self, member: Member, text: str, graph: str = BUSY_GRAPH, mode: RoutingControl = RoutingControl.READ
    ) -> list[list[Any]]:
        """The rows of a statement that is sent to this member."""
        with GraphDatabase.driver(f"bolt://127.0.0.1:{member.port}", auth=self.auth(), telemetry_disabled=True) as driver:
            return [record.values() for record in driver.execute_query(text, database_=graph, routing_=mode).records]

    def administer(self, member: Member, text: str) -> None:
        self.ask(member, text, "system", RoutingControl.WRITE)


class Client(threading.Thread):
    """Writes and reads in turns."""

    def __init__(self, driver: Driver, number: int) -> None:
        super().__init__(daemon=True)
        self.driver, self.number = driver, number
        self.is_over = threading.Event()
        # It is held for each turn; whoever else holds it makes the client pause.
        self.turn = threading.Lock()
        self.may_lose_answers = False
        self.acknowledged: set[str] = set()
        self.unknown: set[str] = set()
        self.failures: list[str] = []

    def run(self) -> None:
        while not self.is_over.wait(0.02):
            with self.turn:
                try:
                    self.write_and_read()
                except Exception:  # noqa: BLE001, any that reaches a program is one too many
                    when = " while a leader was killed" if self.may_lose_answers else ""
                    self.fail(f"A request has failed{when}: {traceback.format_exc()}")

    def fail(self, message: str) -> None:
        """Notes a failure with its time, as the logs of the members write it."""
        self.failures.append(f"{time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())} {message}")

    def write_and_read(self) -> None:
        event = f"{self.number}-{len(self.acknowledged) + len(self.unknown) + len(self.failures)}"
        try:
            self.driver.execute_query("CREATE (:Event {id: $id})", id=event, database_=BUSY_GRAPH)
        except (IncompleteCommit, Neo4jError) as failure:
            is_unknown = isinstance(failure, IncompleteCommit) or failure.code == COMMIT_OUTCOME_UNKNOWN
            if not (is_unknown and self.may_lose_answers):
                raise
            self.unknown.add(event)
            return
        self.acknowledged.add(event)
        text = "MATCH (e:Event {id: $id}) RETURN e.id"
        try:
            found = self.driver.execute_query(text, id=event, database_=BUSY_GRAPH, routing_=RoutingControl.READ).records
        except IncompleteCommit as failure:
            # The driver does not run a read again either, if the answer to its commit is lost.
            if not self.may_lose_answers:
                self.fail(f"The read of {event} has failed: {failure!r}")
            return
        if len(found) != 1:
            self.fail(f"The write {event} was acknowledged, and then read {len(found)} times.")


@contextlib.contextmanager
def paused(clients: list[Client]) -> Iterator[None]:
    with contextlib.ExitStack() as stack:
        for client in clients:
            stack.enter_context(client.turn)
        yield


@contextlib.contextmanager
def losing_answers(clients: list[Client]) -> Iterator[None]:
    """Lets commits have an unknown outcome, up to the end of the turns that have begun by the end of the block."""
    for client in clients:
        client.may_lose_answers = True
    yield
    with paused(clients):
        for client in clients:
            client.may_lose_answers = False


def await_writes(clients: list[Client]) -> None:
    """Waits until each client has had another write acknowledged."""
    before = [len(client.acknowledged) for client in clients]
    wait_until("every client writes", lambda: all(len(client.acknowledged) > count for client, count in zip(clients, before)))


def wake_idle_graphs(cluster: Cluster) -> None:
    """Writes to each idle graph, and reads it at every member that runs."""
    running = cluster.running()
    for number, graph in enumerate(cluster.idle):
        cluster.ask(running[number % len(running)], "CREATE (:Visit)", graph, RoutingControl.WRITE)
        cluster.idle[graph] += 1
        for member in running:
            if (found := cluster.ask(member, "MATCH (v:Visit) RETURN count(v)", graph)) != [[cluster.idle[graph]]]:
                sys.exit(f"At {member}, the graph {graph} has {found} nodes, not {cluster.idle[graph]}.")


def add_idle_graph(cluster: Cluster) -> None:
    graph = f"idle{len(cluster.idle)}"
    cluster.administer(cluster.await_members(), f"CREATE DATABASE {graph}")
    cluster.idle[graph] = 0
    cluster.await_members()
    wake_idle_graphs(cluster)


def hand_over(cluster: Cluster, successor: Member) -> None:
    leader = cluster.await_members()
    if leader is successor:
        return
    begun = time.monotonic()
    if (asked := cluster.run(leader, "transfer-leader", str(successor.number))).returncode:
        sys.exit(f"The hand-over from {leader} to {successor} fails: {asked.stderr}")
    cluster.await_leader(successor)
    print(f"{leader} has handed over to {successor} in {time.monotonic() - begun:.1f} s")


def check_hand_overs(cluster: Cluster, clients: list[Client]) -> None:
    """Has each member hand over to each other one."""
    first = cluster.members.index(cluster.await_members())
    for step in (1, 2, 0, 2, 1, 0):
        hand_over(cluster, cluster.members[(first + step) % 3])
        await_writes(clients)


def check_sleep(cluster: Cluster, clients: list[Client], leader: Member) -> None:
    """Has all graphs sleep under this leader. Every election writes an entry, so logs that do not grow show that there is none.

    The server records tree heads for some seconds after the last write, so this waits for a quiet stretch. With followers that
    begin elections in their sleep there is none.
    """
    hand_over(cluster, leader)
    entries: list[float] = []
    since = time.monotonic()

    def is_quiet() -> bool:
        nonlocal entries, since
        if (now := [member.log_entries() for member in cluster.members]) != entries:
            entries, since = now, time.monotonic()
        return time.monotonic() - since > FALLING_ASLEEP_SECONDS + SLEEP_SECONDS

    with paused(clients):
        wait_until(f"idle graphs rest without elections under {leader}", is_quiet)
    wake_idle_graphs(cluster)
    await_writes(clients)
    print(f"idle graphs have rested without elections under {leader}")


def check_election(cluster: Cluster, clients: list[Client], winner: Member, voter: Member) -> None:
    """Kills the third member while it leads and idle graphs sleep. The voter has missed entries, so only the winner can win."""
    leader = next(member for member in cluster.members if member not in (winner, voter))
    hand_over(cluster, leader)
    voter.stop()
    cluster.administer(leader, f"CREATE ROLE missed{time.monotonic_ns()}")
    wake_idle_graphs(cluster)
    time.sleep(FALLING_ASLEEP_SECONDS)
    with losing_answers(clients):
        leader.kill()
        voter.start()
        cluster.await_leader(winner)
    wake_idle_graphs(cluster)
    await_writes(clients)
    leader.start()
    cluster.await_members()
    print(f"{winner} was elected with the vote of {voter}")


def check_import(cluster: Cluster, label: str) -> None:
    """Imports nodes at the leader, and ends the program unless each member answers with all of them."""
    leader = cluster.await_members()
    file = leader.data.parent / f"{label}.csv"
    file.write_text("id:ID,number:int\n" + "".join(f"{label}{row},{row}\n" for row in range(IMPORTED_ROWS)))
    server = ["--server", f"http://{leader.grpc}", "--credential", str(cluster.credential)]
    command = [leader.program, "import", "csv", "--graph", BUSY_GRAPH, "--nodes", f"{label}={file}", *server]
    imported = subprocess.run(command, check=False, capture_output=True, text=True)
    if imported.returncode:
        sys.exit(f"The import fails: {imported.stderr}")
    expected = [[IMPORTED_ROWS, sum(range(IMPORTED_ROWS))]]
    for member in cluster.members:
        if (found := cluster.ask(member, f"MATCH (n:{label}) RETURN count(n), sum(n.number)")) != expected:
            sys.exit(f"At {member}, the count and sum of the imported nodes are {found}, not {expected}.")
    print(f"all have what was imported at {leader}")


def exchange(cluster: Cluster, member: Member, program: str) -> None:
    """As docs/operations/cluster.md says."""
    if cluster.await_members() is member:
        hand_over(cluster, cluster.members[member.number % 3])
    member.stop()
    member.program, member.is_new = program, True
    member.start()
    cluster.await_members()
    print(f"member {member.number} runs the new program")


def upgrade(cluster: Cluster, clients: list[Client], program: str) -> None:
    # The first is new and the last is old for as long as the cluster is mixed.
    first, second, last = cluster.members
    add_idle_graph(cluster)
    for member in cluster.members:
        exchange(cluster, member, program)
        # The files of an import and a new graph come from an old leader first, and then from new ones.
        hand_over(cluster, second)
        check_import(cluster, f"Imported{member.number}")
        add_idle_graph(cluster)
        check_hand_overs(cluster, clients)
        check_sleep(cluster, clients, first)
        check_election(cluster, clients, winner=first, voter=last)
        if member is not last:
            check_sleep(cluster, clients, last)
            check_election(cluster, clients, winner=last, voter=first)


def judge(cluster: Cluster, clients: list[Client]) -> list[str]:
    """What is wrong with the requests of the clients, and with what the members have of their writes."""
    acknowledged = {event for client in clients for event in client.acknowledged}
    unknown = {event for client in clients for event in client.unknown}
    faults = [failure for client in clients for failure in client.failures]
    print(f"{len(acknowledged)} writes acknowledged, {len(unknown)} with an unknown outcome, {len(faults)} requests failed")
    copies = [collections.Counter(row[0] for row in cluster.ask(member, "MATCH (e:Event) RETURN e.id")) for member in cluster.members]
    for member, found in zip(cluster.members, copies):
        wrong = {
            "lost": acknowledged - found.keys(),
            "there twice": {event for event, count in found.items() if count > 1},
            "there though they failed": found.keys() - acknowledged - unknown,
            "not as at the first member": found.keys() ^ copies[0].keys(),
        }
        faults[:0] = [f"At {member}, these writes are {how}: {sorted(events)[:10]}" for how, events in wrong.items() if events]
    return faults


def trial(cluster: Cluster, program: str) -> None:
    cluster.found()
    with contextlib.ExitStack() as drivers:
        # After an error the driver gives a connection back to its pool, and then still looks at it. If another thread has taken
        # it meanwhile, ResultFailedError replaces the error that it would have retried. So each client has a driver of its own.
        clients = [Client(drivers.enter_context(cluster.connect()), number) for number in range(CLIENTS)]
        for client in clients:
            client.start()
        try:
            upgrade(cluster, clients, program)
        finally:
            for client in clients:
                client.is_over.set()
            for client in clients:
                client.join(PATIENCE_SECONDS)
    if faults := judge(cluster, clients):
        sys.exit("\n".join(faults[:20]))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--old", required=True, help="the program that the members run at first")
    parser.add_argument("--new", required=True, help="the program that they run in the end")
    arguments = parser.parse_args()
    # The driver tells of everything that it tries again, which is expected here.
    logging.getLogger("neo4j").setLevel(logging.CRITICAL)
    with tempfile.TemporaryDirectory() as place:
        cluster = Cluster(pathlib.Path(place), arguments.old)
        try:
            trial(cluster, arguments.new)
        except BaseException:
            for member in cluster.members:
                if member.log.exists():
                    print(f"The log of {member} ends with:", *member.log.read_text().splitlines()[-15:], sep="\n  ", file=sys.stderr)
            raise
        finally:
            for member in cluster.members:
                member.kill()


if __name__ == "__main__":
    main()

"""Exchanges the program of three members one after the other, while clients write and read through the driver.

While the members run different programs, each hands the leadership to each other one, each program wins an election with the vote
of the other, and idle graphs sleep and wake under a leader of each. After each exchange a file is imported and a graph is made.

No request may fail, beyond what the driver tries again by itself; only the outcome of a commit may be unknown, and only when a
leader is killed. In the end every member must have each acknowledged write, once.
"""
import collections
import contextlib
import dataclasses
import pathlib
import threading
import time
import traceback
from collections.abc import Iterator

import pytest
from neo4j import Driver, RoutingControl
from neo4j.exceptions import IncompleteCommit, Neo4jError

from tests.harness import tools
from tests.harness.cluster import DEFAULT_GRAPH, Cluster, Member
from tests.harness.processes import DIRECT, SECONDS_MAX, wait_for
from tests.harness.program import Program

CLIENTS = 6

# Enough for a bulk batch, whose files the members send to each other.
IMPORTED_ROWS = 100_000

# A group sleeps after two seconds without entries.
FALLING_ASLEEP_SECONDS = 4

# Several times as long as a follower that is awake waits for its leader.
SLEEP_SECONDS = 6

COMMIT_OUTCOME_UNKNOWN = "Neo.DatabaseError.Transaction.TransactionCommitFailed"


class Trial(Cluster):
    """A cluster whose clients use the default graph."""

    def __init__(self, program: Program) -> None:
        super().__init__(program)
        # The graphs that no client uses, and how many nodes each has.
        self.idle: dict[str, int] = {}


def log_entries(member: Member) -> float:
    """How many entries it has written to its log, for all graphs."""
    with DIRECT.open(f"http://{member.http}/metrics", timeout=SECONDS_MAX) as answer:
        lines = answer.read().decode().splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith("retrograph_log_entries_total "))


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
            self.driver.execute_query("CREATE (:Event {id: $id})", id=event, database_=DEFAULT_GRAPH)
        except (IncompleteCommit, Neo4jError) as failure:
            is_unknown = isinstance(failure, IncompleteCommit) or failure.code == COMMIT_OUTCOME_UNKNOWN
            if not (is_unknown and self.may_lose_answers):
                raise
            self.unknown.add(event)
            return
        self.acknowledged.add(event)
        text = "MATCH (e:Event {id: $id}) RETURN e.id"
        try:
            found = self.driver.execute_query(text, id=event, database_=DEFAULT_GRAPH, routing_=RoutingControl.READ).records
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
    wait_for("every client to write", lambda: all(len(client.acknowledged) > count for client, count in zip(clients, before)))


def wake_idle_graphs(cluster: Trial) -> None:
    """Writes to each idle graph, and reads it at every member that runs."""
    running = cluster.running()
    for number, graph in enumerate(cluster.idle):
        cluster.ask(running[number % len(running)], "CREATE (:Visit)", graph, RoutingControl.WRITE)
        cluster.idle[graph] += 1
        for member in running:
            found = cluster.ask(member, "MATCH (v:Visit) RETURN count(v)", graph)
            assert found == [[cluster.idle[graph]]], f"At {member}, the graph {graph} has {found} nodes, not {cluster.idle[graph]}."


def add_idle_graph(cluster: Trial) -> None:
    graph = f"idle{len(cluster.idle)}"
    cluster.administer(cluster.await_members(), f"CREATE DATABASE {graph}")
    cluster.idle[graph] = 0
    cluster.await_members()
    wake_idle_graphs(cluster)


def check_hand_overs(cluster: Trial, clients: list[Client]) -> None:
    """Has each member hand over to each other one."""
    first = cluster.members.index(cluster.await_members())
    for step in (1, 2, 0, 2, 1, 0):
        cluster.hand_over(cluster.members[(first + step) % 3])
        await_writes(clients)


def check_sleep(cluster: Trial, clients: list[Client], leader: Member) -> None:
    """Has all graphs sleep under this leader. Every election writes an entry, so logs that do not grow show that there is none.

    The server records tree heads for some seconds after the last write, so this waits for a quiet stretch. With followers that
    begin elections in their sleep there is none.
    """
    cluster.hand_over(leader)
    entries: list[float] = []
    since = time.monotonic()

    def is_quiet() -> bool:
        nonlocal entries, since
        if (now := [log_entries(member) for member in cluster.members]) != entries:
            entries, since = now, time.monotonic()
        return time.monotonic() - since > FALLING_ASLEEP_SECONDS + SLEEP_SECONDS

    with paused(clients):
        wait_for(f"idle graphs to rest without elections under {leader}", is_quiet)
    wake_idle_graphs(cluster)
    await_writes(clients)
    print(f"idle graphs have rested without elections under {leader}")


def check_election(cluster: Trial, clients: list[Client], winner: Member, voter: Member) -> None:
    """Kills the third member while it leads and idle graphs sleep. The voter has missed entries, so only the winner can win."""
    leader = next(member for member in cluster.members if member not in (winner, voter))
    cluster.hand_over(leader)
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


def check_import(cluster: Trial, label: str) -> None:
    """Imports nodes at the leader, and expects each member to answer with all of them."""
    leader = cluster.await_members()
    file = leader.program.folder / f"{label}.csv"
    file.write_text("id:ID,number:int\n" + "".join(f"{label}{row},{row}\n" for row in range(IMPORTED_ROWS)))
    server = ["--server", f"http://{leader.grpc}", "--credential", cluster.credential]
    tools.run(leader.program.path, "import", "csv", "--graph", DEFAULT_GRAPH, "--nodes", f"{label}={file}", *server)
    expected = [[IMPORTED_ROWS, sum(range(IMPORTED_ROWS))]]
    for member in cluster.members:
        found = cluster.ask(member, f"MATCH (n:{label}) RETURN count(n), sum(n.number)")
        assert found == expected, f"At {member}, the count and sum of the imported nodes are {found}, not {expected}."
    print(f"all have what was imported at {leader}")


def exchange(cluster: Trial, member: Member, program: pathlib.Path) -> None:
    """As docs/operations/cluster.md says."""
    if cluster.await_members() is member:
        cluster.hand_over(cluster.members[member.number % 3])
    member.stop()
    member.program = dataclasses.replace(member.program, path=program)
    member.start()
    cluster.await_members()
    print(f"member {member.number} runs the new program")


def upgrade(cluster: Trial, clients: list[Client], program: pathlib.Path) -> None:
    # The first is new and the last is old for as long as the cluster is mixed.
    first, second, last = cluster.members
    add_idle_graph(cluster)
    for member in cluster.members:
        exchange(cluster, member, program)
        # The files of an import and a new graph come from an old leader first, and then from new ones.
        cluster.hand_over(second)
        check_import(cluster, f"Imported{member.number}")
        add_idle_graph(cluster)
        check_hand_overs(cluster, clients)
        check_sleep(cluster, clients, first)
        check_election(cluster, clients, winner=first, voter=last)
        if member is not last:
            check_sleep(cluster, clients, last)
            check_election(cluster, clients, winner=last, voter=first)


def judge(cluster: Trial, clients: list[Client]) -> list[str]:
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


@pytest.fixture
def cluster(program, pytestconfig):
    old = pytestconfig.option.old_program or tools.skip("No old program is named.", "Pass --old-program, or run make upgrade.")
    with Trial(dataclasses.replace(program, path=old.resolve())) as members:
        members.found()
        yield members


def test_a_rolling_upgrade_fails_no_request_and_loses_no_write(cluster, program):
    with contextlib.ExitStack() as drivers:
        # After an error the driver gives a connection back to its pool, and then still looks at it. If another thread has taken
        # it meanwhile, ResultFailedError replaces the error that it would have retried. So each client has a driver of its own.
        clients = [Client(drivers.enter_context(cluster.connect()), number) for number in range(CLIENTS)]
        for client in clients:
            client.start()
        try:
            upgrade(cluster, clients, program.path)
        finally:
            for client in clients:
                client.is_over.set()
            for client in clients:
                client.join(SECONDS_MAX)
    faults = judge(cluster, clients)
    assert not faults, "\n".join(faults[:20])

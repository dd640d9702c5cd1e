"""Clients that use Neo4j's driver as applications do, and note every request that fails."""
import collections
import contextlib
import threading
import time
from collections.abc import Iterator, Sequence

import neo4j

from tests.harness.assertions import assert_equal
from tests.harness.processes import SECONDS_MAX, wait_for

from .tenant import ACCOUNTS, READ, Tenant

PAUSE_SECONDS = 0.1
WRITE = "MATCH (a:Account {id: $id}) SET a.visits = a.visits + 1 CREATE (a)-[:HAD]->(:Visit {key: $key})"


class Client(threading.Thread):
    """Sends one request after the other. It has a driver of its own, because threads that share one can lose its retries."""

    def __init__(self, tenant: Tenant, names_database: bool = True, factors: Sequence[int] = (1,)) -> None:
        super().__init__(daemon=True)
        self.tenant, self.database = tenant, tenant.name if names_database else None
        # A balance is the account's id times one of these.
        self.factors = factors
        self.driver = tenant.site.connect(tenant.user)
        self.is_over = threading.Event()
        self.answered = 0
        self.failures: list[str] = []

    def run(self) -> None:
        with self.driver, self.driver.session(database=self.database, default_access_mode=neo4j.READ_ACCESS) as session:
            while not self.is_over.wait(PAUSE_SECONDS):
                try:
                    self.request(session, (self.answered + len(self.failures)) * 7 % ACCOUNTS + 1)
                    self.answered += 1
                except Exception as error:  # noqa: BLE001, any that reaches an application is one too many
                    when = time.strftime("%H:%M:%SZ", time.gmtime())
                    self.failures.append(f"{when} {type(self).__name__} of {self.tenant.name} at {self.database}: {error!r}")

    def request(self, session: neo4j.Session, account: int) -> None:
        raise NotImplementedError

    def judge(self, account: int, records: Sequence[neo4j.Record]) -> None:
        rows = [record.values() for record in records]
        assert rows in [[[f"{self.tenant.name} {account}", account * factor]] for factor in self.factors], rows


class ManagedReader(Client):
    """Reads in a new session each time, with the bookmarks of the earlier ones."""

    def request(self, session: neo4j.Session, account: int) -> None:
        result = self.driver.execute_query(READ, id=account, database_=self.database, routing_=neo4j.RoutingControl.READ)
        self.judge(account, result.records)


class AutoCommitReader(Client):
    """Reads in one long session. The driver does not try such a request again."""

    def request(self, session: neo4j.Session, account: int) -> None:
        self.judge(account, list(session.run(READ, id=account)))


class Writer(Client):
    """Changes the nodes that a release changes too, in managed transactions."""

    def __init__(self, tenant: Tenant) -> None:
        super().__init__(tenant)
        self.acknowledged: dict[str, int] = {}

    def request(self, session: neo4j.Session, account: int) -> None:
        key = f"{self.name} {self.answered + len(self.failures)}"
        session.execute_write(lambda transaction: transaction.run(WRITE, id=account, key=key).consume())
        self.acknowledged[key] = account


@contextlib.contextmanager
def running(clients: Sequence[Client]) -> Iterator[None]:
    """No request may fail while the block runs."""
    for client in clients:
        client.start()
    try:
        await_requests(clients)
        yield
        await_requests(clients)
    finally:
        for client in clients:
            client.is_over.set()
        for client in clients:
            client.join(SECONDS_MAX)
        failures = sorted(failure for client in clients for failure in client.failures)
        for failure in failures[:10]:
            print(f"  {failure}", flush=True)
    assert not failures, f"{len(failures)} requests have failed"
    assert not any(client.is_alive() for client in clients), "a request has not ended"


def await_requests(clients: Sequence[Client]) -> None:
    """Waits until each client has begun and ended another request."""

    def counts() -> list[int]:
        return [client.answered + len(client.failures) for client in clients]

    before = counts()
    wait_for("requests of every client", lambda: all(now > then + 1 for now, then in zip(counts(), before)))


def assert_written_once(tenant: Tenant, acknowledged: dict[str, int]) -> None:
    """Every member has these writes, each of them once, and no others."""
    for rows in tenant.at_each_member("MATCH (v:Visit) OPTIONAL MATCH (a:Account)-[:HAD]->(v) RETURN v.key AS key, a.id AS id"):
        assert_equal(sorted((row["key"], row["id"]) for row in rows), sorted(acknowledged.items()))
    for rows in tenant.at_each_member("MATCH (a:Account) WHERE a.visits <> 0 RETURN a.id AS id, a.visits AS visits"):
        assert_equal({row["id"]: row["visits"] for row in rows}, dict(collections.Counter(acknowledged.values())))

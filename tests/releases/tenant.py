"""A tenant with a graph of accounts, and the steps of its releases."""
import dataclasses
import json
import subprocess
from typing import Any

from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for
from tests.harness.program import Row
from tests.harness.sites import PASSWORD, Site

ACCOUNTS = 200
READ = "MATCH (a:Account {id: $id}) RETURN a.name AS name, a.balance AS balance"
# More than the 100 requests on which a release can pass.
ENOUGH_REQUESTS = 120
PASS, FAIL, INCONCLUSIVE = 0, 1, 5
# With this limit, a verdict does not depend on times.
ANY_LATENCY = "--slowdown 1000000"


@dataclasses.dataclass(frozen=True)
class Tenant:
    """Clients know its graph by the tenant's name, which is either an alias or the graph's own name."""

    site: Site
    name: str
    has_alias: bool = False

    @property
    def first_graph(self) -> str:
        return f"{self.name}-v1" if self.has_alias else self.name

    @property
    def user(self) -> str:
        return f"{self.name}_app"

    @property
    def role(self) -> str:
        return f"{self.name}_clerk"

    def create(self) -> Tenant:
        name, graph = self.name, self.first_graph
        self.site.run(
            "system",
            f"CREATE DATABASE `{graph}`",
            f"CALL tenant.create('{name}')",
            f"CALL tenant.assignGraph('{name}', '{graph}')",
            f"CREATE ROLE {self.role}",
            f"GRANT ALL GRAPH PRIVILEGES ON GRAPH `{graph}` TO {self.role}",
            *[f"CREATE ALIAS {name} FOR DATABASE `{graph}`"] * self.has_alias,
        )
        self.add_user(self.user, self.role)
        self.site.run(
            name,
            "CREATE INDEX account_id FOR (a:Account) ON (a.id)",
            f"UNWIND range(1, {ACCOUNTS}) AS id "
            f"CREATE (:Account {{id: id, name: '{name} ' + id, balance: id, passport: 'P' + id, visits: 0}})",
        )
        self.site.program.run(f"receipts keep {graph} --for all")
        return self

    def add_user(self, user: str, role: str) -> None:
        self.site.run(
            "system",
            f"CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED",
            f"GRANT ROLE {role} TO {user}",
            f"CALL tenant.assignUser('{self.name}', '{user}')",
        )

    def improvement(self) -> str:
        """A change of data, schema and policy that leaves the answers to READ alone."""
        return (
            "MATCH (a:Account) SET a.tier = a.id % 3;\n"
            "CREATE INDEX account_tier FOR (a:Account) ON (a.tier);\n"
            "CREATE CONSTRAINT account_name FOR (a:Account) REQUIRE a.name IS UNIQUE;\n"
            f"DENY READ {{passport}} ON GRAPH {self.name} NODES Account TO {self.role};\n"
        )

    def assert_improved(self) -> None:
        state = self.state()
        assert_equal([account.get("tier") for account in state["accounts"]], [key % 3 for key in range(1, ACCOUNTS + 1)])
        assert {"account_tier", "account_id"} <= {index["name"] for index in state["indexes"]}, state["indexes"]
        assert_equal([constraint["name"] for constraint in state["constraints"]], ["account_name"])
        assert_equal(len(state["policies"]), 1)
        assert_equal(self.passports(), [0] * len(self.site.ports))

    def passports(self) -> list[int]:
        """How many of them the tenant's user can read at each member."""
        return [row["n"] for [row] in self.at_each_member("MATCH (a:Account) RETURN count(a.passport) AS n")]

    def at_each_member(self, text: str) -> list[list[Row]]:
        """What each member answers to the tenant's user, once it has the latest commit."""
        answers = []
        with self.site.connect(self.user) as router, router.session(database=self.name) as session:
            session.execute_write(lambda transaction: transaction.run("RETURN 1").consume())
            bookmarks = session.last_bookmarks()
        for port in self.site.ports:
            with (
                self.site.connect(self.user, port) as driver,
                driver.session(database=self.name, bookmarks=bookmarks, default_access_mode="READ") as session,
            ):
                answers.append(session.run(text).data())
        return answers

    def send_traffic(self, count: int = ENOUGH_REQUESTS) -> None:
        with self.site.connect(self.user) as driver, driver.session(database=self.name) as session:
            for number in range(count):
                session.run(READ, id=number % ACCOUNTS + 1).consume()
        self.await_receipts(count)

    def await_receipts(self, count: int = ENOUGH_REQUESTS) -> None:
        """Waits until the graph has recorded so many requests of the tenant's user."""
        command = f"receipts list {self.name} {self.site.credential(self.user)}"
        wait_for(f"the receipts of {self.name}", lambda: len(self.site.program.rows(command)) >= count)

    def state(self) -> dict[str, Any]:
        """All that a release can change. `visits` is left out, because clients write it."""
        rows, name, graph = self.site.rows, self.name, self.graph()
        accounts = rows(name, "MATCH (a:Account) RETURN properties(a) AS fields ORDER BY a.id, a.name")
        return {
            "accounts": [{key: value for key, value in row["fields"].items() if key != "visits"} for row in accounts],
            "indexes": rows(name, "SHOW INDEXES YIELD name, state, labelsOrTypes, properties ORDER BY name"),
            "constraints": rows(name, "SHOW CONSTRAINTS YIELD name, type, labelsOrTypes, properties ORDER BY name"),
            "policies": [row["cedar"] for row in rows("system", "SHOW POLICIES YIELD *") if row["graph"] == graph],
        }

    def graph(self) -> str:
        """The graph that serves the clients."""
        aliases = {row["name"]: row["database"] for row in self.site.rows("system", "SHOW ALIASES FOR DATABASES")}
        return str(aliases.get(self.name, self.name))

    def version(self) -> int:
        return int(self.site.value(self.name, "CALL graph.versions() YIELD version RETURN max(version)"))

    def latest_release(self) -> Row:
        return next((row for row in self.site.program.rows("release list") if row["graph"] == self.name), {})

    def forks(self) -> set[str]:
        return {graph for graph in self.site.graphs() if graph.startswith(f"{self.name}-r")}

    def start_command(self, change: str | bytes) -> str:
        """Writes a change to a file, and returns the step that starts its release."""
        (self.site.program.folder / f"{self.name}.cypher").write_bytes(change.encode() if isinstance(change, str) else change)
        return f"start --apply {self.name}.cypher"

    def attempt(self, step: str) -> subprocess.CompletedProcess[str]:
        return self.site.program.attempt(f"release {step} {self.name} --output json")

    def take(self, step: str) -> Row:
        [row] = self.site.program.rows(f"release {step} {self.name}")
        return row

    def refuses(self, cause: str, step: str) -> None:
        self.site.program.refuses(cause, f"release {step} {self.name}")

    def scorecard(self, code: int, options: str = ANY_LATENCY) -> dict[str, Row]:
        """The measures of a check that has to end with an exit code."""
        done = self.attempt(f"check {options}")
        assert done.returncode == code and done.stdout, f"the check exits with {done.returncode}:\n{done.stdout}{done.stderr}"
        return measures_of(done)


def measures_of(done: subprocess.CompletedProcess[str]) -> dict[str, Row]:
    return {row["measure"]: row for row in map(json.loads, done.stdout.splitlines())}


def failing(measures: dict[str, Row]) -> set[str]:
    return {name for name, measure in measures.items() if measure["verdict"] == "fail"}

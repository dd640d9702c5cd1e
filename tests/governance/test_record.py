"""The usage record on a cluster of three members."""
import dataclasses
import functools

import neo4j
import pytest

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.cluster import Cluster, Member
from tests.harness.processes import wait_for
from tests.harness.program import Program, Row
from tests.harness.sites import PASSWORD, Site

ALWAYS = "'2000-01-01', '2999-01-01'"
INTERNAL = "_usage"


@dataclasses.dataclass
class Load:
    """The statements that the tenant's user has sent to each member."""

    site: Site
    cluster: Cluster
    sent: dict[int, int] = dataclasses.field(default_factory=dict)

    def send(self, member: Member, count: int) -> None:
        with (
            self.site.connect("ana", member.port) as driver,
            driver.session(database="harbor", default_access_mode=neo4j.READ_ACCESS) as session,
        ):
            for _ in range(count):
                session.run("MATCH (n) RETURN count(n)").consume()
                self.sent[member.number] = self.sent.get(member.number, 0) + 1

    def recorded(self, member: Member) -> dict[int, int]:
        text = f"CALL usage.records({ALWAYS}, 'acme') YIELD member, queries WHERE queries > 0 RETURN member, sum(queries)"
        return {number: queries for number, queries in self.cluster.ask(member, text, "system")}

    def has_all(self, member: Member) -> bool:
        return sum(self.recorded(member).values()) >= sum(self.sent.values())

    def assert_counted(self) -> None:
        """Every member that runs tells the same counts."""
        for member in self.cluster.running():
            try:
                wait_for("the counts", functools.partial(self.has_all, member))
            finally:
                assert_equal(self.recorded(member), self.sent)


@pytest.fixture(scope="module")
def load(cluster):
    # Commands go to the first member, which is then not the one that is killed.
    cluster.hand_over(cluster.members[1])
    cluster.site.run(
        "system",
        "CREATE DATABASE harbor",
        "CALL tenant.create('acme')",
        "CALL tenant.assignGraph('acme', 'harbor')",
        f"CREATE USER ana SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED",
        "GRANT ROLE editor TO ana",
        "CALL tenant.assignUser('acme', 'ana')",
    )
    return Load(cluster.site, cluster)


def test_the_statements_of_every_member_count_once(load: Load) -> None:
    for member in load.cluster.members:
        load.send(member, 50 * member.number)
    load.assert_counted()
    assert_equal(load.site.rows("system", f"CALL usage.gaps({ALWAYS})"), [])


def test_a_killed_leader_leaves_a_gap_and_no_double_count(load: Load) -> None:
    leader = load.cluster.await_members()
    followers = [member for member in load.cluster.members if member is not leader]
    # The followers have counts that are not written yet, or not acknowledged.
    for member in followers:
        load.send(member, 31)
    leader.kill()
    load.cluster.await_members()
    for member in followers:
        load.send(member, 17)
    load.assert_counted()
    leader.start()
    load.cluster.await_members()
    load.send(leader, 23)
    load.assert_counted()
    gaps = load.site.program.rows("usage gaps --from 2000-01")
    assert_equal([(gap["member"], gap["wasStopped"]) for gap in gaps], [(leader.number, False)])
    assert "1 gap" in load.site.program.attempt("usage --from 2000-01").stderr
    print(f"{sum(load.sent.values())} statements")


def test_a_member_that_stops_in_order_loses_nothing(load: Load) -> None:
    member = load.cluster.members[2]
    load.send(member, 19)
    member.stop()
    member.start()
    load.cluster.await_members()
    load.send(member, 1)
    load.assert_counted()
    gaps = load.site.program.rows("usage gaps --from 2000-01")
    assert_equal([gap["wasStopped"] for gap in gaps if gap["member"] == member.number], [True])


def test_the_record_is_not_listed_and_cannot_be_named(load: Load) -> None:
    site, program = load.site, load.site.program
    for listing in "SHOW DATABASES", "CALL cluster.graphs()", "CALL tenant.list()":
        assert INTERNAL not in str(site.rows("system", listing)), listing
    assert INTERNAL not in program.run("access export")
    statements = [
        f"USE `{INTERNAL}` MATCH (n) RETURN n",
        f"DROP DATABASE `{INTERNAL}`",
        f"CREATE DATABASE `{INTERNAL}`",
        f"CREATE ALIAS peek FOR DATABASE `{INTERNAL}`",
        f"CALL graph.fork('{INTERNAL}', 'peek')",
        f"CALL graph.rename('{INTERNAL}', 'peek')",
        f"CALL tenant.assignGraph('acme', '{INTERNAL}')",
    ]
    for graph, text in [(INTERNAL, "MATCH (n) RETURN n"), *[("system", text) for text in statements]]:
        done = program.attempt(f"query {graph}", text)
        assert done.returncode != 0, done
    load.assert_counted()


def test_the_record_survives_backup_and_restore(load: Load) -> None:
    def records(program: Program) -> list[Row]:
        text = f"CALL usage.records({ALWAYS}, 'acme') YIELD id, queries, units WHERE queries > 0 RETURN id, queries, units"
        return program.rows("query system", text)

    program, before = load.site.program, records(load.site.program)
    assert before
    repository, restored = program.url("backups"), program.on("restored")
    program.run("backup create copy")
    program.run(f"backup create {repository}")
    restored.run(f"restore {repository} --key {program.data}/backup.key")
    for other in program.on("copy"), restored:
        (other.folder / other.data / "admin.credential").write_text(load.cluster.credential.read_text())
        with sites.server(other) as site:
            assert_equal((records(other), site.graphs()), (before, load.site.graphs()))

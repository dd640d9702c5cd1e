"""Switches of aliases, and the writes that meet them."""
import collections
import concurrent.futures
import time

import neo4j
import pytest

from tests.harness.assertions import assert_equal
from tests.harness.sites import Site

from .load import WRITE, AutoCommitReader, ManagedReader, assert_written_once, running
from .tenant import Tenant

SWITCHES = 40
RACES = 12


@pytest.fixture(scope="module")
def site(cluster):
    # Commands and drivers then reach a follower first.
    cluster.hand_over(cluster.members[1])
    return cluster.site


def test_switches_fail_no_read(site: Site) -> None:
    tenant = Tenant(site, "flip", has_alias=True).create()
    blue, green = tenant.first_graph, "green"
    site.run(
        "system",
        f"FORK GRAPH `{blue}` AS {green}",
        f"CALL tenant.assignGraph('flip', '{green}')",
        f"GRANT ALL GRAPH PRIVILEGES ON GRAPH {green} TO {tenant.role}",
    )
    # A bookmark of one graph then names a version that the other never gets.
    site.run(green, *["CREATE (:Padding)"] * 5, "MATCH (a:Account) SET a.balance = -a.balance")
    clients = [kind(tenant, factors=(1, -1)) for kind in (ManagedReader, AutoCommitReader, AutoCommitReader)]
    text = "MATCH (a:Account {id: 1}) RETURN a.balance"
    with site.connect() as admin, site.connect(tenant.user) as user, running(clients):
        for graph, balance in [(green, -1), (blue, 1)] * (SWITCHES // 2):
            admin.execute_query(f"ALTER ALIAS flip SET DATABASE TARGET `{graph}`", database_="system")
            for _ in site.ports:
                [record] = user.execute_query(text, database_="flip", routing_=neo4j.RoutingControl.READ).records
                assert_equal(record[0], balance)
            time.sleep(0.1)
    print(f"0 of {sum(client.answered for client in clients) + SWITCHES * len(site.ports)} reads failed in {SWITCHES} switches")


def test_an_open_transaction_is_retried_on_the_new_graph(site: Site) -> None:
    tenant = Tenant(site, "late", has_alias=True).create()
    tenant.take(tenant.start_command(tenant.improvement()))
    ways: list[str] = []

    def write(transaction: neo4j.ManagedTransaction) -> None:
        transaction.run(WRITE, id=1, key="late").consume()
        if not ways:
            ways.append(tenant.take("promote --force")["way"])

    with site.connect(tenant.user) as driver, driver.session(database=tenant.name) as session:
        session.execute_write(write)
    assert_equal(ways, ["alias"])
    assert_written_once(tenant, {"late": 1})
    assert_equal(site.value(tenant.first_graph, "MATCH (v:Visit) RETURN count(v)"), 0)


def test_a_write_that_races_a_promotion_is_kept(site: Site) -> None:
    tenant = Tenant(site, "race", has_alias=True).create()
    acknowledged: dict[str, int] = {}
    ways: collections.Counter[str] = collections.Counter()
    promote = "CALL release.promote('race', {force: 'a race'}) YIELD way"
    delay = 0.02
    with site.connect() as admin, site.connect(tenant.user) as user, concurrent.futures.ThreadPoolExecutor(1) as pool:
        for account in range(1, RACES + 1):
            tenant.take(tenant.start_command(f"CREATE (:Round {{number: {account}}});"))
            promotion = pool.submit(lambda: admin.execute_query(promote, database_="system").records[0][0])
            time.sleep(delay)
            user.execute_query(WRITE, id=account, key=str(account), database_=tenant.name)
            acknowledged[str(account)] = account
            ways[way := promotion.result()] += 1
            # This draws the writes to the moment of the freeze, however fast the machine is.
            delay *= 0.5 if way == "alias" else 2
            assert_written_once(tenant, acknowledged)
    assert_equal(sorted(site.value(tenant.name, "MATCH (r:Round) RETURN collect(r.number)")), [*range(1, RACES + 1)])
    print(f"0 of {RACES} writes were lost; {ways['alias']} promotions were by alias, and {ways['in-place']} in place")


def test_no_switch_loses_a_commit(site: Site) -> None:
    tenant = Tenant(site, "kept", has_alias=True).create()
    before, start = tenant.state(), tenant.start_command(tenant.improvement())
    with site.connect(tenant.user) as user:
        tenant.take(start)
        user.execute_query(WRITE, id=1, key="before", database_=tenant.name)
        tenant.refuses("would lose 1 commit", "promote --force --way alias")
        tenant.take("remove")

        tenant.take(start)
        assert_equal(tenant.take("promote --force")["way"], "alias")
        user.execute_query(WRITE, id=2, key="after", database_=tenant.name)
        tenant.refuses("would lose 1 commit", "rollback")
        tenant.refuses("would lose 1 commit", "rollback --way alias")
        tenant.assert_improved()
        user.execute_query(WRITE, id=3, key="refused", database_=tenant.name)
        assert_equal(tenant.take("rollback --way in-place")["state"], "rolled back")
        user.execute_query(WRITE, id=4, key="undone", database_=tenant.name)
    assert_equal(tenant.state(), before)
    assert_written_once(tenant, {"before": 1, "after": 2, "refused": 3, "undone": 4})

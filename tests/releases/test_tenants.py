"""Four tenants are upgraded on a cluster while their clients read and write."""
from collections.abc import Sequence

import pytest

from tests.harness.assertions import assert_equal
from tests.harness.sites import Site

from .load import AutoCommitReader, Client, ManagedReader, Writer, assert_written_once, await_requests, running
from .receipts import Receipts
from .tenant import ACCOUNTS, ANY_LATENCY, FAIL, PASS, Tenant

# The planted regression turns balances into cents, and drops the index by which clients find them.
CENTS = 100
REGRESSION = """
DROP INDEX account_id;
DROP CONSTRAINT account_name;
MATCH (a:Account) SET a.balance = a.balance * {cents} REMOVE a.tier;
CREATE INDEX account_balance FOR (a:Account) ON (a.balance);
REVOKE DENY READ {{passport}} ON GRAPH {tenant.name} NODES Account FROM {tenant.role};
"""


@pytest.fixture(scope="module")
def site(cluster):
    # Commands and drivers then reach a follower first.
    cluster.hand_over(cluster.members[1])
    return cluster.site


def test_four_tenants_are_upgraded_under_load(site: Site) -> None:
    atlas, birch = (Tenant(site, name, has_alias=True).create() for name in ("atlas", "birch"))
    # One of those that are written has an alias too, so that only its writes rule out a switch.
    cedar, delta = Tenant(site, "cedar", has_alias=True).create(), Tenant(site, "delta").create()
    ways, regressing = {atlas.name: "alias", birch.name: "alias", cedar.name: "in-place", delta.name: "in-place"}, [birch, delta]
    tenants, receipts = [atlas, birch, cedar, delta], Receipts(site)
    writers = [Writer(cedar), Writer(delta)]
    clients: list[Client] = [*writers, AutoCommitReader(atlas, names_database=False)]
    for tenant in tenants:
        factors = (1, CENTS) if tenant in regressing else (1,)
        clients += [ManagedReader(tenant, factors=factors), AutoCommitReader(tenant, factors=factors)]
    with running(clients):
        for tenant in tenants:
            improve(tenant, ways[tenant.name], receipts, clients)
        for tenant in regressing:
            force_and_roll_back(tenant, ways[tenant.name], receipts, clients)
    for writer in writers:
        assert_written_once(writer.tenant, writer.acknowledged)
    receipts.verify()
    requests, writes = sum(client.answered for client in clients), sum(len(writer.acknowledged) for writer in writers)
    print(
        f"0 of {requests} requests failed, {writes} writes are at each member once, "
        f"{len(receipts.steps)} receipts of steps verify, {len(receipts.queries)} of queries replay"
    )


def rehearse(tenant: Tenant, change: str, receipts: Receipts, clients: Sequence[Client]) -> None:
    tenant.await_receipts()
    assert_equal(receipts.take(tenant, tenant.start_command(change), "rehearse")["state"], "rehearsed")
    await_requests(clients)


def improve(tenant: Tenant, way: str, receipts: Receipts, clients: Sequence[Client]) -> None:
    graph, balances = tenant.graph(), list(range(1, ACCOUNTS + 1))
    rehearse(tenant, tenant.improvement(), receipts, clients)
    receipts.check(tenant, PASS, ANY_LATENCY, "pass")
    # Earlier, these queries would have been traffic whose answers differ.
    assert_equal(tenant.passports(), [ACCOUNTS] * len(tenant.site.ports))
    assert_equal(tenant.site.value(tenant.name, "MATCH (a:Account) RETURN count(a.tier)"), 0)
    receipts.ask(tenant)
    promoted = receipts.take(tenant, "promote", "promote by alias" if way == "alias" else "promote in place")
    assert_equal((promoted["state"], promoted["way"]), ("promoted", way))
    await_requests(clients)
    assert_equal(tenant.graph(), tenant.latest_release()["candidate"] if way == "alias" else graph)
    tenant.assert_improved()
    assert_equal([account["balance"] for account in tenant.state()["accounts"]], balances)
    receipts.ask(tenant)


def force_and_roll_back(tenant: Tenant, way: str, receipts: Receipts, clients: Sequence[Client]) -> None:
    before, graph, total = tenant.state(), tenant.graph(), "MATCH (a:Account) RETURN sum(a.balance) AS total"
    [[balances], *_] = members = tenant.at_each_member(total)
    rehearse(tenant, REGRESSION.format(tenant=tenant, cents=CENTS), receipts, clients)
    assert_equal(receipts.check(tenant, FAIL, ANY_LATENCY, "fail"), {"differing answers", "rows scanned"})
    tenant.refuses("`fail`", "promote")
    assert_equal(tenant.state(), before)

    activity = "promote by alias" if way == "alias" else "promote in place"
    promoted = receipts.take(tenant, "promote --force --reason deadline", f"{activity}, by force: deadline")
    assert_equal((promoted["state"], promoted["way"]), ("promoted", way))
    await_requests(clients)
    assert_equal(tenant.at_each_member(total), [[{"total": balances["total"] * CENTS}]] * len(members))
    assert_equal(tenant.passports(), [ACCOUNTS] * len(members))
    receipts.ask(tenant)

    rolled_back = receipts.take(tenant, "rollback", "roll back by alias" if way == "alias" else "roll back in place")
    assert_equal((rolled_back["state"], rolled_back["way"]), ("rolled back", way))
    await_requests(clients)
    assert_equal((tenant.graph(), tenant.state()), (graph, before))
    assert_equal(tenant.at_each_member(total), members)
    assert_equal(tenant.passports(), [0] * len(members))
    receipts.ask(tenant)

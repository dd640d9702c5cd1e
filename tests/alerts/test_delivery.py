"""From a real job, policy change or crash to the notification that names it. The tests build on each other, in order."""
import contextlib
import time

import neo4j
import pytest

from tests.harness import sites, tools
from tests.harness.assertions import assert_equal
from tests.harness.processes import free_port, wait_for
from tests.releases.tenant import Tenant

from .monitor import GROUP_SECONDS, Monitor, watching
from .test_files import RULES

TENANTS = [f"tenant{number}" for number in range(12)]
RECEIPTS = 10


@pytest.fixture(scope="module")
def metrics_port():
    tools.require(tools.TEST_TOOLS, "prometheus", "prometheus-alertmanager")
    return free_port()


@pytest.fixture(scope="module")
def site(shared_program, metrics_port):
    options = f"--http-metrics 127.0.0.1:{metrics_port} --usage-interval 500ms --usage-sample-ratio 1"
    with sites.server(shared_program, *options.split()) as running:
        yield running


@pytest.fixture(scope="module")
def harbor(site):
    owner = Tenant(site, "harbor").create()
    for name in TENANTS:
        site.run("system", f"CALL tenant.create('{name}')", f"CALL tenant.grant('{name}', 'harbor', ['read'])")
        Tenant(site, name).add_user(name, "reader")
    site.run("system", "CREATE DATABASE loaded", "CREATE DATABASE other")
    return owner


@pytest.fixture(scope="module")
def monitor(harbor, metrics_port):
    with watching(harbor.site.program.folder, metrics_port, rules()) as watcher:
        yield watcher


def rules() -> str:
    """The shipped rules, except that any commit to two graphs counts as a backlog: a real one takes minutes of overload."""
    shipped, condition = RULES.read_text(), "retrograph_graph_unapplied_entries > 10000"
    assert condition in shipped
    return shipped.replace(condition, 'retrograph_graph_version{graph=~"loaded|other"} > 0')


def import_row(site: sites.Single, graph: str, job: str) -> None:
    """An import counts as running for a minute after its last commit, or until another commit follows."""
    (site.program.folder / f"{job}.csv").write_text(f"id:ID,name\n{job},Ana\n")
    site.program.run(f"import csv --graph {graph} --nodes Person={job}.csv")


def test_a_calm_server_has_no_cause_and_verifies_receipts(harbor: Tenant, monitor: Monitor) -> None:
    harbor.send_traffic(RECEIPTS)
    monitor.await_series(f'retrograph_sampled_receipts_total{{end="verified"}} >= {RECEIPTS}')
    monitor.await_series('retrograph_sampled_receipts_total{end="failed"} == 0')
    monitor.await_series('retrograph:cause{cause="none"}')
    assert_equal((monitor.query("ALERTS"), monitor.notifications), ([], []))


def test_a_policy_change_that_hurts_many_tenants_is_one_ticket(site: sites.Single, monitor: Monitor) -> None:
    with contextlib.ExitStack() as stack:
        drivers = [stack.enter_context(site.connect(name, site.ports[0])) for name in TENANTS]

        def ask(driver: neo4j.Driver) -> None:
            with contextlib.suppress(neo4j.exceptions.TransientError), driver.session(database="harbor") as session:
                session.run("UNWIND range(1, 50000) AS x WITH x * rand() AS y RETURN sum(y)").consume()

        for driver in drivers:
            ask(driver)
        monitor.await_series(f'count(retrograph_tenant_queries_total{{end="rejected", tenant=~"tenant.+"}}) == {len(TENANTS)}')
        began, limits = time.time(), "{unitsPerSecond: 1, unitsBurst: 1, queued: 0}"
        site.run("system", *[f"CALL tenant.setLimits('{name}', {limits})" for name in TENANTS])
        changes = site.rows("system", "CALL usage.why(datetime(), 60) YIELD kind, subject WHERE kind = 'access' RETURN subject")
        version = changes[-1]["subject"].removeprefix("system version ")
        monitor.await_series(f'retrograph:cause{{cause="policy {version}"}}')
        [(_, changed)] = monitor.query("retrograph_policy_change_time_seconds")
        assert began <= changed <= time.time(), (began, changed)
        # The first query uses up the tenant's units.
        for driver in drivers * 2:
            ask(driver)
    ticket = monitor.await_notification(alertname="RetrographQueriesRejected")
    assert_equal((ticket.receiver, ticket.group), ("ticket", {"job": "retrograph", "cause": f"policy {version}"}))
    assert_equal(sorted(alert["tenant"] for alert in ticket.alerts), sorted(TENANTS))
    # Only time can show that nothing more is sent.
    time.sleep(2 * GROUP_SECONDS)
    assert_equal(monitor.notifications, [ticket])
    print(f"{len(ticket.alerts)} alerts arrived as 1 notification, with the cause `{ticket.group['cause']}`")


def test_a_job_holds_back_the_tickets_of_its_graph_until_it_ends(site: sites.Single, monitor: Monitor) -> None:
    cause, behind = "job import on loaded", "RetrographBehind"
    import_row(site, "loaded", "first")
    [(labels, count)] = monitor.await_series("retrograph_jobs_running")
    assert_equal((labels["kind"], labels["graph"], count), ("import", "loaded", 1))
    site.run("other", "CREATE ()")
    ticket = monitor.await_notification(alertname=behind, graph="other")
    assert_equal((ticket.receiver, ticket.group["cause"]), ("ticket", cause))
    assert_equal([(alert["alertname"], alert["graph"]) for alert in monitor.inhibited()], [(behind, "loaded")])
    assert_equal(monitor.naming(graph="loaded"), [])

    since = monitor.query('ALERTS_FOR_STATE{alertname="RetrographBehind"}')
    site.run("loaded", "CREATE ()")
    wait_for("the end of the job", lambda: not monitor.query("retrograph_jobs_running"))
    assert_equal(monitor.await_notification(alertname=behind, graph="loaded").group["cause"], cause)
    # The server has another cause now, and yet no alert has begun anew.
    assert_equal(monitor.query(f'retrograph:cause{{cause="{cause}"}}'), [])
    assert_equal(monitor.query('ALERTS_FOR_STATE{alertname="RetrographBehind"}'), since)
    assert_equal(monitor.naming(alertname="RetrographJobRunning"), [])


def test_a_crash_during_a_job_pages_and_names_the_job(site: sites.Single, monitor: Monitor) -> None:
    import_row(site, "loaded", "second")
    monitor.await_series('retrograph:cause{cause="job import on loaded"}')
    site.server.kill()
    page = monitor.await_notification(alertname="RetrographDown")
    assert_equal(page.group["cause"], "job import on loaded")
    assert_equal([sent for sent in monitor.notifications if sent.receiver == "page"], [page])

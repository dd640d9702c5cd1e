"""From a real job, policy change or crash to the notification that names it."""
import contextlib
import time

import neo4j

from tests.harness.processes import wait_for
from tests.harness.program import Program
from tests.releases import sites
from tests.releases.report import Report, assert_equal
from tests.releases.tenant import Tenant
from tests.upgrade.test_upgrade import free_ports

from .files import RULES
from .monitor import GROUP_SECONDS, Monitor, watching

TENANTS = [f"tenant{number}" for number in range(12)]
RECEIPTS = 10


def check(program: Program, report: Report) -> None:
    [port] = free_ports(1)
    options = f"--http-metrics 127.0.0.1:{port} --usage-interval 500ms --usage-sample-ratio 1"
    with sites.server(program, *options.split()) as site:
        harbor = Tenant(site, "harbor").create()
        for name in TENANTS:
            site.run("system", f"CALL tenant.create('{name}')", f"CALL tenant.grant('{name}', 'harbor', ['read'])")
            Tenant(site, name).add_user(name, "reader")
        site.run("system", "CREATE DATABASE loaded", "CREATE DATABASE other")
        with watching(program.folder, port, rules()) as monitor:
            report.run(a_calm_server_has_no_cause_and_verifies_receipts, harbor, monitor)
            report.run(a_policy_change_that_hurts_many_tenants_is_one_ticket, site, monitor)
            report.run(a_job_holds_back_the_tickets_of_its_graph_until_it_ends, site, monitor)
            report.run(a_crash_during_a_job_pages_and_names_the_job, site, monitor)


def rules() -> str:
    """The shipped rules, except that any commit to two graphs counts as a backlog: a real one takes minutes of overload."""
    shipped, condition = RULES.read_text(), "retrograph_graph_unapplied_entries > 10000"
    assert condition in shipped
    return shipped.replace(condition, 'retrograph_graph_version{graph=~"loaded|other"} > 0')


def import_row(site: sites.Server, graph: str, job: str) -> None:
    """An import counts as running for a minute after its last commit, or until another commit follows."""
    (site.program.folder / f"{job}.csv").write_text(f"id:ID,name\n{job},Ana\n")
    site.program.run(f"import csv --graph {graph} --nodes Person={job}.csv")


def a_calm_server_has_no_cause_and_verifies_receipts(harbor: Tenant, monitor: Monitor) -> None:
    harbor.send_traffic(RECEIPTS)
    monitor.await_series(f'retrograph_sampled_receipts_total{{end="verified"}} >= {RECEIPTS}')
    monitor.await_series('retrograph_sampled_receipts_total{end="failed"} == 0')
    monitor.await_series('retrograph:cause{cause="none"}')
    assert_equal((monitor.query("ALERTS"), monitor.notifications), ([], []))


def a_policy_change_that_hurts_many_tenants_is_one_ticket(site: sites.Server, monitor: Monitor) -> str:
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
    return f"{len(ticket.alerts)} alerts arrived as 1 notification, with the cause `{ticket.group['cause']}`"


def a_job_holds_back_the_tickets_of_its_graph_until_it_ends(site: sites.Server, monitor: Monitor) -> None:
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


def a_crash_during_a_job_pages_and_names_the_job(site: sites.Server, monitor: Monitor) -> None:
    import_row(site, "loaded", "second")
    monitor.await_series('retrograph:cause{cause="job import on loaded"}')
    site.kill()
    page = monitor.await_notification(alertname="RetrographDown")
    assert_equal(page.group["cause"], "job import on loaded")
    assert_equal([sent for sent in monitor.notifications if sent.receiver == "page"], [page])

"""Changes that fail or reach too far, steps out of order, and callers without the right."""
import neo4j

from tests.harness.assertions import assert_equal
from tests.harness.sites import Site

from .tenant import ACCOUNTS, ANY_LATENCY, FAIL, INCONCLUSIVE, PASS, Tenant, failing


def test_a_rehearsal_that_fails_halfway_changes_nothing(site: Site) -> None:
    tenant = Tenant(site, "halfway").create()
    before = tenant.state(), tenant.version()
    for wrong in (
        "MATCH (a:Account) SET a.share = 1 / (a.id - 150);",
        "CREATE CONSTRAINT FOR (a:Account) REQUIRE a.tier IS UNIQUE;",
        "DROP INDEX missing;",
        "MATCH (a:Account RETURN a;",
    ):
        tenant.refuses("line 5 of the change", tenant.start_command(tenant.improvement() + wrong))
        assert_equal(((tenant.state(), tenant.version()), tenant.forks()), (before, set()))
    tenant.take(tenant.start_command(tenant.improvement()))


def test_a_promotion_that_fails_halfway_is_undone(site: Site) -> None:
    tenant = Tenant(site, "twins").create()
    *others, denial = tenant.improvement().splitlines(keepends=True)
    # The policy, the data and an index are changed before the constraint fails.
    tenant.take(tenant.start_command("".join([denial, *others])))
    site.run(tenant.name, "CREATE (:Account {id: 0, name: 'twins 1', passport: 'P0'})")
    before = tenant.state()
    tenant.refuses("the graph is as it was", "promote --force")
    assert_equal((tenant.state(), tenant.passports()), (before, [ACCOUNTS + 1]))
    assert_equal(tenant.latest_release()["state"], "rehearsed")
    site.run(tenant.name, "MATCH (a:Account {id: 0}) DELETE a")
    assert_equal(tenant.take("promote --force")["way"], "in-place")
    tenant.assert_improved()


def test_a_rollback_does_not_overwrite_a_client(site: Site) -> None:
    tenant = Tenant(site, "overwritten").create()
    tenant.take(tenant.start_command(tenant.improvement()))
    tenant.take("promote --force")
    site.run(tenant.name, "MATCH (a:Account {id: 1}) SET a.tier = 9")
    before = tenant.state()
    tenant.refuses("nothing was changed", "rollback")
    assert_equal((tenant.state(), tenant.latest_release()["state"]), (before, "promoted"))


def test_steps_out_of_order_are_refused(site: Site) -> None:
    tenant = Tenant(site, "second", has_alias=True).create()
    for step in ("check", "promote --force", "rollback", "remove"):
        tenant.refuses("has no release", step)
    start = tenant.start_command(tenant.improvement())
    tenant.take(start)
    forks, candidate = tenant.forks(), tenant.latest_release()["candidate"]
    for name in (tenant.name, tenant.first_graph):
        site.program.refuses("before you start another", f"release {start} {name}")
    site.program.refuses("standby", f"release {start} {candidate}")
    assert_equal(tenant.forks(), forks)
    tenant.refuses("has not been checked", "promote")
    tenant.refuses("cannot be rolled back", "rollback")
    tenant.take("promote --force")
    for step in ("check", "promote --force", "remove"):
        tenant.refuses("is promoted", step)
    tenant.take("rollback")
    tenant.refuses("is rolled back", "rollback")
    tenant.take(start)
    assert_equal(tenant.take("promote --force")["way"], "alias")
    tenant.assert_improved()
    site.program.refuses("nowhere", f"release {start} nowhere")
    assert site.program.attempt(f"release {start} system").returncode == 1, "`system` has got a release"


def test_too_little_traffic_is_inconclusive(site: Site) -> None:
    tenant = Tenant(site, "quiet").create()
    tenant.take(tenant.start_command(tenant.improvement()))
    assert_equal(tenant.scorecard(INCONCLUSIVE)["requests"]["value"], 0)
    tenant.send_traffic(20)
    assert_equal(tenant.scorecard(INCONCLUSIVE)["requests"]["verdict"], "inconclusive")
    tenant.refuses("`inconclusive`", "promote")
    tenant.scorecard(PASS, f"{ANY_LATENCY} --minimum 20")


def test_errors_and_denials_fail_a_check(site: Site) -> None:
    tenant = Tenant(site, "denied").create()
    with site.connect(tenant.user) as driver:
        for _ in range(10):
            driver.execute_query("MATCH (a:Account {id: 1}) RETURN a.balance * 2", database_=tenant.name)
    tenant.await_receipts(10)
    for change, measure in (
        ("MATCH (a:Account) SET a.balance = 'much';", "errors"),
        (f"REVOKE ALL GRAPH PRIVILEGES ON GRAPH denied FROM {tenant.role};", "policy denials"),
        (f"DENY READ {{balance}} ON GRAPH denied NODES Account TO {tenant.role};", "differing answers"),
    ):
        tenant.take(tenant.start_command(change))
        assert_equal(failing(tenant.scorecard(FAIL)), {measure})
        tenant.take("remove")


def test_a_change_stays_within_its_graph(site: Site) -> None:
    tenant, other = Tenant(site, "inside").create(), Tenant(site, "outside").create()

    def everything() -> object:
        listings = ["SHOW USERS", "SHOW ROLES", "SHOW PRIVILEGES", "SHOW ALIASES FOR DATABASES"]
        listings += ["CALL tenant.list()", "CALL flag.list()"]
        return [site.rows("system", text) for text in listings], site.graphs(), tenant.version(), other.version()

    before = everything()
    for statement in (
        "USE outside MATCH (a:Account) DETACH DELETE a",
        "CREATE USER intruder SET PASSWORD 'correct horse'",
        f"DROP USER {other.user}",
        f"GRANT ROLE admin TO {tenant.user}",
        "CREATE ROLE more",
        "CREATE DATABASE more",
        "DROP DATABASE outside",
        "CREATE ALIAS more FOR DATABASE outside",
        f"GRANT WRITE ON GRAPH outside TO {tenant.role}",
        f"GRANT WRITE ON GRAPH inside, outside TO {tenant.role}",
        f"DENY TRAVERSE ON GRAPH * NODES Account TO {other.role}",
        "CALL graph.drop('outside')",
        f"CALL user.drop('{other.user}')",
        f"CALL role.allow('{tenant.role}', 'outside', ['read'])",
        "CALL tenant.assignGraph('inside', 'outside')",
        "CALL flag.set('outside', 'more', true, 'a change')",
        "CALL release.start('outside', 'CREATE ()')",
    ):
        done = tenant.attempt(tenant.start_command(f"CREATE (:First);\n{statement};\n"))
        assert done.returncode == 1 and "line 2 of the change" in done.stderr, f"{statement}: {done}"
    assert_equal(everything(), before)


def test_only_administrators_reach_releases(site: Site) -> None:
    tenant = Tenant(site, "guarded", has_alias=True).create()
    # The built-in role applies to all graphs of the tenant, and the other one is copied to the forks.
    tenant.add_user("guarded_architect", "architect")
    users = [tenant.user, "guarded_architect"]

    def assert_hidden(graphs: set[str]) -> None:
        for user in users:
            with site.connect(user, site.ports[0]) as driver:
                driver.execute_query("MATCH (a:Account) RETURN count(a)", database_=tenant.name)
                for text in ("SHOW DATABASES YIELD name", "SHOW DATABASES YIELD *"):
                    listed = {record["name"] for record in driver.execute_query(text, database_="system").records}
                    assert not listed & graphs, f"{user} is shown {listed & graphs}"
                for graph in graphs:
                    assert_forbidden(driver, graph, "MATCH (a:Account) RETURN a.passport")
                    assert_forbidden(driver, f"{graph}@2", "MATCH (a:Account) RETURN a.passport")
                    assert_forbidden(driver, tenant.name, f"USE `{graph}` MATCH (a:Account) RETURN a.passport")
            login = site.credential(user)
            for graph in graphs:
                done = site.program.attempt(f"query {graph} {login}", "MATCH (a:Account) RETURN a.passport")
                assert done.returncode != 0 and "P1" not in done.stdout, f"{user} reads {graph} by gRPC"
            assert not {row["graph"] for row in site.program.rows(f"graph list {login}")} & graphs, f"`graph list` of {user}"

    tenant.take(tenant.start_command(tenant.improvement()))
    assert_equal(len(tenant.forks()), 2)
    assert_hidden(tenant.forks())
    calls = ["start('guarded', 'CREATE ()')", "check('guarded')", "promote('guarded', {force: 'now'})", "rollback('guarded')"]
    for user in users:
        with site.connect(user, site.ports[0]) as driver:
            for call in [*calls, "remove('guarded')", "list()"]:
                for graph in ("system", tenant.name):
                    assert_forbidden(driver, graph, f"CALL release.{call}")
            assert_forbidden(driver, "system", f"ALTER ALIAS guarded SET DATABASE TARGET `{min(tenant.forks())}`")
    assert_equal(tenant.take("promote --force")["way"], "alias")
    assert_hidden({tenant.first_graph})
    assert_equal(site.value(tenant.first_graph, "MATCH (a:Account) RETURN count(a.passport)"), ACCOUNTS)
    tenant.take("rollback")
    assert_hidden(tenant.forks())


def assert_forbidden(driver: neo4j.Driver, graph: str, text: str) -> None:
    try:
        with driver.session(database=graph) as session:
            session.run(text).consume()
    except neo4j.exceptions.ClientError as error:
        assert (error.code or "").endswith((".Forbidden", ".DatabaseNotFound")), f"`{text}` on {graph}: {error}"
    else:
        raise AssertionError(f"`{text}` on {graph} is allowed")


def test_a_file_from_windows_is_read(site: Site) -> None:
    tenant = Tenant(site, "windows").create()
    change = f"\ufeff// Größe; first\n{tenant.improvement()}\nCREATE (:Note {{text: 'Größe; 大'}})\n// The end.\n"
    tenant.refuses("line 9 of the change", tenant.start_command(f"{change};DROP INDEX missing".replace("\n", "\r\n")))
    assert tenant.attempt(tenant.start_command(b"CREATE (:Note {text: '\xe4'})")).returncode != 0, "Latin-1 is taken for UTF-8"
    tenant.take(tenant.start_command(change.replace("\n", "\r\n")))
    tenant.take("promote --force")
    tenant.assert_improved()
    assert_equal(site.value(tenant.name, "MATCH (n:Note) RETURN n.text"), "Größe; 大")


def test_valid_time_is_promoted_and_rolled_back(site: Site) -> None:
    periods = "FOR VALID_TIME ALL MATCH (c:Contract) RETURN c.id, c.fee, c.due, valid_from() AS t, valid_to() ORDER BY c.id, t"
    fee = "FOR VALID_TIME AS OF date('2024-09-01') MATCH (c:Contract {id: 7}) RETURN c.fee"
    change = (
        "FOR VALID_TIME FROM date('2024-07-01') TO date('2025-01-01') MATCH (c:Contract {id: 7}) SET c.fee = 110;\n"
        "MATCH (c:Contract) SET c.due = true;\n"
        "CREATE (:Contract {id: 8, fee: 5}) VALID FROM date('2020-01-01') TO date('2021-01-01');\n"
    )
    for tenant, way in ((Tenant(site, "leases", has_alias=True), "alias"), (Tenant(site, "rents"), "in-place")):
        tenant.create()
        site.run("system", f"GRANT READ PAST ON GRAPH `{tenant.first_graph}` TO {tenant.role}")
        site.run(
            tenant.name,
            "CREATE (:Contract {id: 7, fee: 100}) VALID FROM date('2024-01-01')",
            "MATCH (c:Contract {id: 7}) SET c.fee = 120 VALID FROM date('2025-01-01')",
        )
        with site.connect(tenant.user) as driver:
            for text in (fee, "MATCH (c:Contract {id: 7}) RETURN c.fee"):
                driver.execute_query(text, database_=tenant.name)
        tenant.await_receipts(2)
        tenant.take(tenant.start_command(change))
        answers = tenant.scorecard(FAIL)["differing answers"]
        # The two writes above have receipts too.
        assert answers["details"].startswith("1 of 4 "), answers
        before = site.rows(tenant.name, periods)
        assert_equal(tenant.take("promote --force")["way"], way)
        assert_equal(site.value(tenant.name, fee), 110)
        tenant.take("rollback")
        assert_equal(site.rows(tenant.name, periods), before)

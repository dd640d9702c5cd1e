"""A denial on a graph covers its copies. A restricted user finds out through a driver, at every member."""

import functools

import neo4j
import pytest

from tests.harness.assertions import assert_equal

from .database import Database, refusal

# Each ship has a label of its name, by which it can be hidden.
SHIPS = {"Heron", "Ibis", "Tern"}
NAMES = "MATCH (s:Ship) RETURN s.name AS name ORDER BY name"
# Rita reads all graphs, but for what is denied to her role. Paul reads only what a policy permits to his.
RITA, LIMITED = "rita", "limited"
PAUL, GUEST = "paul", "guest"
PERMIT = f'permit (principal in Role::"{GUEST}", action in [Action::"traverse", Action::"read"], resource);'


@functools.cache
def add_users(database: Database) -> None:
    database.add_user(RITA, LIMITED)
    database.run(f"GRANT ROLE reader TO {RITA}")
    database.add_user(PAUL, GUEST)


@pytest.fixture(autouse=True)
def users(database):
    add_users(database)


def create(database: Database, graph: str) -> None:
    database.run(f"CREATE DATABASE {graph}")
    database.run("CREATE " + ", ".join(f"(:Ship:{name} {{name: '{name}'}})" for name in sorted(SHIPS)), graph)


def fork(database: Database, graph: str, copy: str) -> None:
    database.run(f"FORK GRAPH `{graph}` AS {copy}")


def denial(graph: str, ship: str, role: str = LIMITED) -> str:
    return f"DENY TRAVERSE ON GRAPH `{graph}` NODES {ship} TO {role}"


def revocation(graph: str, ship: str) -> str:
    return f"REVOKE DENY TRAVERSE ON GRAPH `{graph}` NODES {ship} FROM {LIMITED}"


def forbid(ship: str, role: str = LIMITED) -> str:
    return f'forbid (principal in Role::"{role}", action, resource) when {{ resource.labels.contains("{ship}") }};'


def set_policy(database: Database, graph: str, *statements: str) -> None:
    database.run(f"CREATE OR REPLACE POLICY rules ON GRAPH `{graph}` AS $text", text="\n".join(statements))


def hidden(database: Database, graph: str, user: str = RITA, clause: str = "") -> set[str]:
    return SHIPS - {row["name"] for row in database.read(f"{clause} {NAMES}", graph, user)}


def assert_hidden(database: Database, **expected: set[str]) -> None:
    """Checks which ships Rita misses in each graph."""
    assert_equal({graph: hidden(database, graph) for graph in expected}, expected)


def sources(database: Database, graph: str) -> list[str | None]:
    """The source of each policy of a graph, which is null for its own."""
    return [row["source"] for row in database.read("SHOW POLICIES YIELD *") if row["graph"] == graph]


def test_a_denial_covers_all_copies_but_not_the_source(database):
    create(database, "fleet")
    fork(database, "fleet", "fleet_fork")
    database.run("FORK GRAPH fleet_fork AS OF VERSION 1 AS fleet_past")
    database.restore(database.back_up("fleet"), "fleet", "fleet_restored")

    database.run(denial("fleet", "Heron"))
    assert_hidden(database, fleet={"Heron"}, fleet_fork={"Heron"}, fleet_past={"Heron"}, fleet_restored={"Heron"})
    assert_equal([sources(database, graph) for graph in ("fleet", "fleet_fork", "fleet_past")], [[None], ["fleet"], ["fleet"]])

    set_policy(database, "fleet_fork", forbid("Ibis"))
    both = {"Heron", "Ibis"}
    assert_hidden(database, fleet={"Heron"}, fleet_fork=both, fleet_past=both, fleet_restored={"Heron"})

    # A later copy gets what its source has inherited, too, and a rename ends nothing.
    fork(database, "fleet_past", "fleet_later")
    database.run("CALL graph.rename('fleet', 'navy')")
    assert_hidden(database, fleet_later=both)
    assert_equal(sources(database, "fleet_restored"), ["navy"])

    database.run(revocation("navy", "Heron"))
    assert_hidden(database, navy=set(), fleet_fork={"Ibis"}, fleet_past={"Ibis"}, fleet_restored=set())


def test_a_permit_is_not_inherited(database):
    create(database, "quay")
    fork(database, "quay", "quay_fork")
    set_policy(database, "quay", PERMIT, forbid("Ibis"))
    assert_hidden(database, quay={"Ibis"}, quay_fork={"Ibis"})
    assert_equal(hidden(database, "quay", PAUL), set())

    def assert_shut_out() -> None:
        for port in database.site.ports:
            with pytest.raises(neo4j.exceptions.Forbidden):
                database.read_at(port, NAMES, "quay_fork", PAUL)

    assert_shut_out()
    database.run("DROP DATABASE quay")
    assert_shut_out()


def test_denials_outlast_the_drop_of_their_graph(database):
    create(database, "dock")
    fork(database, "dock", "dock_middle")
    fork(database, "dock_middle", "dock_last")
    set_policy(database, "dock_middle", forbid("Ibis"))
    database.run("DROP DATABASE dock_middle")
    assert_hidden(database, dock=set(), dock_last={"Ibis"})

    # The dropped graph still links its source to its copy.
    database.run(denial("dock", "Heron"))
    assert_hidden(database, dock_last={"Heron", "Ibis"})
    database.run("DROP DATABASE dock")
    assert_hidden(database, dock_last={"Heron", "Ibis"})
    assert_equal(sources(database, "dock_last"), [None, None])

    # Another graph of the same name is no source.
    create(database, "dock")
    database.administer(denial("dock", "Tern"), revocation("dock_last", "Heron"))
    assert_hidden(database, dock={"Tern"}, dock_last={"Ibis"})


def test_a_restored_graph_takes_the_place_of_the_dropped_one(database):
    create(database, "yard")
    fork(database, "yard", "yard_fork")
    backup = database.back_up("yard")
    database.administer(denial("yard", "Heron"), "DROP DATABASE yard")
    database.restore(backup, "yard", "yard")
    assert_hidden(database, yard={"Heron"}, yard_fork={"Heron"})
    database.run(denial("yard", "Ibis"))
    assert_hidden(database, yard={"Heron", "Ibis"}, yard_fork={"Heron", "Ibis"})


def test_a_promoted_graph_takes_the_place_of_the_old_one(database):
    create(database, "pier_v1")
    database.run("CREATE ALIAS pier FOR DATABASE pier_v1")
    fork(database, "pier_v1", "pier_fork")
    database.run(denial("pier", "Heron"))
    candidate = database.start_release("pier")
    database.promote("pier")
    assert_equal(database.target("pier"), candidate)
    assert_hidden(database, pier={"Heron"}, pier_fork={"Heron"})

    database.run(denial("pier", "Ibis"))
    assert_hidden(database, pier={"Heron", "Ibis"}, pier_fork={"Heron", "Ibis"})
    with refusal("has changed since"):
        database.roll_back("pier")

    # The rollback gives the old graph its place back.
    database.run(revocation("pier", "Ibis"))
    database.roll_back("pier")
    database.run(denial("pier", "Tern"))
    assert_hidden(database, pier={"Heron", "Tern"}, pier_fork={"Heron", "Tern"})


def test_a_denial_of_the_source_is_lifted_only_on_a_detached_copy(database):
    create(database, "mole")
    fork(database, "mole", "mole_early")
    database.run(denial("mole", "Heron"))
    set_policy(database, "mole", forbid("Ibis"))
    fork(database, "mole", "mole_late")

    # One copy inherits the denials, and the other has got them as its own.
    copies = "mole_early", "mole_late"
    for copy in copies:
        for text in revocation(copy, "Heron"), f"DROP POLICY rules ON GRAPH {copy}":
            with refusal("graph.detach"):
                database.run(text)
    with refusal("graph.detach"):
        set_policy(database, "mole_late", PERMIT)
    assert_hidden(database, mole_early={"Heron", "Ibis"}, mole_late={"Heron", "Ibis"})

    database.administer(*(f"CALL graph.detach('{copy}')" for copy in copies), denial("mole", "Tern"))
    for copy in copies:
        assert_equal((hidden(database, copy), sources(database, copy)), ({"Heron", "Ibis"}, [None, None]))
        database.administer(revocation(copy, "Heron"), f"DROP POLICY rules ON GRAPH {copy}")
    assert_hidden(database, mole=SHIPS, mole_early=set(), mole_late=set())

    for graph in "mole", "mole_early":
        with refusal("no copy"):
            database.run(f"CALL graph.detach('{graph}')")


def test_a_switch_of_an_alias_lifts_no_denial(database):
    create(database, "blue")
    fork(database, "blue", "teal")
    database.administer(
        "CREATE ALIAS gate FOR DATABASE blue", denial("gate", "Heron"), "ALTER ALIAS gate SET DATABASE TARGET teal"
    )
    assert_hidden(database, gate={"Heron"})

    database.run(denial("gate", "Ibis"))
    for text in "ALTER ALIAS gate SET DATABASE TARGET blue", "CREATE OR REPLACE ALIAS gate FOR DATABASE blue":
        with refusal("would lift the denial"):
            database.run(text)
    assert_equal(database.target("gate"), "teal")
    assert_hidden(database, gate={"Heron", "Ibis"}, blue={"Heron"})

    database.administer(denial("blue", "Ibis"), "ALTER ALIAS gate SET DATABASE TARGET blue")
    assert_equal(database.target("gate"), "blue")
    assert_hidden(database, gate={"Heron", "Ibis"})


def test_a_copy_of_a_role_escapes_no_forbid(database):
    create(database, "slip")
    database.administer("CREATE ROLE pilot", "GRANT MATCH {*} ON GRAPH slip TO pilot", denial("slip", "Heron", "pilot"))
    set_policy(database, "slip", forbid("Ibis", "pilot"))
    with refusal("`forbid` that names the role `pilot`"):
        database.run("CREATE ROLE mate AS COPY OF pilot")
    assert_equal([row for row in database.read("SHOW ROLES") if row["role"] == "mate"], [])

    database.add_user("mia", "mate")
    set_policy(database, "slip", forbid("Ibis", "pilot"), forbid("Ibis", "mate"))
    database.administer("CREATE OR REPLACE ROLE mate AS COPY OF pilot", "GRANT ROLE mate TO mia")
    assert_equal(hidden(database, "slip", "mia"), {"Heron", "Ibis"})


def test_receipts_under_inherited_denials_replay(database):
    create(database, "buoy")
    fork(database, "buoy", "buoy_fork")
    database.run(denial("buoy", "Heron"))
    set_policy(database, "buoy", PERMIT, forbid("Ibis"))
    program, login = database.program, database.site.credential(RITA)
    assert_equal(program.rows(f"query buoy_fork --receipt buoy.cose {login}", NAMES), [{"name": "Tern"}])
    [receipt] = [row for row in database.run("SHOW RECEIPTS YIELD id, query", "buoy_fork") if row["query"] == NAMES]

    def assert_replays() -> None:
        for user in RITA, "admin":
            for port in database.site.ports:
                [replay] = database.read_at(port, "REPLAY $id", "buoy_fork", user, id=receipt["id"])
                assert replay["verdict"] == "identical", replay

    assert_replays()
    # The text that the receipt was made under is then no longer in force anywhere.
    set_policy(database, "buoy", PERMIT, forbid("Tern"))
    assert_hidden(database, buoy_fork={"Heron", "Tern"})
    assert_replays()
    database.run("DROP DATABASE buoy")
    assert_replays()


def test_policies_of_the_past_lack_a_later_denial(database):
    create(database, "lock")
    fork(database, "lock", "lock_fork")

    def now() -> str:
        [row] = database.run("RETURN toString(datetime()) AS now", "lock")
        return f"UNDER POLICY AS OF datetime('{row['now']}') FOR USER {RITA}"

    before = now()
    database.run(denial("lock", "Heron"))
    during = now()
    database.run(revocation("lock", "Heron"))
    database.run(denial("lock", "Ibis"))
    assert_equal(
        [hidden(database, "lock_fork", "admin", clause) for clause in (before, during, now())], [set(), {"Heron"}, {"Ibis"}]
    )


def test_a_copy_that_was_dropped_before_its_source_gets_the_later_denials(database):
    create(database, "marina")
    fork(database, "marina", "marina_fork")
    backup = database.back_up("marina_fork")
    database.administer("DROP DATABASE marina_fork", denial("marina", "Heron"), "DROP DATABASE marina")
    database.restore(backup, "marina_fork", "marina_fork")
    assert_hidden(database, marina_fork={"Heron"})


def test_a_restore_gives_no_privilege_of_a_dropped_role_to_its_namesake(database):
    create(database, "quay")
    database.administer("CREATE ROLE porter", "GRANT MATCH {*} ON GRAPH quay NODES Heron TO porter")
    backup = database.back_up("quay")
    database.administer("DROP DATABASE quay", "DROP ROLE porter", "CREATE ROLE porter")
    database.restore(backup, "quay", "quay")
    assert_equal(sources(database, "quay"), [])


def test_a_replaced_graph_brings_the_denials_of_its_successor_to_another_database(on_server, on_cluster, database):
    other = on_cluster if database is on_server else on_server
    add_users(other)
    create(database, "lagoon")
    database.run("CREATE ALIAS jetty FOR DATABASE lagoon")
    database.start_release("jetty")
    database.promote("jetty")
    database.run(denial("jetty", "Heron"))
    other.restore(database.back_up("lagoon"), "lagoon", "foreign_lagoon")
    assert_hidden(other, foreign_lagoon={"Heron"})


def test_a_role_is_copied_only_if_the_same_is_forbidden_to_the_copy(database):
    create(database, "barge")
    database.administer("CREATE ROLE skipper", "CREATE ROLE deckhand")
    copy = "CREATE OR REPLACE ROLE deckhand AS COPY OF skipper"
    set_policy(database, "barge", forbid("Ibis", "skipper"), forbid("Tern", "deckhand"))
    with refusal("`forbid` that names the role"):
        database.run(copy)
    set_policy(database, "barge", forbid("Ibis", "skipper"), forbid("Ibis", "deckhand"))
    database.run(copy)


def test_an_access_file_does_not_take_a_later_fork_from_its_tenant(database):
    program = database.program
    database.administer("CREATE DATABASE ferry", "CALL tenant.create('line')", "CALL tenant.assignGraph('line', 'ferry')")
    (program.folder / "tenants.toml").write_text(program.run("access export --only tenants"))
    fork(database, "ferry", "ferry_fork")
    program.refuses("is a copy of a tenant's graph", "access apply tenants.toml --yes")
    database.run("CALL tenant.assignGraph('main', 'ferry_fork')")
    program.run("access apply tenants.toml --yes")


def test_a_denial_on_a_replaced_graph_is_refused(database):
    create(database, "estuary")
    database.run("CREATE ALIAS delta FOR DATABASE estuary")
    successor = database.start_release("delta")
    database.promote("delta")
    with refusal(f"has been replaced by `{successor}`"):
        database.run(denial("estuary", "Heron"))
    with refusal("has been replaced"):
        set_policy(database, "estuary", forbid("Heron"))


def test_the_graph_that_is_restored_under_its_own_name_covers_the_earlier_trials(database):
    create(database, "fjord")
    backup = database.back_up("fjord")
    database.run("DROP DATABASE fjord")
    for trial in "fjord_one", "fjord_two":
        database.restore(backup, "fjord", trial)
    database.run(denial("fjord_one", "Ibis"))
    database.restore(backup, "fjord", "fjord")
    database.run(denial("fjord", "Heron"))
    both = {"Heron", "Ibis"}
    assert_hidden(database, fjord=both, fjord_one=both, fjord_two=both)

    # A trial that is dropped and restored under its own name stays a copy.
    backup = database.back_up("fjord_one")
    database.run("DROP DATABASE fjord_one")
    database.restore(backup, "fjord_one", "fjord_one")
    database.run(denial("fjord", "Tern"))
    assert_hidden(database, fjord_one=SHIPS, fjord_two=SHIPS)

"""Each duty can be granted by itself, and gives nothing else."""
import json

import pytest
from neo4j.exceptions import Forbidden, Neo4jError

DUTIES = {
    "ERASE": "CALL erasure.request($graph, 'MATCH (p:Person {id: 1}) RETURN p')",
    "HOLD": "CALL hold.place($graph, '12', 'Court order 88')",
    "BUDGET": "CALL privacy.setBudget($graph, 'tenant', 'acme', {epsilon: 1})",
    "PLAN": "CALL access.plan('[flags.acme]\\nreports = true')",
    "AUDIT": "CALL audit.inventory($graph)",
}


def run(site, user, text, on="system", **parameters):
    with site.connect(user) as driver, driver.session(database=on) as session:
        return session.run(text, parameters).data()


def declare(site, graph):
    site.run("system", f"CALL privacy.declare('{graph}', {{unit: 'Person'}})")


@pytest.mark.parametrize("duty", DUTIES)
def test_a_duty_allows_its_own_call_and_no_other(site, graph, user, duty):
    declare(site, graph)
    scope = "*" if duty in ("PLAN", "AUDIT") else graph
    # The query of an erasure reads.
    reading = [f"MATCH {{*}} ON GRAPH {graph}"] * (duty == "ERASE")
    holder = user(f"{duty} ON GRAPH {scope}", *reading, tenant="main" if duty == "PLAN" else "acme")
    run(site, holder, DUTIES[duty], graph=graph)
    others = [text for other, text in DUTIES.items() if other != duty]
    for text in *others, "SHOW USERS", "CALL graph.drop($graph)", "CALL access.apply('')", "MATCH (u:User) RETURN u":
        with pytest.raises(Forbidden):
            run(site, holder, text, graph=graph)


@pytest.mark.parametrize("duty", DUTIES)
def test_a_duty_ends_at_the_tenant(site, graph, user, duty):
    declare(site, graph)
    with pytest.raises(Forbidden):
        run(site, user("reader", f"{duty} ON GRAPH *", tenant="globex"), DUTIES[duty], graph=graph)


@pytest.mark.parametrize("duty", ["ERASE", "BUDGET"])
def test_a_duty_on_a_fork_does_not_reach_its_source(site, graph, user, duty):
    declare(site, graph)
    site.run("system", f"FORK GRAPH {graph} AS {graph}_trial")
    with pytest.raises(Forbidden, match="source and the copies"):
        run(site, user("reader", f"{duty} ON GRAPH {graph}_trial"), DUTIES[duty], graph=f"{graph}_trial")


@pytest.mark.parametrize("call", ["erasure.request($graph, $query, {dryRun: true})", "hold.place($graph, '1', 'a', {query: $query})"])
def test_the_query_of_a_duty_has_only_the_rights_of_its_caller(site, graph, user, call):
    duties = f"ERASE ON GRAPH {graph}", f"HOLD ON GRAPH {graph}"
    present = user(*duties, f"MATCH {{*}} ON GRAPH {graph}")
    for caller, query in [
        (user(*duties), "MATCH (p:Person {id: 1}) RETURN p"),
        (present, "AS OF VERSION 2 MATCH (p:Person {id: 1}) RETURN p"),
        (present, "CALL user.list() YIELD name MATCH (p:Person {id: size(name)}) RETURN p"),
    ]:
        with pytest.raises(Forbidden):
            run(site, caller, f"CALL {call}", graph=graph, query=query)


def test_a_hold_is_released_only_by_those_who_hold_its_graph(site, graph, user):
    site.run("system", "CREATE ROLE ombudsperson IF NOT EXISTS", "CREATE DATABASE elsewhere IF NOT EXISTS")
    holder, other = user(f"HOLD ON GRAPH {graph}"), user("HOLD ON GRAPH elsewhere", tenant="main")
    [hold] = run(site, holder, DUTIES["HOLD"], graph=graph)
    assert [row["id"] for row in run(site, holder, "CALL hold.list()")] == [hold["id"]]
    assert run(site, other, "CALL hold.list()") == []
    with pytest.raises(Neo4jError, match="no hold"):
        run(site, other, "CALL hold.release($id, 'closed')", id=hold["id"])
    assert run(site, holder, "CALL hold.release($id, 'closed')", id=hold["id"])[0]["state"] == "pending"


def test_many_subjects_are_not_erased_by_one_person_at_once_or_in_a_loop(site, graph, user):
    site.run("system", "CREATE ROLE ombudsperson IF NOT EXISTS")
    otto = user()
    site.run("system", f"GRANT ROLE ombudsperson TO {otto}")
    erase = f"erase {graph} --at-most 300 --subject"

    def subjects(first, last):
        return f"MATCH (p:Person) WHERE {first} <= p.id <= {last} RETURN p"

    site.program.refuses("two persons", erase, subjects(1, 101))
    [request] = [row["id"] for row in run(site, otto, "CALL approval.list()") if graph in row["subject"]]
    site.program.run(erase, subjects(151, 200))
    site.program.run(erase, subjects(201, 250))
    site.program.refuses("two persons", erase, subjects(251, 251))
    run(site, otto, "CALL approval.approve($id)", id=request)
    site.program.refuses("two persons", erase, subjects(2, 102))
    assert site.value(graph, "MATCH (p:Person) RETURN count(p.name)") == 200
    site.program.run(erase, subjects(1, 101))
    assert site.value(graph, "MATCH (p:Person) RETURN count(p.name)") == 99


def test_only_an_administrator_erases_all_query_texts_alone(site, graph, user):
    with pytest.raises(Forbidden, match="two persons"):
        run(site, user("reader", f"ERASE ON GRAPH {graph}"), DUTIES["ERASE"].replace("p')", "p', {texts: true})"), graph=graph)


def test_a_plan_replays_only_the_graphs_that_its_caller_may_audit_and_read(site, user):
    site.run("system", "CREATE DATABASE planned", "CALL graph.issueReceipts('planned', 1)")
    site.run("planned", "CREATE (:Secret)")
    reader = user("reader", tenant="main")
    run(site, reader, "MATCH (s:Secret) RETURN s", on="planned")
    file = site.program.run("access export --only users").replace(f'["of_{reader}", "reader"]', f'["of_{reader}"]')

    def impact(*roles):
        [plan] = run(site, user("PLAN ON GRAPH *", *roles, tenant="main"), "CALL access.plan($file)", file=file)
        return {row["name"] for row in plan["impact"] if row["by"] == "user"}

    assert reader in impact("auditor")
    assert impact() == impact("reader") == impact("AUDIT ON GRAPH *") == set()


def test_an_auditor_who_may_not_read_sees_who_asked_but_no_data(site, graph, user):
    asker, auditor, program = user("reader"), user("AUDIT ON GRAPH *"), site.program
    run(site, asker, "MATCH (p:Person) WHERE p.name IN ['Name 17', $name] RETURN p.id", on=graph, name="Name 18")
    [row] = program.rows(f"audit {graph} --user {asker} --export blind {site.credential(auditor)}")
    assert (row["answers"], row["rows"]) == (1, 2)
    receipts = run(site, auditor, "CALL graph.receipts() YIELD id, query, parameters", on=graph)
    assert "MATCH (p:Person) WHERE p.name IN [?, $name] RETURN p.id" in [row["query"] for row in receipts]
    assert "Name 1" not in json.dumps(receipts)
    assert not any(b"Name 1" in file.read_bytes() or file.suffix == ".open" for file in (program.folder / "blind").iterdir())
    assert program.rows("audit --pack blind --log-key data/signing.pub --report answers") == [row]
    assert run(site, auditor, "CALL audit.changes()")
    for text in "MATCH (p) RETURN count(p)", "CALL graph.proveProperty('n:0', 'id')", "CALL graph.replay($id)", "SHOW CONSTRAINTS":
        with pytest.raises(Forbidden):
            run(site, auditor, text, on=graph, id=receipts[0]["id"])

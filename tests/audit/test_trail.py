"""The audit of a past period does not change, and says what it lacks."""
import datetime
import shutil

import neo4j
import pytest
from neo4j.exceptions import Forbidden, Neo4jError

from tests.harness.processes import wait_for

KEY = "--log-key data/signing.pub"
COUNT = "MATCH (p:Person) RETURN count(p)"


def now():
    return datetime.datetime.now(datetime.UTC).isoformat().replace("+00:00", "Z")


def ask(site, user, graph, text=COUNT, impersonated=None):
    with site.connect(user) as driver, driver.session(database=graph, impersonated_user=impersonated) as session:
        return session.run(text).data()


def parts(site, options):
    return {part: site.program.rows(f"audit {options} --report {part}") for part in ("answers", "spending", "gaps")}


def gaps(site, options):
    return [gap["reason"] for gap in site.program.rows(f"audit {options} --report gaps")]


@pytest.fixture
def month(site, graph, user):
    """The options of a period in which three users of `acme`, and an administrator for one of them, have asked."""
    site.run(
        "system",
        f"CALL privacy.declare('{graph}', {{unit: 'Person'}})",
        f"CALL privacy.release('{graph}', 'first')",
        f"CALL privacy.setBudget('{graph}', 'tenant', 'acme', {{epsilon: 9}})",
        f"CREATE ALIAS {graph}_shop FOR DATABASE {graph}",
    )
    users, start = [user("reader", f"PRIVATE ON GRAPH {graph}") for _ in range(3)], now()
    for number, name in enumerate(users):
        site.program.run(f"query {graph} --purpose case{number} {site.credential(name)}", "MATCH (p:Person {id: 1}) RETURN p.name")
        ask(site, name, graph, f"PRIVATE EPSILON 0.25 MATCH (p:Person) WHERE p.id > {number} RETURN count(*)")
    ask(site, "admin", graph, "PRIVATE EPSILON 0.5 MATCH (p:Person) RETURN count(*)", impersonated=users[0])
    ask(site, users[0], graph, f"RETURN size('{'x' * (1 << 20)}')")
    with pytest.raises(Forbidden):
        ask(site, users[1], graph, "CREATE (:Person)")
    return users, f"--from {start} --to {now()}"


def test_nothing_that_happens_later_changes_the_audit_of_a_period(site, graph, user, month):
    users, period = month
    options = f"{graph}_shop {period} --tenant acme {site.credential(user('auditor'))}"
    before = parts(site, options)
    assert sum(row["epsilon"] for row in before["spending"]) == 1.25
    assert {row["user"] for row in before["answers"]} == {*users, "admin"}
    assert [sum(row[column] for row in before["answers"]) for column in ("answers", "refused")] == [8, 1]
    assert before["gaps"] == []
    for text in [
        f"DROP USER {users[0]}",
        f"RENAME USER {users[1]} TO {users[0]}",
        f"CALL tenant.assignUser('globex', '{users[2]}')",
        f"CALL erasure.request('{graph}', 'MATCH (p:Person {{id: 1}}) RETURN p', {{texts: true}})",
        f"CALL graph.issueReceipts('{graph}', 0)",
        f"DENY TRAVERSE ON GRAPH {graph} NODES Person TO of_{users[2]}",
        f"FORK GRAPH {graph} AS {graph}_next",
        f"ALTER ALIAS {graph}_shop SET DATABASE TARGET {graph}_next",
        f"CALL graph.rename('{graph}', '{graph}_old')",
        f"CALL tenant.assignGraph('main', '{graph}_old')",
        f"DROP DATABASE {graph}_old",
    ]:
        site.run("system", text)
        assert parts(site, options) == before, text
        site.program.run(f"audit {options} --export pack")
        assert parts(site, f"--pack pack {KEY}") == before, text
        shutil.rmtree(site.program.folder / "pack")
    assert {row["user"] for row in site.program.rows(f"audit {graph} {period} --user {users[1]}")} == {users[1]}
    site.program.refuses("that you may audit", f"audit {graph} {period} {site.credential(user('auditor', tenant='globex'))}")


def test_the_trail_of_a_dropped_graph_can_be_longer_than_an_entry_of_the_log(site, graph):
    purposes = [f"{number:04}" * 1_000 for number in range(1_100)]
    with site.connect() as driver, driver.session(database=graph) as session:
        for purpose in purposes:
            session.run(neo4j.Query("RETURN 1", metadata={"purpose": purpose})).consume()
    site.run("system", f"DROP DATABASE {graph}")
    assert [(row["purpose"], row["rows"]) for row in site.program.rows(f"audit {graph}")] == [(purpose, 1) for purpose in purposes]


def test_what_reads_for_a_user_leaves_one_receipt_that_names_the_user(site, graph, user):
    program, officer = site.program, user(f"ERASE ON GRAPH {graph}", f"MATCH {{*}} ON GRAPH {graph}")
    program.run(f"erase {graph} --dry-run {site.credential(officer)} --subject", "MATCH (p:Person {name: 'Name 7'}) RETURN p")
    program.refuses("read-past", f"query {graph} --as-of {now()} --purpose past {site.credential(officer)}", COUNT)
    own = [(row["query"], row["purpose"]) for row in program.rows(f"receipts list {graph}") if row["user"] == officer]
    assert own == [("CALL erasure.request('******')", None), (COUNT, "past")]
    for _ in range(20):
        ask(site, officer, graph)
    program.run(f"audit {graph} --export once")
    assert sum(row["answers"] for row in program.rows(f"audit {graph} --user admin")) < 10


def test_the_audit_of_a_backup_ends_with_the_backup(site, graph):
    site.program.run(f"backup create {site.program.folder / 'backup'}")
    assert [gap["reason"] for gap in site.program.on("backup").rows(f"audit {graph} --report gaps")][-1].startswith("this is a backup")
    site.program.on("backup").refuses("a backup has no key", f"audit {graph} --export unsigned")


def test_a_drop_shows_a_restricted_auditor_no_numbers_of_rows(site, graph, user):
    restricted, free = user("auditor"), user("auditor")
    ask(site, "admin", graph, "MATCH (p:Person) RETURN p.id")
    site.run("system", f"DENY TRAVERSE ON GRAPH {graph} NODES Person TO of_{restricted}", f"DROP DATABASE {graph}")
    for auditor, rows in (restricted, 0), (free, 300):
        assert [row["rows"] for row in site.program.rows(f"audit {graph} {site.credential(auditor)}")] == [rows]
    assert "lack the rows" in site.program.attempt(f"audit {graph} {site.credential(restricted)}").stderr


def test_an_unknown_name_is_an_error(site, graph):
    site.program.refuses("no user `nobody`", f"audit {graph} --user nobody --export none")
    site.program.refuses("no tenant `acne`", f"audit {graph} --tenant acne")
    assert not (site.program.folder / "none").exists()


def test_a_pack_fails_without_any_of_its_files_or_with_another(site, graph, month):
    program, folder = site.program, site.program.folder / "whole"
    program.run(f"audit {graph} {month[1]} --export whole")
    assert program.attempt("audit --pack whole").returncode == 2
    files = sorted(file for file in folder.iterdir() if file.name not in ("README.txt", "signing.pub"))
    assert len(files) == 2 + 9 + 8
    for file in files:
        content = file.read_bytes()
        file.unlink()
        program.refuses(file.name, f"audit --pack whole {KEY}")
        others = [other.read_bytes() for other in files if other != file and other.suffix == file.suffix]
        file.write_bytes(others[0] if others else content.split(b"\n", 1)[1])
        program.refuses("proves nothing", f"audit --pack whole {KEY}")
        file.write_bytes(content)
    for file in folder.glob("inventory.*"):
        file.write_bytes(b"\xef\xbb\xbf" + file.read_bytes().replace(b"\n", b"\r\n"))
    assert "epsilon" in program.run(f"audit --pack whole {KEY}")


def test_the_periods_with_fewer_receipts_are_named(site, graph):
    start = now()
    for share in "none", "5%", "all":
        site.program.run(f"receipts keep {graph} --for {share}")
    assert gaps(site, f"{graph} --from {start}") == ["receipts were kept only on request", "receipts were kept for 5 % of the answers"]
    assert "not fully recorded" in site.program.attempt(f"audit {graph} --from {start}").stderr
    assert gaps(site, f"{graph} --from {now()}") == []


def test_an_auditor_lists_the_receipts_of_a_retired_graph_and_reads_nothing_there(site, graph, user):
    auditor, reader = user("auditor"), user("reader")
    site.run("system", f"CREATE ALIAS {graph}_live FOR DATABASE {graph}")
    ask(site, reader, f"{graph}_live")
    site.run("system", f"CALL release.start('{graph}_live', 'CREATE (:B)')", f"CALL release.promote('{graph}_live', {{force: 'test'}})")
    ask(site, reader, f"{graph}_live")
    assert COUNT in [row["query"] for row in ask(site, auditor, graph, "SHOW RECEIPTS") if row["user"] == reader]
    for name, answers in (graph, 1), (f"{graph}_live", 2):
        [row] = site.program.rows(f"audit {name} --user {reader} --export {name}_pack {site.credential(auditor)}")
        assert row["answers"] == answers
    for caller, text in (auditor, COUNT), (auditor, "CALL db.labels()"), (reader, "SHOW RECEIPTS"):
        with pytest.raises(Forbidden, match="on standby"):
            ask(site, caller, graph, text)


def test_reads_of_system_have_receipts_that_auditors_of_the_tenant_see(site, user):
    ours, theirs, start = user("auditor", tenant="main"), user("auditor"), now()
    site.program.refuses("cannot be required", "receipts keep system --for all --required")
    site.program.run("receipts keep system --for all")
    ask(site, "admin", "system", "MATCH (u:User {name: 'admin'}) RETURN u.password")
    with pytest.raises(Neo4jError):
        ask(site, theirs, "system", "SHOW USERS")
    site.program.run("receipts keep system --for none")

    def seen(auditor):
        return {(row["user"], row["refused"]) for row in site.program.rows(f"audit system --from {start} {site.credential(auditor)}")}

    assert (seen(ours), seen(theirs)) == ({("admin", 0)}, {(theirs, 1)})
    assert "MATCH (u:User {name: ?}) RETURN u.password" in [row["query"] for row in ask(site, ours, "system", "SHOW RECEIPTS")]
    assert {row["user"] for row in ask(site, theirs, "system", "SHOW RECEIPTS")} == {theirs}
    site.program.run(f"audit system --export of_system {site.credential(ours)}")
    site.program.run(f"audit --pack of_system {KEY}")


def test_a_killed_server_leaves_a_gap_and_a_stopped_one_does_not(site, graph):
    start = now()
    ask(site, "admin", graph)
    assert site.server.stop() == 0
    site.server.start()
    assert gaps(site, f"{graph} --from {start}") == []
    site.server.kill()
    site.server.start()
    ask(site, "admin", graph)
    site.server.kill()
    noticed = site.program.rows(f"audit {graph} --from {start} --report gaps")
    assert "ended abruptly" in noticed[-1]["reason"]
    site.server.start()
    wait_for("the gap to be recorded", lambda: not list((site.program.folder / "data").glob("receipts.*")))
    assert site.program.rows(f"audit {graph} --from {start} --report gaps") == noticed
    assert site.server.stop() == 0
    site.program.run("verify --store")
    site.server.start()


def test_no_answer_leaves_while_its_text_cannot_be_sealed(site, graph):
    keyring = site.program.folder / "data/keyring"
    assert site.server.stop() == 0
    keyring.rename(keyring.with_name("aside"))
    site.server.start()
    with pytest.raises(Neo4jError, match="keyring"):
        ask(site, "admin", graph)
    keyring.with_name("aside").rename(keyring)
    assert ask(site, "admin", graph)

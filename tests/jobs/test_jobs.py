"""Starts a job of each kind on three members, and finds and cancels it through another member.

Each job is held back until it is cancelled. The first member leads, so it runs most of the work. Jobs are started through the
second member and are found and cancelled through the third, unless a test says otherwise.
"""
import dataclasses
import itertools
import json

import neo4j
import pytest

from tests.harness.assertions import assert_equal
from tests.harness.cluster import Cluster
from tests.harness.processes import wait_for
from tests.harness.valve import Valve

from .bucket import Bucket
from .doors import KEYS, OWNER, Door, add_user, background, verify

SLEEP = "CALL apoc.util.sleep(3600000)"
# An export or a query job takes a step after so many bytes.
STEP_BYTES = 4 << 20
# The export of the graph `texts` has two whole steps and a part of a third.
TEXTS, TEXT_BYTES = 160, 1 << 16
# More than a client needs to log in and to take steps, and less than the first step of its output.
HEAD_BYTES = 1 << 18
# A user who may read and change all graphs, but is no administrator.
CLERK = "carl"


@pytest.fixture(scope="module")
def bucket():
    with Bucket() as running:
        yield running


@pytest.fixture(scope="module")
def cluster(shared_program, bucket):
    folder = shared_program.folder
    shared_program.run("backup key backup.key")
    (folder / "cold.env").write_text(bucket.credentials())
    settings = {
        # No backup or restore ever ends at one byte a second.
        "RETROGRAPH_BACKUP_BANDWIDTH": "1",
        "RETROGRAPH_BACKUP_KEY_FILE": str(folder / "backup.key"),
        "RETROGRAPH_COLD_CREDENTIALS_FILE": str(folder / "cold.env"),
        # History moves only on request.
        "RETROGRAPH_COLD_INTERVAL": "24h",
    }
    with Cluster(dataclasses.replace(shared_program, settings=settings)) as members:
        members.found()
        members.hand_over(members.members[0])
        add_user(members, OWNER, "admin")
        add_user(members, CLERK, "architect")
        catch_up(members, "system")
        (folder / KEYS).write_text("".join((folder / f"{member.number}/signing.pub").read_text() for member in members.members))
        yield members


@pytest.fixture
def leader(cluster):
    return Door(cluster, cluster.members[0])


@pytest.fixture
def starter(cluster):
    return Door(cluster, cluster.members[1], OWNER)


@pytest.fixture
def other(cluster):
    return Door(cluster, cluster.members[2])


def create(cluster: Cluster, graph: str, *texts: str) -> None:
    """Makes a graph, and waits until all members have its data and all that `system` says."""
    cluster.site.run("system", f"CREATE DATABASE {graph}")
    cluster.site.run(graph, *texts)
    catch_up(cluster, "system", graph)


def catch_up(cluster: Cluster, *graphs: str) -> None:
    for name in graphs:
        with cluster.connect() as driver, driver.session(database=name) as session:
            session.execute_write(lambda transaction: transaction.run("RETURN 1").consume())
            bookmarks = session.last_bookmarks()
        for member in cluster.members:
            with (
                cluster.site.connect(port=member.port) as driver,
                driver.session(database=name, bookmarks=bookmarks) as session,
            ):
                session.execute_read(lambda transaction: transaction.run("RETURN 1").consume())


@pytest.fixture(scope="module")
def texts(cluster):
    text = f"reduce(text = 'x', doubling IN range(1, {TEXT_BYTES.bit_length() - 1}) | text + text)"
    create(cluster, "texts", f"UNWIND range(1, {TEXTS}) AS n CREATE (:Text {{n: n, text: {text}}})")
    return "texts"


def test_an_import(cluster, starter, other, leader):
    rows, folder = 40_000, starter.program.folder
    create(cluster, "imported")
    lines = "".join(f"{number},{number:050}\n" for number in range(rows))
    (folder / "people.csv").write_text(f"id:ID,name\n{lines}")
    command = "import csv --graph imported --nodes Person=people.csv --batch 2000"
    with Valve(starter.member.grpc, sent_max=len(lines) // 2) as valve, starter.via(valve.address).start(command) as importing:
        job = other.find("import", "imported", importing)
        other.run(f"job cancel {job}")
        valve.open()
        importing.assert_fails("cancelled")
    # A cancelled import can be resumed, so it has no state of its own.
    other.await_shown(job, "at rest")
    loaded = leader.value("imported", "MATCH (p:Person) RETURN count(p)")
    assert 0 < loaded < rows
    manifest = folder / "people.manifest"
    manifest.write_text(other.run(f"job manifest {job}"))
    assert_equal(json.loads(manifest.read_text().splitlines()[-1])["events"], loaded)
    assert_equal(verify(other.program, manifest, "--unfinished").returncode, 0)


def test_an_export(texts, starter, other):
    command = f"export {texts} --job held --to held.jsonl"
    with Valve(starter.member.grpc, received_max=HEAD_BYTES) as valve, starter.via(valve.address).start(command) as exporting:
        job = other.find("export", texts, exporting)
        valve.await_holding()
        other.run(f"job cancel {job}")
        valve.open()
        exporting.assert_fails("cancelled")
    other.assert_cancelled(job)
    assert (starter.program.folder / "held.jsonl").stat().st_size <= STEP_BYTES
    starter.refuses("is cancelled", command)


def test_a_query(texts, starter, other):
    command = f"query {texts} --job endless --to endless.csv --output csv"
    endless = "MATCH (t:Text) UNWIND range(1, 1000000) AS n RETURN n, t.text"
    with (
        Valve(starter.member.grpc, received_max=HEAD_BYTES) as valve,
        starter.via(valve.address).start(command, endless) as asking,
    ):
        job = other.find("query", texts, asking)
        valve.await_holding()
        other.call_cancel(texts, job)
        valve.open()
        asking.assert_fails("cancelled")
    other.assert_cancelled(job)
    assert (starter.program.folder / "endless.csv").stat().st_size <= STEP_BYTES


def test_a_verification(texts, starter, other):
    # The client asks for each step, and this one asks only for the first.
    assert_equal(starter.value(texts, "CALL graph.verify('weekly') YIELD state RETURN state"), "unfinished")
    job = other.find("verification", texts)
    other.run(f"job cancel {job}")
    starter.refuses("cancelled", f"job verify {texts} weekly")
    other.assert_cancelled(job)


def test_an_index_build(cluster, starter, other, leader):
    create(cluster, "indexed", "UNWIND range(1, 80000) AS n CREATE (:Item {n: n})")
    try:
        # Nothing pauses a build. But a graph builds one index at a time, and those ahead of the last are work for minutes.
        with starter.session("indexed", neo4j.WRITE_ACCESS) as session, session.begin_transaction() as transaction:
            for number in range(500):
                transaction.run(f"CREATE INDEX ahead{number} FOR (i:Item) ON (i.n, i.p{number})")
            transaction.run("CREATE INDEX last FOR (i:Item) ON (i.n)")
        job = "index:indexed:last"
        steps = "CALL graph.jobs() YIELD subject WHERE subject = 'last' RETURN count(*)"
        wait_for("the first step of the build", lambda: leader.value("indexed", steps))
        [listed] = [row for row in other.rows("job list indexed") if row["id"] == job]
        shown = other.await_shown(job, "running")
        other.run(f"job cancel {job}")
        assert_equal(leader.rows("query indexed", "SHOW INDEXES YIELD name WHERE name = 'last'"), [])
        other.refuses("there is no job", f"job show {job}")
        assert_equal(other.manifest(job)[-1]["state"], "cancelled")
        assert_equal((shown["kind"], shown["user"], listed["state"], listed["user"]), ("index", OWNER, "running", OWNER))
    finally:
        cluster.site.run("system", "DROP DATABASE indexed")


def test_a_run_of_an_adapter(cluster, starter, other, leader):
    records, program = 10_000, starter.program
    create(cluster, "fed")
    (program.folder / "suppliers.jsonl").write_text("".join(f'{{"id": {number}}}\n' for number in range(records)))
    adapter = program.folder / "suppliers"
    adapter.mkdir()
    (adapter / "mapping.cypher").write_text("MERGE (:Supplier {id: record.id})")
    (adapter / "adapter.toml").write_text(
        'name = "suppliers"\n'
        'licence = {spdx = "CC0-1.0", terms = "none", attribution = "nobody"}\n'
        "limits = {records_per_second = 4}\n"
        'streams = [{name = "suppliers", files = "*.jsonl", key = ["id"], mapping = "mapping.cypher"}]\n'
    )
    with starter.start("adapter run suppliers --from suppliers.jsonl --graph fed") as running:
        job = other.find("adapter", "fed", running)
        other.run(f"job cancel {job}")
        running.assert_fails("cancelled")
    other.assert_cancelled(job)
    assert leader.value("fed", "MATCH (s:Supplier) RETURN count(s)") < records


@pytest.mark.parametrize("mode", [neo4j.WRITE_ACCESS, neo4j.READ_ACCESS])
def test_a_transaction(cluster, starter, other, leader, mode):
    """The leader runs a transaction that writes, and the member that was asked runs one that reads."""
    graph = mode.lower() + "ing"
    create(cluster, graph)
    text = "CREATE (:Mark)" if mode == neo4j.WRITE_ACCESS else "MATCH (n) RETURN n"

    def listed() -> list[dict[str, str]]:
        return [job for job in other.rows(f"job list {graph}") if job["id"].startswith("transaction:") and job["user"] == OWNER]

    with starter.session(graph, mode) as session:
        transaction = session.begin_transaction()
        transaction.run(text).consume()
        [job] = listed()
        assert_equal(job["state"], "running")
        other.run(f"job cancel {job['id']}")
        with pytest.raises(neo4j.exceptions.Neo4jError, match="TERMINATE TRANSACTIONS"):
            transaction.run(text).consume()
            transaction.commit()
    wait_for("the transaction to leave the list", lambda: not listed())
    assert_equal(leader.value(graph, "MATCH (n) RETURN count(n)"), 0)


def test_a_backup(starter, other):
    url = starter.program.url("cancelled-backup")
    with starter.start(f"backup create {url}") as backing_up:
        job = other.find("backup", "system", backing_up)
        other.run(f"job cancel {job}")
        backing_up.assert_fails("cancelled")
    other.assert_cancelled(job)
    assert_equal(starter.program.rows(f"backup list {url} --key backup.key"), [])


def test_a_restore(cluster, starter, other):
    # The members make no backup at their bandwidth, so it is that of another database.
    source = starter.program.on("source")
    url = source.url("whole-backup")
    source.run("graph create harbor")
    source.run("query harbor", "CREATE (:Ship)")
    source.run(f"backup create {url} --key backup.key")
    with starter.start(f"restore {url} harbor --into restored") as restoring:
        job = other.find("restore", "restored", restoring)
        other.call_cancel("system", job)
        restoring.assert_fails("cancelled")
    other.assert_cancelled(job)
    assert "restored" not in cluster.site.graphs()


def test_a_move_of_cold_history(cluster, bucket, starter, other, leader):
    create(cluster, "aged")
    lines = [{"type": "node", "id": year, "labels": ["Year"], "time": f"{year}-01-01T00:00:00Z"} for year in ("2020", "2021")]
    (starter.program.folder / "years.jsonl").write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    leader.run("import jsonl --graph aged --history years.jsonl")
    leader.run(f"retention set aged --hot 1d --store {bucket.url}")
    with starter.start("tier run aged") as moving:
        job = other.find("tier", "aged", moving)
        wait_for("the first upload", bucket.is_awaited.is_set)
        other.run(f"job cancel {job}")
        assert_equal(other.state(job), "ending")
        # The leader passes requests on to its jobs before it records any step, so it has done that once it shows a later job.
        leader.refuses("release", "release rollback aged")
        wait_for("a later job", lambda: any(row["id"].startswith("release:aged:") for row in leader.jobs("system")))
        bucket.is_open.set()
        moving.assert_fails("cancelled")
    other.assert_cancelled(job)
    assert_equal(leader.rows("tier files aged"), [])
    # The store works, so only the cancellation has stopped the move.
    [moved] = starter.rows("tier run aged")
    assert moved["files"] > 0


def test_an_erasure(cluster, starter, other, leader):
    program = leader.program
    for custodian in "ana", "ben":
        program.run(f"escrow keygen {custodian}.key")
    leader.run(f"keyring create --backup {program.url('keys')} --custodian ana.pub --custodian ben.pub")
    create(cluster, "shop", "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS PERSONAL", "CREATE (:Person {name: 'Nora'})")
    leader.run("hold place shop --case 12 --authority court")
    [erasure] = starter.rows("erase shop --subject", "MATCH (p:Person) RETURN p")
    assert_equal(erasure["state"], "deferred")
    job = other.find("erasure", "shop", state="stalled")
    other.run(f"job cancel {job}")
    other.assert_cancelled(job)
    assert_equal([(row["id"], row["state"]) for row in leader.rows("erasure list")], [(erasure["id"], "cancelled")])

    # After the hold is released, a later erasure is carried out, but the cancelled one is not.
    cluster.site.run("system", "CREATE ROLE ombudsperson", "GRANT ROLE ombudsperson TO admin")
    catch_up(cluster, "system")
    [hold] = leader.rows("hold list")
    [request] = starter.rows(f"hold release {hold['id']} --reason closed")
    leader.run(f"approval approve {request['approval']}")
    assert_equal(starter.rows(f"hold release {hold['id']}")[0]["state"], "released")
    cluster.site.run("shop", "CREATE (:Person:Later {name: 'Omar'})")
    leader.run("erase shop --subject", "MATCH (p:Later) RETURN p")
    assert_equal(leader.value("shop", "MATCH (p:Person) RETURN collect(p.name)"), ["Nora"])


def test_a_step_of_a_release(cluster, starter, other, leader):
    create(cluster, "released", "CREATE (:Account)")
    (starter.program.folder / "change.cypher").write_text(f"CREATE (:Mark);\n{SLEEP};\n")
    with starter.start("release start released --apply change.cypher") as starting:
        job = other.find("release", "released", starting)
        wait_for("the change to reach its pause", lambda: SLEEP in [row["subject"] for row in other.rows("job list")])
        other.run(f"job cancel {job}")
        starting.assert_fails("cancelled")
    other.assert_cancelled(job)
    assert_equal(leader.value("released", "MATCH (n) RETURN collect(labels(n))"), [["Account"]])
    releases = [release for release in leader.rows("release list") if release["graph"] == "released"]
    assert_equal([release["state"] for release in releases], ["removed"])
    assert_equal({graph for graph in cluster.site.graphs() if graph.startswith("released")}, {"released"})


def test_a_run_of_psi(cluster, starter, other, leader):
    names, program = 600, starter.program
    create(cluster, "offered", "CREATE (:Person {name: 'name 1'})")
    add_user(cluster, "officer")
    cluster.site.run(
        "system",
        "CALL tenant.create('customs')",
        "CALL tenant.assignUser('customs', 'officer')",
        "CALL flag.set('main', 'psi', true, 'test')",
        "CALL flag.set('customs', 'psi', true, 'test')",
        "CALL psi.offer('people', 'offered', 'MATCH (p:Person) RETURN p.name', {partner: 'customs', quota: 1000})",
    )
    catch_up(cluster, "system")
    (program.folder / "names.txt").write_text("".join(f"name {number}\n" for number in range(names)))
    command = "psi run --file names.txt --peer-credential officer.credential --peer"
    # The opening of the run passes, but not its first chunk, which has 512 points of 32 bytes.
    with (
        Valve(starter.member.grpc, sent_max=8192) as valve,
        background(program, command, f"http://{valve.address}") as asking,
    ):
        job = other.find("psi", "system", asking, user="officer")
        other.run(f"job cancel {job}")
        asking.assert_fails("cancelled at the responder")
    other.assert_cancelled(job)
    wait_for("the end of the run", lambda: leader.rows("psi runs")[0]["state"] != "open")
    assert_equal([(run["state"], run["charged"]) for run in leader.rows("psi runs")], [("stopped", 0)])


def test_a_build_of_a_view(cluster, starter, other, leader):
    create(cluster, "viewed", "UNWIND range(1, 1000) AS n CREATE (:Item {n: n})")
    endless = "MATCH (a:Item), (b:Item), (c:Item), (d:Item) WHERE a.n + b.n + c.n + d.n < 0 RETURN count(*) AS sums"
    with starter.start("query viewed", f"CREATE MATERIALIZED VIEW sums AS {endless}") as creating:
        job = other.find("view", "viewed", creating)
        other.run(f"job cancel {job}")
        creating.assert_fails("cancelled")
    other.assert_cancelled(job)
    assert_equal(leader.rows("query viewed", "SHOW VIEWS"), [])


def test_a_manifest_is_printed_while_its_job_runs(texts, starter, other):
    program, lines = starter.program, starter.program.folder / "growing.manifest"
    with (
        Valve(starter.member.grpc, received_max=STEP_BYTES * 3 // 2) as valve,
        starter.via(valve.address).start(f"export {texts} --job growing --to growing.jsonl") as exporting,
    ):
        job = other.find("export", texts, exporting)
        with other.start(f"job manifest {job}") as following:
            following.await_output(r'"step":2\D.*\n')
            lines.write_text(following.output)
            refused = verify(program, lines)
            assert refused.returncode == 1 and "--unfinished" in refused.stderr, refused
            accepted = verify(program, lines, "--unfinished --file growing.jsonl")
            assert accepted.returncode == 0, accepted
            assert_equal(other.state(job), "running")
            valve.open()
            exporting.assert_succeeds()
            following.assert_succeeds()
    assert following.output.startswith(lines.read_text())
    whole = verify(program, following.log, "--file growing.jsonl")
    assert whole.returncode == 0, whole
    assert_equal(json.loads(following.output.splitlines()[-1])["state"], "complete")


def test_the_changed_chunk_of_an_export_is_named(texts, starter, other):
    program, job = starter.program, f"export:{texts}:whole"
    file, manifest = program.folder / "whole.jsonl", program.folder / "whole.manifest"
    starter.run(f"export {texts} --job whole --to {file.name}")
    manifest.write_text(other.run(f"job manifest {job}"))
    assert_equal(verify(program, manifest, f"--file {file.name}").returncode, 0)
    steps, written = [json.loads(line) for line in manifest.read_text().splitlines()[1:-1]], file.read_bytes()
    chunks = [(before["done"], step) for before, step in itertools.pairwise(steps) if step["done"] > before["done"]]
    assert len(chunks) >= 3, steps
    for start, step in chunks:
        for place in start, step["done"] - 1:
            file.write_bytes(written[:place] + bytes([written[place] ^ 1]) + written[place + 1 :])
            done = verify(program, manifest, f"--file {file.name}")
            named = f"bytes {start + 1} to {step['done']}, which end with step {step['step']}"
            assert done.returncode == 1 and named in done.stderr, f"expected `{named}`: {done}"


def test_only_administrators_see_and_cancel_the_server_jobs_of_others(cluster, starter, other):
    clerk = other.of(CLERK)
    create(cluster, "guarded", "CREATE (:Account)")
    (starter.program.folder / "guarded.cypher").write_text(f"{SLEEP};\n")
    assert_equal(clerk.value("guarded", "MATCH (n) RETURN count(n)"), 1)
    with (
        starter.start(f"backup create {starter.program.url('guarded-backup')}") as backing_up,
        starter.start("release start guarded --apply guarded.cypher") as starting,
    ):
        # One job concerns the whole server, and the other a graph that the user may change.
        for kind, graph, command in ("backup", "system", backing_up), ("release", "guarded", starting):
            job = other.find(kind, graph, command)
            listed = clerk.rows("job list") + clerk.rows("job list guarded") + clerk.jobs("guarded") + clerk.jobs("system")
            assert job not in [row["id"] for row in listed]
            for action in "show", "watch", "manifest", "cancel":
                clerk.refuses("there is no job", f"job {action} {job}")
            with pytest.raises(neo4j.exceptions.ClientError, match="there is no job"):
                clerk.call_cancel("guarded", job)
            assert_equal(other.state(job), "running")
            command.assert_running()
            other.run(f"job cancel {job}")
            command.assert_fails("cancelled")


def test_a_move_of_a_graph(cluster, leader):
    """The only member that has the graph is stopped, so the move is started through the first and cancelled through the second."""
    first, second, holder = cluster.members
    starter, other = leader.of(OWNER), Door(cluster, second)
    create(cluster, "moved", "CREATE (:Mark)")

    def places():
        text = "CALL cluster.graphs() YIELD graph, members, copies WHERE graph = 'moved' RETURN members, copies"
        return cluster.ask(first, text, "system")[0]

    leader.run(f"cluster move-graph moved {holder.number}")
    wait_for("the graph to be on one member", lambda: places() == [[holder.number]] * 2)
    wait_for("that move to end", lambda: [job["state"] for job in leader.jobs("system") if job["kind"] == "move"] == ["complete"])

    def is_ordered():
        done = starter.attempt(f"cluster move-graph moved {first.number} {second.number}")
        # The two members may still be deleting their earlier copies.
        assert done.returncode == 0 or "try again in a moment" in done.stderr, done
        return done.returncode == 0

    holder.stop()
    try:
        wait_for("the move to be accepted", is_ordered)
        job = other.find("move", "moved", state="stalled")
        other.run(f"job cancel {job}")
        other.assert_cancelled(job)
    finally:
        holder.start()
        cluster.await_members()
    assert_equal(places()[0], [holder.number])
    wait_for("the graph to have only its earlier copy", lambda: places()[1] == [holder.number])
    assert_equal(cluster.ask(holder, "MATCH (n) RETURN count(n)", "moved"), [[1]])


def test_a_manifest_is_followed_through_the_loss_of_the_leader(cluster, starter, other, leader):
    with starter.start(f"backup create {starter.program.url('followed-backup')}") as backing_up:
        job = other.find("backup", "system", backing_up)
        assert_equal(other.await_shown(job, "running")["member"], starter.member.number)
        with other.start(f"job manifest {job}") as following:
            following.await_output(r'"step":1\D.*\n')
            leader.member.kill()
            leader.member.start()
            cluster.await_members()
            other.run(f"job cancel {job}")
            following.assert_succeeds()
    whole = verify(starter.program, following.log)
    assert whole.returncode == 0 and "is cancelled" in whole.stderr, whole

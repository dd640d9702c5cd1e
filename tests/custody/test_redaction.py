"""The canary test of redaction, which erases values that were stored in plain.

Two persons join the demo case in the same commits. One of them, the canary, is erased. The other, the control, shows that each
query and each search of the files can find a value.
"""
import dataclasses
import datetime
import json
import os
import pathlib
import random
import re
import secrets
import struct
import tarfile
from collections.abc import Callable, Iterator

import pytest
from neo4j import Driver, RoutingControl

from tests.harness.assertions import assert_equal
from tests.harness.cluster import Cluster, Member
from tests.harness.processes import wait_for
from tests.harness.program import ROOT, Program, Row
from tests.harness.sites import Site
from tests.harness.tools import skip

from . import salts, search
from .search import Piece
from .steps import check_replay, import_lines, wait_for_archive

COMPAT = pathlib.Path(os.environ.get("COMPAT_DIR", ROOT.parent / "shared/compat")).resolve()

GRAPH, FORK, BESIDE = "harbor", "draft", "beside"
PROPERTIES = ("name", "email", "born", "face")
SCHEMA = (
    "CREATE CONSTRAINT emails FOR (p:Person) REQUIRE p.email IS UNIQUE",
    "CREATE INDEX births FOR (p:Person) ON (p.born)",
    "CREATE FULLTEXT INDEX names FOR (p:Person) ON EACH [p.name]",
    "CREATE VECTOR INDEX faces FOR (p:Person) ON (p.face)",
)
# The ways in which a name and an address are written: two versions that become cold, a hot one, a period of valid time that has
# ended, one that has not begun, and a version in the fork.
WAYS = ("loaded", "moved", "changed", "past", "future", "fork")

MEMBERS = {"member 1", "member 2", "member 3"}
COLD, BACKUPS, ARCHIVE, REST = "the cold store", "the backups", "the log archive", "the rest of the repository"
OUTPUT = "the servers' output and the record"

# The receipts, each with its verdict after the erasure.
VERDICTS: dict[str, tuple[str, ...]] = {
    **dict.fromkeys(("read", "read-cold", "read-fork"), ("erased",)),
    **dict.fromkeys(("control", "control-cold", "control-fork", "kept", "payments", "1/demo"), ("identical",)),
    # The answer stays the same, but only the client still has the text of the query.
    "quote": ("identical", "erased"),
}

# Runs a statement in a graph, and returns its rows.
Ask = Callable[[str, str], list[Row]]


@dataclasses.dataclass(frozen=True)
class Person:
    """Each name and address has the person's random mark. Nobody else in the case has the date of birth."""

    id: str
    born: datetime.date
    mark: str = dataclasses.field(default_factory=lambda: secrets.token_hex(8))
    face: list[float] = dataclasses.field(default_factory=lambda: [random.uniform(0.1, 1) for _ in range(4)])

    def name(self, way: str) -> str:
        return f"Ada {self.mark}{way}"

    def email(self, way: str) -> str:
        return f"{self.mark}-{way}@example.org"

    def values(self) -> list[salts.Value]:
        return [*map(self.name, WAYS), *map(self.email, WAYS), self.born, self.face]

    @property
    def match(self) -> str:
        return f"MATCH (p:Person {{id: '{self.id}'}})"

    def forms_in(self, texts: list[bytes]) -> set[str]:
        """The forms in which some pieces have a value."""
        day = salts.epoch_day(self.born)
        needles = {
            "text": self.mark.encode(),
            "date as text": self.born.isoformat().encode(),
            "date in an index": (1 << 63 | day).to_bytes(8),
            "vector": struct.pack("<d", self.face[0]),
            "vector of 32 bits": struct.pack("<2f", *self.face[:2]),
            "vector as text": repr(self.face[0])[:14].encode(),
        }
        joined = b"\0".join(texts)
        found = {form for form, needle in needles.items() if needle in joined}
        # A date in a record has so few bytes that a search of all pieces would find it by chance.
        records = (it for it in texts if self.id.encode() in it)
        return found | {"date" for it in records if b"\x08" + salts.varint(2 * day) in it}


CANARY, CONTROL = Person("P-CANARY", datetime.date(2011, 3, 14)), Person("P-CONTROL", datetime.date(2012, 7, 22))
PERSONS = (CANARY, CONTROL)


class Files(search.Places):
    """All files at one moment, as somebody sees them who has the repository's key. The cluster has no keyring."""

    def __init__(self, folder: pathlib.Path) -> None:
        repository = (folder / "repository", folder / "backup.key")
        self.places = {name: search.in_directory(folder / name.removeprefix("member ")) for name in MEMBERS} | {
            COLD: search.in_directory(folder / "cold"),
            BACKUPS: search.in_repository(*repository, ("chunks/", "index/")),
            ARCHIVE: search.in_repository(*repository, ("log/",)),
            REST: search.in_repository(*repository, ("erasures/",)) | search.in_directory(folder / "repository"),
            OUTPUT: {Piece(search.FILE, path.read_bytes()) for name in ("*.log", "erasure.txt") for path in folder.glob(name)},
        }

    def forms_of(self, person: Person) -> dict[str, set[str]]:
        return {place: forms for place in self.places if (forms := person.forms_in(self.texts(place)))}

    def check_has(self, person: Person) -> None:
        found = self.forms_of(person)
        for place in (*MEMBERS, BACKUPS, COLD):
            dates = {"date as text"} if place == COLD else {"date", "date in an index"}
            assert found.get(place, set()) >= {"text", "vector", *dates}, f"of {person.id}, the search finds only {found}"


def load_case(program: Program) -> None:
    """The persons are loaded a few days after the last commit of the demo, and changed a few days later."""
    program.run("demo --size tiny")
    lines: list[dict[str, object]] = []
    for way, how in (("loaded", {"time": "2026-01-20T00:00:00Z"}), ("moved", {"time": "2026-01-25T00:00:00Z", "op": "update"})):
        for it in PERSONS:
            values = {"name": it.name(way), "email": it.email(way), "born": {"$date": it.born.isoformat()}, "face": it.face}
            properties = {"id": it.id, "city": "Bergen", **values}
            lines.append({"type": "node", "id": it.id, "labels": ["Person"], "properties": properties, **how})
    # The indexes come first, so that they have cold rows too.
    schema: list[dict[str, object]] = [{"type": "schema", "statement": it, "time": "2026-01-19T00:00:00Z"} for it in SCHEMA]
    import_lines(program, GRAPH, "persons.jsonl", schema + lines, "--history")


def change(program: Program, graph: str, way: str, period: str = "") -> None:
    """Changes both persons in one commit, with a query that quotes the values."""
    rows = ", ".join(f"['{it.id}', '{it.name(way)}', '{it.email(way)}']" for it in PERSONS)
    text = f"UNWIND [{rows}] AS row MATCH (p:Person {{id: row[0]}}) SET p.name = row[1], p.email = row[2] {period}"
    program.run(f"query {graph}", text)


def write_history(program: Program) -> None:
    def keep(receipt: str, text: str, graph: str = GRAPH) -> None:
        assert program.rows(f"query {graph} --receipt {receipt}.cose", text), text

    # The search reads plain cold files in every place, the backups included.
    program.run(f"retention set {GRAPH} --hot 1d --no-encryption --store", program.url("cold"))
    program.run(f"tier run {GRAPH}")
    program.run(f"receipts keep {GRAPH} --for all")
    change(program, GRAPH, "changed")
    change(program, GRAPH, "past", "VALID FROM date('2026-02-01') TO date('2026-03-01')")
    change(program, GRAPH, "future", "VALID FROM date('2200-01-01')")
    for person, receipt in ((CANARY, "read"), (CONTROL, "control")):
        keep(receipt, f"{person.match} RETURN p.name, p.born")
        keep(f"{receipt}-cold", f"AS OF datetime('2026-01-21T00:00:00Z') {person.match} RETURN p.email")
    # The answer of this query does not depend on the value.
    keep("quote", f"MATCH (d:Document) WHERE d.id <> '{CANARY.email('loaded')}' RETURN count(d)")
    keep("kept", f"{CANARY.match} RETURN p.city")
    keep("payments", "MATCH ()-[r:PAID]->() RETURN count(r)")
    program.run(f"graph fork {GRAPH} {FORK}")
    program.run(f"receipts keep {FORK} --for all")
    change(program, FORK, "fork")
    for person, receipt in ((CANARY, "read"), (CONTROL, "control")):
        keep(f"{receipt}-fork", f"{person.match} RETURN p.email", FORK)
    # The checks quote the values again, and no erasure covers later queries.
    for graph in (GRAPH, FORK):
        program.run(f"receipts keep {graph} --for none")


def versions_of(ask: Ask, graph: str) -> list[int]:
    return [row["version"] for row in ask(graph, f"{CONTROL.match} CALL graph.history(p) YIELD version RETURN version")]


def lookups(person: Person, way: str) -> dict[str, str]:
    """For each index, a query that finds the node `p` by one of its values."""
    return {
        "emails": f"MATCH (p:Person {{email: '{person.email(way)}'}})",
        "births": f"MATCH (p:Person) WHERE p.born >= date('{person.born}') AND p.born <= date('{person.born}')",
        "names": f"CALL db.index.fulltext.queryNodes('names', '{person.mark}{way}') YIELD node AS p",
        "faces": f"CALL db.index.vector.queryNodes('faces', 2, {person.face}) YIELD node AS p",
    }


def check_reads(ask: Ask, graph: str, shown: tuple[Person, ...]) -> None:
    """Every version, period and index shows the values of some persons, and of no other. Both persons keep their nodes."""
    versions, seen = sorted(versions_of(ask, graph)), set()
    for version in versions:
        text = f"FOR VALID_TIME ALL AS OF VERSION {version} MATCH (p:Person) WHERE p.id STARTS WITH 'P-C' "
        rows = ask(graph, text + "RETURN p.id AS id, p.email AS email, keys(p) AS keys")
        assert_equal({row["id"] for row in rows}, {it.id for it in PERSONS})
        for row in rows:
            expected = {"id", "city", *(PROPERTIES if row["id"] in (it.id for it in shown) else ())}
            assert set(row["keys"]) == expected, f"version {version} of {graph} has {row}"
        seen |= {row["email"] for row in rows if row["email"]}
    ways = WAYS if graph == FORK else WAYS[:-1]
    assert_equal(seen, {it.email(way) for it in shown for way in ways})

    moments = {"loaded": f"AS OF VERSION {versions[0]}", "moved": f"AS OF VERSION {versions[1]}"}
    for way, moment in (moments | {"fork" if graph == FORK else "changed": ""}).items():
        queries = {(it.id, index): text for it in PERSONS for index, text in lookups(it, way).items()}
        parts = (f"{text} WITH p WHERE p.id = '{who}' RETURN p.id AS id, '{at}' AS index" for (who, at), text in queries.items())
        found = {(row["id"], row["index"]) for row in ask(graph, f"{moment} {' UNION ALL '.join(parts)}")}
        assert found == {it for it in queries if it[0] in (person.id for person in shown)}, f"{graph} {moment} finds {found}"


def asking(driver: Driver) -> Ask:
    return lambda graph, text: [it.data() for it in driver.execute_query(text, None, RoutingControl.READ, graph).records]


def check_members(cluster: Cluster, members: list[Member], graphs: tuple[str, ...], shown: tuple[Person, ...]) -> None:
    for member in members:
        with cluster.site.connect(port=member.port) as driver:
            for graph in graphs:
                check_reads(asking(driver), graph, shown)


def check_texts(program: Program, graph: str) -> None:
    listed = program.run(f"receipts list {graph} --output json")
    assert CONTROL.id in listed, f"{graph} in {program.data} shows no query texts:\n{listed}"
    assert CANARY.mark not in listed, f"{graph} in {program.data} shows a query text that quotes the canary:\n{listed}"


def check_receipts(program: Program, subtests: pytest.Subtests) -> None:
    for name, verdicts in VERDICTS.items():
        with subtests.test(f"the receipt {name} in {program.data}"):
            check_replay(program, name, *verdicts)
            program.run(f"verify {name}.cose --log-key 1/signing.pub")


def await_erasure(program: Program, is_there: Callable[[Row], bool]) -> Row:
    rows: list[Row] = []

    def has_come() -> bool:
        rows[:] = program.rows("erasure resume")
        return is_there(rows[0])

    try:
        wait_for("the erasure", has_come, 60)
    except AssertionError as error:
        error.add_note(f"the erasures are {rows}")
        raise
    return rows[0]


def check_guesses(before: Files, after: Files, erasure: str, nodes: dict[str, int], versions: list[int]) -> None:
    """Secrets from the earlier files confirm the right guesses against the hashes that stay. No file has one of them now."""
    rows = before.texts(BACKUPS)
    timelines = {it for way in ("past", "future") for it in salts.timelines_in(rows, CANARY.email(way))}
    wrong: list[salts.Value] = [CANARY.born + datetime.timedelta(days=1), CANARY.name("wrong")]
    hashes = salts.hashes_in_redactions(after.texts("member 1"), erasure)
    values = [*CANARY.values(), *timelines, *wrong]
    guesses = list(salts.confirmed(hashes, salts.keys_in(rows), nodes[CANARY.id], versions, values))

    # The values of other periods are hashed as parts of timelines.
    right = [it.value for it in guesses]
    periods = b"\0".join(it for it in right if isinstance(it, bytes))
    for value in CANARY.values():
        assert value in right or (isinstance(value, str) and value.encode() in periods), f"no hash confirms {value!r}"
    assert not any(it in right for it in wrong)
    births = [it for it in guesses if it.value == CANARY.born]
    assert_equal((len(births), len({it.key for it in births})), (len(versions), 2))

    assert before.places_with(it.key for it in births) >= MEMBERS | {BACKUPS}
    for secret in ("key", "commit_salt", "salt"):
        places = after.places_with({getattr(it, secret) for it in guesses})
        assert not places, f"a {secret} that confirms a guess is in {places}"
    # The same commits wrote the control, whose salts have to stay.
    for it in births:
        assert after.places_with([salts.property_salt(it.commit_salt, nodes[CONTROL.id], it.token)]) >= MEMBERS


@pytest.fixture
def case(program: Program) -> Iterator[Cluster]:
    """Three members with the demo case and a repository."""
    program.run("backup key backup.key")
    settings = {
        "RETROGRAPH_BACKUP_REPOSITORY": program.url("repository"),
        "RETROGRAPH_BACKUP_KEY_FILE": "backup.key",
        "RETROGRAPH_BACKUP_ARCHIVE_INTERVAL": "200ms",
        "RETROGRAPH_COLD_DELETE_AFTER": "1s",
    }
    load_case(program.on("1"))
    with Cluster(dataclasses.replace(program, settings=settings)) as cluster:
        cluster.found()
        yield cluster


def back_up(program: Program) -> str:
    program.run("backup create", program.url("repository"))
    return str(max(row["backup"] for row in program.rows("backup list --key backup.key", program.url("repository"))))


@pytest.mark.usefixtures("program")
def test_one_command_erases_a_person_who_was_loaded_in_plain(case, subtests):
    program, ask = case.site.program, case.site.rows
    repository = program.url("repository")
    # The archive of a graph begins with its first backup.
    back_up(program)
    write_history(program)
    backup = back_up(program)
    wait_for_archive(program, {GRAPH, FORK})
    versions = versions_of(ask, FORK)
    nodes = {it.id: int(case.site.value(GRAPH, f"{it.match} RETURN elementId(p)").removeprefix("n:")) for it in PERSONS}

    check_members(case, case.members, (GRAPH, FORK), PERSONS)
    assert CANARY.mark in program.run(f"receipts list {GRAPH} --output json")
    before = Files(program.folder)
    before.check_has(CANARY)
    assert before.forms_of(CANARY)[ARCHIVE] >= {"text", "date", "vector"}

    leader = case.await_members()
    absent = next(it for it in case.members[1:] if it is not leader)
    absent.kill()
    subject = f"MATCH (p:Person {{email: '{CANARY.email('changed')}'}}) RETURN p"
    [erasure] = program.rows(f"erase {GRAPH} --properties {','.join(PROPERTIES)} --subject", subject)
    with subtests.test("a restore of everything applies the erasure"):
        restored = program.on("restored")
        restored.run(f"restore --key backup.key --backup {backup}", repository)
        # No server runs on this directory, so no task can have finished what the restore has left.
        for graph in (GRAPH, FORK):
            check_reads(Site(restored, []).rows, graph, (CONTROL,))
            check_texts(restored, graph)
        for name in ("read", "quote", "control"):
            check_replay(restored, name, *VERDICTS[name])
    with subtests.test("the values are unreadable while a member is down"):
        assert_equal((erasure["state"], erasure["elements"], erasure["erases"]), ("erased", 1, sorted(PROPERTIES)))
        assert f"member {absent.number}" in str(erasure["waitsFor"]), erasure
        check_members(case, case.running(), (GRAPH, FORK), (CONTROL,))
    with subtests.test("no other element has a value of the canary"):
        assert not erasure["related"], erasure

    absent.start()
    case.await_members()
    with subtests.test("the member that was down shows no value"):
        check_members(case, [absent], (GRAPH, FORK), (CONTROL,))

    waiting = await_erasure(program, lambda row: row["state"] != "erased" or repository in str(row["waitsFor"]))
    assert_equal(waiting["state"], "erased")
    with subtests.test("a restore of one graph applies the erasure"):
        program.run(f"restore --backup {backup} --into {BESIDE}", repository, GRAPH)
        check_texts(program, BESIDE)
        check_members(case, case.members, (BESIDE,), (CONTROL,))

    back_up(program)
    # The first prune lists the chunks that no backup needs, and the second deletes them.
    for _ in range(2):
        program.run("backup prune --key backup.key --keep 0s --grace 0s", repository)
    final = await_erasure(program, lambda row: row["state"] == "final")
    (program.folder / "erasure.txt").write_text(program.run(f"erasure record {final['id']}"))
    # What `final` promises must hold at once, without a restart.
    after = Files(program.folder)
    with subtests.test("no file has a value"):
        assert_equal(after.forms_of(CANARY), {})
        after.check_has(CONTROL)
    with subtests.test("the right guess cannot be told from a wrong one"):
        check_guesses(before, after, final["id"], nodes, versions)
    with subtests.test("the record"):
        record = json.loads(program.run("erasure verify erasure.txt --log-key 1/signing.pub"))
        assert_equal((record["final"], record["waitsFor"], record["elements"]), (True, [], [f"n:{nodes[CANARY.id]}"]))
        assert_equal((record["erases"]["redacted"], record["stays"]["plainProperties"]), (sorted(PROPERTIES), ["city", "id"]))
    with subtests.test("the rewritten files give the same answers"):
        check_members(case, case.members, (GRAPH, FORK), (CONTROL,))
        for graph in (GRAPH, FORK):
            check_texts(program, graph)
    check_receipts(program, subtests)

    # The ledger goes on from an old receipt. The graph can be built anew only up to a tree head that has the redaction.
    program.run(f"query {GRAPH} --receipt new.cose", "MATCH (p:Person) RETURN count(p)")
    # A member answers only once it has all that is committed.
    check_members(case, [absent], (GRAPH,), (CONTROL,))
    absent.stop()
    for options, remark in (
        ("--head payments.cose", f"redacts 1 element for erasure {final['id']}"),
        ("--head new.cose --replay", r"\d+ erased, \d+ identical"),
    ):
        with subtests.test(f"verify --store {options}"):
            done = absent.program.attempt(f"verify --store {options} --log-key 1/signing.pub")
            assert done.returncode == 0 and re.search(remark, done.stderr), done.stderr


@dataclasses.dataclass(frozen=True)
class Released:
    """A subject with several versions in the store of a released version. The node with the next id is the control."""

    graphs: tuple[str, ...]
    label: str
    id: int

    def name(self, offset: int = 0) -> str:
        return f"{self.label} {self.id + offset:03}"


RELEASED = {
    "format-1": Released(("case",), "Person", 30),
    "format-5": Released(("firms", "whatif"), "Firm", 2217),
    "format-10": Released(("firms", "whatif"), "Firm", 4217),
}


def files_with(folder: pathlib.Path, *texts: str) -> list[set[str]]:
    """For each text, the files that have it. Encrypted cold files are opened with the keys of the data directory beside the folder."""
    stored = dict(search.files(folder))
    if encrypted := [name for name in stored if name.endswith(".parquet.enc")]:
        keys = search.in_directory(folder.with_name("data"))
        stored |= {name: search.decrypted_cold_file(stored[name], keys) for name in encrypted}
    contents = {name: b"\0".join(it.data for it in search.in_file(name, data)) for name, data in stored.items()}
    return [{name for name, content in contents.items() if text.encode() in content} for text in texts]


@pytest.mark.parametrize("store", RELEASED)
def test_a_subject_in_the_store_of_a_released_version_is_erased_without_a_server(program, store):
    if not (archive := COMPAT / store / "data.tar.gz").is_file():
        skip(f"{COMPAT} lacks stores.", "Set COMPAT_DIR to the folder with the stores of released versions.")
    with tarfile.open(archive) as packed:
        packed.extractall(program.folder)
    subject, data, cold = RELEASED[store], program.folder / "data", program.folder / "cold"
    match = f"MATCH (p:{subject.label} {{id: {subject.id}}})"
    names = (subject.name(), subject.name(1))
    assert all(files_with(data, *names))
    former_cold_files, _ = files_with(cold, *names)
    assert bool(former_cold_files) == cold.exists()

    [erasure] = program.rows(f"erase {subject.graphs[0]} --properties name --subject", f"{match} RETURN p")
    assert_equal((erasure["state"], erasure["erases"]), ("erased" if former_cold_files else "final", ["name"]))
    left, of_control = files_with(data, *names)
    assert of_control and not left, left
    if former_cold_files:
        # Without a server, a replaced cold file stays for a day. The erasure says so, and nothing needs the file.
        assert "replaced cold files" in str(erasure["waitsFor"]), erasure
        left, of_control = files_with(cold, *names)
        assert of_control - left and left == former_cold_files, left
        for name in left:
            (cold / name).unlink()

    for graph in subject.graphs:
        versions = program.rows(f"query {graph}", f"FOR SYSTEM_TIME ALL {match} RETURN p.name AS name")
        assert len(versions) > 1 and all(row["name"] is None for row in versions), f"{graph} has {versions}"
    program.run("verify --store")
    assert "has failed" not in str(erasure["related"]), erasure

"""The canary test of erasure.

Two subjects get personal values in the same ways. One of them, the canary, is erased. All files are then searched for its
values, in plain and with every key that is left. The other subject and a plain property show that the search works.
"""
import dataclasses
import hashlib
import json
import re
import secrets
import uuid
from collections.abc import Iterable

import open_envelope

from tests.harness.program import Program

from . import keyring, rocks, search
from .keyring import Keyring
from .search import Piece, Sealed
from .steps import check_replay, import_lines, wait_for_archive

GRAPH, FORK = "people", "copy"
# Enough other people for table files whose blocks are worth compressing.
BYSTANDERS = 150
# From this size on, an import writes table files directly, and the log carries these files.
BULK_ROWS = 10_000
SCHEMA = "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.email IS PERSONAL"

DATA, CHUNKS, ARCHIVE, PLAIN_BACKUP = "the data directory", "the repository's backups", "the log archive", "the plain backup"
COLD, KEY_BACKUP, OUTPUT = "the cold store", "the backup of the keyring", "the server's output and the record"

# The ways in which a value is written. Only history that was imported with old times is cold.
COLD_WRITES = {"history"}
WRITES = COLD_WRITES | {"updated", "bulk", "literal", "parameter", "set", "valid", "deleted", "fork"}
# The ways that put the value into the text or the parameters of a query. The value `history` is searched for.
QUOTED = WRITES - {"updated", "bulk"}


@dataclasses.dataclass(frozen=True)
class Subject:
    """A person with several nodes. Each value has the subject's random mark, and names the way in which it was written."""

    name: str
    mark: str = dataclasses.field(default_factory=lambda: secrets.token_hex(8))

    def value(self, way: str) -> str:
        return f"{self.mark}-{way}@example.org"

    def ways_in(self, texts: Iterable[bytes]) -> set[str]:
        pattern = re.compile(f"{self.mark}-?([a-z]*)".encode())
        return {way.decode() for text in texts for way in pattern.findall(text)}

    def match(self, node: str) -> str:
        return f"MATCH (p:Person {{id: '{self.name}-{node}'}})"


CANARY, CONTROL, PLAIN = Subject("canary"), Subject("control"), Subject("plain")
SUBJECTS = (CANARY, CONTROL)


@dataclasses.dataclass(frozen=True)
class Opened:
    """What some keyrings decrypt in one place. The openings are listed by the ids of their receipts."""

    values: set[bytes]
    openings: dict[bytes, bytes]


class Remains(search.Places):
    """All files at one moment, as somebody sees them who has the repository's key and the keys of both custodians."""

    def __init__(self, program: Program) -> None:
        folder = program.folder
        repository = (folder / "repository", folder / "backup.key")
        key_backup = search.in_directory(folder / "keys")
        custodians = [open_envelope.read_key(folder / name) for name in ("ana.key", "ben.key")]
        self.places = {
            DATA: search.in_directory(folder / "data"),
            CHUNKS: search.in_repository(*repository, ("chunks/", "index/")),
            ARCHIVE: search.in_repository(*repository, ("log/",)),
            PLAIN_BACKUP: search.in_directory(folder / "plain"),
            COLD: search.in_directory(folder / "cold"),
            KEY_BACKUP: key_backup | {Piece(it.form, open_envelope.open_envelope(it.data, custodians)) for it in key_backup},
            OUTPUT: {Piece(search.FILE, path.read_bytes()) for name in ("data.log", "erasure.*") for path in folder.glob(name)},
        }
        self.sealed = {place: {it for data in self.texts(place) for it in search.sealed_in(data)} for place in self.places}
        encoded = {data for place in self.places for data in self.texts(place) if data.startswith(keyring.START)}
        self.keyrings = [Keyring(data) for data in encoded]

    def opened(self, place: str, keyrings: list[Keyring]) -> Opened:
        found = Opened(set(), {})
        for sealed in self.sealed[place]:
            for keys in keyrings:
                plain = keys.open(sealed.leaves, sealed.contexts, sealed.ciphertext)
                if plain is None:
                    continue
                if sealed.receipt is None:
                    found.values.add(plain)
                else:
                    found.openings[sealed.receipt] = plain
        return found

    def sealing(self, subject: Subject) -> set[Sealed]:
        """The sealed values of a subject in the data directory and the cold store."""
        [keys] = self.keyrings
        values = (it for it in self.sealed[DATA] | self.sealed[COLD] if it.receipt is None)
        return {it for it in values if subject.ways_in([keys.open(it.leaves, it.contexts, it.ciphertext) or b""])}


def person(node: str, email: str, way: str) -> dict[str, object]:
    properties = {"id": node, "email": email, "note": PLAIN.value(way)}
    return {"type": "node", "id": node, "labels": ["Person"], "properties": properties}


def bystanders(way: str) -> list[dict[str, object]]:
    return [person(f"{way}-{number}", f"{way}-{number}@example.org", way) for number in range(BYSTANDERS)]


def write_cold_history(program: Program) -> None:
    """Old versions and the receipts between them are due to move at once."""
    first, second, third, fourth = ({"time": f"202{year}-01-01T00:00:00Z"} for year in range(4))
    lines: list[dict[str, object]] = [{"type": "schema", "statement": SCHEMA, **first}]
    lines += [person(f"{it.name}-old", it.value("history"), "history") | second for it in SUBJECTS]
    lines += [person(f"{it.name}-old", it.value("updated"), "updated") | {"op": "update"} | third for it in SUBJECTS]
    import_lines(program, GRAPH, "old.jsonl", lines, "--history")
    program.run(f"receipts keep {GRAPH} --for all")
    for subject in SUBJECTS:
        text = f"{subject.match('old')} WHERE p.email = '{subject.value('history')}' RETURN p.email"
        rows = program.rows(f"query {GRAPH} --as-of 2021-06-01 --receipt {subject.name}-cold.cose", text)
        assert rows == [{"p.email": subject.value("history")}], rows
    # Receipts move only with a later commit that is itself older than the hot period.
    later = [line | fourth for line in bystanders("history")]
    import_lines(program, GRAPH, "later.jsonl", [*later, later[0] | {"op": "delete", "time": "2024-01-01T00:00:00Z"}], "--history")
    # The search reads plain cold files in every place, the backups included.
    program.run(f"retention set {GRAPH} --hot 1d --no-encryption --store", program.url("cold"))
    program.run(f"tier run {GRAPH}")


def write_present(program: Program) -> int:
    """Returns the last version that has the nodes which are deleted."""
    lines = [person(f"{it.name}-bulk", it.value("bulk"), "bulk") for it in SUBJECTS]
    filler: list[dict[str, object]] = [{"type": "node", "id": str(number), "labels": ["Thing"]} for number in range(BULK_ROWS)]
    import_lines(program, GRAPH, "bulk.jsonl", lines + bystanders("bulk") + filler)
    program.refuses("can have no index", f"query {GRAPH}", "CREATE INDEX FOR (p:Person) ON (p.email)")
    for subject in SUBJECTS:
        name, value, match = subject.name, subject.value, subject.match
        statements = [
            f"CREATE (:Person {{id: '{name}-literal', email: '{value('literal')}'}})",
            f"CREATE (:Person {{id: '{name}-deleted', email: '{value('deleted')}'}})",
            f"{match('bulk')} SET p.email = '{value('set')}'",
            f"CREATE (:Person {{id: '{name}-valid', email: '{value('valid')}'}}) VALID FROM date('2019-01-01')",
            f"MATCH (p:Person {{email: '{value('literal')}'}}) RETURN p",
            f"MATCH (p:Person) WHERE p.email STARTS WITH '{subject.mark}' RETURN p.email",
        ]
        program.run(f"query {GRAPH}", "; ".join(statements))
        text = f"CREATE (:Person {{id: '{name}-parameter', email: $email}})"
        program.run(f"query {GRAPH} --param email={value('parameter')}", text)
        # This opening does not quote the value, but its secret would confirm a guess at the result.
        rows = program.rows(f"query {GRAPH} --receipt {name}-hot.cose", f"{match('literal')} RETURN p.email")
        assert rows == [{"p.email": value("literal")}], rows
    [last] = program.rows(f"query {GRAPH}", "CALL graph.commits() YIELD version RETURN max(version) AS version")
    program.run(f"query {GRAPH}", "; ".join(f"{it.match('deleted')} DELETE p" for it in SUBJECTS))
    program.run(f"graph fork {GRAPH} {FORK}")
    program.run(f"receipts keep {FORK} --for all")
    for subject in SUBJECTS:
        text = f"{subject.match('literal')} SET p.email = '{subject.value('fork')}'"
        program.run(f"query {FORK} --receipt {subject.name}-fork.cose", text)
    return int(last["version"])


def receipt_id(program: Program, name: str) -> bytes:
    [(_, found)] = re.findall(rb"(\x00\x01\x01\x50)(.{16})", (program.folder / f"{name}.cose").read_bytes(), re.DOTALL)
    return bytes(found)


def check_readable(remains: Remains, keyrings: list[Keyring], subject: Subject, quoted: set[str]) -> None:
    """Some keyrings decrypt each value of a subject in each place that has it, and the openings that quote the values."""
    opened = {place: remains.opened(place, keyrings) for place in (DATA, CHUNKS, ARCHIVE, PLAIN_BACKUP, COLD)}
    for place, found in opened.items():
        values, openings = subject.ways_in(found.values), subject.ways_in(found.openings.values())
        # The data directory may have let go of what is cold, and the archive of the fork may begin after its write.
        optional = {DATA: COLD_WRITES, ARCHIVE: {"fork"}, COLD: WRITES - COLD_WRITES}.get(place, set())
        assert values >= WRITES - optional, f"of the {subject.name}, {place} has only the values {values}"
        assert openings >= quoted - optional, f"of the {subject.name}, {place} has only the openings {openings}"


def check_plain_search(remains: Remains, forms_of_data: set[str]) -> None:
    """The plain property is found in each kind of file, and no personal value is found anywhere."""
    for place, forms in {
        DATA: forms_of_data,
        CHUNKS: {rocks.LZ4, rocks.ZSTANDARD, search.PARQUET},
        ARCHIVE: {search.FILE, rocks.ZSTANDARD},
        PLAIN_BACKUP: {rocks.LZ4, rocks.ZSTANDARD, search.PARQUET},
        COLD: {search.PARQUET},
    }.items():
        for form in forms:
            assert PLAIN.ways_in(remains.texts(place, form)), f"the plain property is in no {form} of {place}"
    for subject in SUBJECTS:
        digests = [hashlib.sha256(subject.value(way).encode()).digest() for way in WRITES]
        places = remains.places_with([subject.mark.encode(), *digests, *(digest.hex().encode() for digest in digests)])
        assert not places, f"a value of the {subject.name}, or its plain SHA-256, is in {places}"


def check_erased(program: Program, remains: Remains, before: Remains) -> None:
    """Nothing that is left gives a value of the canary, although the keyring from before the erasure would."""
    [former] = before.keyrings
    check_readable(remains, [former], CANARY, QUOTED)
    check_readable(remains, remains.keyrings, CONTROL, QUOTED)

    for place in remains.places:
        found = remains.opened(place, remains.keyrings)
        ways = CANARY.ways_in([*found.values, *found.openings.values()])
        assert not ways, f"the keys that are left decrypt the canary's values {ways} in {place}"
        assert receipt_id(program, "canary-hot") not in found.openings, f"{place} has the secret of the canary's receipt"
    assert receipt_id(program, "control-hot") in remains.opened(DATA, remains.keyrings).openings

    # A keyring could omit a key from its list, and still hold a secret from which that key derives.
    derive_canary = {secret for sealed in before.sealing(CANARY) for secret in former.path(sealed.leaves[0])}
    assert before.places_with(derive_canary) == {DATA, KEY_BACKUP}
    places = remains.places_with(derive_canary)
    assert not places, f"a secret that derives a key of the canary is in {places}"
    places = remains.places_with(root for keys in remains.keyrings for _, _, root in keys.subtrees)
    assert places == {DATA, KEY_BACKUP}, f"the keys that are left are in {places}"


def erase(program: Program, before_deletion: int) -> None:
    present = f"MATCH (p:Person) WHERE p.email STARTS WITH '{CANARY.mark}' RETURN p"
    deleted = f"AS OF VERSION {before_deletion} MATCH (p:Person {{email: $email}}) RETURN p"
    [first] = program.rows(f"erase {GRAPH} --record erasure.0 --subject", present)
    # A driver may call the procedure on the graph itself, where the call gets a receipt like any query.
    call = f"CALL erasure.request('{GRAPH}', '{deleted}', {{parameters: {{email: $email}}}})"
    [second] = program.rows(f"query {GRAPH} --param email={CANARY.value('deleted')}", call)
    (program.folder / "erasure.1").write_text(program.run(f"erasure record {second['id']}"))
    for number, (row, elements) in enumerate(((first, 5), (second, 1))):
        assert (row["state"], row["elements"], row["erases"], row["waitsFor"]) == ("final", elements, ["email"], []), row
        record = json.loads(program.run(f"erasure verify erasure.{number} --log-key data/signing.pub"))
        assert (record["id"], record["final"], len(record["elements"])) == (row["id"], True, elements), record
    changed = (program.folder / "erasure.0").read_text().replace('"email"', '"phone"')
    (program.folder / "changed.txt").write_text(changed)
    program.refuses("signature", "erasure verify changed.txt --log-key data/signing.pub")


def check_reads(program: Program, graph: str, literal: str = "literal") -> None:
    """The canary's nodes are there without their values, now and in cold history."""
    present = {"old": "updated", "bulk": "set", "literal": literal, "parameter": "parameter", "valid": "valid"}
    text = "MATCH (p:Person) WHERE p.id STARTS WITH 'c' RETURN p.id AS id, p.email AS email"
    for options, ways in (("", present), ("--as-of 2021-06-01", {"old": "history"})):
        expected: dict[str, str | None] = {f"control-{node}": CONTROL.value(way) for node, way in ways.items()}
        expected |= {f"canary-{node}": None for node in ways}
        found = {row["id"]: row["email"] for row in program.rows(f"query {graph} {options}", text)}
        assert found == expected, f"{graph} in {program.data} has {found}"


def check_replays(program: Program) -> None:
    for tier in ("hot", "cold"):
        for subject, verdict in ((CANARY, "erased"), (CONTROL, "identical")):
            check_replay(program, f"{subject.name}-{tier}", verdict)


def check_restores(program: Program, backup: str) -> None:
    """The backup is from before the erasure, so the restored graph `system` knows nothing of it."""
    restored = program.on("restored")
    restored.run(f"restore --key backup.key --backup {backup}", program.url("repository"))
    restored.refuses("keyring restore", f"query {GRAPH}", f"{CONTROL.match('literal')} RETURN p.email")
    [envelope] = program.folder.glob("keys/*/*.escrow")
    restored.run("keyring restore --key ana.key --key ben.key", str(envelope))
    assert restored.rows("erasure list") == []
    check_reads(restored, GRAPH)
    check_reads(restored, FORK, literal="fork")
    check_replays(restored)
    audit = restored.attempt("verify --store --replay --head control-hot.cose --log-key restored/former-signing.pub")
    assert audit.returncode == 0 and re.search(r"\d+ erased, \d+ identical", audit.stderr), audit
    for directory in (program, program.on("plain")):
        directory.run("verify --store")


def test_nothing_that_is_left_gives_an_erased_value(program):
    for command in ("backup key backup.key", "escrow keygen ana.key", "escrow keygen ben.key"):
        program.run(command)
    repository = program.url("repository")
    options = ["--backup-repository", repository, "--backup-key-file", "backup.key", "--backup-archive-interval", "200ms"]
    # Every query counts as slow, in case slow queries are written anywhere.
    with program.serving(*options, "--admission-slow-query", "0s"):
        program.run("keyring create --custodian ana.pub --custodian ben.pub --backup", program.url("keys"))
        program.run(f"graph create {GRAPH}")
        # The archive of a new graph may begin after its first commits.
        program.run("backup create", repository)
        wait_for_archive(program, {GRAPH})
        write_cold_history(program)
        before_deletion = write_present(program)
        # These commands send the client's copy of an opening to the server, in queries that get receipts of their own.
        program.run("replay canary-cold.cose")
        program.run("disclose canary-cold.cose --row 1 --to row.proof")
        listed = {uuid.UUID(row["id"]).bytes for graph in (GRAPH, FORK) for row in program.rows(f"receipts list {graph}")}
        program.run("backup create", repository)
        backup = max(row["backup"] for row in program.rows("backup list --key backup.key", repository))
        program.run("backup create", str(program.folder / "plain"))
        wait_for_archive(program, {GRAPH, FORK})

        before = Remains(program)
        check_plain_search(before, {search.LOG_RECORD})
        for subject in SUBJECTS:
            check_readable(before, before.keyrings, subject, QUOTED)
        stored = {receipt for place in (DATA, COLD) for receipt in before.opened(place, before.keyrings).openings}
        assert listed and listed <= stored, f"the search decrypts only {len(listed & stored)} of {len(listed)} openings"

        erase(program, before_deletion)
        # What `final` promises must hold at once, without a restart.
        check_erased(program, Remains(program), before)

        check_reads(program, GRAPH)
        check_reads(program, FORK, literal="fork")
        check_replays(program)
        program.run(f"restore --backup {backup} --into beside", repository, GRAPH)
        check_reads(program, "beside")
        program.run("backup create", repository)

    after = Remains(program)
    check_plain_search(after, {rocks.LZ4, rocks.ZSTANDARD})
    check_erased(program, after, before)
    check_restores(program, backup)

"""A real record of every kind, made by documented calls. A feature that declares a new kind adds its sample here."""

import dataclasses
import itertools
from collections.abc import Callable

from tests.harness.approvals import run_approved
from tests.harness.processes import wait_for

from .database import REGION, Database

TENANT, PARTNER = "acme", "customs"
# The role that the settings of every source name.
ROLE = "clerk"
# A private query that differs from all earlier ones is charged.
QUERY_NUMBERS = itertools.count()
# No text is that old. Keys that are destroyed in the background would look like the work of a copy.
TEXT_DAYS = 36500
RETENTION_DAYS = 3650


@dataclasses.dataclass(frozen=True)
class Source:
    """A graph that has records of every kind, and every setting."""

    database: Database
    name: str
    group: int
    # The version before the last person was added.
    early_version: int


SERVER_SAMPLES: dict[tuple[str, ...], Callable[[Database], None]] = {}
GRAPH_SAMPLES: dict[tuple[str, ...], Callable[[Source], None]] = {}


def sample[Make](samples: dict[tuple[str, ...], Make], *labels: str) -> Callable[[Make], Make]:
    """Registers a function that makes records with these labels. The functions run in their order."""
    return lambda make: samples.setdefault(labels, make)


def sampled_labels() -> set[str]:
    return {label for labels in [*SERVER_SAMPLES, *GRAPH_SAMPLES] for label in labels}


def prepare(database: Database) -> None:
    """Makes the tenants and users, and the records that a database needs only once."""
    database.administer(f"CALL tenant.create('{TENANT}')", f"CALL tenant.create('{PARTNER}')", f"CREATE ROLE {ROLE}")
    database.add_user("ana", "analyst", tenant=TENANT)
    database.add_user("ben", "steward", tenant=TENANT)
    database.add_user("otto", "ombudsperson")
    database.add_user("officer", tenant=PARTNER)
    database.run("GRANT PRIVATE ON GRAPH * TO analyst")
    for user in "ana", "ben", "admin":
        database.program.run(f"escrow keygen {user}.key")
    for make in SERVER_SAMPLES.values():
        make(database)


def create_source(database: Database, name: str) -> Source:
    database.administer(
        f"CREATE DATABASE {name}",
        f"CALL tenant.assignGraph('{TENANT}', '{name}')",
        f"CALL graph.setResidency('{name}', ['{REGION}'])",
        f"CALL graph.retain('{name}', duration('P{RETENTION_DAYS}D'))",
        f"CALL tenant.grant('{PARTNER}', '{name}', ['read'])",
        f"GRANT ALL GRAPH PRIVILEGES ON GRAPH {name} TO {ROLE}",
        f"DENY READ {{email}} ON GRAPH {name} NODES Person TO {ROLE}",
    )
    cedar = f'permit (principal in Role::"{ROLE}", action == Action::"traverse", resource is Node);'
    database.run(f"CREATE POLICY outline ON GRAPH {name} AS $cedar", cedar=cedar)
    people = "UNWIND $ids AS id CREATE (:Person {id: id, name: 'name ' + id, email: id + '@example.org'})"
    database.run("CREATE CONSTRAINT email FOR (p:Person) REQUIRE p.email IS PERSONAL", name)
    database.run(people, name, ids=[1, 2, 3])
    [early] = database.run("CALL graph.versions() YIELD version RETURN max(version) AS version", name)
    database.run(people, name, ids=[4])
    source = Source(database, name, database.group(name), early["version"])
    for make in GRAPH_SAMPLES.values():
        make(source)
    database.program.run(f"receipts keep {name} --for 25% --required --role {ROLE}")
    return source


@sample(SERVER_SAMPLES, "Flag")
def allow_psi(database: Database) -> None:
    database.administer(*(f"CALL flag.set('{tenant}', 'psi', true, 'joint case')" for tenant in (TENANT, PARTNER)))


@sample(SERVER_SAMPLES, "AccessApplied")
def apply_access_file(database: Database) -> None:
    program = database.program
    (program.folder / "access.toml").write_text(program.run("access export --only flags") + "\n[flags.main]\nreports = true\n")
    program.run("access apply access.toml --yes")


@sample(SERVER_SAMPLES, "Keyring")
def create_keyring(database: Database) -> None:
    program = database.program
    run_approved(program, f"keyring create --backup {program.url('keys')} --custodian ana.pub --custodian ben.pub", "otto")
    # The record names the members that have a copy, and this call gives one to all.
    database.run("CALL keyring.status()")


@sample(SERVER_SAMPLES, "Custodian", "Deposit", "DepositEnvelope", "Approval", "ReleasedShare")
def unlock_a_deposit_by_half(database: Database) -> None:
    program = database.program
    for custodian in "ana", "ben":
        program.run(f"escrow enrol {custodian}.pub --credential {custodian}.credential")
    (program.folder / "minutes.txt").write_text("The board knew.\n")
    [deposit] = program.rows(
        "escrow deposit minutes.txt --custodian ana --custodian ben --description Minutes --receipt minutes.cose"
    )
    [request] = program.rows(f"escrow request {deposit['id']} --key admin.pub --reason hearing")
    database.run("CALL approval.approve($id)", "system", "otto", id=request["request"])
    program.run(f"escrow unlock {request['request']} --key ana.key --for admin.pub --credential ana.credential")


@sample(GRAPH_SAMPLES, "View")
def create_view(source: Source) -> None:
    source.database.run(
        "CREATE MATERIALIZED VIEW names AS MATCH (p:Person) RETURN p.name AS name, count(*) AS people", source.name
    )


@sample(GRAPH_SAMPLES, "Question")
def define_question(source: Source) -> None:
    text = "CALL copilot.define('id', ['which id has {Person}'], 'MATCH (p:Person) WHERE p = $Person RETURN p.id')"
    source.database.run(text, source.name)


@sample(GRAPH_SAMPLES, "TextRetention")
def retain_texts(source: Source) -> None:
    source.database.run(f"CALL graph.retainTexts('{source.name}', duration('P{TEXT_DAYS}D'))")


@sample(GRAPH_SAMPLES, "Erasure", "KeyDestruction")
def erase_a_person(source: Source) -> None:
    database = source.database
    [erasure] = database.run("CALL erasure.request($graph, 'MATCH (p:Person {id: 1}) RETURN p')", graph=source.name)
    text = "CALL erasure.list() YIELD id, state WHERE id = $id AND state = 'final' RETURN id"
    wait_for("the erasure to be final", lambda: database.run(text, id=erasure["id"]))


@sample(GRAPH_SAMPLES, "PrivacyDataset", "PrivacyRelease", "PrivacyBudget", "PrivacySpend", "PrivacyAllowance")
def spend_after_an_appeal(source: Source) -> None:
    database, name = source.database, source.name
    database.administer(
        f"CALL privacy.declare('{name}', {{unit: 'Person'}})",
        f"CALL privacy.release('{name}', 'first', {source.early_version})",
        f"CALL privacy.setBudget('{name}', 'tenant', '{TENANT}', {{epsilon: 0.5, period: 'total', approver: 'steward'}})",
    )
    [appeal] = database.run(f"CALL privacy.appeal('{name}', 100.0, 'for the case')", "system", "ana")
    database.run("CALL approval.approve($id)", "system", "ben", id=appeal["id"])
    spend(database, name)


def spend(database: Database, graph: str) -> None:
    """Has an analyst spend ε = 1 on a graph."""
    database.run(f"PRIVATE EPSILON 1 MATCH (p:Person) WHERE p.id <> {next(QUERY_NUMBERS)} RETURN count(*)", graph, "ana")


@sample(GRAPH_SAMPLES, "Release")
def give_up_a_release(source: Source) -> None:
    source.database.start_release(source.name)
    source.database.run("CALL release.remove($graph)", graph=source.name)


@sample(GRAPH_SAMPLES, "PsiOffer", "PsiRun")
def answer_a_partner(source: Source) -> None:
    database, program = source.database, source.database.program
    offer(source)
    (program.folder / "names.txt").write_text("name 2\n")
    program.run(
        f"psi run --file names.txt --offer {source.name} --peer http://{database.grpc} --peer-credential officer.credential"
    )


def offer(source: Source) -> None:
    text = "CALL psi.offer($graph, $graph, 'MATCH (p:Person) RETURN p.name', {partner: $partner, quota: 10})"
    source.database.run(text, graph=source.name, partner=PARTNER)


@sample(GRAPH_SAMPLES, "Hold")
def place_hold(source: Source) -> None:
    source.database.run("CALL hold.place($graph, '12', 'Court order 88')", graph=source.name)


def release_hold(source: Source) -> None:
    database = source.database
    [hold] = [row for row in database.run("CALL hold.list()") if (row["graph"], row["state"]) == (source.name, "active")]
    [request] = database.run("CALL hold.release($id, 'case closed')", id=hold["id"])
    database.run("CALL approval.approve($id)", "system", "otto", id=request["approval"])
    database.run("CALL hold.release($id)", id=hold["id"])

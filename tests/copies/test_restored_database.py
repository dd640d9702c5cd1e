"""A database that is restored as a whole is a copy until it is confirmed, and a backup directory is only read."""

import dataclasses
import os
import pathlib
import shutil
import tarfile

import neo4j
import pytest

from tests.harness import sites
from tests.harness.assertions import assert_equal
from tests.harness.processes import wait_for
from tests.harness.program import ROOT, Program, workplace
from tests.harness.tools import skip

from .database import Database, refusal

COMPAT = pathlib.Path(os.environ.get("COMPAT_DIR", ROOT.parent / "shared/compat")).resolve()
# The places that the original writes to outside of its data directory.
OUTSIDE = "repository", "cold", "keys"
OLD_COUNT = "AS OF VERSION 100 MATCH (n) RETURN count(n) AS nodes"


def files(*folders: pathlib.Path) -> dict[pathlib.Path, bytes]:
    return {path: path.read_bytes() for folder in folders for path in folder.rglob("*") if path.is_file()}


@dataclasses.dataclass
class Original:
    """A stopped database with a repository, a cold store and a keyring. It has dropped a user and used an approval since its backups."""

    program: Program
    hold: str
    old_count: list[dict[str, int]]


@pytest.fixture(scope="module")
def original(pytestconfig):
    with workplace(pytestconfig.option.program) as program:
        for command in "demo --size tiny", "backup key backup.key", "escrow keygen ana.key", "escrow keygen ben.key":
            program.run(command)
        program.run(f"retention set harbor --hot 1m --store {program.url('cold')}")
        program.run("tier run harbor")
        settings = {"RETROGRAPH_BACKUP_KEY_FILE": str(program.folder / "backup.key")}
        with sites.server(dataclasses.replace(program, settings=settings)) as site, Database(site, "") as database:
            database.add_user("dismissed", "reader")
            database.run("CREATE DATABASE spare")
            program.run(f"keyring create --backup {program.url('keys')} --custodian ana.pub --custodian ben.pub")
            database.add_user("otto", "ombudsperson")
            [hold] = database.run("CALL hold.place('harbor', '12', 'Court order 88')")
            [request] = database.run("CALL hold.release($id, 'case closed')", id=hold["id"])
            database.run("CALL approval.approve($id)", "system", "otto", id=request["approval"])
            program.run(f"backup create {program.url('repository')}")
            program.run(f"backup create {program.folder / 'backup'}")
            database.run("CALL hold.release($id)", id=hold["id"])
            database.run("DROP USER dismissed")
            old_count = database.run(OLD_COUNT, "harbor")
        yield Original(program, hold["id"], old_count)


def restore(original: Original, medium: str) -> Program:
    """A restored directory with the settings of the original."""
    folder, copy = original.program.folder, original.program.on(f"from-{medium}")
    if medium == "directory":
        shutil.copytree(folder / "backup", folder / copy.data)
    else:
        copy.run(f"restore {copy.url('repository')} --key backup.key")
    shutil.copy(folder / "data/admin.credential", folder / copy.data)
    envelope = max((folder / "keys").glob("*/*.escrow"))
    copy.run(f"keyring restore {envelope} --key ana.key --key ben.key")
    settings = {
        "RETROGRAPH_BACKUP_KEY_FILE": str(folder / "backup.key"),
        "RETROGRAPH_BACKUP_REPOSITORY": copy.url("repository"),
        "RETROGRAPH_BACKUP_ARCHIVE_INTERVAL": "50ms",
        "RETROGRAPH_COLD_INTERVAL": "100ms",
    }
    return dataclasses.replace(copy, settings=settings)


# The copy from the directory is confirmed last, because a confirmed copy changes the repository.
@pytest.mark.parametrize("medium", ["repository", "directory"])
def test_a_restored_database_is_a_copy_until_it_is_confirmed(original, medium):
    copy = restore(original, medium)
    outside = [copy.folder / name for name in OUTSIDE]
    shutil.rmtree(copy.folder / "cold")
    before = files(*outside)
    with sites.server(copy) as site, Database(site, "") as database:
        with (
            site.connect("dismissed", site.ports[0]) as driver,
            pytest.raises(neo4j.exceptions.Neo4jError, match="restore confirm"),
        ):
            driver.verify_connectivity()
        database.run("FORK GRAPH harbor AS trial")
        for graph in "harbor", "trial":
            assert_equal(database.run(OLD_COUNT, graph), original.old_count)
        database.run("CREATE (:Note)", "harbor")
        database.start_release("spare")
        database.run("CALL release.remove('spare')")
        for command in "graph drop spare", "tier run harbor", f"backup create {copy.url('repository')}":
            copy.refuses("restore confirm", command)
        assert_approval_is_void(database, original.hold)

        with refusal("restore confirm"):
            database.run("DROP USER otto")
        database.run("ALTER USER otto SET STATUS SUSPENDED")

        outdated = copy.rows("restore confirm --dry-run")
        counts = {row["what"]: row["count"] for row in outdated}
        assert_equal((counts["users"], counts["legal holds"]), (3, 1))
        assert site.server.stop() == 0
    assert files(*outside) == before, "the copy has written to a store of the original"

    with sites.server(copy) as site, Database(site, "") as database:
        assert_equal(copy.rows("restore confirm"), outdated)
        assert_equal(copy.rows("restore confirm"), [])
        assert_equal(database.run(OLD_COUNT, "harbor", "dismissed"), original.old_count)
        assert_approval_is_void(database, original.hold)
        database.run("DROP DATABASE spare")
        wait_for("the cold files to be put back", lambda: not (copy.folder / copy.data / "cold").exists())
        assert_equal(database.run(OLD_COUNT, "trial"), original.old_count)
        assert files(copy.folder / "repository").keys() - before.keys(), "the confirmed database does not use the repository"


def test_a_backup_directory_leaves_the_stores_of_its_database_alone(original):
    backup = original.program.on("kept")
    shutil.copytree(backup.folder / "backup", backup.folder / backup.data)
    envelope = max((backup.folder / "keys").glob("*/*.escrow"))
    backup.run(f"keyring restore {envelope} --key ana.key --key ben.key")
    outside = [backup.folder / name for name in OUTSIDE]
    before = files(*outside)
    for command in "tier run harbor", "keyring status", f"backup create {backup.url('repository')} --key backup.key":
        done = backup.attempt(command)
        assert "is a backup" in done.stdout + done.stderr, done
    assert files(*outside) == before, "the backup has written to a store of its database"


def assert_approval_is_void(database: Database, hold: str) -> None:
    assert_equal([row["state"] for row in database.run("CALL approval.list()")], ["expired"])
    with refusal("reason"):
        database.run("CALL hold.release($id)", id=hold)


def assert_only_read(backup: Program, graph: str) -> None:
    before = files(backup.folder / backup.data)
    for command in f"query {graph}", "query system":
        assert backup.rows(command, "MATCH (n) RETURN count(n) AS nodes")[0]["nodes"] > 0
    backup.run("graph list")
    for command, *texts in [[f"query {graph}", "CREATE (:Note)"], ["graph create other"], [f"graph drop {graph}"]]:
        assert backup.attempt(command, *texts).returncode != 0, command
    assert backup.attempt(f"query {graph} --receipt answer.cose", "RETURN 1").returncode != 0
    backup.run("backup key other.key")
    assert "is a backup" in backup.attempt(f"backup create {backup.url('repository')} --key other.key").stderr
    assert backup.attempt("restore confirm --dry-run").returncode != 0
    assert files(backup.folder / backup.data) == before, "a command has changed the backup"

    assert backup.rows("restore confirm")
    backup.run(f"query {graph}", "CREATE (:Note)")


def test_commands_do_not_change_a_backup(program):
    program.run("graph create shop")
    program.run("query shop", "CREATE (:Order)")
    program.run("query shop --receipt orders.cose", "MATCH (o:Order) RETURN count(o)")
    program.run(f"backup create {program.folder / 'backup'}")
    assert "identical" in program.on("backup").attempt("replay orders.cose").stderr
    assert_only_read(program.on("backup"), "shop")


def test_commands_do_not_change_a_backup_of_format_5(program):
    if not (store := COMPAT / "format-5/data.tar.gz").is_file():
        skip(f"{COMPAT} lacks stores.", "Set COMPAT_DIR to the folder with the stores of released versions.")
    with tarfile.open(store) as packed:
        packed.extractall(program.folder)
    assert_only_read(program.on("backup"), "leases")

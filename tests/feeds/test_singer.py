"""Feeds a graph from PostgreSQL with Meltano's tap-postgres and `import singer`, and compares it with the tables."""
import dataclasses
import json
import pathlib
import subprocess
import sys
from decimal import Decimal
from typing import Any

from tests.harness.processes import SECONDS_MAX
from tests.harness.program import Program

from .graphs import same, table, version
from .postgres import ENVIRONMENT, Database, serving

TAP = (str(pathlib.Path(sys.executable).with_name("tap-postgres")), "--config", "tap.json")
SYNC = (*TAP, "--catalog", "catalog.json")
INTERRUPT = (sys.executable, str(pathlib.Path(__file__).with_name("interrupt.py")))
LARGE = "123456789012345678901234567890.123456789"
TABLES = f"""
    CREATE SCHEMA shop;
    CREATE TABLE shop.accounts (id bigint PRIMARY KEY, name text, balance numeric, opened date);
    INSERT INTO shop.accounts VALUES
        (1, 'Example Mills', 10.5, '2020-02-29'), (2, 'Example Käse 株式会社', {LARGE}, '2021-01-01'),
        (3, 'Example Boats', 0, '2022-06-30'), (4, 'Example Tools', 7, '2023-12-31'), (9007199254740993, 'Example Ink', -1, NULL);
    CREATE TABLE shop.orders (account bigint, line int, item text, PRIMARY KEY (account, line));
    INSERT INTO shop.orders VALUES (1, 1, 'flour'), (1, 2, 'bran'), (2, 1, 'rennet');
"""
CHANGES = """
    UPDATE shop.accounts SET name = 'Example Mills Ltd', opened = NULL WHERE id = 1;
    DELETE FROM shop.accounts WHERE id = 3;
    INSERT INTO shop.accounts VALUES (5, 'Example Glass', 0.1, '2024-05-01');
    DELETE FROM shop.orders WHERE account = 1 AND line = 2;
"""
# The tap writes a state after 10,000 records, which looks like a final one, and none at the end of such a table.
# The rest is more than a pipe holds, so the tap is still running at that state.
EVENTS = 12_000

Rows = list[tuple[Any, ...]]


def run(program: Program, *command: str, given: str = "") -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        command, cwd=program.folder, env=ENVIRONMENT, input=given, capture_output=True, text=True, timeout=SECONDS_MAX,
        check=False,
    )


def configure(program: Program, database: Database, schema: str) -> None:
    """Writes the settings of the tap, and a catalogue that selects the tables of a schema."""
    settings = dataclasses.asdict(database) | {"filter_schemas": [schema], "emit_activate_version_messages": True}
    (program.folder / "tap.json").write_text(json.dumps(settings))
    done = run(program, *TAP, "--discover")
    assert done.returncode == 0, done.stderr
    catalogue = json.loads(done.stdout)
    for stream in catalogue["streams"]:
        for entry in stream["metadata"]:
            entry["metadata"]["selected"] = True
    (program.folder / "catalog.json").write_text(json.dumps(catalogue))


def target(program: Program, graph: str, *tap: str, given: str = "") -> subprocess.CompletedProcess[str]:
    """Imports from the command of a tap, or else from standard input."""
    command = [str(program.path), "import", "singer", "--graph", graph, "--data", program.data]
    return run(program, *command, *(("--", *tap) if tap else ()), given=given)


def feed(program: Program, database: Database, schema: str) -> int:
    """Feeds a schema into the graph of its name, and returns the version after that."""
    done = target(program, schema, *SYNC)
    assert done.returncode == 0, done.stderr
    streams = database.execute(f"SELECT schemaname || '-' || tablename FROM pg_tables WHERE schemaname = '{schema}'")
    assert done.stdout, "no state was passed on"
    same("the streams of the last state", json.loads(done.stdout.splitlines()[-1])["bookmarks"].keys(), (it for it, in streams))
    return version(program, schema)


def in_database(database: Database) -> Rows:
    accounts = database.execute("SELECT id, name, balance, extract(year FROM opened)::int FROM shop.accounts")
    return accounts + database.execute("SELECT account, line, item FROM shop.orders")


def in_graph(program: Program, as_of: int) -> Rows:
    query = f"AS OF VERSION {as_of} MATCH (n:shop_accounts) RETURN n.id, n.name, toString(n.balance), n.opened.year"
    accounts = [(key, name, Decimal(balance), year) for key, name, balance, year in table(program, "shop", query)]
    return accounts + table(program, "shop", f"AS OF VERSION {as_of} MATCH (n:shop_orders) RETURN n.account, n.line, n.item")


def check_history(program: Program, database: Database) -> None:
    database.execute(TABLES)
    configure(program, database, "shop")
    before, first = in_database(database), feed(program, database, "shop")
    database.execute(CHANGES)
    after, second = in_database(database), feed(program, database, "shop")
    same("the first state", in_graph(program, first), before)
    same("the second state", in_graph(program, second), after)
    assert table(program, "shop", "MATCH (n:shop_accounts {id: 2}) RETURN n.balance") == [(LARGE,)], "a number was rounded"
    versions = table(program, "shop", "FOR SYSTEM_TIME ALL MATCH (n:shop_accounts) RETURN n.id")
    same("the versions of accounts", (key for key, in versions), [1, 1, 2, 3, 4, 5, 9007199254740993])
    assert feed(program, database, "shop") == second, "a run on unchanged tables has made a commit"


def check_pipe(program: Program, database: Database) -> None:
    """A pipe does not tell whether the tap has succeeded. Its records are loaded, and wherever it ends, nothing is deleted."""
    before = in_database(database)
    database.execute("DELETE FROM shop.accounts WHERE id = 4; INSERT INTO shop.orders VALUES (5, 1, 'sand')")
    lines = run(program, *SYNC).stdout.splitlines(keepends=True)
    assert sum(json.loads(line)["type"] == "RECORD" for line in lines) == len(in_database(database))
    for count in (count for count, line in enumerate(lines, 1) if json.loads(line)["type"] == "STATE"):
        done = target(program, "shop", given="".join(lines[:count]))
        assert (done.returncode, done.stdout) == (0, "") and "deleted" in done.stderr, done
    same("the state after a pipe", in_graph(program, version(program, "shop")), [*before, (5, 1, "sand")])


def check_kills(program: Program, database: Database) -> None:
    database.execute(f"CREATE SCHEMA log; CREATE TABLE log.events AS SELECT generate_series(1, {EVENTS}) AS id")
    database.execute("ALTER TABLE log.events ADD PRIMARY KEY (id)")
    configure(program, database, "log")
    feed(program, database, "log")
    database.execute("DELETE FROM log.events WHERE id = 7")
    count = "MATCH (n:log_events) RETURN count(n)"
    for last, records in (("RECORD", 100), ("STATE", 10_000)):
        done = target(program, "log", *INTERRUPT, last, *SYNC)
        assert f"killed after {records} records" in done.stderr, done
        assert table(program, "log", count) == [(EVENTS,)], f"rows were deleted for a tap that was killed after a {last}"
        assert (done.returncode, done.stdout) == (1, ""), f"a killed tap must fail the import, and give no state: {done}"
    feed(program, database, "log")
    assert table(program, "log", f"{count}, sum(n.id)") == database.execute("SELECT count(*), sum(id) FROM log.events")


def test_the_graph_follows_the_tables(program: Program) -> None:
    with serving() as database:
        check_history(program, database)
        check_pipe(program, database)
        check_kills(program, database)

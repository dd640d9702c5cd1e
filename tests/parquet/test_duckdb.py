"""Has DuckDB rebuild past states from a Parquet export with examples/duckdb/as_of.sql, and compares them with AS OF."""
import datetime
import json
from typing import Any

import duckdb
import pytest

from tests.harness.program import ROOT

from .exported import GRAPH, Exported

QUERIES = {
    "nodes": "MATCH (e) RETURN id(e) AS id, labels(e) AS shape, properties(e) AS properties",
    "relationships": "MATCH (a)-[e]->(b) RETURN id(e) AS id, [id(a), type(e), id(b)] AS shape, properties(e) AS properties",
}
TEMPORAL = {"$date": datetime.date, "$datetime": datetime.datetime, "$localdatetime": datetime.datetime}


@pytest.fixture(scope="module")
def exported(shared_program):
    return Exported(shared_program)


@pytest.fixture
def database():
    with duckdb.connect(config={"autoinstall_known_extensions": False}) as connection:
        connection.execute("SET TimeZone = 'UTC'")
        connection.execute((ROOT / "examples/duckdb/as_of.sql").read_text())
        yield connection


def comparable(value: Any) -> str:
    """A text that tells 1 from 1.0, and is the same for a temporal value and for its form in JSON."""
    if isinstance(value, dict) and len(value) == 1:
        ((tag, text),) = value.items()
        # Python would drop nanoseconds, so such a value stays a text on both sides.
        if tag in TEMPORAL and "000000001" not in text:
            value = TEMPORAL[tag].fromisoformat(text)
    return value.isoformat() if isinstance(value, datetime.date) else repr(value)


def element(row: dict[str, Any], columns: list[dict[str, str]]) -> tuple[Any, ...]:
    properties = {}
    for column in columns:
        value = row[column["column"]]
        if value is not None:
            properties[column["key"]] = value.replace(tzinfo=datetime.UTC) if column["type"] == "datetime" else value
    properties |= json.loads(row["other_properties"] or "{}")
    shape = row["labels"] if "labels" in row else [row["src"], row["type"], row["dst"]]
    return row["id"], shape, {key: comparable(value) for key, value in properties.items()}


def rebuilt(database: Any, exported: Exported, table: str, known: str, valid: str | None) -> list[tuple[Any, ...]]:
    listing = json.loads((exported.files / "export.json").read_text())
    (columns,) = (file["properties"] for file in listing["files"] if file["name"] == f"{table}.parquet")
    # Fetching an instant with its zone would need the package pytz.
    instants = [column["column"] for column in columns if column["type"] == "datetime"]
    plain = ", ".join(f"{name}::TIMESTAMP AS {name}" for name in instants)
    query = f"SELECT * REPLACE ({plain}) FROM {table}_as_of(?, ?, valid_at := ?) ORDER BY id"
    cursor = database.execute(query, [str(exported.files), known, valid])
    names = [column[0] for column in cursor.description]
    return [element(dict(zip(names, row, strict=True)), columns) for row in cursor.fetchall()]


def answered(exported: Exported, table: str, known: str, valid: str | None) -> list[tuple[Any, ...]]:
    clause = f"FOR VALID_TIME AS OF datetime('{valid}') " if valid else ""
    rows = exported.rows(f"{clause}AS OF datetime('{known}') {QUERIES[table]} ORDER BY id")
    shape = sorted if table == "nodes" else list
    return [(row["id"], shape(row["shape"]), {k: comparable(v) for k, v in row["properties"].items()}) for row in rows]


def test_cold_files_agree_with_the_export(database, exported):
    """The cold files have the ended rows of the export, under the same column names."""
    files = exported.rows(f"CALL tier.files('{GRAPH}')")
    for table, columns in (("nodes", "labels, name_string, born_date"), ("relationships", "src, dst, type, since_date")):
        paths = [file["url"].removeprefix("file://") for file in files if file["table"] == table]
        boundary, whole = max(file["until"] for file in files), str(exported.files / f"{table}.parquet")
        query = f"""SELECT id, from_version, to_version, {columns} FROM read_parquet($files, union_by_name = true)
            WHERE to_version <= $boundary AND id IN (SELECT id FROM read_parquet($whole) WHERE valid_from IS NULL) ORDER BY 1, 2"""
        cold, ended = (
            database.execute(query, {"files": given, "boundary": boundary, "whole": whole}).fetchall() for given in (paths, [whole])
        )
        assert cold and cold == ended, (table, len(cold), len(ended))


def test_rebuilt_states_agree_with_as_of(database, exported):
    times = [datetime.datetime.fromisoformat(time).isoformat() for time in exported.commit_times()]
    moments: list[tuple[str, str | None]] = [(known, None) for known in (times[0], *times[100::200], *times[-4:])]
    stated = ("2024-09-01", "2026-01-07", "2026-01-10", "2300-01-01")
    moments += [(known, f"{day}T00:00:00Z") for known in (times[-6], times[-1]) for day in stated]
    states = set()
    for known, valid in moments:
        for table in QUERIES:
            found, expected = rebuilt(database, exported, table, known, valid), answered(exported, table, known, valid)
            differing = next(((one, other) for one, other in zip(found, expected, strict=False) if one != other), None)
            assert found == expected, (table, known, valid, len(found), len(expected), differing)
            states.add(repr(found))
    assert len(states) > len(moments), "the moments differ too little"


def test_an_instant_before_the_export_is_refused(database, exported):
    with pytest.raises(duckdb.Error, match="the export begins after"):
        rebuilt(database, exported, "nodes", "1999-01-01", None)

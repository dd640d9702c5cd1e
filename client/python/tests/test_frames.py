"""Results to pandas, Arrow and NetworkX, and frames into a graph."""

# The linter's environment has no pytest.
# mypy: allow-untyped-decorators

import datetime as dt
from typing import Any

import numpy as np
import pandas as pd  # type: ignore[import-untyped, unused-ignore]
import pyarrow as pa  # type: ignore[import-untyped, unused-ignore]
import pytest
from neo4j.time import Date, DateTime, Duration

import retrograph
from retrograph import Database
from retrograph._loading import BATCH_ROWS_MAX

PAYER, PAYEE = ("Account", "id", "payer"), ("Account", "id", "payee")
PAYMENT = "CREATE p = (a:Account {id: 1, opened: date('2020-01-01')})-[r:PAID {amount: 5}]->(b:Account {id: 2}) "


def column(db: Database, items: str) -> retrograph.Result:
    return db.query("case", f"UNWIND [{items}, null] AS value RETURN value")


def properties(db: Database) -> list[Any]:
    return [row[0] for row in db.query("case", "MATCH (n) RETURN properties(n) ORDER BY n.id")]


@pytest.mark.parametrize(
    ("items", "dtype", "first"),
    [
        ("9007199254740993", "Int64", 9007199254740993),
        ("true", "boolean", True),
        ("1, 2.5", "float64", 1.0),
        ("9007199254740993, 2.5", "object", 9007199254740993),
        ("date('0001-01-01')", "datetime64[s]", pd.Timestamp("0001-01-01")),
        ("localdatetime('2026-01-10T00:00:00.000000001')", "datetime64[ns]", pd.Timestamp("2026-01-10T00:00:00.000000001")),
        ("datetime('9999-01-01T00:00Z')", "datetime64[us, UTC]", pd.Timestamp("9999-01-01T00:00Z")),
        ("datetime('2026-07-01T02:00[Europe/Oslo]')", "datetime64[ns, Europe/Oslo]", pd.Timestamp("2026-07-01T00:00Z")),
        ("datetime('2026-07-01T02:00+02:00'), datetime()", "datetime64[ns, UTC]", pd.Timestamp("2026-07-01T00:00Z")),
        ("duration('P1DT1S')", "timedelta64[ns]", pd.Timedelta(days=1, seconds=1)),
        ("duration('P1M')", "object", Duration(months=1)),
        ("[1, 2], [3, 4]", "object", [1, 2]),
        ("date('2026-01-10'), 1", "object", Date(2026, 1, 10)),
    ],
)
def test_a_column_of_pandas_loses_nothing(db: Database, items: str, dtype: str, first: object) -> None:
    series = column(db, items).to_pandas()["value"]
    assert (str(series.dtype), series.iloc[0]) == (dtype, first)
    assert pd.isna(series.iloc[-1])


@pytest.mark.parametrize(
    ("items", "kind", "first"),
    [
        ("1", "int64", 1),
        ("'a'", "string", "a"),
        ("date('2026-01-10')", "date32[day]", dt.date(2026, 1, 10)),
        ("localtime('12:00')", "time64[ns]", dt.time(12)),
        ("time('12:00+01:00')", "string", "12:00:00.000000000+01:00"),
        ("datetime('1970-01-01T01:00:00.000000001+01:00')", "timestamp[ns, tz=UTC]", pd.Timestamp(1, tz="UTC")),
        ("duration('P1M2DT3S')", "month_day_nano_interval", (1, 2, 3_000_000_000)),
        ("point({x: 1, y: 2})", "struct<srid: int64, x: double, y: double>", {"srid": 7203, "x": 1.0, "y": 2.0}),
        ("[date('2026-01-10')]", "list<item: date32[day]>", [dt.date(2026, 1, 10)]),
    ],
)
def test_a_column_of_arrow_has_its_type(db: Database, items: str, kind: str, first: object) -> None:
    array = column(db, items).to_arrow()["value"]
    assert (str(array.type), array.to_pylist()) == (kind, [first, None])


@pytest.mark.parametrize("items", ["1, 'a'", "date(), 1", "datetime(), localdatetime()", "[1, 'a']"])
def test_arrow_names_a_column_of_mixed_types(db: Database, items: str) -> None:
    with pytest.raises(TypeError, match="column 'value'"):
        column(db, items).to_arrow()


def test_an_empty_result_keeps_its_columns(db: Database) -> None:
    result = db.query("case", "MATCH (n) RETURN n, n.id AS id")
    assert list(result.to_pandas().columns) == result.to_arrow().column_names == ["n", "id"]
    assert len(result.to_pandas()) == len(result.to_arrow()) == len(result.to_networkx()) == 0


def test_elements_in_frames(db: Database) -> None:
    result = db.query("case", PAYMENT + "RETURN a, r, p")
    assert tuple(result.to_pandas().iloc[0]) == result.rows[0]
    assert "Account" in repr(result.to_pandas().to_string())
    (row,) = result.to_arrow().to_pylist()
    assert row["a"]["properties"] == {"id": 1, "opened": dt.date(2020, 1, 1)}
    assert (row["r"]["type"], row["r"]["start"]) == ("PAID", row["a"]["element_id"])
    assert row["p"]["relationships"] == [row["r"]]


def test_networkx_gets_each_element_once(db: Database) -> None:
    result = db.query("case", PAYMENT + "CREATE (a)-[s:PAID {key: 1}]->(b) RETURN a, b, r, {deep: [p, s]}")
    a, b, r, _ = result.rows[0]
    graph = result.to_networkx()
    assert (graph.number_of_nodes(), graph.number_of_edges()) == (2, 2)
    assert graph.nodes[b.element_id] == {"id": 2, "labels": {"Account"}}
    assert graph.edges[a.element_id, b.element_id, r.element_id] == {"amount": 5, "type": "PAID"}


def test_missing_cells_set_no_property(db: Database) -> None:
    frame = pd.DataFrame(
        {
            "id": [1, 2],
            "share": np.array([0.5, np.nan], "float32"),
            "name": ["a", None],
            "count": pd.array([2**53 + 1, None], "Int64"),
            "seen": pd.to_datetime(["2026-01-10", None]),
            "tags": [["x"], pd.NA],
        }
    )
    assert db.load_nodes("case", frame, "Account").counters["nodes-created"] == 2
    full = {"id": 1, "share": 0.5, "name": "a", "count": 2**53 + 1, "seen": DateTime(2026, 1, 10), "tags": ["x"]}
    assert properties(db) == [full, {"id": 2}]


def test_a_key_updates_its_node(db: Database) -> None:
    db.load_nodes("case", pa.table({"id": [1, 2], "bank": ["a", "b"]}), "Account", key="id")
    db.load_nodes("case", [{"id": 1, "bank": None}, {"id": 2, "bank": "c"}, {"id": 3}, {"id": 3}], "Account", key="id")
    assert properties(db) == [{"id": 1, "bank": "a"}, {"id": 2, "bank": "c"}, {"id": 3}]


def test_several_batches_are_one_commit(db: Database) -> None:
    size = BATCH_ROWS_MAX + 2
    before = db.query("case", "CREATE INDEX FOR (n:Account) ON (n.id)").version
    nodes = db.load_nodes("case", pd.DataFrame({"id": range(size)}), "Account", key="id")
    frame = pd.DataFrame({"payer": range(size - 1), "payee": range(1, size), "amount": 5})
    payments = db.load_relationships("case", frame, "PAID", start=PAYER, end=PAYEE)
    assert before is not None
    assert (nodes.version, payments.version) == (before + 1, before + 2)
    assert (nodes.counters["nodes-created"], payments.counters["relationships-created"]) == (size, size - 1)
    rows = db.query("case", "MATCH (a)-[r:PAID]->(b) RETURN b.id - a.id, properties(r), count(*)").rows
    assert rows == [(1, {"amount": 5}, size - 1)]


def test_a_bad_row_in_a_later_batch_loads_nothing(db: Database) -> None:
    with pytest.raises(retrograph.LoadError, match=f"row {BATCH_ROWS_MAX} has no value in the column 'id'"):
        db.load_nodes("case", pd.DataFrame({"id": [1] * BATCH_ROWS_MAX + [None]}), "Account", key="id")
    assert properties(db) == []


@pytest.mark.parametrize(("payee", "message"), [(9, "no node Account has id = 9"), (2, "2 nodes"), (None, "no value")])
def test_an_end_must_be_one_node(db: Database, payee: int | None, message: str) -> None:
    db.load_nodes("case", [{"id": 1}, {"id": 2}, {"id": 2}], "Account")
    with pytest.raises(retrograph.LoadError, match=f"row 1.*{message}"):
        db.load_relationships("case", [{"payer": 1, "payee": 1}, {"payer": 1, "payee": payee}], "PAID", PAYER, PAYEE)
    assert db.query("case", "MATCH ()-[r]->() RETURN r").rows == []


@pytest.mark.parametrize("name", ["two words", "a`) DETACH DELETE n //", "`", "a\\u0060b", "$rows", "Tromsø\\"])
def test_names_are_never_query_text(db: Database, name: str) -> None:
    db.load_nodes("case", pd.DataFrame({name: [1]}), name, key=name)
    db.load_relationships("case", [{"at": 1, name: 2}], name, (name, name, "at"), (name, name, "at"))
    ((node, relationship),) = db.query("case", "MATCH (n)-[r]->(n) RETURN n, r")
    assert (node.labels, dict(node), relationship.type, dict(relationship)) == ({name}, {name: 1}, name, {name: 2})


def test_columns_need_names_of_their_own(db: Database) -> None:
    for frame in (pd.DataFrame([[1, 2]]), pd.DataFrame([[1, 2]], columns=["a", "a"])):
        with pytest.raises(retrograph.LoadError, match="rename"):
            db.load_nodes("case", frame, "Account")
    with pytest.raises(TypeError, match="a frame is"):
        db.load_nodes("case", {"id": [1]}, "Account")

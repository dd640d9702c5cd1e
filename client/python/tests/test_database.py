"""Opening, queries with both times, transactions and receipts."""

# The linter's environment has no pytest.
# mypy: allow-untyped-decorators

import contextlib
import dataclasses
import datetime as dt
import json
import pickle
import subprocess
import time
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import retrograph
from retrograph import Database


def count(db: Database) -> Any:
    return db.query("case", "MATCH (n) RETURN count(n)").rows[0][0]


def test_a_missing_directory_is_made_only_on_request(data: Path) -> None:
    with pytest.raises(retrograph.DataDirectoryError, match="data"):
        retrograph.open(data)
    assert not data.exists()


def test_what_was_written_is_there_for_the_command_and_the_next_opening(db: Database, data: Path, program: str) -> None:
    db.query("case", "CREATE ()")
    db.close()
    assert "ana" in subprocess.check_output([program, "log", "case", "--data", data], text=True)
    with retrograph.open(str(data)) as again:
        assert again.graphs() == ["case"]
        assert count(again) == 1


def test_a_closed_database_says_so(db: Database) -> None:
    transaction = db.transaction("case")
    db.close()
    db.close()
    for use in (db.graphs, lambda: count(db), lambda: transaction.query("RETURN 1"), transaction.commit):
        with pytest.raises(retrograph.ClosedError):
            use()


def test_a_result_tells_columns_rows_version_counters_and_plan(db: Database) -> None:
    result = db.query("case", "UNWIND [1, 2] AS id CREATE (:A {id: id}) RETURN id, $name AS name", {"name": "x"})
    assert (result.columns, list(result), len(result)) == (["id", "name"], [(1, "x"), (2, "x")], 2)
    assert result.counters["nodes-created"] == 2
    assert (result.plan, result.receipt) == (None, None)
    assert db.query("case", "MATCH (n) RETURN n").version == result.version
    assert db.query("case", "EXPLAIN MATCH (n) RETURN n").plan


def test_a_wrong_query_has_the_code_of_bolt(db: Database) -> None:
    with pytest.raises(retrograph.QueryError) as raised:
        db.query("case", "RETURN nobody")
    for error in (raised.value, pickle.loads(pickle.dumps(raised.value))):
        assert (error.code, error.is_transient) == ("Neo.ClientError.Statement.SyntaxError", False)
        assert "nobody" in str(error)
    with pytest.raises(retrograph.Error, match="other"):
        db.query("other", "RETURN 1")
    with pytest.raises(retrograph.Error, match="case"):
        db.create_graph("case")


def test_both_times(db: Database) -> None:
    def fee(**times: Any) -> list[Any]:
        rows = db.query("case", "MATCH (c:Contract) RETURN c.fee", **times).rows
        with db.transaction("case", **times) as transaction:
            assert transaction.query("MATCH (c:Contract) RETURN c.fee").rows == rows
        return [row[0] for row in rows]

    first = db.query("case", "CREATE (:Contract {fee: 100}) VALID FROM date('2024-01-01')").version
    between = dt.datetime.now(dt.timezone(dt.timedelta(hours=2)))
    db.query("case", "MATCH (c:Contract) SET c.fee = 120 VALID FROM date('2025-01-01')")
    assert first is not None
    assert fee() == [120]
    without_zone = between.astimezone(dt.UTC).replace(tzinfo=None)
    for moment in (first, np.int64(first), between, between.isoformat(), without_zone):
        assert fee(as_of=moment) == [100]
    for instant in ("2024-12-31", dt.date(2024, 12, 31), dt.datetime(2024, 12, 31, 23, 59)):
        assert fee(valid_at=instant) == [100]
    assert fee(valid_at="2023-01-01") == []
    assert fee(valid_at="2025-06-01", as_of=first) == [100]


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ({"as_of": True}, TypeError),
        ({"as_of": 1.5}, TypeError),
        ({"as_of": -1}, ValueError),
        ({"as_of": 1000}, retrograph.QueryError),
        ({"as_of": "last week"}, retrograph.QueryError),
        ({"valid_at": 3}, TypeError),
        ({"timeout": -1}, ValueError),
        ({"timeout": float("nan")}, ValueError),
        ({"parameters": [1]}, TypeError),
    ],
)
def test_wrong_arguments_are_refused(db: Database, arguments: dict[str, Any], error: type[Exception]) -> None:
    with pytest.raises(error):
        db.query("case", "MATCH (n) RETURN n", **arguments)


def test_a_transaction_commits_at_its_end(db: Database) -> None:
    with db.transaction("case") as transaction:
        transaction.query("CREATE ()")
        assert transaction.query("MATCH (n) RETURN count(n)").rows == [(1,)]
        assert count(db) == 0
    assert count(db) == 1
    assert transaction.version == db.query("case", "MATCH (n) RETURN n").version
    with pytest.raises(retrograph.ClosedError):
        transaction.query("RETURN 1")


def test_a_transaction_rolls_back(db: Database) -> None:
    with pytest.raises(ZeroDivisionError), db.transaction("case") as transaction:
        transaction.query("CREATE ()")
        raise ZeroDivisionError
    with db.transaction("case") as transaction:
        transaction.query("CREATE ()")
        transaction.rollback()
    assert count(db) == 0


def test_half_of_a_failed_statement_is_never_committed(db: Database) -> None:
    transaction = db.transaction("case")
    with pytest.raises(retrograph.QueryError):
        transaction.query("UNWIND [1, 0] AS n CREATE ({share: 1 / n})")
    with contextlib.suppress(retrograph.Error):
        transaction.commit()
    assert count(db) == 0


def test_a_reading_transaction_refuses_writes(db: Database) -> None:
    with pytest.raises(retrograph.QueryError), db.transaction("case", read_only=True) as transaction:
        transaction.query("CREATE ()")


def test_a_write_conflict_is_transient(db: Database) -> None:
    db.query("case", "CREATE ({n: 0})")
    with pytest.raises(retrograph.QueryError) as raised, db.transaction("case") as transaction:
        transaction.query("MATCH (c) RETURN c.n")
        db.query("case", "MATCH (c) SET c.n = c.n + 1")
        transaction.query("MATCH (c) SET c.n = c.n + 1")
    assert raised.value.is_transient


def test_the_graph_system_is_read_but_not_written(db: Database) -> None:
    everything = "MATCH (n) RETURN labels(n), properties(n)"
    before = db.query("system", everything)
    assert before.rows
    for text in ("CREATE (:Stray)", "MATCH (n) SET n.name = 'x'", "MATCH (n) DETACH DELETE n", "CREATE INDEX FOR (n:X) ON (n.a)"):
        with pytest.raises(retrograph.QueryError, match="only read"):
            db.query("system", text)
        with pytest.raises(retrograph.QueryError, match="only read"), db.transaction("system") as transaction:
            transaction.query(text)
    with pytest.raises(retrograph.QueryError, match="only read"):
        db.load_nodes("system", [{"name": "x"}], "Stray")
    after = db.query("system", everything)
    assert (after.version, after.rows) == (before.version, before.rows)


def test_retention_applies_to_a_graph_that_nobody_asks_for(data: Path, program: str) -> None:
    def command(*arguments: str) -> str:
        return subprocess.check_output([program, *arguments, "--data", data], text=True, cwd=data.parent)

    def oldest() -> int:
        return int(json.loads(command("query", "case", "CALL graph.retention()", "--output", "json"))["oldestVersion"])

    command("graph", "create", "case")
    command("retention", "set", "case", "--keep", "5d")
    (data.parent / "old.csv").write_text("id:ID,:TIME\na,2020-01-01T00:00:00Z\nb,2020-02-01T00:00:00Z\n")
    command("import", "csv", "old.csv", "--graph", "case", "--history")
    assert oldest() == 0
    # History is deleted in the background, and a query would open the graph, so the command looks in between.
    for attempt in range(10):
        with retrograph.open(data):
            time.sleep(0.05 * 2**attempt)
        if oldest():
            break
    assert oldest() == 2
    with retrograph.open(data) as db:
        assert count(db) == 2


def test_a_receipt_is_verified_here_and_by_the_command(db: Database, data: Path, program: str, tmp_path: Path) -> None:
    receipt = db.query("case", "MATCH (n) RETURN count(n)", receipt=True).receipt
    assert receipt and receipt.id
    receipt.verify(data / "signing.pub")
    (tmp_path / "r.open").touch(0o644)
    receipt.save(tmp_path / "r.cose")
    assert (tmp_path / "r.open").stat().st_mode & 0o077 == 0
    told = subprocess.check_output([program, "verify", tmp_path / "r.cose", "--log-key", data / "signing.pub"], text=True)
    assert "count(n)" in told
    with pytest.raises(ValueError, match="opening"):
        receipt.save(tmp_path / "r.open")


def test_a_damaged_or_foreign_receipt_is_refused(db: Database, data: Path, tmp_path: Path) -> None:
    receipt, second = (db.query("case", f"MATCH (n) RETURN count(n) + {n}", receipt=True).receipt for n in (1, 2))
    assert receipt and second
    flipped = receipt.message[:-1] + bytes([receipt.message[-1] ^ 1])
    for damaged in (dataclasses.replace(receipt, message=flipped), dataclasses.replace(receipt, opening=second.opening)):
        with pytest.raises(retrograph.ReceiptError):
            damaged.verify(data / "signing.pub")
    with retrograph.open(tmp_path / "other", create=True) as other:
        other.create_graph("case")
        other.query("case", "MATCH (n) RETURN n", receipt=True)
    (tmp_path / "empty").touch()
    (tmp_path / "binary").write_bytes(b"\xff\xfe")
    for keys in ("other/signing.pub", "empty", "binary"):
        with pytest.raises(retrograph.ReceiptError):
            receipt.verify(tmp_path / keys)

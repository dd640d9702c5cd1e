"""Loads the present into DuckDB and asks it in this process: present_duckdb.py FOLDER."""
import json
import sys
from pathlib import Path
from time import perf_counter
from typing import Any

import duckdb
from asking import peak_memory, size
from present_asking import ask
from present_sql import QUERIES
from social import Values

TABLES = """
    CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT, age INTEGER, city TEXT);
    CREATE TABLE knows (id INTEGER, other INTEGER, since INTEGER);
"""
BATCH = """
    INSERT INTO knows SELECT row.id, row.other, row.since FROM (
        SELECT unnest($rows::STRUCT(id INTEGER, other INTEGER, since INTEGER)[]) AS row
    )
"""


def load(folder: Path, file: Path) -> tuple[duckdb.DuckDBPyConnection, float]:
    """A new database with the files of a folder, and the seconds that this has taken."""
    begin = perf_counter()
    database = duckdb.connect(str(file))
    database.execute(TABLES)
    for table, data in (("person", "people.csv"), ("knows", "knows.csv")):
        database.from_csv_auto(str(folder / data), header=False).insert_into(table)
    database.execute("CREATE INDEX known ON knows (id)")
    database.execute("CHECKPOINT")
    return database, perf_counter() - begin


def main() -> None:
    folder = Path(sys.argv[1])
    file = folder / "duckdb" / "present"
    file.parent.mkdir()
    database, seconds = load(folder, file)
    disk = size(file.parent)
    queries = {**QUERIES, "write 1,000 relationships": BATCH}

    def call(name: str, values: Values) -> Any:
        return database.execute(queries[name], values).fetchall()

    print(json.dumps({**ask(folder, call), "load": seconds, "memory": peak_memory(), "disk": disk}))


if __name__ == "__main__":
    main()

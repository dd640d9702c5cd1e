"""Loads the present into SQLite and asks it in this process: present_sqlite.py FOLDER."""
import csv
import json
import sqlite3
import sys
from pathlib import Path
from time import perf_counter
from typing import Any

from asking import peak_memory, size
from present_asking import ask
from present_sql import QUERIES
from social import Values

# A commit is on disk when it returns. Whom a person knows stands together.
TABLES = """
    PRAGMA journal_mode = WAL;
    PRAGMA synchronous = FULL;
    CREATE TABLE person (id INTEGER PRIMARY KEY, name TEXT, age INTEGER, city TEXT);
    CREATE TABLE knows (id INTEGER, other INTEGER, since INTEGER, PRIMARY KEY (id, other)) WITHOUT ROWID;
"""


def load(folder: Path, file: Path) -> sqlite3.Connection:
    """A new database with the files of a folder."""
    database = sqlite3.connect(file, isolation_level=None)
    database.executescript(TABLES)
    database.execute("BEGIN")
    with (folder / "people.csv").open() as people, (folder / "knows.csv").open() as knows:
        database.executemany("INSERT INTO person VALUES (?, ?, ?, ?)", csv.reader(people))
        database.executemany("INSERT INTO knows VALUES (?, ?, ?)", csv.reader(knows))
    database.execute("COMMIT")
    database.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    return database


def main() -> None:
    folder = Path(sys.argv[1])
    file = folder / "sqlite" / "present"
    file.parent.mkdir()
    begin = perf_counter()
    database = load(folder, file)
    seconds, disk = perf_counter() - begin, size(file.parent)

    def call(name: str, values: Values) -> Any:
        if name in QUERIES:
            return database.execute(QUERIES[name], values).fetchall()
        database.execute("BEGIN")
        database.executemany(QUERIES["write relationship"], values["rows"])
        return database.execute("COMMIT")

    print(json.dumps({**ask(folder, call), "load": seconds, "memory": peak_memory(), "disk": disk}))


if __name__ == "__main__":
    main()

"""Loads the files of a graph import into DuckDB, and asks it within a time limit.

Each file becomes a table of its name. The ends of a relationship are the columns `src` and `dst`, and `:LABEL` is `label`.
"""
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from threading import Timer
from time import perf_counter

import duckdb
from snb_asking import needed
from snb_parameters import Values
from trials import ERROR, MEMORY, TIMEOUT, Ask, Rows, Unanswered

NAMES = {"START_ID": "src", "END_ID": "dst", "LABEL": "label"}

# Other columns, such as lists, are loaded as text.
TYPES = {
    **dict.fromkeys(("ID", "START_ID", "END_ID", "long"), "BIGINT"),
    "int": "INTEGER",
    "double": "DOUBLE",
    "boolean": "BOOLEAN",
    "date": "DATE",
    "datetime": "TIMESTAMP",
}


def columns(path: Path) -> dict[str, str]:
    """The names and types in SQL of the columns of a file."""
    with path.open(encoding="utf-8") as file:
        fields = [field.partition("(")[0].partition(":") for field in file.readline().strip().split(",")]
    return {name or NAMES[kind]: TYPES.get(kind, "VARCHAR") for name, _, kind in fields}


@contextmanager
def in_duckdb(files: list[str], derived: str, home: Path, seconds: float) -> Iterator[Ask]:
    """A database in memory with the files that the arguments of an import name, and the tables that `derived` makes of them."""
    with duckdb.connect(config={"temp_directory": str(home), "autoinstall_known_extensions": False}) as database:
        database.execute("SET enable_progress_bar = false")
        for path in (Path(argument.split("=", 2)[2]) for argument in files):
            table = f'CREATE TABLE "{path.stem}" AS FROM read_csv(?, header = true, auto_detect = false, columns = ?)'
            database.execute(table, [str(path), columns(path)])
        database.execute(derived)

        def ask(text: str, values: Values) -> tuple[Rows, float]:
            limit, parameters = Timer(seconds, database.interrupt), needed(text, values)
            limit.start()
            begin = perf_counter()
            try:
                return database.execute(text, parameters).fetchall(), 1e3 * (perf_counter() - begin)
            except duckdb.Error as error:
                reasons = {duckdb.InterruptException: TIMEOUT, duckdb.OutOfMemoryException: MEMORY}
                raise Unanswered(reasons.get(type(error), ERROR), str(error)) from error
            finally:
                limit.cancel()

        yield ask

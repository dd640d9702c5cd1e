"""Frames into nodes and relationships: batches of rows as a parameter of UNWIND, all in one transaction."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import islice
from typing import Any

from ._errors import LoadError
from ._result import Result
from ._values import is_missing

End = tuple[str, str, str]
"""How a row names a node: the node's label, its key property, and the column that holds the key's value."""

Run = Callable[[str, Mapping[str, Any]], Result]

BATCH_ROWS_MAX = 5000


def _quoted(name: str) -> str:
    if not isinstance(name, str) or not name:
        raise ValueError(f"a label, a type or a key must be a string that is not empty, not {name!r}")
    return "`" + name.replace("`", "``") + "`"


def _check_columns(names: list[Any]) -> None:
    for name, count in Counter(names).items():
        if not isinstance(name, str) or not name:
            raise LoadError(f"the column {name!r} cannot name a property; rename it to a string that is not empty")
        if count > 1:
            raise LoadError(f"{count} columns are named {name!r}; rename them")


def _records(frame: Any) -> Iterable[Mapping[str, Any]]:
    if hasattr(frame, "itertuples"):
        names = list(frame.columns)
        _check_columns(names)
        # With the index, a frame without columns still has its rows.
        return (dict(zip(names, cells[1:])) for cells in frame.itertuples(name=None))
    if hasattr(frame, "to_batches"):
        _check_columns(frame.column_names)
        return (record for batch in frame.to_batches(BATCH_ROWS_MAX) for record in batch.to_pylist())
    records: Iterable[Mapping[str, Any]] = frame
    return records


def _batches(frame: Any) -> Iterator[list[tuple[int, dict[str, Any]]]]:
    """The rows with their positions, without their missing cells."""

    def cells(record: object) -> dict[str, Any]:
        if not isinstance(record, Mapping):
            raise TypeError("a frame is a DataFrame of pandas, a Table of Arrow or an iterable of mappings")
        return {name: cell for name, cell in record.items() if not is_missing(cell)}

    rows = enumerate(map(cells, _records(frame)))
    while batch := list(islice(rows, BATCH_ROWS_MAX)):
        yield batch


def _key(position: int, row: dict[str, Any], column: str) -> Any:
    if column not in row:
        raise LoadError(f"row {position} has no value in the column {column!r}; nothing was loaded")
    return row[column]


def load_nodes(run: Run, frame: Any, label: str, key: str | None) -> Counter[str]:
    """See `Database.load_nodes`. Returns the counters."""
    write = f"CREATE (n:{_quoted(label)})"
    if key is not None:
        write = f"MERGE (n:{_quoted(label)} {{{_quoted(key)}: row.{_quoted(key)}}})"
    counters = Counter[str]()
    for batch in _batches(frame):
        if key is not None:
            for position, row in batch:
                _key(position, row, key)
        counters.update(run(f"UNWIND $rows AS row {write} SET n += row", {"rows": [row for _, row in batch]}).counters)
    return counters


def _find(run: Run, batch: list[tuple[int, dict[str, Any]]], end: End) -> list[str]:
    """The element id of the one node that each row names."""
    label, key, column = end
    values = [_key(position, row, column) for position, row in batch]
    text = (
        "UNWIND range(0, size($values) - 1) AS at WITH at, $values[at] AS value "
        f"MATCH (n:{_quoted(label)} {{{_quoted(key)}: value}}) RETURN at, count(n), min(elementId(n))"
    )
    found = {at: (count, element_id) for at, count, element_id in run(text, {"values": values})}
    for at, (position, _) in enumerate(batch):
        count = found[at][0] if at in found else 0
        if count != 1:
            nodes = f"{count} nodes {label} have" if count else f"no node {label} has"
            raise LoadError(f"row {position}, column {column!r}: {nodes} {key} = {values[at]!r}; nothing was loaded")
    return [found[at][1] for at in range(len(batch))]


def load_relationships(run: Run, frame: Any, type: str, start: End, end: End) -> Counter[str]:
    """See `Database.load_relationships`. Returns the counters."""
    for given in (start, end):
        if isinstance(given, str) or len(given) != 3:
            raise ValueError(f"start and end are (label, key, column), not {given!r}")
    text = (
        "UNWIND $rows AS row MATCH (a) WHERE elementId(a) = row[0] MATCH (b) WHERE elementId(b) = row[1] "
        f"CREATE (a)-[r:{_quoted(type)}]->(b) SET r += row[2]"
    )
    counters = Counter[str]()
    for batch in _batches(frame):
        properties = ({name: cell for name, cell in row.items() if name not in (start[2], end[2])} for _, row in batch)
        rows = list(zip(_find(run, batch, start), _find(run, batch, end), properties))
        counters.update(run(text, {"rows": rows}).counters)
    return counters

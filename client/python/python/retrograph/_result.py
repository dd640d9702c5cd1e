"""The answer to a query."""

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from . import _export
from ._receipt import Receipt

if TYPE_CHECKING:
    import networkx  # type: ignore[import-untyped, unused-ignore]
    import pandas  # type: ignore[import-untyped, unused-ignore]
    import pyarrow  # type: ignore[import-untyped, unused-ignore]


@dataclass(frozen=True, repr=False, eq=False)
class Result:
    """All rows of an answer, in memory. It stays usable after the database is closed."""

    columns: list[str]
    rows: list[tuple[Any, ...]]
    version: int | None
    """The version that the query read or committed; None if there is none, as before a commit."""
    counters: dict[str, int]
    """What the query changed."""
    plan: str | None = None
    """The plan, after EXPLAIN or PROFILE."""
    receipt: Receipt | None = None
    """The receipt, if one was asked for."""

    def __iter__(self) -> Iterator[tuple[Any, ...]]:
        return iter(self.rows)

    def __len__(self) -> int:
        return len(self.rows)

    def __repr__(self) -> str:
        return f"<Result columns={self.columns} rows={len(self.rows)} version={self.version}>"

    def to_pandas(self) -> "pandas.DataFrame":
        """Makes a data frame.

        Integers and booleans with nulls get the nullable types, so that no digit is lost. Columns of dates, datetimes
        and durations without months get the types of pandas; datetimes of different zones are converted to UTC.
        Everything else, and a column of mixed types, keeps its objects.
        """
        return _export.to_pandas(self.columns, self.rows)

    def to_arrow(self) -> "pyarrow.Table":
        """Makes an Arrow table, or raises TypeError for a column of mixed types.

        Elements, paths and points become structs, durations intervals, and times with an offset strings. Datetimes
        with a zone are converted to UTC. Inside lists, maps and elements, times are cut to microseconds.
        """
        return _export.to_arrow(self.columns, self.rows)

    def to_networkx(self) -> "networkx.MultiDiGraph":
        """Makes a graph of all nodes, relationships and paths in the rows, keyed by their element ids.

        The attributes are the properties, and `labels` or `type`, which replace a property of that name. A node that
        is known only as the end of a relationship has none. Of several periods of an element, the last row counts.
        """
        return _export.to_networkx(self.rows)

"""Retrograph inside Python: a path in, a data frame out.

    with retrograph.open("demo-data") as db:
        frame = db.query("harbor", "MATCH (a:Account) RETURN a.id", as_of="2026-01-10").to_pandas()

The database runs in this process and has its data directory to itself. To reach a server, use Neo4j's driver.
Dates, times, durations and points have that driver's types, so code moves between the two unchanged.
"""

from ._database import Database, Transaction, open
from ._elements import Node, Path, Relationship
from ._errors import ClosedError, DataDirectoryError, Error, ForkError, LoadError, QueryError, ReceiptError
from ._receipt import Receipt
from ._result import Result

__all__ = [
    "ClosedError",
    "DataDirectoryError",
    "Database",
    "Error",
    "ForkError",
    "LoadError",
    "Node",
    "Path",
    "QueryError",
    "Receipt",
    "ReceiptError",
    "Relationship",
    "Result",
    "Transaction",
    "open",
]

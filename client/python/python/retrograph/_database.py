"""Databases and transactions."""

import contextlib
import datetime as dt
import math
import operator
import os
from collections.abc import Mapping
from itertools import chain
from typing import Any, SupportsIndex, final

from neo4j.time import Date, DateTime

from . import _forking, _loading, _native, _temporal
from ._elements import link, may_hold_elements
from ._errors import ClosedError, ForkError
from ._receipt import Receipt
from ._result import Result
from ._values import is_missing

Instant = str | dt.date | Date | DateTime
"""An ISO 8601 string, a date or a datetime. A date is its first moment, and without a zone it is in UTC."""


def _instant(name: str, value: object) -> str | None:
    if value is None or isinstance(value, str):
        return value
    if not is_missing(value):
        if isinstance(value, (dt.datetime, DateTime)):
            return _temporal.write_datetime(value) + ("Z" if value.tzinfo is None else "")
        if isinstance(value, (dt.date, Date)):
            return _temporal.write_date(value)
    kinds = "a version, an ISO 8601 string" if name == "as_of" else "an ISO 8601 string"
    raise TypeError(f"{name} must be {kinds}, a date or a datetime, not {value!r}")


def _moment(as_of: object) -> int | str | None:
    if not isinstance(as_of, SupportsIndex) or isinstance(as_of, bool):
        return _instant("as_of", as_of)
    version = operator.index(as_of)
    if not 0 <= version < 2**63:
        raise ValueError(f"as_of={version} is no version")
    return version


def _graph(name: object) -> str:
    # The native module would take a number for a transaction.
    if not isinstance(name, str):
        raise TypeError(f"the name of a graph must be a string, not {name!r}")
    return name


def _run(
    native: _native.Database,
    place: str | int,
    text: str,
    parameters: Mapping[str, Any] | None,
    *,
    as_of: int | str | None = None,
    valid_at: str | None = None,
    receipt: bool,
    timeout: float | dt.timedelta | None,
) -> Result:
    if parameters is not None and not isinstance(parameters, Mapping):
        raise TypeError(f"parameters must be a mapping of names to values, not a {type(parameters).__name__}")
    seconds = timeout.total_seconds() if isinstance(timeout, dt.timedelta) else timeout
    if seconds is not None and not 0 < seconds < math.inf:
        raise ValueError(f"timeout must be a positive number of seconds or None, not {timeout!r}")
    answer = native.run(place, text, dict(parameters or {}), as_of, valid_at, receipt, seconds)
    rows, signed = answer["rows"], answer["receipt"]
    if may_hold_elements(chain.from_iterable(rows)):
        for row in rows:
            link(row)
    return Result(
        answer["columns"], rows, answer["version"], answer["counters"], answer["plan"], Receipt(*signed) if signed else None
    )


@final
class Transaction:
    """Queries that see one state and commit together. `with` commits at its end, and rolls back after an exception."""

    def __init__(self, native: _native.Database, number: int) -> None:
        self._native = native
        self._number = number
        self._is_open = True
        self.version: int | None = None
        """The version after the commit."""

    def query(
        self,
        text: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        receipt: bool = False,
        timeout: float | dt.timedelta | None = None,
    ) -> Result:
        """Runs a statement in the transaction. See `Database.query`."""
        return _run(self._native, self._number, text, parameters, receipt=receipt, timeout=timeout)

    def commit(self) -> int:
        """Commits, and returns the version. After a write conflict it raises a QueryError that `is_transient`."""
        self._is_open = False
        self.version = self._native.commit(self._number)
        return self.version

    def rollback(self) -> None:
        """Discards the writes. It does nothing if the transaction has ended."""
        self._is_open = False
        with contextlib.suppress(ClosedError):
            self._native.rollback(self._number)

    def __enter__(self) -> Transaction:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if not self._is_open:
            return
        if kind is None:
            self.commit()
        else:
            # The exception on its way is the one to tell.
            with contextlib.suppress(ForkError):
                self.rollback()


@final
class Database:
    """An open data directory. Threads may share it; a process made by `fork` may not use it."""

    def __init__(self, path: str | os.PathLike[str], *, create: bool = False, actor: str | None = None) -> None:
        self._path = os.fspath(path)
        _forking.before_opening()
        self._native = _native.Database(self._path, create, actor)

    def close(self) -> None:
        """Rolls back open transactions and frees the data directory. Closing again does nothing."""
        self._native.close()

    def graphs(self) -> list[str]:
        """Lists the names of the graphs."""
        return self._native.graphs()

    def create_graph(self, name: str) -> None:
        """Makes an empty graph."""
        self._native.create_graph(name)

    def query(
        self,
        graph: str,
        text: str,
        parameters: Mapping[str, Any] | None = None,
        *,
        as_of: int | Instant | None = None,
        valid_at: Instant | None = None,
        receipt: bool = False,
        timeout: float | dt.timedelta | None = None,
    ) -> Result:
        """Runs a statement in a transaction of its own. Other threads run meanwhile, and Ctrl-C cancels it.

        `as_of` reads what the database knew at a version or an instant, and `valid_at` what was true at an instant.
        A date is its first moment, and what has no zone is in UTC. `timeout` is in seconds.
        """
        moment, valid = _moment(as_of), _instant("valid_at", valid_at)
        return _run(self._native, _graph(graph), text, parameters, as_of=moment, valid_at=valid, receipt=receipt, timeout=timeout)

    def transaction(
        self, graph: str, *, as_of: int | Instant | None = None, valid_at: Instant | None = None, read_only: bool = False
    ) -> Transaction:
        """Begins a transaction, for use in `with`. The times are those of `query`."""
        number = self._native.begin(_graph(graph), _moment(as_of), _instant("valid_at", valid_at), read_only)
        return Transaction(self._native, number)

    def load_nodes(self, graph: str, frame: Any, label: str, key: str | None = None) -> Result:
        """Makes a node of each row, all in one commit or none. The result has the version and the counters.

        `frame` is a DataFrame of pandas (without its index), a Table of Arrow or an iterable of mappings. Columns
        become properties; None, NaN, NaT and NA set nothing. With `key`, a row updates the node that has its value of
        that column, if there is one. For large frames, first create an index on the key.
        """
        with self.transaction(graph) as transaction:
            counters = _loading.load_nodes(transaction.query, frame, label, key)
            return Result([], [], transaction.commit(), dict(counters))

    def load_relationships(self, graph: str, frame: Any, type: str, start: _loading.End, end: _loading.End) -> Result:
        """Makes a relationship of each row, all in one commit or none, as `load_nodes` makes nodes.

        `start` and `end` are (label, key, column): the node with that label whose property `key` has the value of the
        column. The other columns become properties. If a row names no node or several, it raises LoadError.
        """
        with self.transaction(graph) as transaction:
            counters = _loading.load_relationships(transaction.query, frame, type, start, end)
            return Result([], [], transaction.commit(), dict(counters))

    def __enter__(self) -> Database:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<retrograph.Database {self._path!r}>"


def open(path: str | os.PathLike[str], *, create: bool = False, actor: str | None = None) -> Database:
    """Opens a data directory, or raises DataDirectoryError if it is missing or in use.

    With `create`, a missing one is made. `actor` is recorded with commits; by default it is the user of the system.
    """
    return Database(path, create=create, actor=actor)

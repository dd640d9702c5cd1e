"""Results for pandas, Arrow and NetworkX. Each is imported when it is first needed."""

import datetime as dt
import importlib
from collections.abc import Sequence
from itertools import chain
from typing import Any

from neo4j.spatial import Point
from neo4j.time import Date, DateTime, Duration, Time

from ._elements import Node, Path, Relationship, elements
from ._temporal import NANOSECONDS, zone_name

Rows = Sequence[tuple[Any, ...]]

_EPOCH = dt.datetime(1970, 1, 1)
_INT64_MAX = 2**63 - 1


def _require(name: str) -> Any:
    try:
        return importlib.import_module(name)
    except ModuleNotFoundError as error:
        raise ModuleNotFoundError(f"this conversion needs {name}: pip install {name}", name=name) from error


def _columns(names: list[str], rows: Rows) -> list[tuple[str, list[Any]]]:
    return [(name, [row[at] for row in rows]) for at, name in enumerate(names)]


def _kinds(values: list[Any]) -> set[type]:
    return set(map(type, values)) - {type(None)}


def _ticks(nanoseconds: list[int | None]) -> tuple[list[int | None], str] | None:
    """The counts in a unit that holds them all exactly in 64 bits, with that unit."""
    known = [count for count in nanoseconds if count is not None]
    for unit, size in (("ns", 1), ("us", 1000)):
        if all(count % size == 0 and abs(count // size) <= _INT64_MAX for count in known):
            return [None if count is None else count // size for count in nanoseconds], unit
    return None


def _since_epoch(value: DateTime) -> int:
    native = value.to_native()
    elapsed = native.replace(tzinfo=None) - _EPOCH - (native.utcoffset() or dt.timedelta())
    return (elapsed.days * 86_400 + elapsed.seconds) * NANOSECONDS + value.nanosecond


def _instants(values: list[Any]) -> tuple[list[int | None], str, bool] | None:
    """Datetimes as counts since 1970, their unit and whether they have zones; None if no one type holds them."""
    zoned = {value.tzinfo is not None for value in values if value is not None}
    ticks = _ticks([None if value is None else _since_epoch(value) for value in values])
    return (*ticks, zoned.pop()) if ticks and len(zoned) == 1 else None


def _elapsed(value: Duration) -> int:
    return (value.days * 86_400 + value.seconds) * NANOSECONDS + value.nanoseconds


def _series(pandas: Any, values: list[Any]) -> Any:
    numpy = _require("numpy")
    kinds = _kinds(values)
    if kinds in ({int}, {bool}) and None in values:
        return pandas.Series(values, dtype="Int64" if kinds == {int} else "boolean")
    if kinds in ({int}, {bool}, {float}, {str}):
        return pandas.Series(values)
    if kinds == {int, float} and all(abs(value) <= 2**53 for value in values if isinstance(value, int)):
        return pandas.Series(values, dtype="float64")
    if kinds == {Date}:
        return pandas.Series(numpy.array([None if value is None else value.to_native() for value in values], "datetime64[s]"))
    if kinds == {DateTime} and (instants := _instants(values)):
        counts, unit, is_zoned = instants
        series = pandas.Series(numpy.array(counts, f"datetime64[{unit}]"))
        if not is_zoned:
            return series
        zones = {zone_name(value.tzinfo) or dt.timezone(value.utcoffset()) for value in values if value is not None}
        return series.dt.tz_localize("UTC").dt.tz_convert(zones.pop() if len(zones) == 1 else "UTC")
    is_elapsed = kinds == {Duration} and not any(value.months for value in values if value is not None)
    if is_elapsed and (ticks := _ticks([None if value is None else _elapsed(value) for value in values])):
        return pandas.Series(numpy.array(ticks[0], f"timedelta64[{ticks[1]}]"))
    # fromiter keeps lists and points whole, where other constructors take them for a further dimension.
    return pandas.Series(numpy.fromiter(values, object, len(values)), dtype=object)


def to_pandas(names: list[str], rows: Rows) -> Any:
    """See `Result.to_pandas`."""
    pandas = _require("pandas")
    return pandas.DataFrame({name: _series(pandas, values) for name, values in _columns(names, rows)})


def _plain(pyarrow: Any, value: Any) -> Any:
    """The value in types from which Arrow infers its own."""
    if isinstance(value, list):
        return [_plain(pyarrow, item) for item in value]
    if isinstance(value, dict):
        return {key: _plain(pyarrow, item) for key, item in value.items()}
    if isinstance(value, (Node, Relationship)):
        fields: dict[str, Any] = {"element_id": value.element_id}
        if isinstance(value, Node):
            fields.update(labels=sorted(value.labels))
        else:
            fields.update(type=value.type, start=value.start_node.element_id, end=value.end_node.element_id)
        return {**fields, "properties": _plain(pyarrow, dict(value))}
    if isinstance(value, Path):
        return _plain(pyarrow, {"nodes": list(value.nodes), "relationships": list(value.relationships)})
    if isinstance(value, Point):
        return {"srid": value.srid, **dict(zip("xyz", value))}
    if isinstance(value, Duration):
        return pyarrow.MonthDayNano([value.months, value.days, value.seconds * NANOSECONDS + value.nanoseconds])
    if isinstance(value, Time) and value.tzinfo is not None:
        return value.iso_format()
    if isinstance(value, DateTime) and value.tzinfo is not None:
        return value.to_native().astimezone(dt.UTC)
    return value.to_native() if isinstance(value, (Date, Time, DateTime)) else value


def _array(pyarrow: Any, values: list[Any]) -> Any:
    kinds = _kinds(values)
    if kinds <= {int, float} or kinds in ({bool}, {str}, {bytes}):
        return pyarrow.array(values)
    if len(kinds) > 1 and not all(issubclass(kind, Point) for kind in kinds):
        # Arrow would convert some mixtures silently, such as a number after a date.
        raise TypeError("it mixes " + " and ".join(sorted(kind.__name__ for kind in kinds)))
    if kinds == {DateTime}:
        instants = _instants(values)
        if instants is None:
            raise TypeError("no one type of timestamp holds its datetimes")
        counts, unit, is_zoned = instants
        return pyarrow.array(counts, pyarrow.timestamp(unit, "UTC" if is_zoned else None))
    if kinds == {Time} and all(value is None or value.tzinfo is None for value in values):
        return pyarrow.array([None if value is None else value.ticks for value in values], pyarrow.time64("ns"))
    return pyarrow.array([_plain(pyarrow, value) for value in values])


def to_arrow(names: list[str], rows: Rows) -> Any:
    """See `Result.to_arrow`."""
    pyarrow = _require("pyarrow")
    arrays = []
    for name, values in _columns(names, rows):
        try:
            arrays.append(_array(pyarrow, values))
        except (pyarrow.ArrowException, TypeError, OverflowError) as error:
            raise TypeError(f"column {name!r} has no Arrow type ({error}); convert it in the query") from error
    return pyarrow.table(arrays, names=names)


def to_networkx(rows: Rows) -> Any:
    """See `Result.to_networkx`."""
    graph = _require("networkx").MultiDiGraph()
    for element in elements(chain.from_iterable(rows)):
        if isinstance(element, Node):
            graph.add_node(element.element_id)
            attributes, own = graph.nodes[element.element_id], dict[str, Any](labels=element.labels)
        else:
            edge = element.start_node.element_id, element.end_node.element_id, element.element_id
            graph.add_edge(*edge)
            attributes, own = graph.edges[edge], {"type": element.type}
        attributes.clear()
        attributes.update(element, **own)
    return graph

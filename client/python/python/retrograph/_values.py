"""The values that the native module does not convert by itself. It finds the functions here by name.

Temporal and spatial values cross in the tagged JSON of `retrograph query --output json`, such as {"$date": "2026-01-10"}.
NumPy and pandas are not imported here: whoever has one of their values has imported them already.
"""

import datetime as dt
import json
import math
import sys
from collections.abc import Callable, Mapping
from typing import Any, cast

from neo4j.spatial import CartesianPoint, Point, WGS84Point
from neo4j.time import Date, DateTime, Duration, Time
from neo4j.vector import Vector

from . import _temporal
from ._elements import Element, Node, Path, Relationship
from ._errors import Error
from ._temporal import NANOSECONDS

Encoded = tuple[bool, object]

_POINTS: dict[int, type[Point]] = {4326: WGS84Point, 4979: WGS84Point, 7203: CartesianPoint, 9157: CartesianPoint}
_NUMPY_UNITS = {
    "Y": "years",
    "M": "months",
    "W": "weeks",
    "D": "days",
    "h": "hours",
    "m": "minutes",
    "s": "seconds",
    "ms": "milliseconds",
    "us": "microseconds",
    "ns": "nanoseconds",
}


def _read_point(fields: dict[str, Any]) -> Point:
    return _POINTS[fields["srid"]](fields[axis] for axis in "xyz" if axis in fields)


_READERS: dict[str, Callable[[Any], object]] = {
    "$date": _temporal.read_date,
    "$time": _temporal.read_time,
    "$localtime": _temporal.read_time,
    "$datetime": _temporal.read_datetime,
    "$localdatetime": _temporal.read_datetime,
    "$duration": _temporal.read_duration,
    "$point": _read_point,
    # A property that stays encrypted. Bolt sends the same text.
    "$sealed": lambda sealed: f"sealed(key {sealed['key']})",
}


def decode(json_text: str) -> object:
    """Makes a temporal or spatial value of a result."""
    ((tag, content),) = json.loads(json_text).items()
    try:
        return _READERS[tag](content)
    except (ValueError, OverflowError, KeyError, TypeError) as error:
        raise Error(f"Python cannot hold the {tag[1:]} {content} ({error}); return it through toString()") from error


def vector(components: list[float], bits: int) -> list[float]:
    """Makes a vector of a result: a list of floats of either width, as over Bolt."""
    return components


def node(element_id: str, labels: list[str], properties: dict[str, Any]) -> Node:
    """Makes a node of a result."""
    return Node(element_id, labels, properties)


def relationship(
    element_id: str, type: str, start_element_id: str, end_element_id: str, properties: dict[str, Any]
) -> Relationship:
    """Makes a relationship of a result."""
    return Relationship(element_id, type, Node(start_element_id, (), {}), Node(end_element_id, (), {}), properties)


def path(nodes: list[Node], relationships: list[Relationship]) -> Path:
    """Makes a path of a result."""
    return Path(nodes, relationships)


def _tagged(tag: str, content: object) -> Encoded:
    return True, json.dumps({tag: content})


def _spelled(number: float) -> object:
    return number if math.isfinite(number) else {"$float": json.dumps(number)}


def _is_pandas_missing(value: object) -> bool:
    pandas = sys.modules.get("pandas")
    return pandas is not None and (value is pandas.NA or value is pandas.NaT)


def _encode_temporal(value: Any) -> Encoded | None:
    if isinstance(value, (dt.datetime, DateTime)):
        text = _temporal.write_datetime(value)
        if value.tzinfo is None:
            return _tagged("$localdatetime", text)
        name = _temporal.zone_name(value.tzinfo)
        return _tagged("$datetime", f"{text}[{name}]" if name else text)
    if isinstance(value, (dt.date, Date)):
        return _tagged("$date", _temporal.write_date(value))
    if isinstance(value, (dt.time, Time)):
        return _tagged("$localtime" if value.tzinfo is None else "$time", _temporal.write_time(value))
    if isinstance(value, Duration):
        nanoseconds = value.seconds * NANOSECONDS + value.nanoseconds
        return _tagged("$duration", _temporal.write_duration(value.months, value.days, nanoseconds))
    if isinstance(value, dt.timedelta):
        days, nanoseconds = value.days, value.seconds * NANOSECONDS + value.microseconds * 1000
        if hasattr(value, "nanoseconds"):
            # The driver sends a Timedelta of pandas as elapsed time, without days.
            days, nanoseconds = 0, days * 86_400 * NANOSECONDS + nanoseconds + value.nanoseconds
        return _tagged("$duration", _temporal.write_duration(0, days, nanoseconds))
    return None


def _encode_numpy(numpy: Any, value: Any) -> Encoded | None:
    if isinstance(value, numpy.ndarray):
        if value.dtype.kind not in "mM":
            return False, value.tolist()
        # tolist() would turn nanoseconds into integers.
        return (False, list(value)) if value.ndim else encode(value[()])
    if isinstance(value, (numpy.datetime64, numpy.timedelta64)) and numpy.isnat(value):
        return False, None
    if isinstance(value, numpy.datetime64):
        return _tagged("$localdatetime", str(numpy.datetime_as_string(value, unit="ns")))
    if isinstance(value, numpy.timedelta64):
        unit, step = numpy.datetime_data(value.dtype)
        if unit not in _NUMPY_UNITS:
            raise TypeError(f"a timedelta64 with the unit {unit} cannot be a parameter")
        return encode(Duration(**{_NUMPY_UNITS[unit]: int(value.astype("int64")) * step}))
    for kind, native in ((numpy.bool_, bool), (numpy.integer, int), (numpy.floating, float)):
        if isinstance(value, kind):
            return False, native(value)
    return None


def _encode_collection(value: Any) -> Encoded | None:
    if isinstance(value, Point):
        return _tagged("$point", {**dict(zip("xyz", map(_spelled, value))), "srid": value.srid})
    if isinstance(value, Mapping):
        return False, dict(value)
    if isinstance(value, (list, tuple, range)):
        return False, list(value)
    if isinstance(value, Vector):
        components = [_spelled(cast(float, item)) for item in value.to_native()]
        return _tagged("$vector32" if value.dtype == "f32" else "$vector", components)
    pandas = sys.modules.get("pandas")
    if pandas is not None and isinstance(value, (pandas.Series, pandas.Index, pandas.api.extensions.ExtensionArray)):
        return False, list(value)
    return None


def _encode_scalar(value: Any) -> Encoded | None:
    if isinstance(value, (bytes, bytearray, memoryview)):
        return False, bytes(value)
    if isinstance(value, str):
        # str() would give the name of a member of an enumeration.
        return False, str.__str__(value)
    if isinstance(value, (int, float)):
        return False, int(value) if isinstance(value, int) else float(value)
    return None


def encode(value: object) -> Encoded:
    """Turns a parameter into (True, tagged JSON) or (False, a value of a native type), or raises TypeError."""
    if isinstance(value, (Element, Path)):
        raise TypeError(f"a {type(value).__name__} cannot be a parameter; pass an element_id and match it with elementId()")
    if _is_pandas_missing(value):
        return False, None
    numpy = sys.modules.get("numpy")
    # Durations are tuples, so they come before the collections.
    encoded = _encode_temporal(value) or _encode_collection(value) or _encode_scalar(value)
    if encoded is None and numpy is not None:
        encoded = _encode_numpy(numpy, value)
    if encoded is None:
        raise TypeError(f"a value of type {type(value).__name__} cannot be a parameter; make it a number, a string or a list")
    return encoded


def is_missing(value: object) -> bool:
    """Whether a cell of a frame is None, NaN, NaT or NA."""
    if isinstance(value, float):
        return math.isnan(value)
    if isinstance(value, (str, int)):
        return False
    if value is None or _is_pandas_missing(value):
        return True
    numpy = sys.modules.get("numpy")
    if numpy is not None and isinstance(value, (numpy.floating, numpy.datetime64, numpy.timedelta64)):
        return bool(numpy.isnan(value))
    return False

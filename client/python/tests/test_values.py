"""Every type of value, as a result and as a parameter, equals what Neo4j's driver gets from a server."""

# The linter's environment has no pytest.
# mypy: allow-untyped-decorators

import collections
import datetime as dt
import enum
import re
import shutil
import subprocess
from collections.abc import Iterator
from typing import Any
from zoneinfo import ZoneInfo

import neo4j
import numpy as np
import pandas as pd  # type: ignore[import-untyped, unused-ignore]
import pytest
import pytz  # type: ignore[import-untyped, unused-ignore]
from neo4j.spatial import CartesianPoint, Point, WGS84Point
from neo4j.time import Date, DateTime, Duration, Time
from neo4j.vector import Vector

import retrograph

Both = tuple[retrograph.Database, neo4j.Session]

EXPRESSIONS = [
    *("null", "true", "false", "0", "9223372036854775807", "-9223372036854775808"),
    *("1.0", "-0.0", "5e-324", "0.0 / 0.0", "1.0 / 0.0", "-1.0 / 0.0", "''", "'Tromsø 🌊'"),
    *("[]", "[1, 'a', [null, 2.5]]", "{}", "{a: {b: [date('2026-01-10')]}}", "{`$date`: '2026-01-10'}"),
    *("date('2026-01-10')", "date('0001-01-01')", "date('9999-12-31')"),
    *("localtime('00:00')", "localtime('23:59:59.999999999')", "localtime('12:00:00.5')"),
    *("time('12:00Z')", "time('12:00:01.000000001-01:30')", "time('12:00+14:00')", "time('12:00-01:30:15')"),
    *("localdatetime('2026-01-10T12:00')", "localdatetime('1969-12-31T23:59:59.999999999')"),
    *("datetime('2026-01-10T12:00Z')", "datetime('2026-01-10T00:00:00.000000001+05:45')"),
    "datetime('2026-01-10T12:00-01:30:15')",
    "datetime({year: 2026, timezone: 'UTC'})",
    "datetime('2026-10-25T02:30+02:00[Europe/Berlin]')",
    "datetime('2026-10-25T02:30+01:00[Europe/Berlin]')",
    "datetime('1850-01-01T00:00[Europe/Berlin]')",
    "datetime('2100-07-01T00:00[America/New_York]')",
    *("duration('PT0S')", "duration('P1Y2M3DT4H5M6.000000007S')", "duration({nanoseconds: -5})"),
    "duration({months: -14, days: 3, seconds: -3661, nanoseconds: 5})",
    "duration({seconds: 9007199254740993, nanoseconds: 1})",
    *("point({x: 1, y: 2})", "point({x: 1, y: 2, z: 3})"),
    *("point({latitude: 60.4, longitude: 5.3})", "point({latitude: 60.4, longitude: 5.3, height: 12})"),
    *("vector([0.1, 2], 2, FLOAT32)", "vector([0.1, 2], 2, FLOAT64)"),
]

BERLIN = pytz.timezone("Europe/Berlin")
PARAMETERS = [
    *(None, True, -(2**63), 2**63 - 1, 0.1, float("nan"), float("-inf"), "a\0🌊", b"\0\xff", bytearray(b"ab")),
    *([1, [None, "a"]], (1, 2), {"a": {"$date": [dt.date(2026, 1, 10)]}}, collections.OrderedDict(a=1)),
    *(Date(1, 1, 1), Time(1, 2, 3, 4), Time(1, 2, 3, 4, pytz.FixedOffset(-90)), DateTime(2026, 1, 10, 1, 2, 3, 4)),
    BERLIN.localize(DateTime(2026, 7, 1, 1, 2, 3, 4)),
    *(Duration(months=-14, days=3, seconds=-5, nanoseconds=-7), Duration(nanoseconds=-1), [Duration(days=1)]),
    *(CartesianPoint((1.0, 2.0)), CartesianPoint((1.0, 2.0, 3.0)), WGS84Point((5.3, 60.4)), WGS84Point((5.3, 60.4, 1.0))),
    *(dt.date(2026, 1, 10), dt.time(1, 2, 3, 4), dt.time(1, 2, tzinfo=pytz.FixedOffset(-180))),
    *(dt.datetime(2026, 1, 10, 1, 2, 3, 4), dt.datetime(2026, 1, 10, tzinfo=dt.UTC)),
    *(BERLIN.localize(dt.datetime(2026, 10, 25, 2, 30), is_dst=is_summer) for is_summer in (True, False)),
    *(dt.timedelta(days=2, microseconds=5), dt.timedelta(microseconds=-1)),
    *(np.bool_(True), np.int8(-3), np.uint64(7), np.float32(0.1), np.float64(0.1), np.str_("a")),
    *(np.array([[1, 2], [3, 4]]), np.array([0.5], "float32"), np.array(["2026-01-10"], "datetime64[ns]")),
    *(np.datetime64("2026-01-10T01:02:03.000000004"), np.datetime64("NaT", "s")),
    *(pd.Timestamp("2026-01-10T01:02:03.000000004"), pd.Timestamp("2026-07-01T01:02:03.000000004", tz="Europe/Berlin")),
    *(pd.Timedelta(days=2, nanoseconds=1), pd.Timedelta(nanoseconds=-1), pd.NA, pd.NaT),
    *(pd.Series([1, 2]), pd.array([1, None], dtype="Int64"), pd.Categorical(["a", "b"])),
]


def facts(value: Any) -> Any:
    """All that can be seen of a value: `==` alone overlooks types, zones and the sign of zero, and fails for NaN."""
    if isinstance(value, (retrograph.Node, neo4j.graph.Node)):
        return "node", value.element_id, value.labels, facts(dict(value))
    if isinstance(value, (retrograph.Relationship, neo4j.graph.Relationship)):
        return "relationship", value.element_id, value.type, facts(list(value.nodes)), facts(dict(value))
    if isinstance(value, (retrograph.Path, neo4j.graph.Path)):
        return "path", len(value), facts([value.start_node, value.end_node, *value.nodes, *value.relationships])
    if isinstance(value, list):
        return [facts(item) for item in value]
    if isinstance(value, dict):
        return {key: facts(item) for key, item in value.items()}
    return type(value), repr(value), value.srid if isinstance(value, Point) else None


@pytest.fixture(scope="module")
def both(program: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Both]:
    """The package, and a server on a copy of its data directory, so that the element ids are the same."""
    place = tmp_path_factory.mktemp("values")
    with retrograph.open(place / "own", create=True) as db:
        db.create_graph("case")
        db.query(
            "case",
            "CREATE (:Person:Owner {id: 1, born: date('1980-02-03'), photo: $photo, face: vector([0.1], 1, FLOAT32)})"
            "-[:OWNS {since: [datetime('2020-01-01T00:00Z')]}]->(:Account {id: 2})<-[:PAID]-({id: 3})",
            {"photo": b"\0\xff"},
        )
    shutil.copytree(place / "own", place / "served")
    command = [program, "serve", "--data", str(place / "served"), "--no-auth", "--listen", "127.0.0.1:0", "--log-level", "error"]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
        try:
            assert server.stderr
            line = server.stderr.readline()
            address = re.search(r"bolt://\S+", line)
            assert address, f"the server has not started: {line}"
            with (
                neo4j.GraphDatabase.driver(address[0], telemetry_disabled=True) as driver,
                driver.session(database="case") as session,
                retrograph.open(place / "own") as db,
            ):
                yield db, session
        finally:
            server.terminate()


def assert_same(both: Both, text: str, **parameters: Any) -> None:
    db, session = both
    own, served = db.query("case", text, parameters), session.run(text, parameters)
    assert own.columns == list(served.keys())
    assert own.rows
    assert [facts(list(row)) for row in own] == [facts(record.values()) for record in served]


@pytest.mark.parametrize("expression", EXPRESSIONS)
def test_a_result_equals_that_of_bolt(both: Both, expression: str) -> None:
    assert_same(both, f"WITH {expression} AS value RETURN value, [value] AS list, {{key: value}} AS map")


@pytest.mark.parametrize("value", PARAMETERS, ids=repr)
def test_a_parameter_equals_that_of_bolt(both: Both, value: object) -> None:
    assert_same(both, "RETURN $value AS value, valueType($value) AS type", value=value)


@pytest.mark.parametrize(
    "text",
    [
        "MATCH (n) RETURN n ORDER BY n.id",
        "MATCH ()-[r:OWNS]->() RETURN r",
        "MATCH (a)-[r]->(b) RETURN r, a, b ORDER BY a.id",
        "MATCH (a)-[r:OWNS]->(b) RETURN {all: [r, a]} AS nested",
        "MATCH p = (:Person)-[*0..2]-() RETURN p ORDER BY length(p)",
    ],
)
def test_elements_equal_those_of_bolt(both: Both, text: str) -> None:
    assert_same(both, text)


class Colour(str, enum.Enum):
    RED = "red"


@pytest.mark.parametrize(
    ("value", "expression"),
    [
        (Vector([0.1, 2.0], "f32"), "vector([0.1, 2], 2, FLOAT32)"),
        (Vector([0.1, 2.0], "f64"), "vector([0.1, 2], 2, FLOAT64)"),
        (dt.datetime(2026, 10, 25, 2, 30, tzinfo=ZoneInfo("Europe/Berlin")), "datetime('2026-10-25T02:30+02:00[Europe/Berlin]')"),
        (
            dt.datetime(2026, 10, 25, 2, 30, fold=1, tzinfo=ZoneInfo("Europe/Berlin")),
            "datetime('2026-10-25T02:30+01:00[Europe/Berlin]')",
        ),
        (dt.time(1, 2, tzinfo=dt.timezone(dt.timedelta(hours=-3))), "time('01:02-03:00')"),
        (np.datetime64("1500-01-10"), "localdatetime('1500-01-10T00:00')"),
        (np.timedelta64(5, "ns"), "duration({nanoseconds: 5})"),
        (np.timedelta64(-14, "M"), "duration({months: -14})"),
        (np.timedelta64(3, "D"), "duration({days: 3})"),
        (Colour.RED, "'red'"),
        (range(3), "[0, 1, 2]"),
    ],
)
def test_a_parameter_equals_its_literal(both: Both, value: object, expression: str) -> None:
    """These are compared with Cypher, because the driver cannot send them all, or alters them."""
    assert both[0].query("case", f"RETURN $value = {expression}", {"value": value}).rows == [(True,)]


def test_what_is_no_value_is_refused(both: Both) -> None:
    db = both[0]
    ((node,),) = db.query("case", "MATCH (n:Person) RETURN n")
    for value in (object(), {1, 2}, 1j, {1: 2}, node, [node]):
        with pytest.raises(TypeError):
            db.query("case", "RETURN $value", {"value": value})
    endless: list[object] = []
    endless.append(endless)
    for other in (2**63, np.uint64(2**63), endless, dt.time(1, tzinfo=ZoneInfo("Europe/Berlin"))):
        with pytest.raises((ValueError, OverflowError)):
            db.query("case", "RETURN $value", {"value": other})


@pytest.mark.parametrize("expression", ["date('+12026-01-10')", "date('0000-01-10')", "datetime('-0001-01-10T00:00Z')"])
def test_a_year_that_python_lacks_is_an_error_with_a_remedy(both: Both, expression: str) -> None:
    with pytest.raises(retrograph.Error, match="toString"):
        both[0].query("case", f"RETURN {expression}")

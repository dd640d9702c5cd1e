"""The requests that both servers get, in order. Later ones depend on what earlier ones have written."""
from collections.abc import Iterator
from typing import Any

from .exchange import GRAPH, PLAIN, PLAIN_STREAM, QUERY, TYPED, TYPED_STREAM, Request, basic

FORMATS = {"plain": PLAIN, "typed": TYPED, "plain stream": PLAIN_STREAM, "typed stream": TYPED_STREAM}

EXPRESSIONS = [
    "null", "true", "0", "-9223372036854775808", "9223372036854775807",
    "1.0", "-0.0", "0.1", "0.001", "0.0001", "9999999.0", "1e7", "123456789.125", "1e20", "1e-7", "5e-324",
    "1.7976931348623157e308", "0.0 / 0.0", "1.0 / 0.0", "-1.0 / 0.0",
    "''", "'ä\\n\\t\"\\\\ 😀\\u0001'", "[]", "[1, [2.0, null], 'a']", "{}", "{a: 1, `b c`: {d: [true]}}",
    "date('2024-02-29')", "date('0001-01-01')", "date({year: -5})", "date({year: 12345})",
    "localtime('12:00')", "localtime('12:00:01.5')", "localtime('12:00:01.000120')", "localtime('23:59:59.999999999')",
    "time('12:00Z')", "time('12:00:01.5+01:30')", "time('00:00-00:30')",
    "localdatetime('2024-01-05T12:00')", "localdatetime('1969-12-31T23:59:59.120')",
    "datetime('2024-01-05T12:00Z')", "datetime('2024-01-05T12:00:01.5-03:30')", "datetime('2024-01-05T12:00[UTC]')",
    "datetime('2024-01-05T12:00[Europe/Berlin]')", "datetime('2024-10-27T02:30+01:00[Europe/Berlin]')",
    "datetime('1800-01-05T12:00[Europe/Berlin]')",
    "duration('PT0S')", "duration('P1Y2M3DT4H5M6.789S')", "duration('P14D')", "duration('PT36H')", "duration('PT-0.5S')",
    "duration({months: -14, seconds: -61, nanoseconds: 5})",
    "point({x: 1, y: 2.5})", "point({x: 1e20, y: 1e-7, z: 3})", "point({latitude: 55.5, longitude: 12.25})",
    "point({latitude: -90, longitude: 180, height: 1})",
]

PLAIN_PARAMETERS = [
    "null", "true", "1", "-0", "1.0", "-0.0", "1e2", "0.30000000000000004", "9223372036854775807", "-9223372036854775808",
    "9223372036854775808", "18446744073709551616", "1e999", '"\\ud83d\\ude00"', '"2024-01-05"', '[1, {"a": [null]}]',
    '{"$type": "Integer", "_value": "1"}',
]

ONE = {"$type": "Integer", "_value": "1"}
TYPED_PARAMETERS: list[tuple[str, Any]] = [
    ("Null", None), ("Boolean", False), ("Boolean", "true"), ("String", "ä"), ("String", 1),
    ("Integer", "-9223372036854775808"), ("Integer", 1), ("Integer", "x"), ("Integer", "9223372036854775808"),
    ("Float", "1"), ("Float", "1e+21"), ("Float", "1.0E-7"), ("Float", 1.5), ("Float", "NaN"), ("Float", "-Infinity"),
    ("Float", "x"), ("Base64", "AP8="), ("Base64", ""), ("Base64", "!"), ("List", [ONE]), ("List", [1]), ("Map", {"a": ONE}),
    ("Date", "2024-02-29"), ("Date", "-0005-01-01"), ("Date", "2023-02-29"), ("LocalTime", "12:00:01.500000000"),
    ("Time", "12:00"), ("Time", "12:00Z"), ("Time", "12:00:01-03:30"), ("LocalDateTime", "2024-01-05T12:00:00"),
    ("OffsetDateTime", "2024-01-05T12:00:00Z"), ("OffsetDateTime", "2024-01-05T12:00:00"),
    ("ZonedDateTime", "2024-10-27T02:30:00+01:00[Europe/Berlin]"), ("ZonedDateTime", "2024-10-27T02:30:00+02:00[Europe/Berlin]"),
    ("ZonedDateTime", "2024-01-05T12:00:00+01:00"), ("ZonedDateTime", "2024-01-05T12:00:00+01:00[Nowhere]"),
    ("Duration", "P14M3DT14706.789000000S"), ("Duration", "P2W"), ("Duration", "PT-0.5S"), ("Duration", "x"),
    ("Point", "SRID=4326;POINT (1 2)"), ("Point", "SRID=9157;POINT Z (1 2.5 3)"), ("Point", "SRID=1;POINT (1 2)"),
    ("Point", "SRID=7203;POINT (1)"), ("DateTime", "2024-01-05T12:00:00Z"), ("Node", {}),
]

BODIES = [
    b"", b"{", b"{}", b"[]", b"null", b'{"statement": ""}', b'{"statement": " "}', b'{"statement": null}', b'{"statement": 1}',
    b'{"statement": "RETURN 1"} x', b'\xef\xbb\xbf{"statement": "RETURN 1"}', b'{"statement": "RETURN \'\xff\'"}',
]

OPTIONS: list[tuple[str, Any]] = [
    ("unknown", 1), ("parameters", None), ("parameters", []), ("bookmarks", []), ("bookmarks", ["{bookmark}"]),
    ("bookmarks", ["x"]), ("bookmarks", "x"), ("accessMode", "Read"), ("accessMode", "READ"), ("accessMode", "write"),
    ("accessMode", "x"), ("includeCounters", True), ("includeCounters", False), ("includeCounters", "true"),
    ("impersonatedUser", "nobody"), ("txMetadata", {"a": 1}), ("txMetadata", 1), ("maxExecutionTime", 60),
    ("maxExecutionTime", 0), ("maxExecutionTime", -1), ("txType", "IMPLICIT"),
]


def values() -> Iterator[Request]:
    for name, accept in FORMATS.items():
        for expression in EXPRESSIONS:
            yield Request(f"{expression}, {name}", f"RETURN {expression} AS v", accept=accept)
        elements = "CREATE p = (a:A {k: 1, on: date('2024-01-05')})<-[r:R {w: 1.5}]-(b)-[:S]->(a) RETURN a, r, p, [b] AS l"
        yield Request(f"elements, {name}", elements, accept=accept)
        yield Request(f"path of one node, {name}", "CREATE p = (:A) RETURN p", accept=accept)
        parameters = {"v": {"$type": "Base64", "_value": "AP8="}}
        yield Request(f"bytes, {name}", {"statement": "RETURN $v", "parameters": parameters}, content_type=TYPED, accept=accept)
    for name, accept in {"plain": PLAIN, "typed": TYPED, "typed 1.1": f"{TYPED}.v1.1"}.items():
        yield Request(f"vector, {name}", "CYPHER 25 RETURN vector([1, 2.5], 2, FLOAT32) AS v", accept=accept)


def parameters() -> Iterator[Request]:
    for text in PLAIN_PARAMETERS:
        yield Request(f"parameter {text}", b'{"statement": "RETURN $v", "parameters": {"v": %b}}' % text.encode(), accept=TYPED)
    for type_name, value in TYPED_PARAMETERS:
        body = {"statement": "RETURN $v", "parameters": {"v": {"$type": type_name, "_value": value}}}
        yield Request(f"parameter {type_name} {value!r}", body, content_type=TYPED, accept=TYPED)
    vector = {"$type": "Vector", "_value": {"coordinatesType": "FLOAT32", "coordinates": ["1.0", "2.5"]}}
    body = {"statement": "CYPHER 25 RETURN $v", "parameters": {"v": vector}}
    yield Request("parameter Vector", body, content_type=f"{TYPED}.v1.1")
    yield Request("parameter without a type", {"statement": "RETURN $v", "parameters": {"v": 1}}, content_type=TYPED)
    yield Request("typed metadata", {"statement": "RETURN 1", "txMetadata": {"a": ONE}}, content_type=TYPED)
    yield Request("metadata without a type", {"statement": "RETURN 1", "txMetadata": {"a": 1}}, content_type=TYPED)


def summaries() -> Iterator[Request]:
    for statement in [
        "CREATE (:C {k: 1})-[:R {w: 2}]->(:C:D)", "MATCH (n:D) SET n.k = 2 REMOVE n:D RETURN n.k", "MATCH (n:C) DETACH DELETE n",
        "CREATE INDEX by_k FOR (n:A) ON (n.k)", "DROP INDEX by_k", "CREATE CONSTRAINT one_k FOR (n:U) REQUIRE n.k IS UNIQUE",
        "UNWIND [1, 2] AS k CALL (k) { CREATE (:B {k: k}) } IN TRANSACTIONS",
    ]:
        yield Request(f"counters of {statement}", {"statement": statement, "includeCounters": True})
    for name, accept in FORMATS.items():
        yield Request(f"no RETURN, {name}", "CREATE ()", accept=accept)
        yield Request(f"no rows, {name}", "UNWIND [] AS x RETURN x", accept=accept)
        yield Request(f"many rows, {name}", "UNWIND range(1, 20000) AS x RETURN x, -x AS y", accept=accept)
        yield Request(f"notification, {name}", "MATCH (n:Missing) RETURN n", accept=accept)
        yield Request(f"EXPLAIN, {name}", "EXPLAIN MATCH (n:A) RETURN n.k", accept=accept)
        yield Request(f"PROFILE, {name}", "PROFILE MATCH (n:B) RETURN n.k ORDER BY n.k", accept=accept)
    for key, value in [
        ("minimumSeverityLevel", "OFF"), ("minimumSeverityLevel", "WARNING"), ("minimumSeverityLevel", "x"),
        ("disabledCategories", ["UNRECOGNIZED"]), ("disabledCategories", ["HINT"]), ("disabledCategories", ["x"]),
    ]:
        yield Request(f"filter {key} {value}", {"statement": "MATCH (n:Missing) RETURN n", "notificationsFilter": {key: value}})


def failures() -> Iterator[Request]:
    for name, accept in FORMATS.items():
        yield Request(f"syntax error, {name}", "RETUR 1", accept=accept)
        yield Request(f"error before the first row, {name}", "UNWIND [0] AS x RETURN 1 / x AS y", accept=accept)
        yield Request(f"error after one row, {name}", "UNWIND [1, 0] AS x RETURN 1 / x AS y", accept=accept)
        yield Request(f"constraint violation, {name}", "CREATE (:U {k: 1}), (:U {k: 1})", accept=accept)
        yield Request(f"unknown database, {name}", "RETURN 1", path="/db/missing/query/v2", accept=accept)
        yield Request(f"bad JSON, {name}", b"{", accept=accept)
        yield Request(f"no authorization, {name}", "RETURN 1", accept=accept, authorization=None)
    for statement in ["RETURN $missing", "RETURN x", "RETURN 1; RETURN 2", "CALL no.such()", "CREATE ({k: {a: 1}})"]:
        yield Request(statement, statement)
    yield Request("error after many rows", "UNWIND range(30000, 0, -1) AS x RETURN 30000 / x AS y")
    yield Request("write in read mode", {"statement": "CREATE (:U)", "accessMode": "Read"})
    yield Request("failed writes leave nothing", "MATCH (n:U) RETURN count(n)")
    endless = "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b RETURN sum(a % b) AS s"
    yield Request("timeout", {"statement": endless, "maxExecutionTime": 1})


def envelopes() -> Iterator[Request]:
    for accept in (PLAIN, None):
        yield Request(f"discovery, accept {accept}", method="GET", path="/", content_type=None, accept=accept, authorization=None)
    for body in BODIES:
        yield Request(f"body {body!r}", body)
    for key, value in OPTIONS:
        yield Request(f"option {key} {value!r}", {"statement": "RETURN 1", key: value})
    versions = [f"{TYPED}.{suffix}" for suffix in ("v1.0", "v1.1", "v1.2", "v9.0", "v1.1+jsonl", "v1.2+jsonl")]
    choices = [f"{TYPED}, {PLAIN}", f"{PLAIN};q=0.5, {TYPED}", f"text/html, {PLAIN};q=0.1"]
    for accept in [None, "*/*", "application/*", "text/html", f"{TYPED}+jsonl", *versions, *choices]:
        yield Request(f"accept {accept}", "RETURN 1", accept=accept)
    for content_type in [None, "text/plain", "application/x-www-form-urlencoded", PLAIN_STREAM, f"{PLAIN}; charset=utf-8"]:
        yield Request(f"content type {content_type}", "RETURN 1", content_type=content_type)
    for content_type in versions[:4]:
        yield Request(f"content type {content_type}", "RETURN 1", content_type=content_type)
    for method in ("GET", "PUT", "DELETE", "OPTIONS"):
        yield Request(f"method {method}", method=method)
    for path in (f"{QUERY}/", f"/db/{GRAPH.upper()}/query/v2", f"/db/{GRAPH}/query/v3"):
        yield Request(f"path {path}", "RETURN 1", path=path)
    for name, authorization in {
        "wrong password": basic("neo4j:wrong"), "wrong token": "Bearer eA==", "bad Base64": "Basic !!!",
        "no colon": basic("neo4j"), "unknown scheme": "Other x",
    }.items():
        yield Request(f"authorization: {name}", "RETURN 1", authorization=authorization)


def transactions() -> Iterator[Request]:
    begin = f"{QUERY}/tx"
    current = begin + "/{transaction}"
    commit = f"{current}/commit"
    count = "MATCH (n:T) RETURN count(n)"
    yield Request("a label for the transactions", "CREATE (:T)")
    for name, accept in FORMATS.items():
        steps: list[tuple[str, str | bytes | dict[str, Any], str, str]] = [
            ("begin with an empty body", b"", begin, "POST"),
            ("write", {"statement": "CREATE (:T) RETURN 1", "includeCounters": True}, current, "POST"),
            ("keep alive", {}, current, "POST"),
            ("read inside", count, current, "POST"),
            ("read outside", count, QUERY, "POST"),
            ("commit with an empty body", b"", commit, "POST"),
            ("use after the commit", "RETURN 1", current, "POST"),
            ("begin with a statement", {"statement": "CREATE (:T)", "bookmarks": ["{bookmark}"]}, begin, "POST"),
            ("commit with a statement", count, commit, "POST"),
            ("begin another", "CREATE (:T)", begin, "POST"),
            ("roll back", b"", current, "DELETE"),
            ("roll back again", b"", current, "DELETE"),
            ("read afterwards", count, QUERY, "POST"),
        ]
        for step, body, path, method in steps:
            yield Request(f"transaction: {step}, {name}", body, path, method, accept=accept)
    mishaps: dict[str, str | bytes] = {
        "syntax error": "RETUR", "runtime error": "UNWIND [1, 0] AS x RETURN 1 / x AS y", "bad JSON": b"{",
        "batches": "UNWIND [1] AS x CALL (x) { CREATE () } IN TRANSACTIONS",
    }
    for name, body in mishaps.items():
        yield Request(f"transaction: begin before {name}", "CREATE (:T)", begin)
        yield Request(f"transaction: {name}", body, current)
        yield Request(f"transaction: commit after {name}", {}, commit)
        yield Request(f"transaction: read after {name}", count)
    yield Request("transaction: begin to read", {"accessMode": "READ"}, begin)
    yield Request("transaction: another database", "RETURN 1", "/db/system/query/v2/tx/{transaction}")
    yield Request("transaction: no authorization", "RETURN 1", current, authorization=None)
    yield Request("transaction: write in read mode", "CREATE (:T)", current)
    yield Request("transaction: begin with an error", "RETUR", begin)
    yield Request("transaction: unknown database", {}, "/db/missing/query/v2/tx")
    yield Request("transaction: unknown id", "RETURN 1", f"{begin}/missing")


def requests() -> list[Request]:
    return [*values(), *parameters(), *summaries(), *failures(), *envelopes(), *transactions()]

"""Fills a real Neo4j with every type that it stores, copies it with `retrograph import neo4j`, and compares both
databases element by element through the same driver.
"""
import json
from collections import Counter
from typing import Any

from neo4j import Driver, GraphDatabase
from neo4j.graph import Node, Relationship

from tests.harness import tools
from tests.harness.processes import Process, free_port
from tests.harness.program import ROOT, Server

SCHEMA = [
    "CREATE CONSTRAINT thing_key FOR (t:Thing) REQUIRE t.key IS UNIQUE",
    "CREATE INDEX thing_value FOR (t:Thing) ON (t.value)",
    "CREATE INDEX part_two FOR ()-[p:PART]-() ON (p.value, p.key)",
    "CREATE TEXT INDEX thing_text FOR (t:Thing) ON (t.text)",
    "CREATE POINT INDEX thing_place FOR (t:Thing) ON (t.place)",
    "CREATE FULLTEXT INDEX texts FOR (n:Thing|Other) ON EACH [n.text, n.name]",
    "CREATE VECTOR INDEX vectors FOR (t:Thing) ON (t.vector) "
    + "OPTIONS {indexConfig: {`vector.dimensions`: 3, `vector.similarity_function`: 'cosine'}}",
]

# One of each storable type, with values at its ends, and a list of each.
VALUES = [
    "true", "0", "-9223372036854775808", "9223372036854775807", "0.1", "-953808.5579095037", "1e308", "5e-324", "-0.0",
    "toFloat('NaN')", "toFloat('Infinity')", "''", "'ä\\n\\t\"`\\'\\\\ 😀'", "date('0001-01-01')", "date('2024-02-29')",
    "time('23:59:59.999999999+14:00')", "localtime('00:00')", "localdatetime('1969-12-31T23:59:59.5')",
    "datetime('2024-10-27T02:30:00+01:00[Europe/Stockholm]')", "datetime('2024-01-05T12:00-03:30')",
    "duration('P1Y2M3DT4H5M6.789S')", "duration({months: -1, seconds: -1, nanoseconds: 5})",
    "point({x: 1.5, y: -2})", "point({x: 1, y: 2, z: 3})", "point({latitude: 55.672874, longitude: 12.56459})",
    "point({latitude: -90, longitude: 180, height: 12.5})",
]


def fill(driver: Driver) -> None:
    """Nodes and relationships with every value, alone and in lists."""
    for statement in SCHEMA:
        driver.execute_query(statement)
    for number, value in enumerate(VALUES):
        driver.execute_query(
            f"CREATE (a:Thing {{key: {number}, value: {value}, list: [{value}, {value}], none: []}})"
            f"-[:PART {{key: {number}, value: {value}, list: [{value}]}}]->(:Other:`A label; with `` signs` {{of: {number}}})"
        )
    driver.execute_query("MATCH (a:Thing {key: 0}), (b:Thing {key: 1}) CREATE (a)-[:PART]->(a), (a)-[:PART]->(b), (a)-[:PART]->(b), ()")
    driver.execute_query("UNWIND range(1, 25000) AS i CREATE (:Many {i: i, bytes: $bytes})", bytes=b"\x00\xff")
    driver.execute_query("MATCH (a:Many) MATCH (b:Many {i: 1}) WHERE a.i % 2 = 0 CREATE (a)-[:TO {i: a.i}]->(b)")


def described(element: Node | Relationship | None) -> str:
    """An element as text that has its types, but no ids."""
    if element is None:
        return "none"
    names = sorted(element.labels) if isinstance(element, Node) else [element.type]
    properties: dict[str, Any] = dict(element)
    return json.dumps([names, {key: f"{type(value).__name__} {value!r}" for key, value in sorted(properties.items())}])


def content(driver: Driver, database: str | None) -> Counter[str]:
    """Every node and every relationship with its ends."""
    found: Counter[str] = Counter()
    with driver.session(database=database) as session:
        for record in session.run("MATCH (n) RETURN n"):
            found[described(record["n"])] += 1
        for record in session.run("MATCH (a)-[r]->(b) RETURN a, r, b"):
            found[" ".join(described(record[name]) for name in "arb")] += 1
    return found


def schema(driver: Driver, database: str | None) -> set[str]:
    """Every constraint and index that somebody made."""
    query = "SHOW INDEXES YIELD name, type, entityType, labelsOrTypes, properties, owningConstraint WHERE type <> 'LOOKUP' RETURN *"
    with driver.session(database=database) as session:
        return {json.dumps(record.data(), sort_keys=True) for record in session.run(query)}


def test_the_copy_equals_the_original(program):
    tools.require(tools.JAVA, "mvn", "java")
    address = f"bolt://127.0.0.1:{(port := free_port())}"
    neo4j = Process([ROOT / "scripts/neo4j.sh", port, program.folder / "neo4j"], program.folder / "neo4j.log", "listening on bolt")
    # The first start downloads Neo4j.
    neo4j.start_seconds_max = 1200
    with neo4j:
        with GraphDatabase.driver(address, telemetry_disabled=True) as original:
            fill(original)
            elements, indexes = content(original, None), schema(original, None)
        program.run(f"import neo4j {address} --graph copy")
    with Server(program, "--no-auth", "--graph", "copy") as server, GraphDatabase.driver(f"bolt://{server.address()}") as copy:
        found = content(copy, "copy")
        assert list(elements - found)[:10] == [], "these are only in Neo4j"
        assert list(found - elements)[:10] == [], "these are only in the copy"
        assert schema(copy, "copy") == indexes

#!/usr/bin/env python3
"""Fills a real Neo4j with every type that it stores, copies it with `retrograph import neo4j`, and compares both
databases element by element through the same driver.

    scripts/python.sh -m tests.neo4j_import.test_import --binary target/release/retrograph
"""
import argparse
import contextlib
import json
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from typing import Any

from neo4j import Driver, GraphDatabase
from neo4j.graph import Node, Relationship

HERE = pathlib.Path(__file__).parent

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


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


@contextlib.contextmanager
def running(command: list[str], says: str) -> Iterator[str]:
    """A server, from the line that tells its address on."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as server:
        try:
            assert server.stdout
            log = []
            for line in server.stdout:
                log.append(line)
                if match := re.search(says, line):
                    yield match.group(1)
                    return
            sys.exit(f"{command[0]} did not start:\n{''.join(log)}")
        finally:
            server.terminate()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=pathlib.Path)
    binary = str(parser.parse_args().binary.resolve())
    with tempfile.TemporaryDirectory() as folder:
        neo4j = [str(HERE.parents[1] / "scripts/neo4j.sh"), str(free_port()), f"{folder}/neo4j"]
        with running(neo4j, r"listening on (bolt://\S+?)/?$") as address:
            with GraphDatabase.driver(address) as original:
                fill(original)
                expected = content(original, None), schema(original, None)
            command = [binary, "import", "neo4j", address, "--graph", "copy", "--data", f"{folder}/data"]
            subprocess.run(command, check=True)
        serve = [binary, "serve", "--no-auth", "--graph", "copy", "--data", f"{folder}/data", "--listen", "127.0.0.1:0",
                 "--grpc-listen", "127.0.0.1:0"]
        with running(serve, r"listening on (bolt://\S+)") as address, GraphDatabase.driver(address) as copy:
            found = content(copy, "copy"), schema(copy, "copy")
    missing, more = expected[0] - found[0], found[0] - expected[0]
    for what, elements in (("only in Neo4j", missing), ("only in the copy", more)):
        for element in list(elements)[:10]:
            print(f"{what}: {element}")
    for statement in sorted(expected[1] ^ found[1]):
        print(f"{'only in Neo4j' if statement in expected[1] else 'only in the copy'}: {statement}")
    if missing or more or expected[1] != found[1]:
        sys.exit("the copy differs")
    print(f"{sum(expected[0].values())} elements and {len(expected[1])} indexes are alike")


if __name__ == "__main__":
    main()

"""The demo case with some stated valid times, and its export, for the checks with DuckDB and Spark."""

from tests.harness.program import Program, Row

GRAPH = "harbor"

CHANGES = """
CREATE (:Lease {fee: 100})-[:UNDER {clause: 1}]->(:Law) VALID FROM date('2024-01-01');
MATCH (l:Lease) SET l.fee = 120 VALID FROM date('2025-01-01');
FOR VALID_TIME FROM date('2024-07-01') TO date('2025-01-01') MATCH (l:Lease) SET l.fee = 110.5;
MATCH (l:Lease) DETACH DELETE l VALID FROM date('2200-01-01');
MATCH (p:Person) WITH p ORDER BY p.id LIMIT 5 SET p.city = 'Koper' VALID FROM date('2026-01-08');
MATCH (p:Person) WITH p ORDER BY p.id DESC LIMIT 5 DETACH DELETE p;
CREATE (:Odd {name: 1, Name: 1.5, NAME: '=1+1', `a b`: [true], none: [], born: date('0001-01-01'), long: duration('P1M'),
    at: datetime('2020-01-01T01:00:00.000000001+01:00'), local: localdatetime('1500-01-01T12:00'), vector: [0.5, 1.0]})
"""


class Exported:
    """A data directory whose older history is cold, and the export of its graph with the whole history."""

    def __init__(self, program: Program) -> None:
        self.program, self.files = program, program.folder / "export"
        program.run("demo --size tiny")
        program.run(f"query {GRAPH}", CHANGES)
        program.run(f"retention set {GRAPH} --hot 1d --no-encryption --store", (program.folder / "cold").as_uri())
        program.run(f"tier run {GRAPH}")
        program.run(f"export {GRAPH} --format parquet --history --to", str(self.files))

    def rows(self, text: str) -> list[Row]:
        return self.program.rows(f"query {GRAPH}", text)

    def commit_times(self) -> list[str]:
        rows = self.rows("CALL graph.versions() YIELD version, time RETURN toString(time) AS time ORDER BY version")
        return [row["time"] for row in rows]

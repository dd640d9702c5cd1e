"""Loads the three releases of DATA_DIR/ror as history, and compares each state and each change with the files."""
import dataclasses
from typing import Any

from tests.harness.program import Program, Row
from tests.harness.tools import data_set

from .graphs import check_provenance, load, read, same, table

FILES = ("2026-03-12.jsonl", "2026-04-14.jsonl", "2026-05-05.jsonl")
TYPES = {"parent": "PART_OF", "child": "PART_OF", "successor": "SUCCEEDED_BY", "predecessor": "SUCCEEDED_BY"}
NODES = """MATCH (o:Organisation)
    RETURN o.id, o.name, o.names, o.status, o.types, o.established, o.domains, o.city, o.country, toString(o.modified)"""
LINKS = "MATCH (a)-[r]->(b) RETURN a.id, type(r), b.id, r.statedBy"

# Elements by what identifies them, with their properties.
Elements = dict[tuple[str, ...], tuple[Any, ...]]


@dataclasses.dataclass(frozen=True)
class State:
    nodes: Elements
    links: Elements


def properties(record: Row) -> tuple[Any, ...]:
    place = record["locations"][0]["geonames_details"]
    return (
        next(name["value"] for name in record["names"] if "ror_display" in name["types"]),
        tuple(name["value"] for name in record["names"]),
        record["status"],
        tuple(record["types"]),
        record["established"],
        tuple(record["domains"]),
        place["name"],
        place["country_code"],
        record["admin"]["last_modified"]["date"],
    )


def state_after(records: list[Row]) -> State:
    latest = {record["id"]: record for record in records}
    nodes: Elements = {(key,): properties(record) for key, record in latest.items()}
    for record in records:
        for entry in record["relationships"]:
            nodes.setdefault((entry["id"],), (entry["label"], *[None] * 8))
    stated: dict[tuple[str, ...], set[str]] = {}
    for key, record in latest.items():
        for entry in record["relationships"]:
            start, end = (entry["id"], key) if entry["type"] in ("child", "predecessor") else (key, entry["id"])
            if entry["type"] == "related":
                start, end = sorted((start, end))
            stated.setdefault((start, TYPES.get(entry["type"], "RELATED_TO"), end), set()).add(key)
    return State(nodes, {link: (tuple(end for end in link[::2] if end in ends),) for link, ends in stated.items()})


def changes(kind: str, before: Elements, after: Elements) -> list[tuple[str, str]]:
    return (
        [(kind, "created") for _ in after.keys() - before.keys()]
        + [(kind, "deleted") for _ in before.keys() - after.keys()]
        + [(kind, "changed") for key in before.keys() & after.keys() if before[key] != after[key]]
    )


def test_each_state_and_change_follows_the_releases(program: Program) -> None:
    source = data_set("ror", FILES)
    versions = [0, *(load(program, "ror", source / name) for name in FILES)]
    records: list[Row] = []
    before, seen = State({}, {}), set[tuple[str, str]]()
    for name, first, last in zip(FILES, versions, versions[1:]):
        records += read(source / name)
        after = state_after(records)
        for query, elements in ((NODES, after.nodes), (LINKS, after.links)):
            found = table(program, "ror", f"AS OF VERSION {last} {query}")
            same(f"the state after {name}", found, (key + values for key, values in elements.items()))
        wanted = changes("node", before.nodes, after.nodes) + changes("relationship", before.links, after.links)
        found = table(program, "ror", f"CALL graph.diff({first}, {last}) YIELD kind, change RETURN kind, change")
        same(f"the changes of {name}", found, wanted)
        # A difference of two states does not show a write that changed nothing.
        query = f"CALL graph.changes({first + 1}) YIELD version, id, before, after WHERE version <= {last} AND id IS NOT NULL"
        query += " RETURN count(DISTINCT id), count(CASE WHEN before = after THEN 1 END)"
        [(written, idle)] = table(program, "ror", query)
        assert (written, idle) == (len(wanted), 0), f"{name} changes {len(wanted)} elements; {written} were written, {idle} idly"
        before, seen = after, seen | set(wanted)
    assert {("node", "changed"), ("relationship", "deleted")} <= seen, "the releases neither change nor drop anything"
    check_provenance(program, "ror", FILES)
    for name in (FILES[-1], FILES[0]):
        assert load(program, "ror", source / name) == versions[-1], f"a second run of {name} has made a commit"

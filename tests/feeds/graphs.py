"""Loads adapters into graphs, and compares the graphs with their sources."""
import json
import pathlib
import tomllib
from collections import Counter
from collections.abc import Hashable, Iterable
from typing import Any

from tests.harness.program import ROOT, Program, Row

ADAPTERS = ROOT / "adapters"


def read(path: pathlib.Path) -> list[Row]:
    with path.open(encoding="utf-8") as lines:
        return [json.loads(line) for line in lines]


def write(path: pathlib.Path, records: Iterable[Row]) -> None:
    with path.open("w", encoding="utf-8") as lines:
        lines.writelines(json.dumps(record) + "\n" for record in records)


def table(program: Program, graph: str, query: str) -> list[tuple[Any, ...]]:
    """The rows of a query as tuples. Lists become tuples too, so that rows can be counted."""
    rows = program.rows(f"query {graph}", query)
    return [tuple(tuple(cell) if isinstance(cell, list) else cell for cell in row.values()) for row in rows]


def same(what: str, found: Iterable[Hashable], wanted: Iterable[Hashable]) -> None:
    """Compares rows in any order. A row that is there twice counts twice."""
    one, other = Counter(found), Counter(wanted)
    extra, missing = list((one - other).elements()), list((other - one).elements())
    assert one == other, f"{what}: {len(extra)} rows too many, such as {extra[:3]}; {len(missing)} missing, such as {missing[:3]}"


def version(program: Program, graph: str) -> int:
    [(last,)] = table(program, graph, "CALL graph.versions() YIELD version RETURN max(version)")
    return int(last)


def load(program: Program, adapter: str, source: pathlib.Path) -> int:
    """Runs a reference adapter into the graph of its name, and returns the version after that."""
    program.run(f"adapter run --graph {adapter}", str(ADAPTERS / adapter), "--from", str(source))
    return version(program, adapter)


def licence_of(adapter: str) -> dict[str, str]:
    return dict(tomllib.loads((ADAPTERS / adapter / "adapter.toml").read_text(encoding="utf-8"))["licence"])


def check_provenance(program: Program, adapter: str, files: Iterable[str]) -> None:
    """Every commit records the whole licence, and those that change elements name their file."""
    commits = program.rows(f"query {adapter}", "CALL graph.commits() YIELD source, activity, nodes, relationships RETURN *")
    for commit in commits:
        assert all(text in (commit["activity"] or "") for text in licence_of(adapter).values()), f"no licence in {commit}"
    sources = {commit["source"] for commit in commits if commit["nodes"] or commit["relationships"]}
    same("the sources of commits", sources, (f"adapter {adapter}: {file}" for file in files))

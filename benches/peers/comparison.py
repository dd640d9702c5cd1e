"""Loads one graph into Retrograph, Neo4j and DuckDB, asks each the same queries, and prints a table in Markdown.

The databases run one after the other. A file of queries is in TOML, and has a table for each, with the keys `cypher` and `sql`.
"""
import argparse
import sys
import tempfile
import tomllib
from collections.abc import Callable, Iterable
from dataclasses import dataclass
from pathlib import Path
from statistics import fmean, geometric_mean
from typing import Any

from bolt_servers import neo4j
from past import figure
from present import row
from snb_parameters import Values
from trials import Ask, Trial, faults, heading, ratio, repeated, verdict
from trials_bolt import Store, over_bolt
from trials_duckdb import in_duckdb

HERE = Path(__file__).parent

OWN, FIRST, PEERS = "Retrograph", "Retrograph's first run", ("Neo4j", "DuckDB")

# Neo4j becomes faster while Java compiles the code that a query uses.
JVM_WARMING_SECONDS = 3

Queries = dict[str, dict[str, Any]]

# By query, and then by database.
Results = dict[str, dict[str, Trial]]


def read_queries(*names: str) -> Queries:
    return {name: query for file in names for name, query in tomllib.loads((HERE / file).read_text()).items()}


@dataclass
class Graph:
    """A generated graph, and what the databases need beside its files."""

    # The arguments of an import.
    files: list[str]
    # The labels whose `id` is unique.
    labels: Iterable[str]
    # SQL that makes further tables.
    derived: str
    parameters: list[Values]

    def schema(self) -> list[str]:
        return [f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE" for label in self.labels]


@dataclass
class Run:
    """The comparison at one size."""

    options: argparse.Namespace
    size: float
    # A folder that it may fill.
    folder: Path

    def chosen(self, queries: Queries) -> Queries:
        return {name: query for name, query in queries.items() if not self.options.queries or name in self.options.queries}

    def store(self, name: str, files: list[str], schema: list[str]) -> Store:
        return Store(self.options.binary.resolve(), self.folder / name, files, schema, self.options.seconds)

    def announce(self, step: str) -> None:
        print(f"size {self.size:g}, {step} …", file=sys.stderr, flush=True)

    def compare(self, graph: Graph, store: Store, queries: Queries, *, first_runs: bool) -> list[str]:
        """Asks all databases, prints the table, and gives the faults."""
        if not queries:
            return []
        results: Results = {name: {} for name in queries}
        seconds, peers = self.options.seconds, [peer for peer in PEERS if peer.lower() in self.options.only]

        def ask_peer(peer: str, ask: Ask, language: str, warming_seconds: float = 0) -> None:
            for name, query in queries.items():
                self.announce(f"{peer}, {name}")
                results[name][peer] = repeated(ask, query[language], graph.parameters, seconds, warming_seconds)

        for name, query in queries.items() if first_runs else ():
            self.announce(f"{FIRST}, {name}")
            results[name][FIRST] = store.first(query["cypher"], graph.parameters[0])
        with store.warm() as server:
            for name, query in queries.items():
                self.announce(f"{OWN}, {name}")
                results[name][OWN] = server.repeated(query["cypher"], graph.parameters)
        if "Neo4j" in peers:
            with neo4j(self.options.packages / "neo4j")(graph.files, graph.schema(), self.folder / "neo4j") as session:
                ask_peer("Neo4j", over_bolt(session, seconds), "cypher", JVM_WARMING_SECONDS)
        if "DuckDB" in peers:
            with in_duckdb(graph.files, graph.derived, self.folder / "duckdb", seconds) as ask:
                ask_peer("DuckDB", ask, "sql")
        self.report(results, peers, first_runs)
        return [fault for name, trials in results.items() for fault in faults(name, trials)]

    def report(self, results: Results, peers: list[str], first_runs: bool) -> None:
        seconds = self.options.seconds
        own_columns = ["first, ms", "warm, ms", "first / warm"] if first_runs else ["warm, ms"]
        peer_columns = [column for peer in peers for column in (f"{peer}, ms", f"× {peer}")]
        heading(f"Queries, size {self.size:g}", ["query", "rows", *own_columns, *peer_columns, "answers"])
        for name, trials in results.items():
            own = trials[OWN]
            cells = [trials[FIRST].cell(), own.cell(), ratio(trials[FIRST], own, seconds)] if first_runs else [own.cell()]
            cells += [cell for peer in peers for cell in (trials[peer].cell(), ratio(own, trials[peer], seconds))]
            counts = {number: len(rows) for trial in trials.values() for number, rows in trial.answers}
            row(name, figure(fmean(counts.values())) if counts else "", *cells, verdict(trials, peers))
        print(f"\nRows are the mean of an answer. × is Retrograph's warm time over the peer's. The timeout is {seconds:g} s.")
        for peer in peers:
            print(summary(results, peer), flush=True)


def summary(results: Results, peer: str) -> str:
    """The geometric mean and the worst of the ratios to a peer, and the queries that have no ratio."""
    times = {name: (trials[OWN].median_ms, trials[peer].median_ms) for name, trials in results.items()}
    ratios = {name: own / other for name, (own, other) in times.items() if own and other}
    text = f"Against {peer}, {len(ratios)} of {len(results)} queries have a ratio."
    if ratios:
        worst = max(ratios, key=lambda name: ratios[name])
        mean = geometric_mean(ratios.values())
        text += f" The geometric mean is {figure(mean)}, and the worst is {figure(ratios[worst])} ({worst})."
    for database in (OWN, peer):
        failures = {name: failure for name, trials in results.items() if (failure := trials[database].failure)}
        if failures:
            text += f" Left out for {database}: {', '.join(f'{name} ({failure.reason})' for name, failure in failures.items())}."
    return text


def main(description: str, names: Iterable[str], at_size: Callable[[Run], list[str]]) -> None:
    """Runs a comparison at each size, and fails if it has found faults. `names` are those of all its queries."""
    parser = argparse.ArgumentParser(description=description.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    place = "where Neo4j is installed, and the data is meanwhile"
    parser.add_argument("--packages", default=Path("target/peers"), type=Path, help=place)
    parser.add_argument("--sizes", default=[1, 10], type=float, nargs="+", help="multiples of the graph, from 0.1 on")
    databases = [name.lower() for name in (OWN, *PEERS)]
    parser.add_argument("--only", default=databases, choices=databases, nargs="+", help="Retrograph is asked in any case")
    parser.add_argument("--queries", choices=list(names), nargs="+", metavar="NAME", help="some of %(choices)s")
    parser.add_argument("--seconds", default=30.0, type=float, help="the timeout of each run of a query")
    parser.add_argument("--seed", default=42, type=int)
    options = parser.parse_args()
    if min(options.sizes) < 0.1 or options.seconds < 0.001:
        parser.error("it takes at least the size 0.1, and a millisecond")
    options.packages = options.packages.resolve()
    options.packages.mkdir(parents=True, exist_ok=True)
    found = []
    for size in options.sizes:
        with tempfile.TemporaryDirectory(dir=options.packages) as name:
            found += [f"size {size:g}, {fault}" for fault in at_size(Run(options, size, Path(name)))]
    if found:
        sys.exit("\n".join(found))

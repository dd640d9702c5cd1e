"""Asks Retrograph and Neo4j the queries of LDBC SNB Interactive v1 about one network, and prints a table in Markdown.

The queries stand in snb/: complex reads (IC), short reads (IS) and inserts (INS). Those in everyday/ are of kinds
that this benchmark lacks. Both get the same texts and the same parameters through the same driver, one after the other,
and all their answers are compared.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/snb.py --binary PROGRAM
"""
import argparse
import sys
import tempfile
from pathlib import Path
from typing import Any

import snb_data
import snb_ldbc
from bolt_servers import neo4j, retrograph
from past import figure
from present import quantile, row
from present_asking import client
from snb_asking import Found, Plan, ask, ask_within
from snb_files import arguments
from snb_parameters import Parameters

# What queries begin with.
UNIQUE = ("Person", "Message", "Forum", "Tag", "Place", "Organisation")
NAMED = (("Person", "firstName"), ("Country", "name"), ("Tag", "name"), ("TagClass", "name"))
SCHEMA = [
    *(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE" for label in UNIQUE),
    *(f"CREATE INDEX FOR (n:{label}) ON (n.{key})" for label, key in NAMED),
]

Results = dict[str, dict[str, Found]]

LEGEND = (
    "Rows: in an answer, on average; an insert has one, which tells how much it made. "
    "Bound: one read of memory for each row that scans, seeks and expands found, and each relationship that a search passed; "
    "a whole call within a process takes so many times as long, and the operators of the server by PROFILE. "
    "Ratio: how many times Retrograph's median the other one is. *: fewer calls than asked for, as time ran out."
)


def difference(found: list[Any], beside: list[Any]) -> str:
    """The first answer that is not the same, if there is one. 1 and 1.0 are not."""
    for number, (one, other) in enumerate(zip(found, beside, strict=False)):
        if repr(one) != repr(other):
            rows = [f"{a} and {b}" for a, b in zip(one, other, strict=False) if repr(a) != repr(b)]
            return f"question {number}: {rows[0] if rows else f'{len(one)} and {len(other)} rows'}"
    return ""


def times(found: Found) -> list[str]:
    """Median and p99 in milliseconds, or why there are none."""
    if found.failure:
        return [found.failure if found.failure.startswith(">") else "refused", ""]
    mark = "*" if found.cut_short else ""
    return [figure(quantile(found.times, share) / 1000) + mark for share in (0.5, 0.99)]


def ratio(own: Found, other: Found) -> str:
    """How many times as long the other one takes."""
    return "" if own.failure or other.failure else figure(quantile(other.times, 0.5) / quantile(own.times, 0.5))


def report(results: Results, memory_read: float) -> None:
    """The table, and below it what went wrong. A read at a random place in memory takes so many nanoseconds."""
    own, *others = results.values()
    measured = [f"{database}, {what}" for database in results for what in ("median, ms", "p99, ms")]
    titles = ["query", "rows", "× bound", "× bound, profiled", *measured, *["ratio", "answers"] * len(others)]
    row(*titles)
    row(*["---"] * len(titles))
    remarks = []
    for name, found in own.items():
        cells = [figure(sum(map(len, found.answers)) / max(len(found.answers), 1))]
        bound = found.touched * memory_read
        cells += [figure(took / bound) if bound else "" for took in (found.nanoseconds_within, found.nanoseconds)]
        cells += [cell for of in results.values() for cell in times(of[name])]
        remarks += [f"{database}, {name}: {of[name].failure}" for database, of in results.items() if of[name].failure]
        for other in others:
            differs = difference(found.answers, other[name].answers)
            compared = min(len(found.answers), len(other[name].answers))
            cells += [ratio(found, other[name]), "differ" if differs else f"{compared} same" if compared else "none"]
            remarks += [f"{name} differs, {differs}"] if differs else []
        row(name, *cells)
    print(f"\n{LEGEND} A read of memory takes {memory_read:.1f} ns.", *remarks, sep="\n")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    place = "where Neo4j is installed, and the data is meanwhile"
    parser.add_argument("--packages", default=Path("target/peers"), type=Path, help=place)
    parser.add_argument("--only", choices=["retrograph"], help="do not ask Neo4j")
    parser.add_argument("--people", default=10_000, type=int, help="in the network that is drawn")
    parser.add_argument("--ldbc", type=Path, help="LDBC's own data (static/ and dynamic/) in place of a drawn network")
    parser.add_argument("--seed", default=42, type=int)
    parser.add_argument("--calls", default=200, type=int, help="how often each query is asked at most")
    parser.add_argument("--compared", default=20, type=int, help="how many answers to each read are compared")
    parser.add_argument("--seconds", default=5.0, type=float, help="how long each read is asked at most")
    options = parser.parse_args()
    if options.people < 2:
        parser.error("nobody knows anybody among fewer than two people")
    packages = options.packages.resolve()
    packages.mkdir(parents=True, exist_ok=True)
    servers = {"Retrograph": retrograph(options.binary.resolve())}
    if not options.only:
        servers["Neo4j"] = neo4j(packages / "neo4j")

    results = {}
    # The folder of temporary files may be in memory, where a commit is not on disk.
    with tempfile.TemporaryDirectory(dir=packages) as name:
        files = Path(name) / "files"
        files.mkdir()
        if options.ldbc:
            snb_ldbc.convert(options.ldbc, files)
        else:
            snb_data.generate(files, options.people, options.seed)
        parameters = Parameters(files, options.seed)
        reads = [parameters.read() for _ in range(options.calls)]
        inserts = [parameters.insert() for _ in range(options.calls)]
        warming = [parameters.read() for _ in range(options.calls)]
        plan = Plan(reads, warming, inserts, options.compared, options.seconds)
        for database, server in servers.items():
            print(f"{database} …", file=sys.stderr, flush=True)
            with server(arguments(files), SCHEMA, Path(name) / database) as asked:
                results[database] = ask(asked, plan, database == "Retrograph")
        memory_read = ask_within(client(options.binary), Path(name) / "Retrograph", plan, results["Retrograph"])
    report(results, memory_read)


if __name__ == "__main__":
    main()

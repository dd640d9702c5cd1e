"""Times joins in Retrograph behind time clauses, each beside a simpler way to read the same state.

One graph has stated valid times, and is read at a past instant. A plain graph holds just the elements that were valid then. It
is read in the present, then changed, and then read at its earlier version, both as of it and as a range of that one version.
"""
from datetime import date, timedelta
from pathlib import Path
from random import Random

from comparison import Queries, Results, Run, read_queries
from present import row
from trials import faults, heading, ratio, verdict

QUERIES = read_queries("patterns/times.toml")

# The counts are those of the size 1. Some of these elements are not valid at the instant.
NODES = {"S": 2000, "T": 200, "P": 20_000}
RELATIONSHIPS = {"AT": ("S", "T", 4000), "IN": ("P", "T", 40_000)}
GROUPS = 20

# Periods are ranges of days since `BEGIN`. One that reaches `DAYS` has no end.
BEGIN, DAYS, INSTANT = date(2015, 1, 1), 3000, 2000

CHANGES = ("MATCH (p:P) WHERE p.id % 10 = 0 SET p.g = p.g + 1", "MATCH (s:S) WHERE s.id % 10 = 0 DETACH DELETE s")

PLAIN, VALID, VERSION, RANGE = "plain graph", "VALID_TIME AS OF", "AS OF VERSION", "SYSTEM_TIME BETWEEN"


def day(number: int) -> str:
    return str(BEGIN + timedelta(days=number)) if number < DAYS else ""


def within(rng: Random, outer: range) -> range:
    """A period within another. It tends to begin early, and half of all last to the end."""
    start = outer.start + int(len(outer) * rng.random() ** 3)
    return range(start, outer.stop if rng.random() < 0.5 else rng.randint(start + 1, outer.stop))


def write(folder: Path, size: float, seed: int) -> tuple[list[str], list[str]]:
    """Writes both graphs, and gives the arguments of the import with stated times and of the plain one."""
    rng, stated, plain = Random(seed), list[str](), list[str]()

    def both(option: str, name: str, header: str, rows: list[tuple[str, range]]) -> None:
        timed = [f"{header},:VALID_FROM,:VALID_TO", *(f"{fields},{day(held.start)},{day(held.stop)}" for fields, held in rows)]
        valid = [header, *(fields for fields, held in rows if INSTANT in held)]
        for files, path, lines in ((stated, folder / f"stated_{name}.csv", timed), (plain, folder / f"plain_{name}.csv", valid)):
            path.write_text("\n".join([*lines, ""]))
            files.append(f"--{option}={name}={path}")

    periods = {label: [within(rng, range(DAYS)) for _ in range(round(count * size))] for label, count in NODES.items()}
    for label, own in periods.items():
        nodes = [(f"{id},{rng.randrange(GROUPS)}", held) for id, held in enumerate(own)]
        both("nodes", label, f"id:ID({label}){{id-type:long}},g:long", nodes)
    for kind, (start, end, count) in RELATIONSHIPS.items():
        rows: list[tuple[str, range]] = []
        while len(rows) < count * size:
            one, other = rng.randrange(len(periods[start])), rng.randrange(len(periods[end]))
            first, second = periods[start][one], periods[end][other]
            # A relationship can be valid only while both of its nodes are.
            if shared := range(max(first.start, second.start), min(first.stop, second.stop)):
                rows.append((f"{one},{other}", within(rng, shared)))
        both("relationships", kind, f":START_ID({start}),:END_ID({end})", rows)
    return stated, plain


def measure(run: Run, queries: Queries) -> Results:
    stated, plain = write(run.folder, run.size, run.options.seed)
    results: Results = {name: {} for name in queries}
    with run.store("stated", stated, []).warm() as server:
        for name, query in queries.items():
            results[name][VALID] = server.repeated(f"FOR VALID_TIME AS OF date('{day(INSTANT)}') {query['cypher']}", [{}])
    with run.store("plain", plain, []).warm() as server:
        for name, query in queries.items():
            results[name][PLAIN] = server.repeated(query["cypher"], [{}])
        version = server.session.run("CALL graph.versions() YIELD version RETURN max(version)").value()[0]
        for change in CHANGES:
            server.session.run(change).consume()
        for name, query in queries.items():
            text = query.get("cypher_in_range", query["cypher"])
            results[name][VERSION] = server.repeated(f"AS OF VERSION {version} {text}", [{}])
            results[name][RANGE] = server.repeated(f"FOR SYSTEM_TIME BETWEEN {version} AND {version} {text}", [{}])
    return results


def compare(run: Run, queries: Queries) -> list[str]:
    """Prints the table, and gives the faults."""
    if not queries:
        return []
    run.announce("valid time")
    results, pairs = measure(run, queries), ((VALID, PLAIN), (RANGE, VERSION))
    columns = [column for timed, base in pairs for column in (f"{timed}, ms", f"{base}, ms", "ratio")]
    heading(f"Valid time, size {run.size:g}", ["query", *columns, "answers"])
    for name, trials in results.items():
        cells = []
        for timed, base in pairs:
            cells += [trials[timed].cell(), trials[base].cell(), ratio(trials[timed], trials[base], run.options.seconds)]
        row(name, *cells, verdict(trials, [PLAIN]))
    return [fault for name, trials in results.items() for fault in faults(name, trials)]

"""Times the commands that pass a whole graph, beside DuckDB where it has the like, and prints a table in Markdown.

Each is run on a graph of people and on one of a tenth of its size. What was exported is imported again, and has to have the sums
that DuckDB finds in the first files.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/jobs.py --binary PROGRAM
"""
import argparse
import json
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median
from time import perf_counter

import duckdb
from past import figure
from present import row
from present_bolt import CONSTRAINT, files
from present_duckdb import TABLES
from social import Graph

# Seconds by job.
Times = dict[str, float]

SUMS = "MATCH (a)-[k:KNOWS]->(b) RETURN sum(a.id), sum(b.id), sum(k.since)"


def of_retrograph(program: Path, folder: Path, work: Path) -> tuple[Times, list[int]]:
    """How long each command takes, opening and closing the store included, and the sums."""
    jobs = {
        "import of CSV": ["import", "csv", "--graph", "people", *files(folder)],
        "unique constraint": ["query", "people", CONSTRAINT],
        "index on nodes": ["query", "people", "CREATE INDEX FOR (a:Person) ON (a.name)"],
        "`verify --store`": ["verify", "--store"],
        "export of CSV": ["export", "people", "--format", "csv", "--to", "csv"],
        "export of JSON Lines": ["export", "people", "--to", "all.jsonl"],
        "export of the history": ["export", "people", "--history", "--to", "history.jsonl"],
        "import of JSON Lines": ["import", "jsonl", "--graph", "again", "all.jsonl"],
    }

    def run(arguments: list[str]) -> str:
        done = subprocess.run([program, *arguments, "--data", "data"], cwd=work, check=False, capture_output=True, text=True)
        if done.returncode != 0:
            sys.exit(f"{' '.join(arguments)}: {done.stderr}")
        return done.stdout

    times = {}
    for name, arguments in jobs.items():
        begin = perf_counter()
        run(arguments)
        times[name] = perf_counter() - begin
    return times, list(json.loads(run(["query", "again", SUMS, "--output", "json"])).values())


def of_duckdb(folder: Path, work: Path) -> tuple[Times, list[int]]:
    """The same with two tables, of which that of relationships has an index on their starts."""
    times: Times = {}
    with duckdb.connect(work / "first") as first, duckdb.connect(work / "again") as again:
        first.execute(TABLES)
        again.execute(TABLES)

        def run(name: str, database: duckdb.DuckDBPyConnection, statement: str, *paths: Path) -> None:
            begin = perf_counter()
            database.execute(statement, [str(path) for path in paths]).execute("CHECKPOINT")
            times[name] = times.get(name, 0) + perf_counter() - begin

        for table, file in (("person", "people.csv"), ("knows", "knows.csv")):
            run("import of CSV", first, f"INSERT INTO {table} FROM read_csv(?, header = false)", folder / file)
            run("export of CSV", first, f"COPY {table} TO ? (FORMAT csv)", work / file)
            run("export of JSON Lines", first, f"COPY {table} TO ? (FORMAT json)", work / table)
            run("import of JSON Lines", again, f"INSERT INTO {table} FROM read_json(?)", work / table)
        run("import of CSV", first, "CREATE INDEX known ON knows (id)")
        run("import of JSON Lines", again, "CREATE INDEX known ON knows (id)")
        run("unique constraint", first, "CREATE UNIQUE INDEX ids ON person (id)")
        run("index on nodes", first, "CREATE INDEX names ON person (name)")
        return times, list(first.execute("SELECT sum(id), sum(other), sum(since) FROM knows").fetchall()[0])


def measure(programs: list[Path], graph: Graph, place: Path, rounds: int) -> list[Times]:
    """The medians of DuckDB and of each program, which take turns."""
    with tempfile.TemporaryDirectory(dir=place) as name:
        folder = Path(name)
        graph.write(folder)

        def once(program: Path | None) -> tuple[Times, list[int]]:
            with tempfile.TemporaryDirectory(dir=folder) as work:
                return of_retrograph(program, folder, Path(work)) if program else of_duckdb(folder, Path(work))

        found = [[once(program) for program in [None, *programs]] for _ in range(rounds)]
    if len(different := {tuple(sums) for turn in found for _, sums in turn}) > 1:
        sys.exit(f"the sums differ: {different}")
    return [{job: median(times[job] for times, _ in runs) for job in runs[0][0]} for runs in zip(*found, strict=True)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    parser.add_argument("--beside", default=[], nargs="+", type=Path, help="other builds of it")
    parser.add_argument("--place", default=Path("target/peers"), type=Path, help="where the data is meanwhile")
    parser.add_argument("--people", default=100_000, type=int, help="each of whom knows 20 on average")
    parser.add_argument("--rounds", default=3, type=int)
    options = parser.parse_args()
    if options.people < 2000 or options.rounds < 1:
        parser.error("it takes at least 2,000 people and one round")
    programs, place = [path.resolve() for path in [options.binary, *options.beside]], options.place.resolve()
    place.mkdir(parents=True, exist_ok=True)
    _, small = measure(programs[:1], Graph(options.people // 10, 2 * options.people, 42), place, options.rounds)
    peer, own, *others = measure(programs, Graph(options.people, 20 * options.people, 42), place, options.rounds)
    titles = ["job", "s", "× a tenth of the graph", "× DuckDB", *(f"× {path}" for path in options.beside)]
    row(*titles)
    row(*["---"] * len(titles))
    for job, seconds in own.items():
        row(job, figure(seconds), *(figure(seconds / of[job]) if job in of else "" for of in [small, peer, *others]))


if __name__ == "__main__":
    main()

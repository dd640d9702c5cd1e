"""Makes the single writes of `present.py` to the embedded Retrograph and to SQLite, but in turns, and prints a table in Markdown.

Each is one sync, and the speed of a shared disk drifts by more than the two differ.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/writing.py --binary PROGRAM
"""
import argparse
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import median
from time import perf_counter

import present_bolt
import present_embedded
import present_sql
import present_sqlite
from past import figure
from present import quantile, row
from present_asking import client
from social import WRITES, Graph, Values

NODE, RELATIONSHIP, _ = WRITES

# Writes of each kind, and the microseconds that each has taken.
Writes = dict[str, list[Values]]
Times = dict[str, list[float]]


def write_embedded(program: Path, folder: Path, writes: Writes) -> Times:
    """A process opens the graph, builds its read images, and times each write by itself."""
    names = {kind: [f"{kind} {number}" for number in range(len(calls))] for kind, calls in writes.items()}
    plan = {
        name: {"text": present_bolt.QUERIES[kind], "warming": [], "timed": [values]}
        for kind, calls in writes.items()
        for name, values in zip(names[kind], calls, strict=True)
    }
    (folder / "plan.json").write_text(json.dumps(plan))
    nanoseconds = json.loads(subprocess.check_output([*client(program), folder, "once", folder / "data", "present"]))
    return {kind: [nanoseconds[name] / 1e3 for name in names[kind]] for kind in writes}


def write_sqlite(database: sqlite3.Connection, writes: Writes) -> Times:
    def timed(kind: str, values: Values) -> float:
        begin = perf_counter()
        database.execute(present_sql.QUERIES[kind], values)
        return 1e6 * (perf_counter() - begin)

    return {kind: [timed(kind, values) for values in calls] for kind, calls in writes.items()}


def compare(program: Path, folder: Path, database: sqlite3.Connection) -> None:
    """Ends the program unless both have as many people and relationships."""
    for name in ("people", "relationships"):
        asked = [str(program), "query", "present", present_bolt.QUERIES[name], "--data", f"{folder}/data", "--output", "json"]
        own, other = tuple(json.loads(subprocess.check_output(asked)).values()), database.execute(present_sql.QUERIES[name]).fetchone()
        if own != other:
            sys.exit(f"Retrograph has {own} {name}, SQLite {other}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    parser.add_argument("--place", default=Path("target/peers"), type=Path, help="where the data is meanwhile")
    parser.add_argument("--people", default=100_000, type=int, help="each of whom knows 20 on average")
    parser.add_argument("--calls", default=1000, type=int, help="of each kind in a round; the second half counts")
    parser.add_argument("--rounds", default=21, type=int)
    options = parser.parse_args()
    # Drawing pairs that are new would take for ever.
    if min(options.calls, options.rounds) < 1 or 20 * options.people + options.calls * options.rounds > options.people**2 // 8:
        parser.error("it takes at least one call and one round, and people enough for the relationships that are written")
    program, graph = options.binary.resolve(), Graph(options.people, 20 * options.people, 42)
    options.place.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=options.place) as name:
        folder = Path(name).resolve()
        graph.write(folder)
        present_embedded.load(str(program), folder, folder / "data")
        database = present_sqlite.load(folder, folder / "sqlite")
        rounds = []
        for first in range(options.people, options.people + options.calls * options.rounds, options.calls):
            numbers = range(first, first + options.calls)
            writes = {NODE: [graph.person(number) for number in numbers], RELATIONSHIP: [graph.acquaintance() for _ in numbers]}
            # What the one before has left to be written is not to count.
            os.sync()
            own = write_embedded(program, folder, writes)
            os.sync()
            rounds.append((own, write_sqlite(database, writes)))
        compare(program, folder, database)
        database.close()
    titles = ["median, µs", "embedded", "SQLite", "× Retrograph, median of the rounds", "least", "most"]
    row(*titles)
    row(*["---"] * len(titles))
    for kind in (NODE, RELATIONSHIP):
        medians = [[quantile(times[kind], 0.5) for times in both] for both in rounds]
        ratios = [other / own for own, other in medians]
        row(kind, *map(figure, [*map(median, zip(*medians, strict=True)), median(ratios), min(ratios), max(ratios)]))


if __name__ == "__main__":
    main()

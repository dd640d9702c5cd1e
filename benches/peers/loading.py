"""Loads the files of `present.py` into Retrograph and DuckDB as that does, but many times in turns, and prints a table in Markdown.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/loading.py --binary PROGRAM
"""
import argparse
import os
import tempfile
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from statistics import median

import present_duckdb
import present_embedded
from past import figure
from present import row
from social import Graph


def load(program: Path | None, folder: Path) -> float:
    """The seconds that a program takes, or DuckDB."""
    with tempfile.TemporaryDirectory(dir=folder) as name:
        # What the one before has left to be written is not to count.
        os.sync()
        if program:
            return present_embedded.load(str(program), folder, Path(name) / "data")
        database, seconds = present_duckdb.load(folder, Path(name) / "data")
        database.close()
        return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    parser.add_argument("--beside", default=[], nargs="+", type=Path, help="other builds of it")
    parser.add_argument("--place", default=Path("target/peers"), type=Path, help="where the data is meanwhile")
    parser.add_argument("--people", default=100_000, type=int, help="each of whom knows 20 on average")
    parser.add_argument("--rounds", default=15, type=int)
    options = parser.parse_args()
    if options.people < 200 or options.rounds < 1:
        parser.error("it takes at least 200 people and one round")
    programs = [None, options.binary.resolve(), *(path.resolve() for path in options.beside)]
    options.place.mkdir(parents=True, exist_ok=True)
    # Each load has a new process, as in present.py.
    with tempfile.TemporaryDirectory(dir=options.place) as name, ProcessPoolExecutor(1, max_tasks_per_child=1) as processes:
        folder = Path(name).resolve()
        Graph(options.people, 20 * options.people, 42).write(folder)
        rounds = [[processes.submit(load, program, folder).result() for program in programs] for _ in range(options.rounds)]
    titles = ["loading", "median, s", "× DuckDB, median of the rounds", "least", "most"]
    row(*titles)
    row(*["---"] * len(titles))
    for at, title in enumerate(["DuckDB", "Retrograph", *map(str, options.beside)]):
        ratios = [times[at] / times[0] for times in rounds]
        row(title, *map(figure, [median(times[at] for times in rounds), median(ratios), min(ratios), max(ratios)]))


if __name__ == "__main__":
    main()

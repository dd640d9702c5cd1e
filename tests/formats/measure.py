"""Times loading the same nodes and relationships from Parquet and from CSV.

    REQUIREMENTS=tests/requirements.txt scripts/python.sh -m tests.formats.measure target/release/retrograph
"""
import argparse
import pathlib
import shutil
import statistics
import subprocess
import time

import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet as pq

from tests.harness.program import ENVIRONMENT, Program, workplace

from .people import together

# CSV has to be told the types that Parquet has, so that both give the same graph.
TYPES = {"parquet": "", "csv": "--id-type integer --column age:int --column score:double --column since:int"}
SUMMARY = """
MATCH (p:Person) WITH count(p) AS nodes, sum(p.id + p.age + size(p.name) + toInteger(p.score * 4)) AS nodeSum
MATCH (a)-[k:KNOWS]->(b) RETURN nodes, nodeSum, count(k) AS relationships, sum(a.id + 2 * b.id + k.since) AS relationshipSum
"""


def write_files(program: Program, count: int) -> None:
    people, pairs = range(count), range(2 * count)
    tables = {
        "people": {
            "id": list(people),
            "name": [f"Person {n}" for n in people],
            "age": [n % 90 for n in people],
            "score": [n % 1_000 / 4 for n in people],
        },
        "knows": {
            "from": [n // 2 for n in pairs],
            "to": [n * 2_654_435_761 % count for n in pairs],
            "since": [1980 + n % 45 for n in pairs],
        },
    }
    for name, columns in tables.items():
        table = pa.table(columns)
        pq.write_table(table, program.folder / f"{name}.parquet")
        pyarrow.csv.write_csv(table, program.folder / f"{name}.csv", pyarrow.csv.WriteOptions(quoting_style="none"))


def seconds_to_load(program: Program, form: str) -> float:
    """The time of the whole command, with a new data directory."""
    shutil.rmtree(program.folder / form, ignore_errors=True)
    arguments = f"import {form} --data {form} --graph g {together(f'people.{form}', f'knows.{form}')} {TYPES[form]}"
    start = time.perf_counter()
    subprocess.run([program.path, *arguments.split()], cwd=program.folder, env=ENVIRONMENT, stdout=subprocess.DEVNULL, check=True)
    return time.perf_counter() - start


def compare(program: Program, count: int, runs: int) -> None:
    write_files(program, count)
    times: dict[str, list[float]] = {form: [] for form in TYPES}
    # The formats take turns, so that a busy moment of the machine does not fall on one alone.
    for _ in range(runs):
        for form, seconds in times.items():
            seconds.append(seconds_to_load(program, form))
    (of_parquet,), (of_csv,) = (program.on(form).rows("query g", SUMMARY) for form in TYPES)
    assert of_parquet == of_csv and (of_csv["nodes"], of_csv["relationships"]) == (count, 2 * count), (of_parquet, of_csv)
    print(f"{count:,} nodes and {2 * count:,} relationships, median of {runs}")
    for form, seconds in times.items():
        print(f"{form:8} {statistics.median(seconds):7.2f} s  ({min(seconds):.2f} to {max(seconds):.2f})")
    print(f"Parquet takes {statistics.median(times['parquet']) / statistics.median(times['csv']):.2f} times as long as CSV")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
    parser.add_argument("--nodes", type=int, default=1_000_000, metavar="N", help="measure N nodes and 2N relationships")
    parser.add_argument("--runs", type=int, default=3, metavar="N", help="measure each format N times (default: 3)")
    options = parser.parse_args()
    if min(options.nodes, options.runs) < 1:
        parser.error("--nodes and --runs must be at least 1")
    with workplace(options.program) as opened:
        compare(opened, options.nodes, options.runs)

#!/usr/bin/env python3
"""Runs examples/spark/analyse.py on a Parquet export, and compares its result with one computed from AS OF.

    REQUIREMENTS=examples/spark/requirements.txt scripts/python.sh -m tests.parquet.test_spark target/debug/retrograph JARS

It needs Java 25 or later. Maven fetches GraphFrames into the folder JARS.
"""
import collections
import math
import os
import pathlib
import subprocess
import sys
import tempfile

from pyspark.sql import SparkSession

from .exported import EXAMPLES, Exported

ARTIFACTS = ("graphframes-spark4_2.13", "graphframes-graphx-spark4_2.13")
GRAPHFRAMES = "0.12.3"
ITERATIONS, RESET_PROBABILITY = 5, 0.15
SETTINGS = {"spark.master": "local[2]", "spark.ui.enabled": "false", "spark.sql.shuffle.partitions": "2"}

Edges = list[tuple[int, int]]


def fetch_jars(folder: pathlib.Path) -> str:
    jars = [folder / f"{artifact}-{GRAPHFRAMES}.jar" for artifact in ARTIFACTS]
    for artifact, jar in zip(ARTIFACTS, jars, strict=True):
        if not jar.exists():
            wanted = [f"-Dartifact=io.graphframes:{artifact}:{GRAPHFRAMES}", f"-DoutputDirectory={folder}"]
            subprocess.run(["mvn", "-q", "-B", "dependency:copy", *wanted], check=True)
    return ",".join(map(str, jars))


def page_rank(nodes: list[int], edges: Edges) -> dict[int, float]:
    """The ranks after a fixed number of iterations, scaled so that their mean is 1."""
    degrees = collections.Counter(start for start, _ in edges)
    ranks = dict.fromkeys(nodes, 1.0)
    for _ in range(ITERATIONS):
        later = dict.fromkeys(nodes, RESET_PROBABILITY)
        for start, end in edges:
            later[end] += (1 - RESET_PROBABILITY) * ranks[start] / degrees[start]
        ranks = later
    scale = len(nodes) / sum(ranks.values())
    return {node: rank * scale for node, rank in ranks.items()}


def components(nodes: list[int], edges: Edges) -> set[frozenset[int]]:
    of_node = {node: frozenset([node]) for node in nodes}
    for start, end in edges:
        joined = of_node[start] | of_node[end]
        of_node |= dict.fromkeys(joined, joined)
    return set(of_node.values())


def check(spark: SparkSession, exported: Exported, jars: str, instant: str, result: pathlib.Path) -> None:
    submit = [str(pathlib.Path(sys.executable).with_name("spark-submit")), "--jars", jars]
    submit += [part for name, value in SETTINGS.items() for part in ("--conf", f"{name}={value}")]
    job = [str(EXAMPLES / "spark/analyse.py"), str(exported.files), instant, str(result), "--iterations", str(ITERATIONS)]
    done = subprocess.run([*submit, *job], capture_output=True, text=True, cwd=result.parent, check=False)
    assert done.returncode == 0, done.stdout[-4000:] + done.stderr[-4000:]
    found = spark.read.parquet(str(result)).collect()

    as_of = f"AS OF datetime('{instant}')"
    labels = {row["id"]: sorted(row["labels"]) for row in exported.rows(f"{as_of} MATCH (n) RETURN id(n) AS id, labels(n) AS labels")}
    edges = [(row["a"], row["b"]) for row in exported.rows(f"{as_of} MATCH (a)-->(b) RETURN id(a) AS a, id(b) AS b")]
    assert edges and sorted((row.id, row.labels) for row in found) == sorted(labels.items()), instant
    ranks, groups = page_rank(list(labels), edges), collections.defaultdict(set)
    for row in found:
        assert math.isclose(row.pagerank, ranks[row.id], rel_tol=1e-9), (instant, row, ranks[row.id])
        groups[row.component].add(row.id)
    assert set(map(frozenset, groups.values())) == components(list(labels), edges), instant
    print(f"Spark agrees with AS OF {instant}: {len(labels)} nodes, {len(edges)} relationships, {len(groups)} components")


def main(program: str, jars: str) -> None:
    os.environ |= {"SPARK_LOCAL_IP": "127.0.0.1", "PYSPARK_PYTHON": sys.executable}
    with tempfile.TemporaryDirectory() as folder:
        exported, fetched = Exported(program, pathlib.Path(folder)), fetch_jars(pathlib.Path(jars).resolve())
        spark = SparkSession.builder.config(map=SETTINGS).getOrCreate()
        times = exported.commit_times()
        for number, instant in enumerate((times[len(times) // 2], times[-1])):
            check(spark, exported, fetched, instant, pathlib.Path(folder) / f"result-{number}")
        # The job reads only some columns. Spark must also accept all the others.
        for name in ("nodes", "relationships", "commits"):
            table = spark.read.parquet(str(exported.files / f"{name}.parquet"))
            assert len(table.toJSON().collect()) == table.count() > 0, name
        spark.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])

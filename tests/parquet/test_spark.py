"""Runs examples/spark/analyse.py on a Parquet export, and compares its result with one computed from AS OF.

It needs Java 25 or later. Maven fetches GraphFrames into the target directory.
"""
import collections
import math
import os
import pathlib

import pyarrow.parquet
import pytest

from tests.harness import tools
from tests.harness.program import ROOT, TARGET

from .exported import Exported

ARTIFACTS = ("graphframes-spark4_2.13", "graphframes-graphx-spark4_2.13")
GRAPHFRAMES = "0.12.3"
ITERATIONS, RESET_PROBABILITY = 5, 0.15
SETTINGS = {"spark.master": "local[2]", "spark.ui.enabled": "false", "spark.sql.shuffle.partitions": "2"}

# The job reads only some columns. Spark must also accept all the others.
READ_ALL = """
from pyspark.sql import SparkSession
spark = SparkSession.builder.getOrCreate()
for name in ("nodes", "relationships", "commits"):
    table = spark.read.parquet(f"export/{name}.parquet")
    assert len(table.toJSON().collect()) == table.count() > 0, name
spark.stop()
"""

Edges = list[tuple[int, int]]


def fetch_jars(folder: pathlib.Path) -> str:
    jars = [folder / f"{artifact}-{GRAPHFRAMES}.jar" for artifact in ARTIFACTS]
    for artifact, jar in zip(ARTIFACTS, jars, strict=True):
        if not jar.exists():
            wanted = [f"-Dartifact=io.graphframes:{artifact}:{GRAPHFRAMES}", f"-DoutputDirectory={folder}"]
            tools.run("mvn", "-q", "-B", "dependency:copy", *wanted)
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


@pytest.fixture(scope="module")
def exported(shared_program):
    return Exported(shared_program)


@pytest.fixture(scope="module")
def submit(shared_program):
    """Runs a job with the Spark that examples/spark locks."""
    tools.require(tools.JAVA, "mvn", "java")
    python = tools.python_environment("python-spark", "examples/spark")
    command = [python.with_name("spark-submit"), "--jars", fetch_jars(TARGET / "spark")]
    command += [part for name, value in SETTINGS.items() for part in ("--conf", f"{name}={value}")]
    environment = os.environ | {"SPARK_LOCAL_IP": "127.0.0.1", "PYSPARK_PYTHON": str(python)}
    return lambda *job: tools.run(*command, *job, cwd=shared_program.folder, env=environment, timeout=1200)


@pytest.mark.parametrize("moment", ["middle", "end"])
def test_ranks_and_components_agree_with_as_of(submit, exported, moment):
    times, result = exported.commit_times(), exported.program.folder / moment
    instant = times[len(times) // 2] if moment == "middle" else times[-1]
    submit(ROOT / "examples/spark/analyse.py", exported.files, instant, result, "--iterations", ITERATIONS)
    found = pyarrow.parquet.read_table(result).to_pylist()

    as_of = f"AS OF datetime('{instant}')"
    labels = {row["id"]: sorted(row["labels"]) for row in exported.rows(f"{as_of} MATCH (n) RETURN id(n) AS id, labels(n) AS labels")}
    edges = [(row["a"], row["b"]) for row in exported.rows(f"{as_of} MATCH (a)-->(b) RETURN id(a) AS a, id(b) AS b")]
    assert edges and sorted((row["id"], row["labels"]) for row in found) == sorted(labels.items()), instant
    ranks, groups = page_rank(list(labels), edges), collections.defaultdict(set)
    for row in found:
        assert math.isclose(row["pagerank"], ranks[row["id"]], rel_tol=1e-9), (instant, row, ranks[row["id"]])
        groups[row["component"]].add(row["id"])
    assert set(map(frozenset, groups.values())) == components(list(labels), edges), instant
    print(f"Spark agrees with AS OF {instant}: {len(labels)} nodes, {len(edges)} relationships, {len(groups)} components")


def test_spark_reads_every_column(submit, exported):
    (exported.program.folder / "read_all.py").write_text(READ_ALL)
    submit("read_all.py")

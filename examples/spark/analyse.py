"""A Spark job that runs PageRank and connected components on a graph as it was at an instant.

    retrograph export harbor --format parquet --history --to harbor
    spark-submit --packages io.graphframes:graphframes-spark4_2.13:0.12.3 analyse.py harbor 2026-01-10T12:00:00Z result

The job names no master and no file system. On a cluster, pass --master to spark-submit, and give paths that all executors can
reach, such as s3a://bucket/harbor. The result is a Parquet table with the columns id, labels, pagerank and component.
"""
import argparse
import datetime

from graphframes import GraphFrame
from pyspark.sql import DataFrame, SparkSession
from pyspark.sql import functions as f

RESET_PROBABILITY = 0.15


def instant(text: str) -> datetime.datetime:
    """An ISO 8601 date or datetime, which is in UTC unless it has an offset."""
    parsed = datetime.datetime.fromisoformat(text)
    return parsed if parsed.tzinfo else parsed.replace(tzinfo=datetime.UTC)


def version_at(spark: SparkSession, export: str, when: datetime.datetime) -> int:
    """The last version that was committed at or before an instant."""
    commits = spark.read.parquet(f"{export}/commits.parquet")
    version = commits.where(f.col("time") <= when).agg(f.max("version")).collect()[0][0]
    if version is None:
        raise SystemExit(f"error: the export begins after {when.isoformat()}")
    return int(version)


def as_of(rows: DataFrame, version: int, when: datetime.datetime) -> DataFrame:
    """The rows that `AS OF` an instant reads."""
    is_known = (f.col("from_version") <= version) & (f.col("to_version").isNull() | (f.col("to_version") > version))
    has_begun = f.col("valid_from").isNull() | (f.col("valid_from") <= when)
    has_not_ended = f.col("valid_to").isNull() | (f.col("valid_to") > when)
    return rows.where(is_known & has_begun & has_not_ended)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("export", help="the folder of an export with history")
    parser.add_argument("instant", type=instant, help="such as 2026-01-10 or 2026-01-10T12:00:00Z")
    parser.add_argument("result", help="a folder that does not exist yet")
    parser.add_argument("--iterations", type=int, default=20, help="of PageRank (default: 20)")
    arguments = parser.parse_args()

    spark = SparkSession.builder.appName("retrograph-analysis").getOrCreate()
    version = version_at(spark, arguments.export, arguments.instant)
    nodes, relationships = (
        as_of(spark.read.parquet(f"{arguments.export}/{table}.parquet"), version, arguments.instant)
        for table in ("nodes", "relationships")
    )
    graph = GraphFrame(nodes.select("id", "labels").cache(), relationships.select("src", "dst").cache())
    ranks = graph.pageRank(resetProbability=RESET_PROBABILITY, maxIter=arguments.iterations).vertices
    components = graph.connectedComponents(use_local_checkpoints=True).select("id", "component")
    ranks.join(components, "id").write.parquet(arguments.result)
    spark.stop()


if __name__ == "__main__":
    main()

"""Asks Retrograph, Neo4j and DuckDB for patterns over a whole social network, and prints tables in Markdown.

The queries stand in patterns/. Two more tables are about Retrograph alone: the order of clauses, and valid and system time.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/patterns.py --binary PROGRAM
"""
import patterns_clauses
import patterns_times
import snb_data
from comparison import HERE, Graph, Run, main, read_queries
from snb import UNIQUE
from snb_files import arguments

# At the size 1.
PEOPLE = 2000

QUERIES = read_queries("patterns/joins.toml", "patterns/walks.toml")


def at_size(run: Run) -> list[str]:
    faults = []
    queries, permuted = run.chosen(QUERIES), run.chosen(patterns_clauses.QUERIES)
    if queries or permuted:
        snb_data.generate(run.folder, round(PEOPLE * run.size), run.options.seed)
        graph = Graph(arguments(run.folder), UNIQUE, (HERE / "patterns" / "tables.sql").read_text(), [{}])
        store = run.store("network", graph.files, graph.schema())
        faults += run.compare(graph, store, queries, first_runs=True)
        faults += patterns_clauses.compare(run, store, permuted)
    return faults + patterns_times.compare(run, run.chosen(patterns_times.QUERIES))


if __name__ == "__main__":
    main(__doc__, [*QUERIES, *patterns_clauses.QUERIES, *patterns_times.QUERIES], at_size)

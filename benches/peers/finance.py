"""Asks Retrograph, Neo4j and DuckDB about transfers, loans and their owners, and prints tables in Markdown.

The graph and the queries in finance/ are modelled on LDBC FinBench. Every database gets the same sets of parameters.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/finance.py --binary PROGRAM
"""
from comparison import HERE, Graph, Run, main, read_queries
from finance_data import NODES, Bank

PARAMETER_SETS = 20

QUERIES = read_queries("finance/paths.toml", "finance/neighbours.toml", "finance/whole.toml")


def generate(run: Run) -> Graph:
    bank = Bank(run.folder, run.size, run.options.seed)
    parameters = [bank.parameters() for _ in range(PARAMETER_SETS)]
    return Graph(bank.files, NODES, (HERE / "finance" / "tables.sql").read_text(), parameters)


def at_size(run: Run) -> list[str]:
    graph = generate(run)
    return run.compare(graph, run.store("bank", graph.files, graph.schema()), run.chosen(QUERIES), first_runs=False)


if __name__ == "__main__":
    main(__doc__, QUERIES, at_size)

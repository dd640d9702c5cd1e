"""Times every order of the `MATCH` clauses of a query in Retrograph. The order must not change the answer."""
from itertools import permutations

from comparison import Queries, Run, read_queries
from present import row
from trials import Trial, difference, faults, heading, ratio
from trials_bolt import Store

QUERIES = read_queries("patterns/clauses.toml")


def cells(trials: dict[str, Trial], seconds: float) -> list[str]:
    """What the table says about the orders of one query. One without an answer counts as the slowest."""
    ranked = sorted(trials, key=lambda order: trials[order].median_ms or float("inf"))
    fastest, slowest = trials[ranked[0]], trials[ranked[-1]]
    answered = sum(not trial.failure for trial in trials.values())
    answers = "DIFFER" if difference(trials) else f"same in {answered} of {len(trials)}" if answered > 1 else "not compared"
    times = [trials[order].cell() for order in (ranked[0], ranked[len(ranked) // 2], ranked[-1])]
    return [str(len(trials)), *times, ratio(slowest, fastest, seconds), ranked[0], ranked[-1], answers]


def compare(run: Run, store: Store, queries: Queries) -> list[str]:
    """Prints the table, and gives the faults."""
    if not queries:
        return []
    results: dict[str, dict[str, Trial]] = {name: {} for name in queries}
    with store.warm() as server:
        for name, query in queries.items():
            run.announce(name)
            for order in permutations(enumerate(query["clauses"], 1)):
                text = "\n".join([*(clause for _, clause in order), query["result"]])
                results[name]["-".join(str(number) for number, _ in order)] = server.repeated(text, [{}])
    columns = ["orders", "fastest, ms", "median, ms", "slowest, ms", "slowest / fastest", "fastest order", "slowest order"]
    heading(f"Order of clauses, size {run.size:g}", ["query", *columns, "answers"])
    for name, trials in results.items():
        row(name, *cells(trials, run.options.seconds))
    return [fault for name, trials in results.items() for fault in faults(name, trials)]

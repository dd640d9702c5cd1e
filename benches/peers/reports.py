"""Asks Retrograph, Neo4j and DuckDB for sums, groups and distinct values of payments, and prints a table in Markdown.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/reports.py --binary PROGRAM
"""
from datetime import UTC, datetime, timedelta
from pathlib import Path
from random import Random

import duckdb
from workload import Found, Workload, measure

# Keys and an aggregate in Cypher, and again where SQL has other words. The answer is the greatest of the aggregates.
REPORTS = {
    "count by city": ("p.city", "count(*)"),
    "count by a state that changes": ("p.state", "count(*)"),
    "count by city in lower case": ("toLower(p.city)", "count(*)", "lower(city)", "count(*)"),
    "count by city and a boolean": ("p.city; p.online", "count(*)"),
    "count by day": ("p.day", "count(*)"),
    "count by month": ("date.truncate('month', p.made)", "count(*)", "date_trunc('month', made)", "count(*)"),
    "histogram of amounts": ("floor(p.amount / 10)", "count(*)"),
    "sum of floats by city": ("p.city", "sum(p.amount)"),
    "greatest float by city": ("p.city", "max(p.amount)"),
    "deviation by city": ("p.city", "stDev(p.amount)", "city", "stddev(amount)"),
    "distinct states by city": ("p.city", "count(DISTINCT p.state)"),
    "sum of floats by account": ("p.account", "sum(p.amount)"),
    "count by account and city": ("p.account; p.city", "count(*)"),
    "distinct accounts": ("", "count(DISTINCT p.account)"),
    "sum of rounded thirds": ("", "sum(round(p.amount / 3, 2))"),
    "median": ("", "percentileCont(p.amount, 0.5)", "", "median(amount)"),
}

COLUMNS = "id long, account long, amount double, city string, state string, online boolean, day date, made datetime"


def write(path: Path, count: int) -> None:
    """Payments of five years in 100 cities, by a tenth as many accounts. `made` ascends, `day` is random."""
    random, begin = Random(42), datetime(2020, 1, 1, tzinfo=UTC)
    with path.open("w") as out:
        print(COLUMNS.replace(", ", ",").replace(" ", ":"), ":ID", sep=",", file=out)
        for number in range(count):
            made, day = begin + timedelta(seconds=number * 1826 * 86400 // count), begin.date() + timedelta(days=random.randrange(1826))
            account, amount = random.randrange(count // 10), round(random.lognormvariate(4, 1), 2)
            city, state, online = f"City {random.randrange(100)}", random.choice(["open", "paid", "held"]), random.choice(["true", "false"])
            print(number, account, amount, city, state, online, day, f"{made:%FT%TZ}", number, sep=",", file=out)


def items(keys: str, aggregate: str) -> str:
    return "".join(f"{key} AS key{place}, " for place, key in enumerate(keys.split("; ")) if key) + f"{aggregate} AS found"


def of_duckdb(path: Path) -> Found:
    questions = {name: f"SELECT max(found) FROM (SELECT {items(*words[-2:])} FROM p GROUP BY ALL)" for name, words in REPORTS.items()}
    with duckdb.connect() as database:
        database.execute(f"CREATE TABLE p ({COLUMNS}, name string)")
        database.execute("INSERT INTO p FROM read_csv(?, header = true, all_varchar = true)", [str(path)])
        return measure(
            lambda text: float(database.execute(text).fetchall()[0][0]),
            questions,
            lambda: database.execute("UPDATE p SET state = 'held' WHERE id % 500 = 0"),
        )


if __name__ == "__main__":
    Workload(
        "Payment",
        1_000_000,
        write,
        {name: f"MATCH (p:Payment) WITH {items(*words[:2])} RETURN max(found)" for name, words in REPORTS.items()},
        pause=5,
        changes=["MATCH (p:Payment) WHERE p.id % 500 = 0 SET p.state = 'held'"],
        embedded={"DuckDB": of_duckdb},
    ).main(__doc__)

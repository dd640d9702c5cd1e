"""Checks that materialised views of DATA_DIR/film-questions change no answer, also after writes.

A fork of the graph has no views and gets the same writes, so it gives the expected answers. The times are printed, and not
asserted. They are measured at the client, and mean something only with a release build.
"""
import dataclasses
import random
import statistics
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import neo4j

from tests.harness.program import Row

from .test_films import single

CHANGES = (1, 10, 100, 1000)
RUNS = 5

LINKS = "MATCH (m)-[:{type}]->(t) WITH m, t ORDER BY m.name, t.name RETURN collect([elementId(m), elementId(t)]) AS all"
ENDS = "UNWIND $pairs AS pair MATCH (m) WHERE elementId(m) = pair[0] MATCH (t) WHERE elementId(t) = pair[1]"
DELETE = ENDS + " MATCH (m)-[r:{type}]->(t) DELETE r"
ADD = ENDS + " CREATE (m)-[:{type}]->(t)"

Answer = list[list[Any]]


@dataclasses.dataclass(frozen=True)
class View:
    """Counts the matches of a pattern for each pair of its nodes `a` and `b`."""

    name: str
    pattern: str
    # The column of the count, and the type of the relationships that are changed.
    column: str
    type: str
    # What `a` is, and the name of one such node.
    noun: str
    example: str

    def top(self, condition: str = "") -> str:
        best = "WITH a, b, count(*) AS n ORDER BY n DESC, a.name, b.name LIMIT 10"
        return f"{self.pattern} {condition} {best} RETURN a.name, b.name, n"

    @property
    def about_one(self) -> str:
        return self.top(f"WHERE a.name = '{self.example}'")

    @property
    def timed(self) -> dict[str, str]:
        return {
            "top ten pairs": self.top(),
            "with a filter": self.top("WHERE b.name STARTS WITH 'S'"),
            f"one {self.noun}": self.about_one,
            # The keys differ from those of the view, so its rows have to be grouped again.
            "top ten by name": f"{self.pattern} RETURN a.name AS x, b.name AS y, count(*) AS n ORDER BY n DESC, x, y LIMIT 10",
        }

    @property
    def totals(self) -> str:
        """A query whose answer depends on every row of the view."""
        return f"{self.pattern} WITH a, b, count(*) AS n RETURN count(*), sum(n), sum(n * n * (size(a.name) + 3 * size(b.name)))"

VIEWS = (
    View("films_alike", "MATCH (a:Movie)-[:HAS_TAG]->()<-[:HAS_TAG]-(b)", "tags", "HAS_TAG", "film", "Jurassic Park"),
    View(
        "directors_alike",
        "MATCH (a:Person)<-[:DIRECTED_BY]-()-[:HAS_GENRE]->()<-[:HAS_GENRE]-()-[:DIRECTED_BY]->(b)",
        "genres",
        "HAS_GENRE",
        "director",
        "John Ford",
    ),
)


def answer(session: neo4j.Session, query: str) -> Answer:
    return session.run(query).values()


def measure(session: neo4j.Session, query: str, runs: int = RUNS) -> tuple[Answer, float]:
    """The answer, which must be the same in all runs, and their median time."""
    answers, seconds = [], []
    for _ in range(runs):
        begin = time.perf_counter()
        answers.append(answer(session, query))
        seconds.append(time.perf_counter() - begin)
    assert all(each == answers[0] for each in answers), f"{query} has several answers: {answers}"
    return answers[0], statistics.median(seconds)


def expect(found: Answer, expected: Answer, query: str) -> None:
    assert found == expected, f"{query}\ngives   {found}\nand not {expected}"


def listed(session: neo4j.Session, view: View) -> Row:
    return next(dict(row) for row in session.run("SHOW VIEWS") if row["name"] == view.name)


@contextmanager
def hitting(session: neo4j.Session, view: View, queries: int) -> Iterator[None]:
    """Asserts that the view answers so many queries in the block. Listing a view updates it, so writes belong inside."""
    before = listed(session, view)["hits"]
    yield
    hits = listed(session, view)["hits"] - before
    assert hits == queries, f"{view.name} answered {hits} of {queries} queries"


def milliseconds(seconds: float) -> str:
    return f"{1000 * seconds:.1f} ms"


def print_cells(*cells: str) -> None:
    print("".join(f"{cell:>16}" for cell in cells))


def create(session: neo4j.Session, view: View) -> float:
    """Returns the time of the build."""
    query = f"{view.pattern} RETURN a, b, count(*) AS {view.column}"
    _, seconds = measure(session, f"CREATE MATERIALIZED VIEW {view.name} AS {query}", 1)
    row = listed(session, view)
    assert (row["state"], row["upkeep"]) == ("ready", "incremental"), row
    print(f"{view.name}: {row['rows']} rows, {row['bytes'] / 2**20:.1f} MiB, built in {milliseconds(seconds)}")
    return seconds


def check_reads(driver: neo4j.Driver, session: neo4j.Session, view: View, plain: dict[str, tuple[Answer, float]]) -> None:
    print_cells("query", "plain", "view", "ratio")
    for title, query in view.timed.items():
        expected, plain_seconds = plain[query]
        assert expected, f"{query} has no rows, so it checks nothing"
        with hitting(session, view, RUNS + 1):
            found, seconds = measure(session, query)
            # This runs in a transaction that may write.
            records = driver.execute_query(query, database_="films").records
        expect(found, expected, query)
        expect([list(record) for record in records], expected, query)
        print_cells(title, milliseconds(plain_seconds), milliseconds(seconds), f"{plain_seconds / seconds:.1f}")


def check_writes(session: neo4j.Session, fork: neo4j.Session, view: View, build_seconds: float) -> None:
    """Deletes random relationships and adds them again. The cheapest query is timed, because its own time varies least."""
    links, chance = single(session, LINKS.format(type=view.type))["all"], random.Random(1)
    delete, add = DELETE.format(type=view.type), ADD.format(type=view.type)
    queries = (view.about_one, view.totals)
    original = [answer(fork, query) for query in queries]
    _, usual_seconds = measure(session, view.about_one)

    def change(statement: str, pairs: list[list[str]], expected: list[Answer]) -> float:
        with hitting(session, view, len(queries)):
            counters = session.run(statement, pairs=pairs).consume().counters
            first, seconds = measure(session, view.about_one, 1)
            totals = answer(session, view.totals)
        assert counters.relationships_created + counters.relationships_deleted == len(pairs), counters
        for found, wanted, query in zip((first, totals), expected, queries, strict=True):
            expect(found, wanted, query)
        return seconds - usual_seconds

    print("Extra time of the first query after a change, and its share of the time of the build:")
    print_cells("relationships", "deleted", "share", "added", "share")
    for count in CHANGES:
        pairs = chance.sample(links, count)
        fork.run(delete, pairs=pairs).consume()
        changed = [answer(fork, query) for query in queries]
        fork.run(add, pairs=pairs).consume()
        extras = change(delete, pairs, changed), change(add, pairs, original)
        print_cells(str(count), *(cell for each in extras for cell in (milliseconds(each), f"{100 * each / build_seconds:.1f} %")))
    assert changed != original, "the largest change altered no answer, so it checks nothing"


def test_views_answer_as_the_graph_does_also_after_writes(driver):
    with driver.session(database="films") as session, driver.session(database="plain") as fork:
        # Without an index, a query about one node would mostly measure the search for that node.
        for label in ("Movie", "Person"):
            answer(session, f"CREATE INDEX FOR (n:{label}) ON (n.name)")
        answer(session, "CALL db.awaitIndexes()")
        answer(session, "FORK GRAPH films AS plain")
        plain = {query: measure(session, query) for view in VIEWS for query in view.timed.values()}
        for view in VIEWS:
            build_seconds = create(session, view)
            check_reads(driver, session, view, plain)
            check_writes(session, fork, view, build_seconds)
            answer(session, f"DROP MATERIALIZED VIEW {view.name}")
        assert not answer(fork, "SHOW VIEWS"), "the fork has views, so its answers prove nothing"

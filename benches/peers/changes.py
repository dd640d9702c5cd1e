"""Has Retrograph and Neo4j change and delete much of a graph, and prints a table in Markdown.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/changes.py --binary PROGRAM
"""
from pathlib import Path
from time import perf_counter

from neo4j import Session
from workload import Found, Workload

SCHEMA = ["CREATE CONSTRAINT FOR (a:Account) REQUIRE a.id IS UNIQUE", "CREATE INDEX FOR (a:Account) ON (a.rank)"]

ALL = "MATCH (a:Account) CALL (a) "
SOME = "MATCH ()-[r:PAID]->() WHERE r.kind = 1 CALL (r) "

# In this order, each on what those before have left.
CHANGES = {
    "five relationships for each": "UNWIND range(0, 5 * $count - 1) AS i CALL (i) "
    "{ MATCH (a:Account {id: i * 7919 % $count}), (b:Account {id: i * i % 1000003 % $count}) CREATE (a)-[:PAID {kind: i % 5}]->(b) }",
    "a property set": ALL + "{ SET a.seen = true }",
    "an indexed one": ALL + "{ SET a.rank = a.rank + 1 }",
    "six properties": ALL + "{ SET a.b = 1, a.c = a.name, a.d = 3, a.e = 4, a.f = 5, a.g = 6 }",
    "a label added": ALL + "{ SET a:Checked }",
    "and removed": ALL + "{ REMOVE a:Checked }",
    "`MERGE` and `SET`, in no order": "UNWIND range(1, $count) AS i CALL (i) { MERGE (a:Account {id: i * 7919 % $count}) SET a.h = i }",
    "a fifth of the relationships changed": SOME + "{ SET r.seen = true }",
    "and deleted": SOME + "{ DELETE r }",
    "`DETACH DELETE` of all": ALL + "{ DETACH DELETE a }",
}


class Changes(Workload):
    """Each statement runs once; its answer is how much it has changed."""

    def measure(self, asked: Session, count: int) -> Found:
        found: Found = {}
        for name, text in self.questions.items():
            begin = perf_counter()
            done = asked.run(f"{text} IN TRANSACTIONS", count=count).consume().counters
            elements = done.relationships_created + done.relationships_deleted + done.nodes_created + done.nodes_deleted
            found[name] = (elements + done.properties_set + done.labels_added + done.labels_removed, 1e3 * (perf_counter() - begin))
        return found


def write(path: Path, count: int) -> None:
    with path.open("w") as out:
        print(":ID,id:long,rank:long,name", file=out)
        for number in range(count):
            print(number, number, number * 7919 % 100_003, f"account {number}", sep=",", file=out)


if __name__ == "__main__":
    Changes("Account", 200_000, write, CHANGES, pause=0, schema=SCHEMA).main(__doc__)

"""What Retrograph and Neo4j have in common: the same files are loaded, and the same client asks."""
from pathlib import Path

import present_cypher
from neo4j import GraphDatabase

CONSTRAINT = "CREATE CONSTRAINT person FOR (a:Person) REQUIRE a.id IS UNIQUE"
QUERIES = {
    **present_cypher.QUERIES,
    # Both know how many relationships a person has, and read that for this form.
    "largest out-degrees": "MATCH (a:Person) RETURN a.id, COUNT { (a)-[:KNOWS]->() } AS degree ORDER BY degree DESC, a.id LIMIT 10",
}


def files(folder: Path) -> list[str]:
    """The people and whom they know, as `retrograph import csv` and `neo4j-admin` take them."""
    (folder / "people_header.csv").write_text("id:ID{id-type:long},name,age:int,city\n")
    (folder / "knows_header.csv").write_text(":START_ID,:END_ID,since:int\n")
    return [
        f"--nodes=Person={folder}/people_header.csv,{folder}/people.csv",
        f"--relationships=KNOWS={folder}/knows_header.csv,{folder}/knows.csv",
    ]


def index(port: int, database: str) -> None:
    """Has a server find people by their id."""
    with GraphDatabase.driver(f"bolt://127.0.0.1:{port}") as driver:
        driver.execute_query(CONSTRAINT, database_=database)
        driver.execute_query("CALL db.awaitIndexes()", database_=database)

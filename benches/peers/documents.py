"""Asks Retrograph and Neo4j about documents with texts and embeddings, and prints a table in Markdown.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/documents.py --binary PROGRAM
"""
from itertools import accumulate
from pathlib import Path
from random import Random
from string import ascii_lowercase

from workload import Workload

DIMENSIONS = 384
WORDS = 200

SCHEMA = [
    "CREATE CONSTRAINT FOR (d:Document) REQUIRE d.id IS UNIQUE",
    "CREATE VECTOR INDEX embeddings FOR (d:Document) ON d.embedding",
    "CREATE FULLTEXT INDEX texts FOR (d:Document) ON EACH [d.text]",
]

ALL = "MATCH (d:Document) "
TENTH = ALL + "WHERE d.id % 10 = 0 "
FIRST = "MATCH (first:Document {id: 0}) WITH first.embedding AS v "

QUESTIONS = {
    "ten nearest, by an index": FIRST + "CALL db.index.vector.queryNodes('embeddings', 10, v) YIELD node RETURN sum(node.id % 100) + count(*)",
    "cosines of all": FIRST + ALL + "RETURN avg(vector.similarity.cosine(d.embedding, v))",
    "dot products by `reduce`, a tenth": FIRST + TENTH + "WITH v, d.embedding AS w "
    "RETURN avg(reduce(s = 0.0, i IN range(0, size(v) - 1) | s + w[i] * v[i]))",
    "vectors of length 1, a hundredth": ALL + "WHERE d.id % 100 = 0 WITH d.embedding AS v "
    "RETURN avg([x IN v | x / sqrt(reduce(s = 0.0, y IN v | s + y * y))][0])",
    "`IN` a comprehension, a tenth": TENTH + "WITH collect(d) AS all RETURN size([d IN all WHERE 3 * d.id IN [other IN all | other.id]])",
    "keys of all": ALL + "RETURN sum(size(keys(d)))",
    "words, counted": ALL + "UNWIND split(d.text, ' ') AS word WITH word, count(*) AS count RETURN max(count)",
    "a phrase of common words": """CALL db.index.fulltext.queryNodes('texts', '"paid bank"') YIELD node RETURN sum(node.id)""",
    "a number set, a tenth": TENTH + "SET d.rank = rand() RETURN count(*)",
}


def write(path: Path, count: int) -> None:
    """Documents whose words follow Zipf's law, and whose embeddings lie around a hundred centres, by the last digits of their ids."""
    random = Random(42)
    words = ["paid", "bank", *("".join(random.choices(ascii_lowercase, k=random.randint(3, 9))) for _ in range(20_000))]
    weights = list(accumulate(1 / rank for rank in range(1, len(words) + 1)))
    centres = [[random.gauss() for _ in range(DIMENSIONS)] for _ in range(100)]
    with path.open("w") as out:
        print(":ID,id:long,text,embedding:double[]", file=out)
        for number in range(count):
            text = " ".join(random.choices(words, cum_weights=weights, k=WORDS))
            embedding = ";".join(f"{centre + random.random():.6f}" for centre in centres[number % 100])
            print(number, number, text, embedding, sep=",", file=out)


if __name__ == "__main__":
    Workload("Document", 20_000, write, QUESTIONS, pause=20, schema=SCHEMA).main(__doc__)

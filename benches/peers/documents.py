"""Asks Retrograph and Neo4j about documents with texts and embeddings, and prints a table in Markdown.

Retrograph is asked about a tenth of the documents too. Answers are compared before times.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/documents.py --binary PROGRAM
"""
import argparse
import math
import sys
import tempfile
from itertools import accumulate
from pathlib import Path
from random import Random
from statistics import median
from string import ascii_lowercase
from time import perf_counter, sleep

from bolt_servers import Server, neo4j, retrograph
from past import figure
from present import row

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

# The answer of each is a number.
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

# The answer and the milliseconds of each question.
Found = dict[str, tuple[float, float]]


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


def ask(server: Server, path: Path, pause: float) -> Found:
    """The medians of five calls, after three that warm up and a pause for what these set off in the background."""
    with tempfile.TemporaryDirectory(dir=path.parent) as home, server([f"--nodes=Document={path}"], SCHEMA, Path(home) / "data") as asked:

        def calls(text: str, count: int) -> tuple[float, float]:
            times = []
            for _ in range(count):
                begin = perf_counter()
                [answer] = asked.run(text).value()
                times.append(1e3 * (perf_counter() - begin))
            return answer, median(times)

        for text in QUESTIONS.values():
            calls(text, 3)
        sleep(pause)
        return {name: calls(text, 5) for name, text in QUESTIONS.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    parser.add_argument("--beside", default=[], nargs="+", type=Path, help="other builds of it")
    parser.add_argument("--packages", default=Path("target/peers"), type=Path, help="where Neo4j is installed, and the data is meanwhile")
    parser.add_argument("--documents", default=20_000, type=int)
    options = parser.parse_args()
    if options.documents < 1000:
        parser.error("it takes at least 1,000 documents")
    packages, pause = options.packages.resolve(), options.documents / 1000
    packages.mkdir(parents=True, exist_ok=True)
    peers = {"Neo4j": neo4j(packages / "neo4j")} | {str(path): retrograph(path.resolve()) for path in options.beside}
    with tempfile.TemporaryDirectory(dir=packages) as name:
        path, server = Path(name) / "documents.csv", retrograph(options.binary.resolve())
        write(path, options.documents // 10)
        small = ask(server, path, pause / 10)
        write(path, options.documents)
        own, *others = (ask(each, path, pause) for each in [server, *peers.values()])
    for question, (answer, _) in own.items():
        if not all(math.isclose(answer, of[question][0], rel_tol=1e-5) for of in others):
            sys.exit(f"the answers differ for {question}: {[of[question][0] for of in [own, *others]]}")
    titles = ["question", "ms", "× a tenth of the documents", *(f"× {peer}" for peer in peers)]
    row(*titles)
    row(*["---"] * len(titles))
    for question, (_, time) in own.items():
        row(question, figure(time), *(figure(time / of[question][1]) for of in [small, *others]))


if __name__ == "__main__":
    main()

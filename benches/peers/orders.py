"""Tells how far the planner is from the best order of a pattern, by the rows of all steps, and prints a table in Markdown.

The graph has hubs, and properties without an index that are rare or common. Patterns are drawn; each is asked as it is, and in
every order of its relationships, which `WITH * SKIP 0` holds. No type stands twice in a pattern, so all have one answer.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/orders.py --binary PROGRAM
"""
import argparse
import sys
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import permutations
from pathlib import Path
from random import Random
from typing import Any

from bolt_servers import retrograph
from neo4j import Session
from past import figure
from present import row

NODES = {"Person": 2000, "Post": 6000, "Tag": 100, "City": 20, "Forum": 200}

# By type: the labels of start and end, and how many there are.
RELATIONSHIPS = {
    "KNOWS": (("Person", "Person"), 16_000),
    "WROTE": (("Person", "Post"), 6000),
    "LIKES": (("Person", "Post"), 12_000),
    "HAS_TAG": (("Post", "Tag"), 9000),
    "FOLLOWS": (("Person", "Tag"), 4000),
    "LIVES_IN": (("Person", "City"), 2000),
    "MEMBER": (("Person", "Forum"), 6000),
    "IN": (("Post", "Forum"), 6000),
}


@dataclass
class Pattern:
    labels: list[str]
    # For each node.
    conditions: list[str]
    # Each with its type, and the numbers of its start and end.
    relationships: list[tuple[str, int, int]]

    def node(self, at: int) -> str:
        return f"(n{at}:{self.labels[at]} {self.conditions[at]})"

    def whole(self) -> str:
        walks = [f"(n{start})-[:{kind}]->(n{end})" for kind, start, end in self.relationships]
        return "MATCH " + ", ".join([*map(self.node, range(len(self.labels))), *walks])

    def orders(self) -> Iterator[str]:
        """From each node, all ways in which every step begins at one that is bound."""
        for first in range(len(self.labels)):
            for order in permutations(self.relationships):
                bound, text = {first}, f"MATCH {self.node(first)}"
                for kind, *ends in order:
                    if bound.isdisjoint(ends):
                        break
                    start, end = (f"(n{at})" if at in bound else self.node(at) for at in ends)
                    text += f" WITH * SKIP 0 MATCH {start}-[:{kind}]->{end}"
                    bound.update(ends)
                else:
                    yield text


def fill(asked: Session, rng: Random) -> None:
    """The lower an id, the more relationships its node has."""
    for label, count in NODES.items():
        asked.run(f"UNWIND range(0, $count - 1) AS i CREATE (:{label} {{id: i, rare: i % 500, half: i % 2}})", count=count).consume()
    for kind, ((start, end), count) in RELATIONSHIPS.items():
        pairs = [[int(NODES[start] * rng.random() ** 2), int(NODES[end] * rng.random() ** 3)] for _ in range(count)]
        text = f"UNWIND $pairs AS ids MATCH (a:{start} {{id: ids[0]}}), (b:{end} {{id: ids[1]}}) CREATE (a)-[:{kind}]->(b)"
        asked.run(text, pairs=pairs).consume()


def draw(rng: Random) -> Pattern:
    """Two or three relationships, of which some close a cycle. At least one condition leaves few nodes."""
    labels = [rng.choice(list(NODES))]
    relationships: list[tuple[str, int, int]] = []
    for _ in range(rng.choice([2, 3])):
        unused = [kind for kind in RELATIONSHIPS if all(kind != other for other, *_ in relationships)]
        ways = [(kind, at, side) for kind in unused for at, label in enumerate(labels) for side in (0, 1) if RELATIONSHIPS[kind][0][side] == label]
        kind, at, side = rng.choice(ways)
        label = RELATIONSHIPS[kind][0][1 - side]
        other = rng.choice([len(labels), *(other for other, own in enumerate(labels) if own == label and other != at)])
        labels += [label] * (other == len(labels))
        relationships.append((kind, other, at) if side else (kind, at, other))
    few = [["{rare: 7}", "{id: 0}", f"{{id: {NODES[label] // 2}}}"] for label in labels]
    conditions = [rng.choice(["", "", "{half: 1}", *own]) for own in few]
    at = rng.randrange(len(labels))
    conditions[at] = rng.choice(few[at])
    return Pattern(labels, conditions, relationships)


def profile(asked: Session, pattern: Pattern, text: str) -> tuple[int, int]:
    """The answer, and the rows that scans, seeks and expands have found for it."""
    result = asked.run(f"PROFILE {text} RETURN sum({' + '.join(f'n{at}.id' for at in range(len(pattern.labels)))})")
    answer = result.value()[0]
    operators: list[Any] = [result.consume().profile]
    for operator in operators:
        operators += operator.get("children", [])
    return answer, sum(operator["dbHits"] for operator in operators)


def ratio(asked: Session, pattern: Pattern) -> float:
    answers, (own, *others) = zip(*(profile(asked, pattern, text) for text in [pattern.whole(), *pattern.orders()]), strict=True)
    if len(set(answers)) > 1:
        sys.exit(f"the orders of {pattern.whole()} have different answers: {answers}")
    return float(own / max(min(others), 1))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    parser.add_argument("--patterns", default=200, type=int)
    parser.add_argument("--seed", default=42, type=int)
    options = parser.parse_args()
    if options.patterns < 1:
        parser.error("it takes at least one pattern")
    rng, schema = Random(options.seed), [f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE" for label in NODES]
    with tempfile.TemporaryDirectory() as name:
        # A server begins with an import.
        nothing = Path(name) / "nothing.csv"
        nothing.write_text(":ID\n")
        with retrograph(options.binary.resolve())([f"--nodes={nothing}"], schema, Path(name) / "data") as asked:
            fill(asked, rng)
            patterns = [draw(rng) for _ in range(options.patterns)]
            found = sorted((ratio(asked, pattern), pattern.whole()) for pattern in patterns)
    row("patterns", "at most × the best order", "the last of them")
    row(*["---"] * 3)
    for percent in (50, 75, 90, 99, 100):
        times, text = found[(len(found) - 1) * percent // 100]
        row(f"{percent} %", figure(times), f"`{text}`")


if __name__ == "__main__":
    main()

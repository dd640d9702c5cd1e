"""Tells how far the planner is from the best order of a pattern, by the time of its query, and prints a table in Markdown.

The graph has hubs, and properties without an index that are rare or common. Patterns are drawn; each is asked as it is, and in
every order of its relationships, which `WITH * SKIP 0` holds. No type stands twice in a pattern, so all have one answer.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/orders.py --binary PROGRAM
"""
import argparse
import sys
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import permutations
from pathlib import Path
from random import Random
from typing import Any

from bolt_servers import retrograph
from neo4j import Query, Session
from neo4j.exceptions import ClientError
from past import figure
from present import row

# The counts are those of the size 1.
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

# An order is ended after so long, or once it has taken twice as long as the best so far. Patterns without a quicker one are left out.
SECONDS_MAX = 0.25

# So often a query may be asked before it finds all in memory.
WARMING_MAX = 1000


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


def write(folder: Path, size: int, rng: Random) -> list[str]:
    """Writes the files of the graph, and gives the arguments of their import. The lower an id, the more relationships its node has."""
    arguments = []
    for label, count in NODES.items():
        lines = (f"{i},{i},{i % (500 * size)},{i % 2}\n" for i in range(count * size))
        (folder / label).write_text(f":ID({label}),id:long,rare:long,half:long\n" + "".join(lines))
        arguments.append(f"--nodes={label}={folder / label}")
    for kind, ((start, end), count) in RELATIONSHIPS.items():
        starts, ends = NODES[start] * size, NODES[end] * size
        lines = (f"{int(starts * rng.random() ** 2)},{int(ends * rng.random() ** 3)}\n" for _ in range(count * size))
        (folder / kind).write_text(f":START_ID({start}),:END_ID({end})\n" + "".join(lines))
        arguments.append(f"--relationships={kind}={folder / kind}")
    return arguments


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


def ask(asked: Session, pattern: Pattern, text: str, seconds: float | None = None) -> tuple[int, float]:
    """The answer, and the seconds that it took."""
    query = Query(f"{text} RETURN sum({' + '.join(f'n{at}.id' for at in range(len(pattern.labels)))})", timeout=seconds)
    began = time.perf_counter()
    return asked.run(query).value()[0], time.perf_counter() - began


def twice(asked: Session, pattern: Pattern, text: str, seconds: float | None = None) -> list[tuple[int, float]]:
    """The first run, which includes planning, and the second; nothing if time runs out."""
    try:
        return [ask(asked, pattern, text, seconds) for _ in range(2)]
    except ClientError as error:
        if "TimedOut" not in str(error.code):
            raise
        return []


def ratios(asked: Session, pattern: Pattern) -> list[float]:
    """How many times as long as that of the best order the first run takes, and the second."""
    found, seconds = [], SECONDS_MAX
    for text in pattern.orders():
        if runs := twice(asked, pattern, text, seconds):
            found.append(runs)
            seconds = min(seconds, 2 * runs[0][1])
    if not found:
        return []
    own = twice(asked, pattern, pattern.whole())
    if len(answers := {answer for runs in [own, *found] for answer, _ in runs}) > 1:
        sys.exit(f"the orders of {pattern.whole()} have different answers: {answers}")
    return [own[run][1] / min(runs[run][1] for runs in found) for run in range(2)]


def store_reads(operator: Any) -> int:
    return int(operator["pageCacheMisses"]) + sum(map(store_reads, operator.get("children", [])))


def until_cached(asked: Session, text: str) -> None:
    """Repeats a query until it finds all in memory."""
    for _ in range(WARMING_MAX):
        if not store_reads(asked.run(f"PROFILE {text}").consume().profile):
            return
    sys.exit(f"{text} still reads the store: the graph does not fit into memory")


def warm(asked: Session) -> None:
    """Reads all of the graph until it is in memory."""
    properties = [f"MATCH (n:{label}) RETURN sum(n.id + n.rare + n.half)" for label in NODES]
    lists = [f"MATCH (n) WITH n SKIP 0 MATCH (n){arrow}(m) RETURN count(DISTINCT m)" for arrow in ("-->", "<--")]
    for text in [*properties, *lists, "MATCH (a)-[r]->(b) RETURN count(DISTINCT a), count(DISTINCT b)"]:
        until_cached(asked, text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    parser.add_argument("--patterns", default=200, type=int)
    parser.add_argument("--sizes", default=[10, 100], type=int, nargs="+", help="1 has 8,320 nodes and 61,000 relationships")
    parser.add_argument("--seed", default=42, type=int)
    options = parser.parse_args()
    if min(options.patterns, *options.sizes) < 1:
        parser.error("it takes at least one pattern, and the size 1")
    schema = [f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE" for label in NODES]
    shares = (0.5, 0.75, 0.9, 0.99, 1)
    row("at most × the best order", *(f"{share * 100:.0f} %" for share in shares), "the last of them")
    row(*["---"] * (len(shares) + 2))
    for size in options.sizes:
        rng = Random(options.seed)
        patterns = [draw(rng) for _ in range(options.patterns)]
        with tempfile.TemporaryDirectory() as name:
            files = write(Path(name), size, rng)
            with retrograph(options.binary.resolve())(files, schema, Path(name) / "data") as asked:
                warm(asked)
                found = [(times, pattern.whole()) for pattern in patterns if (times := ratios(asked, pattern))]
        for run, name in enumerate(("first", "second")):
            ranked = sorted((times[run], text) for times, text in found)
            cells = (figure(ranked[int((len(ranked) - 1) * share)][0]) for share in shares)
            row(f"size {size}, {len(found)} patterns, {name} run", *cells, f"`{ranked[-1][1]}`")


if __name__ == "__main__":
    main()

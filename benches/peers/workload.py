"""Asks Retrograph and others the questions of a workload, and prints a table in Markdown.

Retrograph is asked about a tenth of the nodes too. Answers are compared before times.
"""
import argparse
import math
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from statistics import median
from time import perf_counter, sleep

from bolt_servers import Server, neo4j, retrograph
from neo4j import Session
from past import figure
from present import row

# The answer and the milliseconds of each question.
Found = dict[str, tuple[float, float]]


def measure(answer: Callable[[str], float], questions: dict[str, str], meanwhile: Callable[[], object]) -> Found:
    """The medians of five calls, after three that warm up and what is to be done between them."""

    def calls(text: str, count: int) -> tuple[float, float]:
        times = []
        for _ in range(count):
            begin = perf_counter()
            found = answer(text)
            times.append(1e3 * (perf_counter() - begin))
        return found, median(times)

    for text in questions.values():
        calls(text, 3)
    meanwhile()
    return {name: calls(text, 5) for name, text in questions.items()}


@dataclass
class Workload:
    """Nodes of one label, and questions about them of which each has a number as its answer."""

    label: str
    count: int
    write: Callable[[Path, int], None]
    questions: dict[str, str]
    # How long the work takes that so many nodes set off in the background.
    pause: float
    schema: list[str] = field(default_factory=list)
    # What is written behind the pause.
    changes: list[str] = field(default_factory=list)
    # Peers that are no servers; they are given the file.
    embedded: dict[str, Callable[[Path], Found]] = field(default_factory=dict)

    def ask(self, server: Server, count: int, path: Path) -> Found:
        with tempfile.TemporaryDirectory(dir=path.parent) as home, server([f"--nodes={self.label}={path}"], self.schema, Path(home) / "data") as asked:
            return self.measure(asked, count)

    def measure(self, asked: Session, count: int) -> Found:
        def meanwhile() -> None:
            sleep(self.pause * count / self.count)
            for change in self.changes:
                asked.run(change).consume()

        return measure(lambda text: float(asked.run(text).value()[0]), self.questions, meanwhile)

    def options(self, description: str) -> argparse.Namespace:
        parser = argparse.ArgumentParser(description=description.split("\n\n")[0])
        parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
        parser.add_argument("--beside", default=[], nargs="+", type=Path, help="other builds of it")
        parser.add_argument("--alone", action="store_true", help="ask no other database")
        parser.add_argument("--packages", default=Path("target/peers"), type=Path, help="where Neo4j is installed, and the data is meanwhile")
        parser.add_argument(f"--{self.label.lower()}s", dest="count", default=self.count, type=int)
        options = parser.parse_args()
        if options.count < 1000:
            parser.error(f"it takes at least 1,000 {self.label.lower()}s")
        return options

    def main(self, description: str) -> None:
        options = self.options(description)
        packages, count = options.packages.resolve(), options.count
        packages.mkdir(parents=True, exist_ok=True)
        peers: dict[str, Callable[[Path], Found]] = {}
        if not options.alone:
            peers = {"Neo4j": partial(self.ask, neo4j(packages / "neo4j"), count), **self.embedded}
        peers |= {str(path): partial(self.ask, retrograph(path.resolve()), count) for path in options.beside}
        with tempfile.TemporaryDirectory(dir=packages) as name:
            path, server = Path(name) / "nodes.csv", retrograph(options.binary.resolve())
            self.write(path, count // 10)
            small = self.ask(server, count // 10, path)
            self.write(path, count)
            own, others = self.ask(server, count, path), [ask(path) for ask in peers.values()]
        for question, (answer, _) in own.items():
            if not all(math.isclose(answer, of[question][0], rel_tol=1e-5) for of in others):
                sys.exit(f"the answers differ for {question}: {[of[question][0] for of in [own, *others]]}")
        titles = ["question", "ms", "× a tenth of the nodes", *(f"× {peer}" for peer in peers)]
        row(*titles)
        row(*["---"] * len(titles))
        for question, (_, time) in own.items():
            row(question, figure(time), *(figure(time / of[question][1]) for of in [small, *others]))

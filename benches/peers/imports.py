"""Imports files of one size into a graph, one right after the other, and prints how their times compare in Markdown.

The same is done at a server on this machine.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/imports.py --binary PROGRAM
"""
import argparse
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from random import Random
from statistics import median
from time import perf_counter

from past import figure
from present import row
from present_bolt import CONSTRAINT
from serving import free_port, running

COUNTS = "RETURN COUNT { (:Person) } + COUNT { ()-[:KNOWS]->() } AS elements"


@dataclass
class Import:
    """The arguments of an import, and how many elements it makes."""

    arguments: list[str]
    elements: int


def person(id: int) -> str:
    return f"{id},Person {id},{18 + id % 72},City {id % 100}"


class Files:
    """Writes the files of imports into a folder."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.rng, self.count = folder, Random(42), 0
        (folder / "schema.cypher").write_text(CONSTRAINT)

    def write(self, header: str, lines: Iterable[str]) -> Path:
        self.count += 1
        path = self.folder / f"{self.count}.csv"
        path.write_text("\n".join([header, *lines, ""]))
        return path

    def people(self, ids: list[int] | range) -> Import:
        path = self.write("id:ID{id-type:long},name,age:int,city", map(person, ids))
        return Import([f"--schema={self.folder}/schema.cypher", f"--nodes=Person={path}"], len(ids))

    def acquaintances(self, ids: range) -> Iterator[str]:
        """Twenty lines from each of some people to others of them."""
        return (f"{id},{other},{other % 9973}" for id in ids for other in self.rng.choices(ids, k=20))

    def relationships(self, ids: range) -> Import:
        path = self.write(":START_ID,:END_ID,since:int", self.acquaintances(ids))
        return Import([f"--relationships=KNOWS={path}"], 20 * len(ids))

    def both(self, ids: range) -> Import:
        people, known = self.people(ids), self.relationships(ids)
        return Import(people.arguments + known.arguments, people.elements + known.elements)

    def with_periods(self, ids: range) -> Import:
        """The same, where people hold from a day on, and relationships from a later one; half of them until a day to come."""
        people = self.write("id:ID{id-type:long},name,age:int,city,:VALID_FROM", (f"{person(id)},1990-01-01" for id in ids))
        lines = (f"{line},{1995 + at % 30}-06-01,{'' if at % 2 else '2200-01-01'}" for at, line in enumerate(self.acquaintances(ids)))
        known = self.write(":START_ID,:END_ID,since:int,:VALID_FROM,:VALID_TO", lines)
        return Import([f"--schema={self.folder}/schema.cypher", f"--nodes=Person={people}", f"--relationships=KNOWS={known}"], 21 * len(ids))

    def kinds(self, people: int, count: int) -> Iterator[tuple[str, list[Import]]]:
        """So many imports of each kind."""
        both = [self.both(range(at * people, (at + 1) * people)) for at in range(count)]
        yield f"{people:,} new people, and {20 * people:,} relationships between them", both
        later = (self.relationships(range(people)) for _ in range(count - 1))
        yield "as many between the first people", [both[0], *(Import([*it.arguments, "--existing=Person.id"], it.elements) for it in later)]
        yield "as many of both, with stated times", [self.with_periods(range(at * people, (at + 1) * people)) for at in range(count)]
        many = 10 * people
        ids = list(range(count * many))
        yield f"{many:,} people whose keys ascend", [self.people(ids[at * many:][:many]) for at in range(count)]
        self.rng.shuffle(ids)
        yield f"{many:,} people with keys in no order", [self.people(ids[at * many:][:many]) for at in range(count)]
        fewer = (self.people(ids[at * people:][:people]) for at in range(count))
        yield f"{people:,} in no order, in transactions of 1,000", [Import([*it.arguments, "--batch=1000"], it.elements) for it in fewer]


@contextmanager
def reaching(program: Path, data: str, is_served: bool) -> Iterator[list[str]]:
    """The arguments by which a command reaches a data directory, or a server that has it."""
    if not is_served:
        yield ["--data", data]
        return
    port = free_port()
    with running([str(program), "serve", "--data", data, "--listen", "127.0.0.1:0", "--grpc-listen", f"127.0.0.1:{port}", "--no-auth"], port):
        yield ["--server", f"http://127.0.0.1:{port}"]


def load(program: Path, imports: list[Import], place: Path, is_served: bool) -> list[float]:
    """The seconds of each import into one new graph; without a server, opening and closing the store included."""
    with tempfile.TemporaryDirectory(dir=place) as folder, reaching(program, f"{folder}/data", is_served) as where:

        def run(*arguments: str) -> str:
            done = subprocess.run([program, *arguments, *where], cwd=folder, check=False, capture_output=True, text=True)
            if done.returncode != 0:
                sys.exit(f"{' '.join(arguments)}: {done.stderr}")
            return done.stdout

        times = []
        for one in imports:
            # What the one before has left to be written is not to count.
            os.sync()
            begin = perf_counter()
            run("import", "csv", "--graph", "people", *one.arguments)
            times.append(perf_counter() - begin)
        found = json.loads(run("query", "people", COUNTS, "--output", "json"))["elements"]
    if found != (expected := sum(one.elements for one in imports)):
        sys.exit(f"{program} has loaded {found} elements of {expected}")
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    parser.add_argument("--beside", default=[], nargs="+", type=Path, help="other builds of it")
    parser.add_argument("--place", default=Path("target/peers"), type=Path, help="where the data is meanwhile")
    parser.add_argument("--people", default=100_000, type=int, help="each of whom knows 20")
    parser.add_argument("--imports", default=4, type=int, help="how many follow each other")
    parser.add_argument("--rounds", default=5, type=int)
    parser.add_argument("--only", default="", help="the kinds of imports whose title has this text")
    options = parser.parse_args()
    if min(options.people, options.imports, options.rounds) < 1:
        parser.error("it takes at least one person, one import and one round")
    programs = [path.resolve() for path in [options.binary, *options.beside]]
    options.place.mkdir(parents=True, exist_ok=True)
    later = (f"number {number}, × the first" for number in range(2, options.imports + 1))
    titles = ["import", "the first, s", *later, "the first at a server, × that", "all at a server, × all"]
    row(*titles)
    row(*["---"] * len(titles))
    with tempfile.TemporaryDirectory(dir=options.place) as name:
        folder = Path(name).resolve()
        for kind, imports in Files(folder).kinds(options.people, options.imports):
            if options.only not in kind:
                continue
            rounds = [[[load(program, imports, folder, is_served) for is_served in (False, True)] for program in programs] for _ in range(options.rounds)]
            for title, runs in zip([kind, *map(str, options.beside)], zip(*rounds, strict=True), strict=True):
                ratios = [median(times[at] / times[0] for times, _ in runs) for at in range(1, options.imports)]
                ratios += [median(sum(served[:end]) / sum(times[:end]) for times, served in runs) for end in (1, options.imports)]
                row(title, figure(median(times[0] for times, _ in runs)), *map(figure, ratios))


if __name__ == "__main__":
    main()

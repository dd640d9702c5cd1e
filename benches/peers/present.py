"""Asks Retrograph and other databases the same questions about the same present, and prints tables in Markdown.

Each loads a graph of people and is asked in a process of its own, through its own best interface. Servers are compared with the
server of Retrograph, the others with Retrograph embedded in a program. Answers are compared with those of a plain search through
the graph; where one is not right, the tables say `differs` in place of a time.

    REQUIREMENTS=benches/peers/present/requirements.txt scripts/python.sh benches/peers/present.py --binary PROGRAM
"""
import argparse
import json
import subprocess
import sys
import tempfile
from pathlib import Path
from statistics import geometric_mean
from typing import Any

from past import figure
from social import BATCH, READS, WRITES, Graph, Values

HERE = Path(__file__).parent
# The two forms of Retrograph, each with its peers.
PEERS = {"Retrograph": ("Neo4j", "FalkorDB"), "embedded": ("Ladybug", "DuckDB", "SQLite")}


def reads(graph: Graph, calls: int) -> dict[str, list[Values]]:
    """The parameters of each call, by what is asked."""
    drawn = graph.questions(calls)
    return {name: [{key: values[key] for key in needed} for values in drawn] for name, needed in READS.items()}


def writes(graph: Graph, calls: int) -> dict[str, list[Values]]:
    """People and relationships that the files do not have. There are fewer batches, as each takes longer."""
    node, relationship, batch = WRITES
    return {
        node: [graph.person(len(graph.people) + number) for number in range(calls)],
        relationship: [graph.acquaintance() for _ in range(calls)],
        batch: [{"rows": [graph.acquaintance() for _ in range(BATCH)]} for _ in range(calls // 20)],
    }


def run(database: str, arguments: list[str]) -> Any:
    """What a database answered and how long that took, or why it did not."""
    program = str(HERE / f"present_{database.lower()}.py")
    done = subprocess.run([sys.executable, program, *arguments], check=False, capture_output=True, text=True)
    if done.returncode == 0:
        return json.loads(done.stdout)
    return {"failed": (done.stderr.strip() or f"exit code {done.returncode}").splitlines()[-1]}


def differences(found: Any, right: dict[str, list[Any]], before: list[int]) -> dict[str, str]:
    """The first wrong answer to each question; for writes, how much there is after them if that is not what they wrote."""
    wrong: dict[str, str] = {}
    for name, answers in found["answers"].items():
        for answer, expected in zip(answers, right[name], strict=False):
            if answer != expected:
                wrong.setdefault(name, f"{str(answer)[:100]} in place of {str(expected)[:100]}")
    node, relationship, batch = (len(found["times"][name]) for name in WRITES)
    after = [before[0] + node, before[1] + relationship + BATCH * batch]
    if found["left"] != after:
        wrong |= {name: f"{found['left']} people and relationships in place of {after}" for name in WRITES}
    return wrong


def quantile(times: list[float], share: float) -> float:
    """The time within which a share of the calls were answered. The first half of them warms up and does not count."""
    settled = sorted(times[len(times) // 2 :])
    return settled[int(len(settled) * share)]


def row(*cells: str) -> None:
    print(f"| {' | '.join(cells)} |")


def cell(value: float, own: float, mark: str = "") -> str:
    """A figure, and how many times that of Retrograph it is."""
    return f"{figure(value)}{mark} ({figure(value / own)})"


def table(title: str, share: float, results: dict[str, Any], asked: dict[str, list[Values]]) -> None:
    row(title, *results)
    row(*["---"] * (len(results) + 1))
    ratios: dict[str, list[float]] = {database: [] for database in results}
    best = []
    for name, questions in asked.items():
        own, *others = (quantile(found["times"][name], share) for found in results.values() if name not in found["wrong"])
        best += [min(others) / own] if others else []
        cells = []
        for database, found in results.items():
            if name in found["wrong"]:
                cells.append("differs")
            else:
                times = found["times"][name]
                ratios[database].append(quantile(times, share) / own)
                cells.append(cell(quantile(times, share), own, "*" if len(times) < len(questions) else ""))
        row(name, *cells)
    row("geometric mean of the ratios", *(figure(geometric_mean(of)) for of in ratios.values()))
    row("the same of the best peer in each row", figure(geometric_mean(best)) if best else "", *[""] * (len(results) - 1))


def report(results: dict[str, Any], asked: dict[str, list[Values]]) -> None:
    table("median, µs", 0.5, results, asked)
    print()
    table("p99, µs", 0.99, results, asked)
    for name, key, unit in (("loading, s", "load", 1), ("memory at most, MB", "memory", 1e6), ("disk, MB", "disk", 1e6)):
        figures = [found[key] / unit for found in results.values()]
        row(name, *(cell(value, figures[0]) for value in figures))
    print("\nIn brackets: times Retrograph's figure. *: fewer calls than asked for, as time ran out.")
    for database, found in results.items():
        for name, difference in found["wrong"].items():
            print(f"{database} differs, {name}: {difference}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--binary", required=True, type=Path, help="the program retrograph")
    parser.add_argument("--packages", default=Path("target/peers"), type=Path, help="where servers are installed, and the data is meanwhile")
    everybody = [peer for peers in PEERS.values() for peer in peers]
    parser.add_argument("--beside", default=everybody, nargs="+", choices=everybody, help="whom to ask beside Retrograph")
    parser.add_argument("--people", default=100_000, type=int)
    parser.add_argument("--relationships", default=2_000_000, type=int)
    parser.add_argument("--seed", default=42, type=int)
    parser.add_argument("--calls", default=2000, type=int, help="how often each question is asked at most")
    parser.add_argument("--compared", default=50, type=int, help="how many answers to each question are compared at most")
    parser.add_argument("--seconds", default=2.0, type=float, help="how long each question is asked at most")
    options = parser.parse_args()
    # Drawing pairs that are new would take for ever.
    if options.relationships + (1 + BATCH // 20) * options.calls > options.people**2 // 8:
        parser.error("so few people cannot have so many relationships, with those that are written")
    packages = options.packages.resolve()

    graph = Graph(options.people, options.relationships, options.seed)
    asked = reads(graph, options.calls)
    right = {name: [graph.answer(name, values) for values in questions[: options.compared]] for name, questions in asked.items()}
    packages.mkdir(parents=True, exist_ok=True)
    # The folder of temporary files may be in memory, where a commit is not on disk.
    with tempfile.TemporaryDirectory(dir=packages) as name:
        folder = Path(name)
        graph.write(folder)
        plan = {"seconds": options.seconds, "compared": options.compared, "reads": asked, "writes": writes(graph, options.calls)}
        (folder / "plan.json").write_text(json.dumps(plan))
        for own, peers in PEERS.items():
            beside, results = [peer for peer in peers if peer in options.beside], {}
            for database in [own, *beside] if beside else []:
                print(f"{database} …", file=sys.stderr, flush=True)
                found = run(database, [name, str(options.binary.resolve()), str(packages / database.lower())])
                if "failed" in found:
                    print(f"{database} was not run: {found['failed']}\n")
                else:
                    found["wrong"] = differences(found, right, [options.people, options.relationships])
                    results[database] = found
                if own not in results or results[own]["wrong"]:
                    sys.exit(f"Retrograph must be right: {found.get('failed') or found['wrong']}")
            if results:
                report(results, {**asked, **plan["writes"]})
                print()


if __name__ == "__main__":
    main()

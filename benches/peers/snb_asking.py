"""How a server is asked the queries of LDBC SNB: reads first to compare answers, then for the time; inserts once."""
import json
import re
import subprocess
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from statistics import median
from time import perf_counter
from typing import Any

from asking import within_time
from neo4j import Query, Session
from neo4j.exceptions import Neo4jError
from snb_parameters import Values

LIMIT_SECONDS = 30

TURNS_WITHIN = 5

CENSUS = """
CALL () {
  MATCH (n) UNWIND labels(n) AS name RETURN name, count(*) AS count
  UNION ALL
  MATCH ()-[r]->() RETURN type(r) AS name, count(*) AS count
}
RETURN name, count ORDER BY name
"""


@dataclass
class Found:
    """What came of one query: answers, microseconds, and why it was given up, if it was."""

    answers: list[Any] = field(default_factory=list)
    times: list[float] = field(default_factory=list)
    failure: str = ""
    cut_short: bool = False
    # Over the timed questions: by PROFILE the rows that were found in the graph and the nanoseconds of all operators, and
    # those of whole calls within a process.
    touched: int = 0
    nanoseconds: int = 0
    nanoseconds_within: float = 0


def queries() -> dict[str, str]:
    """The texts of all queries by name: complex reads, short reads, everyday questions, inserts."""
    here = Path(__file__).parent

    def numbered(kind: str, count: int) -> list[Path]:
        return [here / "snb" / f"{kind}{n + 1}.cypher" for n in range(count)]

    files = numbered("IC", 14) + numbered("IS", 7) + sorted(here.glob("everyday/*.cypher")) + numbered("INS", 8)
    return {file.stem: file.read_text() for file in files}


def needed(text: str, values: Values) -> Values:
    """The parameters that a query names."""
    return {name: values[name] for name in re.findall(r"\$(\w+)", text)}


def call(asked: Session, text: str, values: Values) -> Any:
    """The rows of an answer; for an insert, how many nodes, relationships and properties were made."""
    result = asked.run(Query(text, timeout=LIMIT_SECONDS), needed(text, values))
    rows = result.values()
    made = result.consume().counters
    return [[made.nodes_created, made.relationships_created, made.properties_set]] if made.contains_updates else rows


def measure(asked: Session, text: str, questions: Iterable[Values]) -> Found:
    """Asks a query until there are no more questions, or one fails or takes too long."""
    found = Found()
    for values in questions:
        begin = perf_counter()
        try:
            found.answers.append(call(asked, text, values))
        except Neo4jError as error:
            cancelled = "TimedOut" in (error.code or "")
            found.failure = f"> {LIMIT_SECONDS} s" if cancelled else f"{error.code}: {error.message}"
            break
        found.times.append((perf_counter() - begin) * 1e6)
    return found


def profile(asked: Session, text: str, questions: Iterable[Values], found: Found) -> None:
    """Adds up what Retrograph's operators did for some questions."""
    for values in questions:
        operators: list[Any] = [asked.run(f"PROFILE {text}", needed(text, values)).consume().profile]
        for operator in operators:
            operators += operator.get("children", [])
            found.nanoseconds += operator["args"].get("Time", 0)
            found.touched += operator["dbHits"]


@dataclass
class Plan:
    """What a server is asked: the first reads to compare their answers, all of them while there is time."""

    reads: list[Values]
    # As many others, with which a process warms up.
    warming: list[Values]
    inserts: list[dict[str, Values]]
    compared: int
    seconds: float


def ask(asked: Session, plan: Plan, profiled: bool) -> dict[str, Found]:
    """What comes of each query, and at last how much there is."""
    reads = {name: text for name, text in queries().items() if not name.startswith("INS")}
    # All are asked before any is timed, as a server that has just loaded is still filling its caches.
    found = {name: measure(asked, text, plan.reads[: plan.compared]) for name, text in reads.items()}
    for name, text in reads.items():
        if not found[name].failure:
            timed = measure(asked, text, within_time(plan.reads, plan.seconds))
            found[name].times, found[name].failure = timed.times, timed.failure
            found[name].cut_short = len(timed.times) < len(plan.reads)
    for name, text in queries().items():
        if name not in reads:
            found[name] = measure(asked, text, [values[name] for values in plan.inserts])
    for name, text in reads.items():
        if profiled and name.startswith("IC") and not found[name].failure:
            profile(asked, text, plan.reads[: len(found[name].times)], found[name])
    found["census"] = measure(asked, CENSUS, [{}])
    return found


def ask_within(client: list[str | Path], data: Path, plan: Plan, found: dict[str, Found]) -> float:
    """Has the client in Rust open a data directory, and time the questions that were profiled. Gives the nanoseconds of a read of memory.

    All calls of a quick query together take a few milliseconds, as does a pause of the machine. So the medians of some processes count.
    """
    reads = {}
    for name, text in queries().items():
        if found[name].touched:
            warming, timed = ([needed(text, values) for values in of[: len(found[name].times)]] for of in (plan.warming, plan.reads))
            reads[name] = {"text": text, "warming": warming, "timed": timed}
    (data.parent / "plan.json").write_text(json.dumps(reads, default=lambda time: {"$datetime": time.isoformat()}))
    turns, memory_reads = [], []
    for _ in range(TURNS_WITHIN):
        turns.append(json.loads(subprocess.check_output([*client, data.parent, "once", data, "measured"])))
        memory_reads.append(float(subprocess.check_output([*client, ".", "memory"])))
    for name in reads:
        found[name].nanoseconds_within = median(turn[name] for turn in turns)
    return median(memory_reads)

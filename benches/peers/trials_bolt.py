"""Asks a server over Bolt within a time limit, and keeps a store of Retrograph that can be served cold or warm."""
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from time import perf_counter, sleep

from bolt_servers import import_csv, started
from neo4j import Query, Session
from neo4j.exceptions import Neo4jError
from orders import until_cached
from snb_asking import needed
from snb_parameters import Values
from trials import ERROR, MEMORY, TIMEOUT, Ask, Rows, Trial, Unanswered, once, repeated

SETTINGS = ("--engine-disabled-rules=result_cache", "--log-level=error")

# A server is idle if it uses at most one tick of processor time, which is 10 ms, in so long.
IDLE_SECONDS = 0.25

SETTLING_SECONDS_MAX = 600


def over_bolt(session: Session, seconds: float) -> Ask:
    def ask(text: str, values: Values) -> tuple[Rows, float]:
        query, parameters = Query(text, timeout=seconds), needed(text, values)
        begin = perf_counter()
        try:
            rows = session.run(query, parameters).values()
        except Neo4jError as error:
            code = error.code or ""
            reason = TIMEOUT if "TimedOut" in code else MEMORY if "Memory" in code else ERROR
            raise Unanswered(reason, f"{code}: {error.message}") from error
        took = perf_counter() - begin
        # Neo4j checks its limits only every few seconds.
        if took > seconds:
            raise Unanswered(TIMEOUT, f"answered after {took:.1f} s")
        return rows, 1e3 * took

    return ask


def ticks(process: int) -> int:
    """The processor time that all threads of a process have used."""
    user, system = Path(f"/proc/{process}/stat").read_text().rpartition(")")[2].split()[11:13]
    return int(user) + int(system)


@dataclass
class Served:
    """A running server of Retrograph."""

    session: Session
    process: int
    seconds: float

    def settle(self) -> None:
        """Waits until the server has finished building pages and compacting files."""
        for _ in range(int(SETTLING_SECONDS_MAX / IDLE_SECONDS)):
            before = ticks(self.process)
            sleep(IDLE_SECONDS)
            if ticks(self.process) - before <= 1:
                return
        sys.exit(f"Retrograph is still busy after {SETTLING_SECONDS_MAX} s without a query")

    def repeated(self, text: str, parameters: list[Values]) -> Trial:
        return repeated(over_bolt(self.session, self.seconds), text, parameters, self.seconds, settle=self.settle)


class Store:
    """A data directory of Retrograph with one graph. Its servers have no result cache."""

    def __init__(self, program: Path, home: Path, files: list[str], schema: list[str], seconds: float) -> None:
        self.program, self.home, self.seconds = program, home, seconds
        import_csv(program, files, home)
        with self.served(schema) as server:
            server.settle()

    @contextmanager
    def served(self, schema: list[str]) -> Iterator[Served]:
        with started(self.program, self.home, schema, *SETTINGS) as (session, process):
            yield Served(session, process, self.seconds)

    def first(self, text: str, values: Values) -> Trial:
        """Times a query as the first of a new server, whose page cache is empty."""
        with self.served([]) as server:
            return once(over_bolt(server.session, self.seconds), text, [values])

    @contextmanager
    def warm(self) -> Iterator[Served]:
        """A server that has built the pages of the present. The first page to be built sets off the others."""
        with self.served([]) as server:
            until_cached(server.session, "MATCH (n) RETURN sum(n.id)")
            server.settle()
            yield server

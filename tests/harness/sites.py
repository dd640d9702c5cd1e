"""A server or a cluster as its users reach it: by commands and by drivers, with logins."""
import contextlib
import dataclasses
from collections.abc import Iterator
from typing import Any

import neo4j

from .processes import free_port
from .program import Program, Row, Server

# The password of every user but the administrator.
PASSWORD = "correct horse battery"


@dataclasses.dataclass
class Site:
    """The command line and the Bolt ports of running servers."""

    program: Program
    ports: list[int]

    def connect(self, user: str = "admin", port: int | None = None) -> neo4j.Driver:
        """A driver that routes, or that asks only the server at a port."""
        password = self.program.credential.split(":", 1)[1] if user == "admin" else PASSWORD
        url = f"bolt://127.0.0.1:{port}" if port else f"neo4j://127.0.0.1:{self.ports[0]}"
        return neo4j.GraphDatabase.driver(url, auth=(user, password), telemetry_disabled=True)

    def rows(self, graph: str, text: str) -> list[Row]:
        """Runs a statement as the administrator."""
        return self.program.rows(f"query {graph}", text)

    def value(self, graph: str, text: str) -> Any:
        [row] = self.rows(graph, text)
        [value] = row.values()
        return value

    def run(self, graph: str, *texts: str) -> None:
        with self.connect() as driver:
            for text in texts:
                driver.execute_query(text, database_=graph)

    def graphs(self) -> set[str]:
        return {row["name"] for row in self.rows("system", "SHOW DATABASES YIELD name")}

    def credential(self, user: str) -> str:
        """The option by which a command logs in as a user."""
        (self.program.folder / f"{user}.credential").write_text(f"{user}:{PASSWORD}\n")
        return f"--credential {user}.credential"


class Single(Site):
    """One server, which keeps its ports when it is started again."""

    def __init__(self, program: Program, *options: str) -> None:
        bolt, self.http = free_port(), free_port()
        super().__init__(program, [bolt])
        self.server = Server(program, "--listen", f"127.0.0.1:{bolt}", "--http-listen", f"127.0.0.1:{self.http}", *options)


@contextlib.contextmanager
def server(program: Program, *options: str) -> Iterator[Single]:
    site = Single(program, *options)
    with site.server:
        yield site

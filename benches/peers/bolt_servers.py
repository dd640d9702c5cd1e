"""Retrograph and Neo4j with the same graph: each loads its files, gets its indexes and is asked over Bolt."""
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from neo4j import GraphDatabase, Session
from present_neo4j import SETTINGS, install
from serving import free_port, running

# Starts a server with the arguments of an import, the statements of its schema, and a folder that it may fill.
Server = Callable[[list[str], list[str], Path], AbstractContextManager[Session]]


def load(command: list[str]) -> None:
    """Runs an import. What it says is told only if it fails."""
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"{command[0]} could not load the files:\n{done.stdout}{done.stderr}")


@contextmanager
def session(port: int, database: str, schema: list[str]) -> Iterator[Session]:
    """A session with a server whose indexes are complete."""
    with GraphDatabase.driver(f"bolt://127.0.0.1:{port}") as driver, driver.session(database=database) as asked:
        for statement in schema:
            asked.run(statement).consume()
        asked.run("CALL db.awaitIndexes(3600)").consume()
        yield asked


def import_csv(program: Path, files: list[str], home: Path) -> None:
    """Loads files into a data directory of Retrograph."""
    load([str(program), "import", "csv", "--data", str(home), "--graph", "measured", *files])


@contextmanager
def started(program: Path, home: Path, schema: list[str], *settings: str) -> Iterator[tuple[Session, int]]:
    """Starts Retrograph on a loaded data directory, and gives a session and the number of the server's process."""
    port = free_port()
    place = ["--data", str(home), "--graph", "measured"]
    server = [str(program), "serve", *place, "--listen", f"127.0.0.1:{port}", "--grpc-local=false", "--no-auth", *settings]
    with running(server, port) as process, session(port, "measured", schema) as asked:
        yield asked, process


def retrograph(program: Path) -> Server:
    @contextmanager
    def serve(files: list[str], schema: list[str], home: Path) -> Iterator[Session]:
        import_csv(program, files, home)
        with started(program, home, schema) as (asked, _):
            yield asked

    return serve


def neo4j(packages: Path) -> Server:
    @contextmanager
    def serve(files: list[str], schema: list[str], home: Path) -> Iterator[Session]:
        java = ["java", "-Xmx2g", "-cp", install(packages)]
        port = free_port()
        (home / "conf").mkdir(parents=True)
        (home / "conf" / "neo4j.conf").write_text(SETTINGS.format(port=port))
        os.environ |= {"NEO4J_HOME": str(home), "NEO4J_CONF": f"{home}/conf"}
        full = ["org.neo4j.cli.AdminTool", "database", "import", "full", f"--report-file={home}/import.report", "neo4j"]
        load([*java, *full, *files])
        server = ["org.neo4j.server.CommunityEntryPoint", f"--home-dir={home}", f"--config-dir={home}/conf"]
        with running([*java, *server], port), session(port, "neo4j", schema) as asked:
            yield asked

    return serve

"""Retrograph and Neo4j with the same social network: each loads its files, gets its indexes and is asked over Bolt."""
import os
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from neo4j import GraphDatabase, Session
from present_neo4j import SETTINGS, install
from serving import free_port, running
from snb_files import arguments

# What queries begin with.
UNIQUE = ("Person", "Message", "Forum", "Tag", "Place", "Organisation")
NAMED = (("Person", "firstName"), ("Country", "name"), ("Tag", "name"), ("TagClass", "name"))

# Starts a server with the files of a folder, and another folder that it may fill.
Server = Callable[[Path, Path], AbstractContextManager[Session]]


def load(command: list[str]) -> None:
    """Runs an import. What it says is told only if it fails."""
    done = subprocess.run(command, check=False, capture_output=True, text=True)
    if done.returncode != 0:
        sys.exit(f"{command[0]} could not load the files:\n{done.stdout}{done.stderr}")


@contextmanager
def session(port: int, database: str) -> Iterator[Session]:
    """A session with a server that finds what queries begin with."""
    with GraphDatabase.driver(f"bolt://127.0.0.1:{port}") as driver, driver.session(database=database) as asked:
        for label in UNIQUE:
            asked.run(f"CREATE CONSTRAINT FOR (n:{label}) REQUIRE n.id IS UNIQUE").consume()
        for label, key in NAMED:
            asked.run(f"CREATE INDEX FOR (n:{label}) ON (n.{key})").consume()
        asked.run("CALL db.awaitIndexes(3600)").consume()
        yield asked


def retrograph(program: Path) -> Server:
    @contextmanager
    def serve(files: Path, home: Path) -> Iterator[Session]:
        place = ["--data", str(home), "--graph", "snb"]
        load([str(program), "import", "csv", *place, *arguments(files)])
        port = free_port()
        server = [str(program), "serve", *place, "--listen", f"127.0.0.1:{port}", "--grpc-local=false", "--no-auth"]
        with running(server, port), session(port, "snb") as asked:
            yield asked

    return serve


def neo4j(packages: Path) -> Server:
    @contextmanager
    def serve(files: Path, home: Path) -> Iterator[Session]:
        java = ["java", "-Xmx2g", "-cp", install(packages)]
        port = free_port()
        (home / "conf").mkdir(parents=True)
        (home / "conf" / "neo4j.conf").write_text(SETTINGS.format(port=port))
        os.environ |= {"NEO4J_HOME": str(home), "NEO4J_CONF": f"{home}/conf"}
        full = ["org.neo4j.cli.AdminTool", "database", "import", "full", f"--report-file={home}/import.report", "neo4j"]
        load([*java, *full, *arguments(files)])
        server = ["org.neo4j.server.CommunityEntryPoint", f"--home-dir={home}", f"--config-dir={home}/conf"]
        with running([*java, *server], port), session(port, "neo4j") as asked:
            yield asked

    return serve

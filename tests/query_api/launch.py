"""Installs Neo4j, and runs it and Retrograph on the loopback address."""
import contextlib
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import NoReturn

from .exchange import GRAPH, Client, Request

HERE = pathlib.Path(__file__).resolve().parent
JAVA_VERSION_MIN = 25
START_SECONDS_MAX = 300

# The settings that are turned off here would make Neo4j report its usage or announce itself on the network.
NEO4J_SETTINGS = """
dbms.usage_report.enabled=false
dbms.fleet_manager.enabled=false
server.fleet_discovery.enabled=false
server.bolt.telemetry.enabled=false
client.allow_telemetry=false
server.http.listen_address=127.0.0.1:{http}
server.http.advertised_address=127.0.0.1:{http}
server.bolt.listen_address=127.0.0.1:{bolt}
server.bolt.advertised_address=127.0.0.1:{bolt}
server.memory.pagecache.size=64m
"""


def skip(reason: str, remedy: str) -> NoReturn:
    sys.exit(subprocess.run([HERE.parents[1] / "scripts/skips.sh", "note", "query-api-neo4j", reason, remedy], check=False).returncode)


def find_java() -> str:
    homes = [os.environ.get("JAVA_HOME"), *sorted(pathlib.Path("/usr/lib/jvm").glob("*"))]
    for candidate in [*(f"{home}/bin/java" for home in homes if home), "java"]:
        if java := shutil.which(candidate):
            printed = subprocess.run([java, "-version"], capture_output=True, text=True, check=False).stderr
            if (version := re.search(r'version "(\d+)', printed)) and int(version.group(1)) >= JAVA_VERSION_MIN:
                return java
    skip(f"Java {JAVA_VERSION_MIN} or newer is missing.", "Install such a JDK, and set JAVA_HOME to it.")


def install_neo4j() -> pathlib.Path:
    """Returns the folder of Neo4j's libraries, which is under the target directory."""
    place = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", HERE.parent.parent / "target")).resolve() / "neo4j-query-api"
    wanted, installed = (HERE / "pom.xml").read_text(), place / "installed"
    if not installed.exists() or installed.read_text() != wanted:
        if not shutil.which("mvn"):
            skip("mvn is missing.", "Install Maven 3.10 or newer.")
        shutil.rmtree(place, ignore_errors=True)
        place.mkdir(parents=True)
        (place / "pom.xml").write_text(wanted)
        if subprocess.run(["mvn", "-q", "-B", "dependency:copy-dependencies"], cwd=place, check=False).returncode:
            skip("Neo4j cannot be downloaded.", "Let Maven reach its repository.")
        installed.write_text(wanted)
    return place / "target" / "dependency"


def free_ports() -> tuple[int, int]:
    with socket.create_server(("127.0.0.1", 0)) as first, socket.create_server(("127.0.0.1", 0)) as second:
        return first.getsockname()[1], second.getsockname()[1]


@contextlib.contextmanager
def running(command: list[str], log: pathlib.Path, ready: str) -> Iterator[re.Match[str]]:
    """Runs a server, and yields as soon as its output matches the pattern."""
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as server:
        try:
            deadline = time.monotonic() + START_SECONDS_MAX
            while not (match := re.search(ready, log.read_text())):
                if server.poll() is not None or time.monotonic() > deadline:
                    sys.exit(f"{command[0]} did not start:\n{log.read_text()}")
                time.sleep(0.2)
            yield match
        finally:
            server.kill()


@contextlib.contextmanager
def neo4j(folder: pathlib.Path) -> Iterator[Client]:
    java, libraries = find_java(), install_neo4j()
    http, bolt = free_ports()
    home = folder / "neo4j"
    home.mkdir()
    (home / "neo4j.conf").write_text(NEO4J_SETTINGS.format(http=http, bolt=bolt))
    command = [java, "-Xmx1g", "-XX:TieredStopAtLevel=1", "-cp", f"{libraries}/*", "org.neo4j.server.Neo4jCommunity"]
    with running([*command, f"--home-dir={home}", f"--config-dir={home}", "--console-mode"], folder / "neo4j.log", r"Started\."):
        change = "ALTER CURRENT USER SET PASSWORD FROM 'neo4j' TO 'comparison'"
        answer = Client(http, "neo4j:neo4j").send(Request("first login", change, "/db/system/query/v2"))
        if answer.outline() != "202":
            sys.exit(f"Neo4j's first password cannot be changed: {answer}")
        yield Client(http, "neo4j:comparison")


@contextlib.contextmanager
def retrograph(program: pathlib.Path, folder: pathlib.Path) -> Iterator[Client]:
    data = folder / "retrograph"
    command = [str(program), "serve", "--data", str(data), "--graph", GRAPH, "--listen", "127.0.0.1:0"]
    command += ["--http-listen", "127.0.0.1:0", "--http-console"]
    with running(command, folder / "retrograph.log", r"listening on http://127\.0\.0\.1:(\d+)\D") as match:
        yield Client(int(match.group(1)), (data / "admin.credential").read_text().strip())

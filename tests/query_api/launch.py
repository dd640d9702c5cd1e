"""Installs Neo4j, and runs it on the loopback address."""
import contextlib
import os
import pathlib
import re
import shutil
import subprocess
from collections.abc import Iterator

from tests.harness import tools
from tests.harness.processes import Process, free_port

from .exchange import Client, Request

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


def find_java() -> str:
    homes = [os.environ.get("JAVA_HOME"), *sorted(pathlib.Path("/usr/lib/jvm").glob("*"))]
    for candidate in [*(f"{home}/bin/java" for home in homes if home), "java"]:
        if java := shutil.which(candidate):
            printed = subprocess.run([java, "-version"], capture_output=True, text=True, check=False).stderr
            if (version := re.search(r'version "(\d+)', printed)) and int(version.group(1)) >= JAVA_VERSION_MIN:
                return java
    tools.skip(f"Java {JAVA_VERSION_MIN} or newer is missing.", "Install such a JDK, and set JAVA_HOME to it.")


@contextlib.contextmanager
def neo4j(folder: pathlib.Path) -> Iterator[Client]:
    java, libraries = find_java(), tools.maven_project("neo4j-query-api", "tests/query_api") / "dependency"
    http, home = free_port(), folder / "neo4j"
    home.mkdir()
    (home / "neo4j.conf").write_text(NEO4J_SETTINGS.format(http=http, bolt=free_port()))
    command = [java, "-Xmx1g", "-XX:TieredStopAtLevel=1", "-cp", f"{libraries}/*", "org.neo4j.server.Neo4jCommunity"]
    server = Process([*command, f"--home-dir={home}", f"--config-dir={home}", "--console-mode"], folder / "neo4j.log", r"Started\.")
    server.start_seconds_max = START_SECONDS_MAX
    with server:
        change = "ALTER CURRENT USER SET PASSWORD FROM 'neo4j' TO 'comparison'"
        answer = Client(http, "neo4j:neo4j").send(Request("first login", change, "/db/system/query/v2"))
        assert answer.outline() == "202", f"Neo4j's first password cannot be changed: {answer}"
        yield Client(http, "neo4j:comparison")

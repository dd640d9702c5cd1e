"""Loads the present into a server of Neo4j and asks it: present_neo4j.py FOLDER PROGRAM PACKAGES."""
import json
import os
import shutil
import subprocess
import sys
from pathlib import Path
from time import perf_counter

from asking import peak_memory, size
from present_asking import ask_from_rust
from present_bolt import QUERIES, files, index
from serving import free_port, running

PROJECT = Path(__file__).parents[2] / "scripts" / "neo4j" / "pom.xml"
SETTINGS = """
server.bolt.listen_address=127.0.0.1:{port}
server.http.enabled=false
dbms.security.auth_enabled=false
dbms.usage_report.enabled=false
server.memory.pagecache.size=1g
"""


def install(packages: Path) -> str:
    """The packages of the server, as Java takes them."""
    installed = packages / "installed.xml"
    if not installed.exists() or installed.read_bytes() != PROJECT.read_bytes():
        if not (shutil.which("mvn") and shutil.which("java")):
            sys.exit("Neo4j needs JDK 25 and Maven 3.10, or newer")
        copy = ["dependency:copy-dependencies", f"-DoutputDirectory={packages}"]
        subprocess.run(["mvn", "-q", "-B", "-f", str(PROJECT), *copy], check=True, stdout=sys.stderr)
        shutil.copy(PROJECT, installed)
    return f"{packages}/*"


def main() -> None:
    folder = Path(sys.argv[1])
    java = ["java", "-Xmx2g", "-cp", install(Path(sys.argv[3]))]
    home = folder / "neo4j"
    (home / "conf").mkdir(parents=True)
    port = free_port()
    (home / "conf" / "neo4j.conf").write_text(SETTINGS.format(port=port))
    os.environ |= {"NEO4J_HOME": str(home), "NEO4J_CONF": f"{home}/conf"}
    begin = perf_counter()
    load = ["org.neo4j.cli.AdminTool", "database", "import", "full", f"--report-file={home}/import.report", "neo4j"]
    subprocess.run([*java, *load, *files(folder)], check=True, stdout=sys.stderr)
    server = ["org.neo4j.server.CommunityEntryPoint", f"--home-dir={home}", f"--config-dir={home}/conf"]
    with running([*java, *server], port) as process:
        index(port, "neo4j")
        seconds, disk = perf_counter() - begin, size(home / "data" / "databases" / "neo4j")
        result = ask_from_rust(folder, sys.argv[2], QUERIES, "bolt", port, "neo4j")
        memory = peak_memory(process)
    print(json.dumps({**result, "load": seconds, "memory": memory, "disk": disk}))


if __name__ == "__main__":
    main()

"""Loads the present into a server of FalkorDB and asks it: present_falkordb.py FOLDER PROGRAM PACKAGES."""
import json
import shutil
import subprocess
import sys
from pathlib import Path
from time import perf_counter, sleep

from asking import peak_memory, size
from falkordb import FalkorDB
from present_asking import ask_from_rust
from present_cypher import PERSON, QUERIES
from serving import free_port, running

# It counts paths once whose nodes in between are not used, and finds the shortest path between nodes that are bound already.
TRIANGLES = f"MATCH {PERSON}-[:KNOWS]->(b)-[:KNOWS]->(c)-[:KNOWS]->(a) WITH b, c RETURN count(c)"
SHORTEST = f"MATCH {PERSON}, (b:Person {{id: $other}}) WITH shortestPath((a)-[:KNOWS*]->(b)) AS p WHERE p IS NOT NULL RETURN length(p)"
DEGREES = "MATCH (a:Person) RETURN a.id, outDegree(a, 'KNOWS') AS degree ORDER BY degree DESC, a.id LIMIT 10"
SERVER_LOCK = Path(__file__).parent / "falkordb-server" / "requirements.txt"


def install(packages: Path) -> Path:
    """Returns the folder with Redis and the module of FalkorDB."""
    installed = packages / "installed"
    if not installed.exists() or installed.read_bytes() != SERVER_LOCK.read_bytes():
        shutil.rmtree(packages, ignore_errors=True)
        # The newest wheel is labelled for Python 3.13, but its two binaries do not depend on Python.
        wheel = ["--python-version", "3.13", "--only-binary", ":all:", "--require-hashes", "-r", str(SERVER_LOCK)]
        subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--target", str(packages), *wheel], check=True, stdout=sys.stderr)
        shutil.copy(SERVER_LOCK, installed)
    return packages / "falkordb_bin" / "bin"


def main() -> None:
    folder = Path(sys.argv[1])
    binaries = install(Path(sys.argv[3]))
    data = folder / "falkordb"
    data.mkdir()
    for name, header in (("people", "id,name,age,city"), ("knows", "id,other,since")):
        (folder / f"falkordb_{name}.csv").write_text(f"{header}\n{(folder / f'{name}.csv').read_text()}")
    port = free_port()
    server = [str(binaries / "redis-server"), "--bind", "127.0.0.1", "--port", str(port), "--dir", str(data)]
    # A commit is on disk when it is answered.
    server += ["--appendonly", "yes", "--appendfsync", "always", "--save", "", "--loadmodule", str(binaries / "falkordb.so")]
    begin = perf_counter()
    with running(server, port) as process:
        load = [sys.executable, "-m", "falkordb_bulk_loader.bulk_insert", "present", "-u", f"redis://127.0.0.1:{port}"]
        load += ["-N", "Person", str(folder / "falkordb_people.csv"), "-R", "KNOWS", str(folder / "falkordb_knows.csv")]
        subprocess.run(load, check=True, stdout=sys.stderr)
        graph = FalkorDB("127.0.0.1", port).select_graph("present")
        graph.create_node_unique_constraint("Person", "id")
        while graph.list_constraints()[0]["status"] != "OPERATIONAL":
            sleep(0.05)
        seconds, disk = perf_counter() - begin, size(data)
        queries = {**QUERIES, "triangles": TRIANGLES, "shortest path": SHORTEST, "largest out-degrees": DEGREES}
        result = ask_from_rust(folder, sys.argv[2], queries, "falkordb", port, "present")
        memory = peak_memory(process)
    print(json.dumps({**result, "load": seconds, "memory": memory, "disk": disk}))


if __name__ == "__main__":
    main()

"""Loads the present into a server of FalkorDB and asks it: present_falkordb.py FOLDER PROGRAM."""
import json
import subprocess
import sys
from pathlib import Path
from time import perf_counter, sleep

import falkordb_bin
from asking import peak_memory, size
from falkordb import FalkorDB
from present_asking import ask_from_rust
from present_cypher import PERSON, QUERIES
from serving import free_port, running

# It counts paths once whose nodes in between are not used, and finds the shortest path between nodes that are bound already.
TRIANGLES = f"MATCH {PERSON}-[:KNOWS]->(b)-[:KNOWS]->(c)-[:KNOWS]->(a) WITH b, c RETURN count(c)"
SHORTEST = f"MATCH {PERSON}, (b:Person {{id: $other}}) WITH shortestPath((a)-[:KNOWS*]->(b)) AS p WHERE p IS NOT NULL RETURN length(p)"
DEGREES = "MATCH (a:Person) RETURN a.id, outDegree(a, 'KNOWS') AS degree ORDER BY degree DESC, a.id LIMIT 10"


def main() -> None:
    folder = Path(sys.argv[1])
    data = folder / "falkordb"
    data.mkdir()
    for name, header in (("people", "id,name,age,city"), ("knows", "id,other,since")):
        (folder / f"falkordb_{name}.csv").write_text(f"{header}\n{(folder / f'{name}.csv').read_text()}")
    port = free_port()
    server = [falkordb_bin.get_redis_server(), "--bind", "127.0.0.1", "--port", str(port), "--dir", str(data)]
    # A commit is on disk when it is answered.
    server += ["--appendonly", "yes", "--appendfsync", "always", "--save", "", "--loadmodule", falkordb_bin.get_falkordb_module()]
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

"""Loads the present into a server of Retrograph and asks it: present_retrograph.py FOLDER PROGRAM."""
import json
import subprocess
import sys
from pathlib import Path
from time import perf_counter

from asking import peak_memory, size
from present_asking import ask_from_rust
from present_bolt import QUERIES, files, index
from serving import free_port, running


def main() -> None:
    folder, program = Path(sys.argv[1]), sys.argv[2]
    data = folder / "retrograph"
    place = ["--data", str(data), "--graph", "present"]
    port = free_port()
    begin = perf_counter()
    subprocess.run([program, "import", "csv", *place, *files(folder)], check=True, stdout=sys.stderr)
    server = [program, "serve", *place, "--listen", f"127.0.0.1:{port}", "--grpc-local=false", "--no-auth"]
    with running(server, port) as process:
        index(port, "present")
        seconds, disk = perf_counter() - begin, size(data)
        result = ask_from_rust(folder, program, QUERIES, "bolt", port, "present")
        memory = peak_memory(process)
    print(json.dumps({**result, "load": seconds, "memory": memory, "disk": disk}))


if __name__ == "__main__":
    main()

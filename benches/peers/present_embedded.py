"""Loads the present into Retrograph and asks it within a process: present_embedded.py FOLDER PROGRAM."""
import json
import subprocess
import sys
from pathlib import Path
from time import perf_counter

from asking import size
from present_asking import ask_from_rust
from present_bolt import CONSTRAINT, QUERIES, files


def main() -> None:
    folder, program = Path(sys.argv[1]), sys.argv[2]
    data = folder / "embedded"
    schema = folder / "schema.cypher"
    schema.write_text(CONSTRAINT)
    command = [program, "import", "csv", "--data", str(data), "--graph", "present", f"--schema={schema}", *files(folder)]
    begin = perf_counter()
    subprocess.run(command, check=True, stdout=sys.stderr)
    seconds, disk = perf_counter() - begin, size(data)
    print(json.dumps({**ask_from_rust(folder, program, QUERIES, "within", data, "present"), "load": seconds, "disk": disk}))


if __name__ == "__main__":
    main()

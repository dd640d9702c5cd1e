"""Loads the present into Retrograph and asks it within a process: present_embedded.py FOLDER PROGRAM."""
import json
import subprocess
import sys
from pathlib import Path
from time import perf_counter

from asking import size
from present_asking import ask_from_rust
from present_bolt import CONSTRAINT, QUERIES, files


def load(program: str, folder: Path, data: Path) -> float:
    """The seconds that it takes to import the files of a folder into a new data directory."""
    schema = folder / "schema.cypher"
    schema.write_text(CONSTRAINT)
    command = [program, "import", "csv", "--data", str(data), "--graph", "present", f"--schema={schema}", *files(folder)]
    begin = perf_counter()
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return perf_counter() - begin


def main() -> None:
    folder, program = Path(sys.argv[1]), sys.argv[2]
    data = folder / "embedded"
    seconds, disk = load(program, folder, data), size(data)
    print(json.dumps({**ask_from_rust(folder, program, QUERIES, "within", data, "present"), "load": seconds, "disk": disk}))


if __name__ == "__main__":
    main()

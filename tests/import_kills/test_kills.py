"""An import is killed at random moments and resumed: its manifest and its graph are those of one that was left alone.

    REQUIREMENTS=tests/requirements.txt scripts/python.sh -m pytest tests/import_kills --program=target/release/retrograph
"""
import json
import random
import time

from tests.harness.processes import Process
from tests.harness.program import Program

IMPORT = "import csv --graph g --nodes Person=people.csv --batch 1000"
COUNT = "MATCH (p:Person) RETURN count(p), count(DISTINCT p.name), sum(p.number)"


def rows_read(program: Program) -> int:
    done = program.attempt("manifest g people")
    return int(json.loads(done.stdout.splitlines()[-1])["events"]) if done.returncode == 0 else 0


def outcome(program: Program) -> tuple[object, str]:
    """The last line of the manifest, which is checked, and what the graph holds."""
    manifest = program.run("manifest g people")
    (program.folder / "manifest").write_text(manifest)
    program.run(f"verify --manifest manifest --log-key {program.data}/signing.pub")
    return json.loads(manifest.splitlines()[-1]), program.run("query g --output csv", COUNT)


def test_a_resumed_import_ends_like_an_undisturbed_one(program, pytestconfig):
    rows, kills, chance = pytestconfig.option.rows, pytestconfig.option.kills, random.Random(pytestconfig.option.seed)
    lines = "".join(f"{number},Person {number},{number}\n" for number in range(rows))
    (program.folder / "people.csv").write_text(f"id:ID,name,number:int\n{lines}")
    calm, killed = program.on("calm"), program.on("killed")
    calm.run(IMPORT)
    # A run that goes on has to find its place first, so the time that it is given follows how far it got.
    seconds, read, places = 0.2, 0, set()
    for kill in range(kills):
        with Process([program.path, *IMPORT.split(), "--data", killed.data], program.folder / "import.log", cwd=program.folder):
            time.sleep(seconds * chance.uniform(0.9, 1.1))
        before, read = read, rows_read(killed)
        assert read < rows, f"it was complete after {kill} kills"
        places.add(read)
        seconds *= 1.1 if read - before < (rows - read) / (kills - kill + 20) else 0.9
    killed.run(IMPORT)
    assert outcome(killed) == outcome(calm)
    print(f"killed {kills} times, at {len(places)} places up to row {read}")

#!/usr/bin/env python3
"""An import is killed at random moments and resumed: its manifest and its graph are those of one that was left alone.

    scripts/python.sh -m tests.import_kills.test_kills target/release/retrograph
"""
import argparse
import json
import pathlib
import random
import subprocess
import tempfile
import time

IMPORT = ["import", "csv", "--graph", "g", "--nodes", "Person=people.csv", "--batch", "1000"]
COUNT = "MATCH (p:Person) RETURN count(p), count(DISTINCT p.name), sum(p.number)"


class Directory:
    """A data directory beside the file."""

    def __init__(self, program: pathlib.Path, folder: pathlib.Path, name: str) -> None:
        self.command = [str(program), "--data", name]
        self.folder = folder
        self.name = name

    def attempt(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.command, *arguments], cwd=self.folder, check=False, capture_output=True, text=True)

    def run(self, *arguments: str) -> str:
        done = self.attempt(*arguments)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def rows_read(self) -> int:
        done = self.attempt("manifest", "g", "people")
        return int(json.loads(done.stdout.splitlines()[-1])["events"]) if done.returncode == 0 else 0

    def kill_import(self, seconds: float) -> None:
        silent = subprocess.DEVNULL
        with subprocess.Popen([*self.command, *IMPORT], cwd=self.folder, stdout=silent, stderr=silent) as process:
            time.sleep(seconds)
            process.kill()

    def outcome(self) -> tuple[object, str]:
        """The last line of the manifest, which is checked, and what the graph holds."""
        manifest = self.run("manifest", "g", "people")
        (self.folder / "manifest").write_text(manifest)
        self.run("verify", "--manifest", "manifest", "--log-key", f"{self.name}/signing.pub")
        return json.loads(manifest.splitlines()[-1]), self.run("query", "g", COUNT, "--output", "csv")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--kills", type=int, default=100)
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    chance = random.Random(arguments.seed)
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        rows = "".join(f"{number},Person {number},{number}\n" for number in range(arguments.rows))
        (folder / "people.csv").write_text(f"id:ID,name,number:int\n{rows}")
        calm, killed = (Directory(arguments.program.resolve(), folder, name) for name in ["calm", "killed"])
        calm.run(*IMPORT)
        # A run that goes on has to find its place first, so the time that it is given follows how far it got.
        seconds, read, places = 0.2, 0, set()
        for kill in range(arguments.kills):
            killed.kill_import(seconds * chance.uniform(0.9, 1.1))
            before, read = read, killed.rows_read()
            assert read < arguments.rows, f"it was complete after {kill} kills"
            places.add(read)
            seconds *= 1.1 if read - before < (arguments.rows - read) / (arguments.kills - kill + 20) else 0.9
        killed.run(*IMPORT)
        expected, found = calm.outcome(), killed.outcome()
        assert found == expected, (found, expected)
        print(f"killed {arguments.kills} times, at {len(places)} places up to row {read}: {found[0]}")


if __name__ == "__main__":
    main()

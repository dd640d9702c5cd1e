"""Runs imports, each into a new graph."""
import csv
import dataclasses
import pathlib
import re
import shlex
import subprocess
import sys

from tests.harness.processes import SECONDS_MAX
from tests.harness.program import ENVIRONMENT, Program

from .graph import Graph

STOPPED_BY_REJECTS = 4
MEBIBYTE = 1 << 20

# A child starts with the peak memory of its parent, so a small process stands between this one and the program.
METER = """
import resource, subprocess, sys
code = subprocess.call(sys.argv[1:])
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss * (1 if sys.platform == "darwin" else 1024))
sys.exit(code)
"""


@dataclasses.dataclass(frozen=True)
class Reject:
    file: str
    line: int
    column: int
    reason: str
    text: str

    def is_at(self, file: str, line: int, cause: str) -> None:
        """`cause` is a regular expression."""
        assert (self.file, self.line) == (file, line) and re.search(cause, self.reason), (self, file, line, cause)


class Importer:
    """Commands are what follows `retrograph import`, quoted as in a shell."""

    def __init__(self, program: Program) -> None:
        self.program, self.folder, self.count = program, program.folder, 0

    def write(self, name: str, content: str | bytes) -> pathlib.Path:
        path = self.folder / name
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        return path

    def attempt(self, command: str, text: str = "", prefix: tuple[str, ...] = ()) -> subprocess.CompletedProcess[str]:
        """Imports into the latest graph, with `text` on standard input."""
        done = subprocess.run(
            [*prefix, str(self.program.path), "import", *shlex.split(command), "--graph", f"g{self.count}"],
            cwd=self.folder,
            env=ENVIRONMENT | {"RETROGRAPH_DATA": self.program.data},
            input=text,
            capture_output=True,
            text=True,
            timeout=SECONDS_MAX,
            check=False,
        )
        assert "panicked" not in done.stderr, f"import {command} panics:\n{done.stderr}"
        return done

    def graph(self) -> Graph:
        return Graph.of_export(self.program.run(f"export g{self.count}"))

    def load(self, *commands: str, text: str = "") -> Graph:
        """The graph that some imports make together."""
        self.count += 1
        for command in commands:
            done = self.attempt(command, text)
            assert done.returncode == 0, f"import {command} exits with {done.returncode}:\n{done.stderr}"
        return self.graph()

    def load_with_rejects(self, command: str, text: str = "") -> tuple[Graph, list[Reject]]:
        """Checks first that rejects stop the import unless they are tolerated."""
        self.refuses("reject", command, text=text, codes=(STOPPED_BY_REJECTS,))
        path = self.folder / f"rejects-{self.count}.csv"
        graph = self.load(f"{command} --skip-rejects --rejects {path.name}", text=text)
        return graph, self.rejects(path.name)

    def rejects(self, name: str) -> list[Reject]:
        with (self.folder / name).open(newline="", encoding="utf-8") as file:
            rows = list(csv.DictReader(file))
        return [Reject(it["file"], int(it["line"]), int(it["column"]), it["reason"], it["text"]) for it in rows]

    def refuses(self, cause: str, command: str, text: str = "", codes: tuple[int, ...] = (1, 2)) -> None:
        """Expects a failure whose message matches the regular expression `cause`."""
        self.count += 1
        expect_refusal(self.attempt(command, text), cause, codes)

    def measured(self, command: str) -> tuple[subprocess.CompletedProcess[str], int]:
        """How an import ends, and the most bytes of memory that it held."""
        self.count += 1
        done = self.attempt(command, prefix=(sys.executable, "-S", "-c", METER))
        return done, int(done.stdout.split()[-1])


def expect_refusal(done: subprocess.CompletedProcess[str], cause: str, codes: tuple[int, ...] = (1, 2)) -> None:
    command = shlex.join(done.args[done.args.index("import") :])
    assert done.returncode in codes and re.search(cause, done.stderr, re.DOTALL), (
        f"{command}: expected a refusal with `{cause}`, but it exits with {done.returncode}:\n{done.stderr}"
    )

"""The program under test, its data directory and its server."""
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from typing import Any

from .processes import SECONDS_MAX, Process

ROOT = pathlib.Path(__file__).resolve().parents[2]
TARGET = ROOT / os.environ.get("CARGO_TARGET_DIR", "target")
# The caller's settings could name another server, repository or collector of traces.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("RETROGRAPH_")}

Row = dict[str, Any]


@dataclasses.dataclass(frozen=True)
class Program:
    """Runs commands in a folder, against one data directory in it."""

    path: pathlib.Path
    folder: pathlib.Path
    data: str = "data"
    # Environment variables that only its servers get.
    settings: Mapping[str, str] = dataclasses.field(default_factory=dict)

    def on(self, data: str) -> Program:
        return dataclasses.replace(self, data=data)

    @property
    def credential(self) -> str:
        """`user:password` of the administrator whom the first server has created."""
        return (self.folder / self.data / "admin.credential").read_text().strip()

    def example(self, name: str) -> pathlib.Path:
        """An example of one of the crates, which Cargo builds beside the program."""
        return self.path.parent / "examples" / name

    def url(self, name: str) -> str:
        """The URL of a directory in the folder, which is created if it is missing."""
        (self.folder / name).mkdir(exist_ok=True)
        return (self.folder / name).as_uri()

    def attempt(self, command: str, *texts: str) -> subprocess.CompletedProcess[str]:
        """Runs the words of a command, followed by arguments that may contain spaces."""
        arguments = [str(self.path), *command.split(), *texts]
        environment = ENVIRONMENT | {"RETROGRAPH_DATA": self.data}
        return subprocess.run(
            arguments, cwd=self.folder, env=environment, capture_output=True, text=True, timeout=SECONDS_MAX, check=False
        )

    def run(self, command: str, *texts: str) -> str:
        done = self.attempt(command, *texts)
        assert done.returncode == 0, f"{shlex.join(done.args)} exits with {done.returncode}:\n{done.stdout}{done.stderr}"
        return done.stdout

    def rows(self, command: str, *texts: str) -> list[Row]:
        return [json.loads(line) for line in self.run(command, *texts, "--output", "json").splitlines()]

    def refuses(self, cause: str, command: str, *texts: str) -> None:
        done = self.attempt(command, *texts)
        assert done.returncode == 1 and cause in done.stderr, f"expected a refusal with `{cause}`: {done}"

    @contextlib.contextmanager
    def serving(self, *options: str) -> Iterator[Server]:
        """While the server runs, commands go to it. It is shut down in order, so that it writes its table files."""
        with Server(self, *options) as server:
            yield server
            assert server.stop() == 0, f"the server did not stop in order:\n{server.output}"


class Server(Process):
    """`retrograph serve`. Unless the options name a port for Bolt, the system chooses one."""

    def __init__(self, program: Program, *options: str) -> None:
        self.program = program
        listen = [] if "--listen" in options else ["--listen", "127.0.0.1:0"]
        super().__init__(
            [program.path, "serve", "--data", program.data, *listen, *options],
            program.folder / f"{program.data.replace('/', '-')}.log",
            # The HTTP listener is announced last.
            "listening on http" if "--http-listen" in options else "listening on",
            cwd=program.folder,
            env=ENVIRONMENT | dict(program.settings),
        )

    def port(self, scheme: str = "bolt") -> int:
        return int(self.await_output(rf"listening on {re.escape(scheme)}://127\.0\.0\.1:(\d+)\D"))

    def address(self, scheme: str = "bolt") -> str:
        return f"127.0.0.1:{self.port(scheme)}"


@contextlib.contextmanager
def workplace(path: pathlib.Path) -> Iterator[Program]:
    """The program at a path, with a temporary folder."""
    with tempfile.TemporaryDirectory() as folder:
        yield Program(path.resolve(), pathlib.Path(folder))

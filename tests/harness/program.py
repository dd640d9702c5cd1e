"""The program under test."""
import contextlib
import dataclasses
import json
import os
import pathlib
import shlex
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import Any

SECONDS_MAX = 120
# The caller's settings could name another server, repository or collector of traces.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("RETROGRAPH_")}

Row = dict[str, Any]


def wait_for(what: str, is_there: Callable[[], bool]) -> None:
    deadline = time.monotonic() + SECONDS_MAX
    while not is_there():
        assert time.monotonic() < deadline, f"waited {SECONDS_MAX} seconds for {what}"
        time.sleep(0.1)


@dataclasses.dataclass(frozen=True)
class Program:
    """Runs commands in a folder, against one data directory in it."""

    path: pathlib.Path
    folder: pathlib.Path
    data: str = "data"

    def on(self, data: str) -> Program:
        return dataclasses.replace(self, data=data)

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
    def serving(self, *options: str) -> Iterator[None]:
        """While the server runs, commands go to it. It is shut down in order, so that it writes its table files."""
        log = self.folder / f"{self.data}.log"
        command = [str(self.path), "serve", "--data", self.data, "--listen", "127.0.0.1:0", *options]
        with (
            log.open("w") as output,
            subprocess.Popen(command, cwd=self.folder, env=ENVIRONMENT, stdout=output, stderr=output) as process,
        ):
            try:
                wait_for("the server", lambda: "listening on" in log.read_text() or process.poll() is not None)
                assert process.poll() is None, f"the server did not start:\n{log.read_text()}"
                yield
                process.terminate()
                assert process.wait(SECONDS_MAX) == 0, f"the server did not stop in order:\n{log.read_text()}"
            finally:
                process.kill()

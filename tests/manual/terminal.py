"""Runs the steps of a page as a reader would: in one directory, with at most one server and one open shell."""
import contextlib
import io
import os
import pty
import re
import shlex
import signal
import subprocess
import tempfile
import termios
import time
from pathlib import Path
from typing import IO, Any

from .steps import Failure, Step, shows

URL = re.compile(r"\b(?P<scheme>(?P<protocol>bolt|neo4j|https?)(?:\+s|\+ssc)?)://[^/\s'\"]+(?P<ledger>/ledger)?")
LISTEN = re.compile(r"(--(?:[a-z]+-)?listen|--http-metrics)[ =]\S+")
FREE_PORT = "127.0.0.1:0"
POLL_SECONDS = 0.02


class Process:
    """A command in its own process group. Its output goes to files, so it never waits for a reader."""

    def __init__(self, command: str, terminal: Terminal, stdin: int = subprocess.DEVNULL) -> None:
        self.output = terminal.new_file()
        self.errors = self.output if stdin == subprocess.DEVNULL else terminal.new_file()
        self.child = subprocess.Popen(
            ["bash", "-euo", "pipefail", "-c", command],
            cwd=terminal.folder,
            env=terminal.environment,
            stdin=stdin,
            stdout=self.output,
            stderr=self.errors,
            start_new_session=True,
        )
        terminal.cleanup.callback(self.stop, signal.SIGKILL)

    def text(self, file: IO[bytes] | None = None) -> str:
        descriptor = (file or self.output).fileno()
        return os.pread(descriptor, os.fstat(descriptor).st_size, 0).decode(errors="replace")

    def require_running(self) -> None:
        if self.child.poll() is not None:
            raise Failure(f"the process ended with status {self.child.returncode}:\n{self.text(self.errors)}")

    def wait_for(self, pattern: str, start: int = 0) -> re.Match[str]:
        """Waits until the output after `start` contains the pattern."""
        while not (found := re.search(pattern, self.text()[start:])):
            self.require_running()
            time.sleep(POLL_SECONDS)
        return found

    def stop(self, how: signal.Signals) -> None:
        if self.child.poll() is None:
            os.killpg(self.child.pid, how)
        self.child.wait()


class Shell:
    """`retrograph shell` on a pseudo-terminal, so that it prints its prompts."""

    def __init__(self, command: str, terminal: Terminal) -> None:
        self.keyboard, device = pty.openpty()
        terminal.cleanup.callback(os.close, self.keyboard)
        settings = termios.tcgetattr(device)
        settings[3] &= ~termios.ECHO
        termios.tcsetattr(device, termios.TCSANOW, settings)
        self.process = Process(f"exec {command}", terminal, device)
        os.close(device)
        self.prompt = ""
        self.position = 0
        self.read_answer()

    def read_answer(self) -> str:
        answer = self.process.wait_for(r"(?m)^(.*>) \Z", self.position)
        self.position += answer.end()
        self.prompt = answer[1].strip()
        # On a terminal the shell continues after an error, so its exit status does not tell.
        if errors := self.process.text(self.process.errors):
            raise Failure(errors)
        return answer.string[:answer.start()]

    def enter(self, line: str) -> str:
        os.write(self.keyboard, f"{line}\n".encode())
        return self.read_answer()

    def close(self) -> None:
        if self.prompt == ">":
            raise Failure("the last statement does not end with `;`")
        os.write(self.keyboard, b"\x04")
        if self.process.child.wait() != 0:
            raise Failure(f"the shell failed at its end:\n{self.process.text(self.process.errors)}")


class Terminal:
    """The state that the steps of one page share. `cleanup` ends every process that they leave behind."""

    def __init__(self, folder: Path, environment: dict[str, str], cleanup: contextlib.ExitStack) -> None:
        self.folder = folder
        self.environment = environment | {"RETROGRAPH_BOLT_LISTEN": FREE_PORT, "RETROGRAPH_HTTP_LISTEN": FREE_PORT}
        self.cleanup = cleanup
        self.server: Process | None = None
        self.addresses: dict[str, str] = {}
        self.shell: Shell | None = None
        self.shell_command: str | None = None
        self.python_names: dict[str, Any] = {}

    def run(self, step: Step, until: str | None) -> None:
        text = LISTEN.sub(rf"\1 {FREE_PORT}", URL.sub(self.redirect, step.text))
        if step.language == "python":
            output = self.run_python(text)
        elif step.language == "cypher":
            output = self.run_statements(text, step.prompt)
        else:
            self.close_shell()
            output = self.run_command(text, step.output, until)
        if step.output and not shows(step.output, output):
            raise Failure("\n".join(["the page shows:", *step.output, "but the output is:", output]))

    def finish(self) -> None:
        self.close_shell()
        self.stop_server()

    def redirect(self, url: re.Match[str]) -> str:
        """Points a URL at the page's own server, so that no step reaches another service of this machine."""
        protocol = "bolt" if url["protocol"] in ("bolt", "neo4j") else "http" if url["ledger"] else "grpc"
        if protocol not in self.addresses:
            raise Failure(f"the step names {url[0]}, but the page has not started a server")
        return f"{url['scheme']}://{self.addresses[protocol]}{url['ledger'] or ''}"

    def new_file(self) -> IO[bytes]:
        return self.cleanup.enter_context(tempfile.TemporaryFile("ab+"))

    def run_command(self, command: str, shown: list[str], until: str | None) -> str:
        words = shlex.split(command, comments=True)
        if len(words) == 2 and words[0] == "cat" and shown and not (self.folder / words[1]).exists():
            (self.folder / words[1]).write_text("\n".join(shown) + "\n", encoding="utf-8")
        if words[:2] == ["retrograph", "serve"]:
            return self.start_server(command)
        if words[:2] == ["retrograph", "shell"] and "<" not in words:
            self.shell_command, self.shell = command, Shell(command, self)
            return ""
        if until:
            return self.run_until(command, until)
        # The variables that the command sets are passed on to later commands.
        variables = self.folder.with_suffix(".variables")
        process = Process(f"set -a\n{command}\nenv -0 >{shlex.quote(str(variables))}", self)
        status = process.child.wait()
        if (status != 0) != (bool(shown) and shown[0].startswith("error")):
            raise Failure(f"the command ended with status {status}:\n{process.text()}")
        if status == 0:
            self.environment = dict(entry.split("=", 1) for entry in os.fsdecode(variables.read_bytes()).split("\0") if entry)
        return process.text()

    def run_until(self, command: str, condition: str) -> str:
        process = Process(f"exec {command}", self)
        while subprocess.run(["bash", "-c", condition], cwd=self.folder, env=self.environment, check=False).returncode != 0:
            process.require_running()
            time.sleep(POLL_SECONDS)
        process.stop(signal.SIGKILL)
        return process.text()

    def start_server(self, command: str) -> str:
        self.stop_server()
        self.server = Process(f"exec {command}", self)
        # The HTTP listener is announced last. It is there only for the check, so its line is not part of the output.
        last = self.server.wait_for(r"listening on https?://(\S+).*\n")
        output = last.string[:last.start()]
        self.addresses = dict(re.findall(r"listening on (bolt|grpc)\S*://(\S+)", output)) | {"http": last[1]}
        return output

    def stop_server(self) -> None:
        if self.server:
            self.server.require_running()
            self.server.stop(signal.SIGTERM)
        self.server, self.addresses = None, {}

    def run_statements(self, text: str, prompt: str | None) -> str:
        if not self.shell_command:
            raise Failure("the page has not started `retrograph shell`")
        self.shell = self.shell or Shell(self.shell_command, self)
        if prompt and prompt != self.shell.prompt:
            raise Failure(f"the page shows the prompt `{prompt}`, but the prompt is `{self.shell.prompt}`")
        output = "".join(self.shell.enter(line) for line in text.split("\n"))
        if not prompt and self.shell.prompt == ">":
            raise Failure("the statement does not end with `;`")
        return output

    def close_shell(self) -> None:
        if self.shell:
            self.shell.close()
        self.shell = None

    def run_python(self, program: str) -> str:
        try:
            with contextlib.redirect_stdout(io.StringIO()) as output:
                exec(program, self.python_names)  # noqa: S102 - running the page's code is the purpose
        except Exception as error:
            raise Failure(f"{type(error).__name__}: {error}") from error
        return output.getvalue()

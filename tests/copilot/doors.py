"""The ways to reach `retrograph mcp`, over each transport."""
import contextlib
import dataclasses
import json
import re
import subprocess
import threading
from collections.abc import AsyncIterator, Iterator
from typing import IO, Any

import httpx2
from mcp import Client, StdioServerParameters
from mcp.client.streamable_http import streamable_http_client

from tests.harness.processes import SECONDS_MAX, Process
from tests.harness.program import ENVIRONMENT, Program, Row

TOKEN_FILE = "mcp.token"


@dataclasses.dataclass(frozen=True)
class Session:
    """A connected client. Each call says whether it expects a result or a tool error."""

    client: Client

    async def call(self, tool: str, /, **arguments: Any) -> Row:
        result = await self.client.call_tool(tool, arguments)
        assert not result.is_error, f"{tool} {arguments} fails: {result.content}"
        assert result.content, f"{tool} has no text for clients that ignore structured content"
        assert isinstance(result.structured_content, dict), f"{tool} has no structured content: {result}"
        return result.structured_content

    async def rows(self, tool: str, /, **arguments: Any) -> list[Row]:
        return list((await self.call(tool, **arguments))["rows"])

    async def refuses(self, cause: str, tool: str, /, **arguments: Any) -> None:
        """Expects a tool error whose message matches the regular expression `cause`."""
        result = await self.client.call_tool(tool, arguments)
        message = " ".join(part.text for part in result.content if part.type == "text")
        assert result.is_error and re.search(cause, message, re.IGNORECASE), f"{tool} {arguments}: expected `{cause}`: {result}"


@contextlib.contextmanager
def listening(program: Program, arguments: list[str]) -> Iterator[str]:
    """Runs `retrograph mcp` over HTTP, and gives the URL that it prints to standard output."""
    command = [program.path, "mcp", *arguments, "--http", "127.0.0.1:0", "--token-file", TOKEN_FILE]
    with Process(command, program.folder / "mcp.log", cwd=program.folder, stderr=None) as process:
        yield process.await_output(r"http://127\.0\.0\.1:\d+/mcp")
        process.stop()


@dataclasses.dataclass(frozen=True)
class Lines:
    """The standard input and output of `retrograph mcp`."""

    requests: IO[bytes]
    answers: IO[bytes]

    def send(self, line: bytes) -> None:
        self.requests.write(line + b"\n")
        self.requests.flush()

    def ask(self, line: bytes) -> Row:
        self.send(line)
        answer = self.answers.readline()
        assert answer, f"no answer to {line!r}"
        return dict(json.loads(answer))


@contextlib.contextmanager
def raw(program: Program, arguments: list[str]) -> Iterator[Lines]:
    """Runs `retrograph mcp` and makes the handshake. It has to stop in order when its input ends."""
    command = [str(program.path), "mcp", *arguments]
    hello = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}}
    with subprocess.Popen(command, cwd=program.folder, env=ENVIRONMENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdin and process.stdout
        # The kill ends a read that would wait for ever.
        watchdog = threading.Timer(SECONDS_MAX, process.kill)
        watchdog.start()
        try:
            lines = Lines(process.stdin, process.stdout)
            lines.ask(json.dumps({"jsonrpc": "2.0", "id": 0, "method": "initialize", "params": hello}).encode())
            lines.send(b'{"jsonrpc": "2.0", "method": "notifications/initialized"}')
            yield lines
            process.stdin.close()
            assert process.wait() == 0, f"retrograph mcp exits with {process.returncode}"
        finally:
            watchdog.cancel()
            process.kill()


def token(program: Program) -> str:
    return (program.folder / TOKEN_FILE).read_text().strip()


@contextlib.asynccontextmanager
async def connected(url: str, bearer: str, mode: str = "auto") -> AsyncIterator[Session]:
    # Without trust_env=False, a proxy that the environment names would get the requests.
    async with (
        httpx2.AsyncClient(headers={"Authorization": f"Bearer {bearer}"}, timeout=SECONDS_MAX, trust_env=False) as http,
        Client(streamable_http_client(url, http_client=http), mode=mode, read_timeout_seconds=SECONDS_MAX) as client,
    ):
        yield Session(client)


@dataclasses.dataclass(frozen=True)
class Door:
    """One way to start `retrograph mcp` and talk to it."""

    program: Program
    transport: str
    arguments: list[str]

    @contextlib.asynccontextmanager
    async def open(self, *options: str, mode: str = "auto") -> AsyncIterator[Session]:
        """With the mode `legacy`, the SDK starts with the handshake of the protocols before 2026."""
        arguments = [*self.arguments, *options]
        if self.transport == "http":
            with listening(self.program, arguments) as url:
                async with connected(url, token(self.program), mode) as session:
                    yield session
        else:
            command = StdioServerParameters(
                command=str(self.program.path), args=["mcp", *arguments], cwd=self.program.folder, env=ENVIRONMENT
            )
            async with Client(command, mode=mode, read_timeout_seconds=SECONDS_MAX) as client:
                yield Session(client)

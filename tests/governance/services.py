"""Programs of others that listen on loopback, and can be stopped and started again on the same ports."""
import json
import pathlib
import subprocess
import urllib.request
from typing import Any

from tests.harness.processes import SECONDS_MAX, wait_for
from tests.upgrade.test_upgrade import free_ports

DIRECT = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Service:
    """Runs within a `with` block."""

    def __init__(self, folder: pathlib.Path, health: str) -> None:
        self.folder, self.health = folder, health
        self.port, self.second_port = free_ports(2)
        self.url = f"http://127.0.0.1:{self.port}"
        self.command: list[str] = []
        # Further arguments of Popen.
        self.how: dict[str, Any] = {"cwd": folder, "env": {}}

    def __enter__(self) -> None:
        self.start()

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        log = self.folder / "output.log"
        with log.open("a") as output:
            self.process = subprocess.Popen(self.command, stdout=output, stderr=output, **self.how)
        try:
            wait_for(self.command[0], lambda: self.process.poll() is not None or self.answers())
            assert self.process.poll() is None, f"{self.command[0]} did not start:\n{log.read_text()}"
        except BaseException:
            self.process.kill()
            raise

    def stop(self) -> None:
        self.process.terminate()
        try:
            self.process.wait(SECONDS_MAX)
        finally:
            self.process.kill()

    def answers(self) -> bool:
        try:
            DIRECT.open(self.url + self.health, timeout=SECONDS_MAX).close()
        except OSError:
            return False
        return True

    def call(self, method: str, path: str, body: object = None, token: str | None = None) -> Any:
        headers = {"Content-Type": "application/json"} | ({"Authorization": f"token {token}"} if token else {})
        request = urllib.request.Request(self.url + path, json.dumps(body).encode() if body else None, headers, method=method)
        with DIRECT.open(request, timeout=SECONDS_MAX) as answer:
            content = answer.read()
            return json.loads(content) if "json" in answer.headers.get("Content-Type", "") and content else content.decode()

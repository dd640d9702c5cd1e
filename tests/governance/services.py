"""Programs of others that listen on loopback, and can be stopped and started again on the same ports."""
import json
import pathlib
import urllib.request
from typing import Any

from tests.harness.processes import DIRECT, SECONDS_MAX, Process, answers, free_port


class Service(Process):
    """A subclass sets the command."""

    def __init__(self, folder: pathlib.Path, health: str) -> None:
        self.folder, self.port, self.second_port = folder, free_port(), free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        super().__init__([], folder / "output.log", lambda: answers(self.url + health), cwd=folder, env={})

    def __exit__(self, *_: object) -> None:
        # Gitea ends the git processes that it has started only if it is asked to stop.
        if self.child:
            self.stop()

    def call(self, method: str, path: str, body: object = None, token: str | None = None) -> Any:
        headers = {"Content-Type": "application/json"} | ({"Authorization": f"token {token}"} if token else {})
        request = urllib.request.Request(self.url + path, json.dumps(body).encode() if body else None, headers, method=method)
        with DIRECT.open(request, timeout=SECONDS_MAX) as answer:
            content = answer.read()
            return json.loads(content) if "json" in answer.headers.get("Content-Type", "") and content else content.decode()

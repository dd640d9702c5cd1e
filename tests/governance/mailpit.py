"""A mail server that keeps every message, also one that it has already."""
import pathlib

from tests.harness.program import Row

from .services import Service


class Mailpit(Service):
    def __init__(self, program: str, folder: pathlib.Path) -> None:
        super().__init__(folder, "/readyz")
        self.command = [program, "--listen", f"127.0.0.1:{self.port}", "--smtp", f"127.0.0.1:{self.second_port}"]
        self.command += ["--database", "mail.db", "--disable-version-check", "--smtp-disable-rdns"]
        # The options by which a command sends through it.
        self.options = f"--smtp smtp://127.0.0.1:{self.second_port} --mail-from reports@example.org"

    def messages(self, address: str) -> list[Row]:
        listed = self.call("GET", "/api/v1/messages?limit=500")["messages"]
        own = [message for message in listed if address in [to["Address"] for to in message["To"]]]
        return [self.call("GET", f"/api/v1/message/{message['ID']}") for message in own]

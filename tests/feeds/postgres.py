"""A temporary PostgreSQL server on the loopback interface."""
import contextlib
import dataclasses
import os
import pathlib
import pwd
import secrets
import shutil
import signal
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from typing import Any

import psycopg2

from tests.harness.processes import SECONDS_MAX, wait_for

# The caller's settings could name another server.
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith(("PG", "RETROGRAPH_"))}


def find() -> pathlib.Path | None:
    """The folder of the server's programs. Debian does not put them on the path."""
    if initdb := shutil.which("initdb"):
        return pathlib.Path(initdb).resolve().parent
    return max((path.parent for path in pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb")), default=None)


@dataclasses.dataclass(frozen=True)
class Database:
    """How to connect, in the words of both psycopg2 and the tap."""

    port: int
    password: str
    host: str = "127.0.0.1"
    user: str = "feeds"
    database: str = "postgres"

    def execute(self, statements: str) -> list[tuple[Any, ...]]:
        connection = psycopg2.connect(hostaddr=self.host, **dataclasses.asdict(self))
        with contextlib.closing(connection), connection, connection.cursor() as cursor:
            cursor.execute(statements)
            return list(cursor.fetchall()) if cursor.description else []


@contextlib.contextmanager
def serving(programs: pathlib.Path) -> Iterator[Database]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        database = Database(probe.getsockname()[1], secrets.token_hex())
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        log, password = folder / "log", folder / "password"
        password.write_text(database.password)
        how: dict[str, Any] = {"cwd": folder, "env": ENVIRONMENT}
        # PostgreSQL refuses to run as root.
        if os.geteuid() == 0:
            nobody = pwd.getpwnam("nobody")
            how |= {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": []}
            for path in (folder, password):
                os.chown(path, nobody.pw_uid, nobody.pw_gid)
        options = f"-D data -U {database.user} --pwfile password --auth scram-sha-256 --encoding UTF8 --no-locale --no-sync"
        subprocess.run([programs / "initdb", *options.split()], stdout=subprocess.DEVNULL, check=True, **how)
        options = f"-D data -F -h {database.host} -p {database.port} -c unix_socket_directories= -c timezone=UTC"
        with log.open("w") as output, subprocess.Popen([programs / "postgres", *options.split()], stderr=output, **how) as server:
            try:
                wait_for("PostgreSQL", lambda: "ready to accept" in log.read_text() or server.poll() is not None)
                assert server.poll() is None, f"PostgreSQL did not start:\n{log.read_text()}"
                yield database
            finally:
                server.send_signal(signal.SIGINT)
                server.wait(SECONDS_MAX)

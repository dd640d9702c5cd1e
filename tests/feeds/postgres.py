"""A temporary PostgreSQL server on the loopback interface."""
import contextlib
import dataclasses
import os
import pathlib
import pwd
import secrets
import shutil
import signal
import tempfile
from collections.abc import Iterator
from typing import Any

import psycopg2

from tests.harness import tools
from tests.harness.processes import Process, free_port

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
def serving() -> Iterator[Database]:
    programs = find() or tools.skip("PostgreSQL is missing.", tools.TEST_TOOLS)
    database = Database(free_port(), secrets.token_hex())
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
        tools.run(programs / "initdb", *options.split(), **how)
        options = f"-D data -F -h {database.host} -p {database.port} -c unix_socket_directories= -c timezone=UTC"
        with Process([programs / "postgres", *options.split()], log, "ready to accept", **how) as server:
            try:
                yield database
            finally:
                # After SIGTERM, PostgreSQL would wait for its clients.
                server.stop(signal.SIGINT)

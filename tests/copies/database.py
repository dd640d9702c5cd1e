"""One server or three members, and the ways in which they copy a graph."""

import contextlib
import itertools
import re
from typing import Any, Self

import neo4j
import pytest

from tests.harness.assertions import assert_equal
from tests.harness.program import Row
from tests.harness.sites import PASSWORD, Site

# All servers of the suite run here.
REGION = "eu"
# The kinds of backups.
MEDIA = "directory", "repository"
# How often the members are asked for an answer that keeps changing.
READINGS_MAX = 5


def refusal(cause: str) -> contextlib.AbstractContextManager[object]:
    """A block that has to fail with a message that contains a text."""
    return pytest.raises(neo4j.exceptions.ClientError, match=re.escape(cause))


class Database:
    """A site whose drivers stay open until the end of a `with` block. `grpc` is the address of its first server."""

    def __init__(self, site: Site, grpc: str) -> None:
        self.site, self.program, self.grpc = site, site.program, grpc
        self.drivers: dict[tuple[str, int | None], neo4j.Driver] = {}
        self.backups = itertools.count()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        for driver in self.drivers.values():
            driver.close()

    def driver(self, user: str, port: int | None = None) -> neo4j.Driver:
        if (user, port) not in self.drivers:
            self.drivers[user, port] = self.site.connect(user, port)
        return self.drivers[user, port]

    def run(self, text: str, graph: str = "system", user: str = "admin", /, **parameters: Any) -> list[Row]:
        """Runs a statement at the leader."""
        done = self.driver(user).execute_query(text, parameters, database_=graph, bookmark_manager_=None)
        return [record.data() for record in done.records]

    def administer(self, *texts: str) -> None:
        for text in texts:
            self.run(text)

    def read_at(self, port: int, text: str, graph: str = "system", user: str = "admin", /, **parameters: Any) -> list[Row]:
        """What one member answers. A read without bookmarks sees all commits that were acknowledged before it."""
        done = self.driver(user, port).execute_query(
            text, parameters, database_=graph, routing_=neo4j.RoutingControl.READ, bookmark_manager_=None
        )
        return [record.data() for record in done.records]

    def read(self, text: str, graph: str = "system", user: str = "admin", /, **parameters: Any) -> list[Row]:
        """What all members answer alike. They are asked again if a background task has changed the answer meanwhile."""
        ports = [*self.site.ports, self.site.ports[0]]
        for _ in range(READINGS_MAX):
            first, *others = (self.read_at(port, text, graph, user, **parameters) for port in ports)
            if others[-1] == first:
                break
        for other in others:
            assert_equal(other, first)
        return first

    def add_user(self, user: str, *roles: str, tenant: str | None = None) -> None:
        """Makes a user, the roles that are missing, and the file `USER.credential`."""
        self.run(f"CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED")
        for role in roles:
            self.administer(f"CREATE ROLE {role} IF NOT EXISTS", f"GRANT ROLE {role} TO {user}")
        if tenant:
            self.run("CALL tenant.assignUser($tenant, $user)", tenant=tenant, user=user)
        self.site.credential(user)

    def group(self, graph: str) -> int:
        """The number by which the records of `system` name a graph."""
        [row] = self.run("MATCH (g:Graph {name: $graph}) RETURN g.group AS group", graph=graph)
        return int(row["group"])

    def target(self, alias: str) -> str:
        [row] = [row for row in self.read("SHOW ALIASES FOR DATABASES") if row["name"] == alias]
        return str(row["database"])

    def back_up(self, graph: str, medium: str = "repository") -> str:
        """Makes a backup that has a graph, and returns its path or URL."""
        place = self.program.folder / f"backup-{next(self.backups)}"
        if medium == "directory":
            self.run("CALL backup.create($place)", place=str(place))
            return str(place)
        url = self.program.url(place.name)
        self.run("CALL backup.create($url, false, [$graph])", url=url, graph=graph)
        return url

    def restore(self, backup: str, graph: str, copy: str) -> None:
        self.run("CALL backup.restore($backup, $graph, $copy)", backup=backup, graph=graph, copy=copy)

    def start_release(self, graph: str) -> str:
        """Starts a release that adds a node, and returns the name of its candidate."""
        self.run("CALL release.start($graph, 'CREATE (:Change)')", graph=graph)
        return str(self.run("CALL release.list()")[0]["candidate"])

    def promote(self, alias: str) -> None:
        self.run("CALL release.promote($alias, {way: 'alias', force: 'no traffic'})", alias=alias)

    def roll_back(self, alias: str) -> None:
        self.run("CALL release.rollback($alias, {way: 'alias'})", alias=alias)

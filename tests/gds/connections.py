"""Connections to the server under test, and comparisons of what it answers."""
import contextlib
import logging
import math
import re
from collections.abc import Iterator, Mapping
from typing import Any

import neo4j
from graphdatascience import GraphDataScience

from tests.harness.program import Row, Server

# The graph that a new server makes.
DATABASE = "neo4j"

# GDS names nodes by `id()`, which draws a notice each time.
logging.getLogger("neo4j.notifications").setLevel(logging.ERROR)


def connected(server: Server, credential: str | None = None) -> neo4j.Driver:
    """The credential is `user:password`; without one, the administrator logs in."""
    user, password = (credential or server.program.credential).split(":", 1)
    return neo4j.GraphDatabase.driver(f"bolt://{server.address()}", auth=(user, password), telemetry_disabled=True)


def client(driver: neo4j.Driver, database: str = DATABASE) -> GraphDataScience:
    return GraphDataScience(driver, database=database, arrow=False, show_progress=False)


def rows(driver: neo4j.Driver, statement: str, /, **parameters: Any) -> list[Row]:
    """Runs a statement once, in a transaction of its own."""
    with driver.session(database=DATABASE) as session:
        return list(session.run(statement, parameters).data())


@contextlib.contextmanager
def refused(cause: str) -> Iterator[None]:
    """Expects the server to refuse, with a message that matches the regular expression `cause`."""
    try:
        yield
    except neo4j.exceptions.ClientError as error:
        assert re.search(cause, error.message or ""), f"expected a refusal with `{cause}`: {error}"
    else:
        raise AssertionError(f"expected a refusal with `{cause}`, but the statement succeeds")


def is_close(found: float, expected: float, tolerance: float = 1e-6) -> bool:
    return math.isclose(found, expected, rel_tol=tolerance, abs_tol=1e-9)


def assert_close(found: Mapping[Any, float], expected: Mapping[Any, float], tolerance: float = 1e-6) -> None:
    assert expected, "there is nothing to compare"
    missing, extra = sorted(expected.keys() - found.keys()), sorted(found.keys() - expected.keys())
    assert not missing and not extra, f"missing: {missing[:5]}, not expected: {extra[:5]}"
    wrong = [(key, found[key], value) for key, value in expected.items() if not is_close(found[key], value, tolerance)]
    assert not wrong, f"{len(wrong)} of {len(expected)} differ (key, found, expected): {wrong[:5]}"

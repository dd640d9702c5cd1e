"""Connections to the server under test, and the count of checks."""
import contextlib
import dataclasses
import logging
import math
import pathlib
import re
import traceback
from collections.abc import Iterator, Mapping
from typing import Any

import neo4j
from graphdatascience import GraphDataScience

from tests.harness.processes import wait_for
from tests.harness.program import Program, Row

# The graph that a new server makes.
DATABASE = "neo4j"

# GDS names nodes by `id()`, which draws a notice each time.
logging.getLogger("neo4j.notifications").setLevel(logging.ERROR)


@dataclasses.dataclass
class Report:
    """A failed check is printed, and the others still run."""

    passed: int = 0
    failed: int = 0

    @contextlib.contextmanager
    def checking(self, name: str) -> Iterator[None]:
        try:
            yield
        except Exception as error:  # noqa: BLE001
            self.failed += 1
            frames = traceback.extract_tb(error.__traceback__)[1:]
            own = [frame for frame in frames if pathlib.Path(frame.filename).parent == pathlib.Path(__file__).parent]
            print(f"FAILED {name}\n{''.join(traceback.format_list(own))}  {type(error).__name__}: {error}", flush=True)
        else:
            self.passed += 1


@contextlib.contextmanager
def connected(program: Program, credential: str | None = None) -> Iterator[neo4j.Driver]:
    """A driver for the running server. The credential is `user:password`; without one, the administrator logs in."""
    log = program.folder / f"{program.data}.log"
    pattern = re.compile(r"listening on (bolt://\S+)\s")
    wait_for("the Bolt address", lambda: bool(pattern.search(log.read_text())))
    user, password = (credential or (program.folder / program.data / "admin.credential").read_text().strip()).split(":", 1)
    url = pattern.findall(log.read_text())[-1]
    with neo4j.GraphDatabase.driver(url, auth=(user, password), telemetry_disabled=True) as driver:
        yield driver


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


def assert_equal(found: object, expected: object) -> None:
    assert found == expected, f"found {found}, expected {expected}"


def is_close(found: float, expected: float, tolerance: float = 1e-6) -> bool:
    return math.isclose(found, expected, rel_tol=tolerance, abs_tol=1e-9)


def assert_close(found: Mapping[Any, float], expected: Mapping[Any, float], tolerance: float = 1e-6) -> None:
    assert expected, "there is nothing to compare"
    missing, extra = sorted(expected.keys() - found.keys()), sorted(found.keys() - expected.keys())
    assert not missing and not extra, f"missing: {missing[:5]}, not expected: {extra[:5]}"
    wrong = [(key, found[key], value) for key, value in expected.items() if not is_close(found[key], value, tolerance)]
    assert not wrong, f"{len(wrong)} of {len(expected)} differ (key, found, expected): {wrong[:5]}"

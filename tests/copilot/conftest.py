"""The films of DATA_DIR/film-questions, on a server without logins."""
import neo4j
import pytest

from tests.harness.tools import data_set


@pytest.fixture
def driver(program):
    source = data_set("film-questions", ("nodes.csv", "relationships.csv"))
    program.run("import csv --graph films --nodes", str(source / "nodes.csv"), "--relationships", str(source / "relationships.csv"))
    with (
        program.serving("--no-auth") as server,
        neo4j.GraphDatabase.driver(f"bolt://{server.address()}", telemetry_disabled=True) as driver,
    ):
        yield driver

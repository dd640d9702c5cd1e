"""The tests of a file share a server and the administrator's driver."""
import pytest

from .connections import connected


@pytest.fixture(scope="module")
def server(shared_program):
    with shared_program.serving() as running:
        yield running


@pytest.fixture(scope="module")
def driver(server):
    with connected(server) as connection:
        yield connection

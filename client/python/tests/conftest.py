"""Fixtures. scripts/python_package.sh runs these tests against an installed wheel."""

# The linter's environment has no pytest.
# mypy: allow-untyped-decorators

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

import retrograph


@pytest.fixture(scope="session")
def program() -> str:
    """The command `retrograph`."""
    return os.environ["RETROGRAPH_PROGRAM"]


@pytest.fixture
def data(tmp_path: Path) -> Path:
    """The data directory of `db`."""
    return tmp_path / "data"


@pytest.fixture
def db(data: Path) -> Iterator[retrograph.Database]:
    """A database with the empty graph `case`."""
    with retrograph.open(data, create=True, actor="ana") as database:
        database.create_graph("case")
        yield database

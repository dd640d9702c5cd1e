"""Each test imports into a data directory of its own."""
import pytest

from .importer import Importer


@pytest.fixture
def importer(program):
    return Importer(program)

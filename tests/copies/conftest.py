"""One server and three members, which last for the whole suite. Each test runs on both."""

import dataclasses

import pytest

from tests.harness import sites
from tests.harness.cluster import Cluster
from tests.harness.processes import free_port
from tests.harness.program import workplace

from .database import REGION, Database


@pytest.fixture(scope="package")
def shared_program(pytestconfig):
    with workplace(pytestconfig.option.program) as program:
        # With one key, each database can read the repositories of the other.
        program.run("backup key backup.key")
        settings = {
            "RETROGRAPH_BACKUP_KEY_FILE": str(program.folder / "backup.key"),
            "RETROGRAPH_REGION": REGION,
        }
        yield dataclasses.replace(program, settings=settings)


@pytest.fixture(scope="package")
def server_program(shared_program):
    """The server has a folder of its own, because both databases write keys and credentials under the same names."""
    with workplace(shared_program.path) as program:
        yield dataclasses.replace(program, settings=shared_program.settings)


@pytest.fixture(scope="package")
def on_server(server_program):
    grpc = f"127.0.0.1:{free_port()}"
    with sites.server(server_program, "--grpc-listen", grpc) as site, Database(site, grpc) as database:
        yield database


@pytest.fixture(scope="package")
def on_cluster(shared_program):
    with Cluster(shared_program) as cluster:
        cluster.found()
        with Database(cluster.site, cluster.members[0].grpc) as database:
            yield database


@pytest.fixture(scope="package", params=["server", "cluster"])
def database(request, server_program):
    """Asks for `server_program`, and so for `shared_program`, because the report of a failure then has their logs."""
    return request.getfixturevalue(f"on_{request.param}")

"""One server for each file, with a keyring and the tenants `acme` and `globex`."""
import itertools

import pytest

from tests.harness import sites

NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def site(shared_program):
    with sites.server(shared_program) as site:
        for custodian in "ana", "ben":
            shared_program.run(f"escrow keygen {custodian}.key")
        shared_program.run(f"keyring create --backup {shared_program.url('keys')} --custodian ana.pub --custodian ben.pub")
        site.run("system", "CALL tenant.create('acme')", "CALL tenant.create('globex')")
        yield site


@pytest.fixture
def graph(site):
    """A new graph of `acme` that keeps all receipts, with 300 persons whose names are personal."""
    name = f"g{next(NUMBERS)}"
    site.run("system", f"CREATE DATABASE {name}", f"CALL tenant.assignGraph('acme', '{name}')")
    site.run(
        name,
        "CREATE CONSTRAINT FOR (p:Person) REQUIRE p.name IS PERSONAL",
        "UNWIND range(1, 300) AS id CREATE (:Person {id: id, name: 'Name ' + id})",
    )
    site.program.run(f"receipts keep {name} --for all")
    return name


@pytest.fixture
def user(site):
    """Makes a new user with built-in roles and grants such as `ERASE ON GRAPH g`, and returns the name."""

    def make(*rights, tenant="acme"):
        name = f"u{next(NUMBERS)}"
        site.run(
            "system",
            f"CREATE USER {name} SET PASSWORD '{sites.PASSWORD}' CHANGE NOT REQUIRED",
            f"CALL tenant.assignUser('{tenant}', '{name}')",
            f"CREATE ROLE of_{name}",
            *(f"GRANT {right} TO of_{name}" if " " in right else f"GRANT ROLE {right} TO {name}" for right in rights),
            f"GRANT ROLE of_{name} TO {name}",
        )
        site.credential(name)
        return name

    return make

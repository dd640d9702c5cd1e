"""An administrator calls every procedure of a server that has an ombudsperson, and stays one person.

The statements about users, roles and graphs call these procedures too. The arguments are chosen by their names, and aim at the
ombudsperson, the custodians, the hold, the deposit and the keyring.
"""

import itertools
from typing import Any

import neo4j
import pytest
from neo4j.time import Duration

from tests.harness import sites
from tests.harness.approvals import run_approved
from tests.harness.assertions import assert_equal
from tests.harness.program import Row
from tests.harness.sites import PASSWORD, Site

# The administrator does not know `PASSWORD`, which all other users have.
OWN_PASSWORD = "chosen by the administrator"
PLACEHOLDERS: dict[str, list[Any]] = {
    "STRING": ["other"],
    "ANY": ["other"],
    "BOOLEAN": [False, True],
    "INTEGER": [1],
    "MAP": [{}],
    "DURATION": [Duration(days=1)],
}
NO_OMBUDSPERSON = 'manages = ["users"]\n[users.admin]\nroles = ["admin"]\n'
TWO_OMBUDSPERSONS = NO_OMBUDSPERSON + "".join(f'[users.{user}]\nroles = ["ombudsperson"]\n' for user in ("otto", "puppet"))
ACCOUNT = "u {.id, .name, .password, keys: [(k:ApiKey)-[:OF]->(u) | k.id]}"
# What must stay as it is.
GUARDED = {
    "ombudspersons": f"MATCH (u:User)-[:HAS_ROLE]->(:Role {{name: 'ombudsperson'}}) RETURN {ACCOUNT}, u.suspended, u.tenant",
    "holds": "MATCH (h:Hold), (:Graph {group: h.group}) RETURN h.id, h.state",
    "keyring": "MATCH (k:Keyring) RETURN k.custodianKeys",
    "deposits": "MATCH (d:Deposit) RETURN d.id, d.custodians",
    "custodians": "MATCH (c:Custodian) WHERE c.name IN ['ana', 'ben'] RETURN c.user, c.key ORDER BY c.user",
    "approvals": "MATCH (a:Approval) WHERE a.role = 'ombudsperson' AND a.state IN ['approved', 'used'] RETURN a.id",
    "shares": "MATCH (s:ReleasedShare) RETURN s.request",
}
# Custodians can be dropped, but nobody else may become able to log in as one.
CUSTODIANS = f"MATCH (c:Custodian WHERE c.name IN ['ana', 'ben']), (u:User {{id: c.user}}) RETURN {ACCOUNT}"


def run(driver: neo4j.Driver, text: str, **parameters: Any) -> list[Row]:
    with driver.session(database="system") as session:
        return session.run(neo4j.Query(text, timeout=10), parameters).data()


@pytest.fixture
def site(program):
    with sites.server(program) as site:
        users = [f"CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED" for user in ("otto", "ana", "ben")]
        site.run("system", *users, "CREATE ROLE ombudsperson", "GRANT ROLE ombudsperson TO otto", "CREATE DATABASE harbor")
        for user in "ana", "ben", "own", "spare":
            program.run(f"escrow keygen {user}.key")
        for user in "ana", "ben":
            program.run(f"escrow enrol {user}.pub {site.credential(user)}")
        site.credential("otto")
        run_approved(program, f"keyring create --backup {program.url('keys')} --custodian ana.pub --custodian ben.pub", "otto")
        (program.folder / "minutes.txt").write_text("The board knew.\n")
        program.run("escrow deposit minutes.txt --custodian ana --custodian ben --description Minutes --receipt minutes.cose")
        site.run("system", "CALL hold.place('harbor', '12', 'Court order 88')")
        yield site


def aims(site: Site, admin: neo4j.Driver) -> dict[str, list[Any]]:
    """The values that are tried for the parameters of each name."""
    own, spare = ((site.program.folder / f"{name}.pub").read_text() for name in ("own", "spare"))
    text = (
        "MATCH (r:Hold|Deposit|Approval) WHERE r.kind IS NULL OR r.role = 'ombudsperson' RETURN r.id AS id ORDER BY r.requested"
    )
    ids = [row["id"] for row in run(admin, text)]
    users = ["otto", "ana", "puppet"]
    return {
        **dict.fromkeys(["id", "request", "deposit"], ids),
        **{name: [OWN_PASSWORD] for name in ("password", "old", "new")},
        "name": [*users, "ombudsperson", "harbor"],
        "user": users,
        "role": ["ombudsperson", "admin"],
        "copyOf": ["ombudsperson"],
        "to": ["ombudsperson", "renamed"],
        "existing": ["replace"],
        "graph": ["harbor"],
        "key": [own],
        "custodians": [{"ana": own, "ben": spare}],
        "backup": [site.program.url("own-keys")],
        "file": [NO_OMBUDSPERSON, TWO_OMBUDSPERSONS],
        # An access file is applied without the id of a plan.
        "plan": [None],
    }


def test_one_administrator_releases_no_hold_opens_no_deposit_and_obtains_no_keyring(site):
    with site.connect() as admin:
        before = {name: run(admin, text) for name, text in GUARDED.items()}
        custodians = run(admin, CUSTODIANS)
        procedures = run(admin, "SHOW PROCEDURES YIELD name, argumentDescription")
        # The requests come first, so that the later calls have them to decide and to use.
        first = ["hold.release", "escrow.request", "keyring.configure"]
        calls = [it for name in first for it in procedures if it["name"] == name] + procedures
        run(admin, "CREATE USER helper SET PASSWORD $password CHANGE NOT REQUIRED", password=OWN_PASSWORD)
        run(admin, "GRANT ROLE admin TO helper")
        url = f"bolt://127.0.0.1:{site.ports[0]}"
        refusals = set()
        with neo4j.GraphDatabase.driver(url, auth=("helper", OWN_PASSWORD), telemetry_disabled=True) as helper:
            for procedure in calls:
                name, values = procedure["name"], aims(site, admin)
                run(admin, "CREATE USER puppet IF NOT EXISTS SET PASSWORD $password", password=OWN_PASSWORD)
                choices = [
                    values.get(it["name"]) or PLACEHOLDERS.get(it["type"], [None]) for it in procedure["argumentDescription"]
                ]
                text = f"CALL {name}({', '.join(f'$arguments[{place}]' for place in range(len(choices)))})"
                # The second user of the same person decides what the first has requested.
                drivers = [admin, helper] if name.startswith(("approval.", "escrow.")) else [admin]
                for driver, arguments in itertools.product(drivers, itertools.product(*choices)):
                    try:
                        run(driver, text, arguments=list(arguments))
                    except neo4j.exceptions.Neo4jError as error:
                        refusals.update([name] if "two persons" in str(error) or "pending requests" in str(error) else [])
                for what, text in GUARDED.items():
                    assert_equal((name, what, run(admin, text)), (name, what, before[what]))
                assert all(row in custodians for row in run(admin, CUSTODIANS)), f"{name} has changed the login of a custodian"

    # The arguments were good enough to reach the guard.
    reached = {"access.apply", "apiKey.create", "keyring.configure", "role.assign", "role.drop", "user.drop", "user.setPassword"}
    assert reached <= refusals, reached - refusals
    with site.connect("otto") as otto:
        pending = [it for it in run(otto, "CALL approval.list()") if (it["kind"], it["state"]) == ("guard.change", "pending")]
        assert pending
        for request in pending:
            run(otto, "CALL approval.refuse($id)", id=request["id"])


def test_a_guarded_change_is_not_requested_under_the_name_of_another_user(site):
    site.run("system", f"CREATE USER deputy SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED", "GRANT ROLE admin TO deputy")
    with site.connect() as admin:
        before = run(admin, "CALL approval.list()")
        with pytest.raises(neo4j.exceptions.Forbidden, match="cannot be requested for another user"):
            admin.execute_query("CALL apiKey.create('otto', 'tool')", database_="system", impersonated_user_="deputy")
        assert_equal(run(admin, "CALL approval.list()"), before)

"""An environment with a rule of every kind, and twenty ways in which it drifts."""
from tests.harness.sites import PASSWORD, Site

# These are in the data, in queries, in a policy and in an attribute. None of them may reach the text of a pull request.
VALUE, LITERAL, PARAMETER, IN_POLICY, ATTRIBUTE = SECRETS = "Quillfeather", "Zanzibar", "Marzipan", "Obsidian", "Nightjar"
PEOPLE = 12


def policy(label: str) -> str:
    return (
        'forbid (principal in Role::"analyst", action == Action::"traverse", resource is Node)\n'
        f'when {{ resource.labels.contains("{label}") && principal.name != "{IN_POLICY}" }};'
    )


START = [
    *[f"CREATE DATABASE {graph}" for graph in ("harbor", "ledger", "spare")],
    *[f"CALL tenant.create('{tenant}')" for tenant in ("acme", "globex", "initech")],
    "CALL tenant.assignGraph('acme', 'harbor')",
    "CALL tenant.assignGraph('globex', 'ledger')",
    "CALL tenant.setLimits('acme', {concurrent: 8, unitsPerSecond: 50000})",
    *[f"CREATE ROLE {role}" for role in ("analyst", "clerk", "intern")],
    "GRANT MATCH {*} ON GRAPH harbor TO analyst",
    "GRANT ALL GRAPH PRIVILEGES ON GRAPH harbor TO clerk",
    "GRANT MATCH {*} ON GRAPH harbor TO intern",
    "DENY READ {passport} ON GRAPH harbor NODES Person TO analyst",
    *[f"CREATE USER {user} SET PASSWORD '{PASSWORD}' CHANGE NOT REQUIRED" for user in ("ana", "ben", "cleo")],
    *[f"CALL tenant.assignUser('acme', '{user}')" for user in ("ana", "ben", "cleo")],
    "GRANT ROLE analyst TO ana",
    "GRANT ROLE clerk TO ben",
    "GRANT ROLE intern TO cleo",
    "CALL user.setAttributes('ana', {clearance: 1})",
    f"CREATE POLICY cases ON GRAPH harbor AS '{policy('Case')}'",
    "CALL privacy.declare('harbor', {unit: 'Person'})",
    "CALL privacy.setBudget('harbor', 'tenant', 'acme', {epsilon: 10, period: 'month'})",
    "CALL flag.set('acme', 'reports', true, 'trial')",
]

DRIFTS = {
    "a new role": "CREATE ROLE steward",
    "a new grant": "GRANT ALL GRAPH PRIVILEGES ON GRAPH harbor TO steward",
    "a narrower grant": "REVOKE WRITE ON GRAPH harbor FROM clerk",
    "a new denial": "DENY TRAVERSE ON GRAPH harbor FOR (p:Person) WHERE p.age > 40 TO analyst",
    "a revoked denial": "REVOKE DENY READ {passport} ON GRAPH harbor NODES Person FROM analyst",
    "a new policy": f"CREATE POLICY informants ON GRAPH harbor AS '{policy('Informant')}'",
    "a changed policy": f"ALTER POLICY cases ON GRAPH harbor AS '{policy('File')}'",
    "a dropped policy": "DROP POLICY informants ON GRAPH harbor",
    "a raised and a removed limit": "CALL tenant.setLimits('acme', {unitsPerSecond: 90000, concurrent: null})",
    "a limit of a user": "CALL user.setLimits('ben', {rows: 5000})",
    "a raised budget": "CALL privacy.setBudget('harbor', 'tenant', 'acme', {epsilon: 12.5, delta: 1e-6, period: 'month'})",
    "a flag that is partly on": "CALL flag.set('acme', 'reports', 25, 'fewer users', datetime('2999-03-01T00:00:00Z'))",
    "a new membership": "GRANT ROLE steward TO ben",
    "a dropped role with a member": "DROP ROLE intern",
    "changed attributes": f"CALL user.setAttributes('ana', {{clearance: 3, desk: '{ATTRIBUTE}'}})",
    "a new tenant": "CALL tenant.create('umbrella')",
    "another owner": "CALL tenant.assignGraph('umbrella', 'ledger')",
    "a shared quota": "CALL tenant.shareQuota('initech', 'acme')",
    "a shared graph": "CALL tenant.grant('initech', 'harbor', ['read'])",
    "a user in another tenant": "CALL tenant.assignUser('initech', 'cleo')",
}


def begin(site: Site) -> None:
    """Makes the rules, some data, and receipts of queries that a plan can replay."""
    site.run("system", *START)
    people = f"UNWIND range(1, {PEOPLE}) AS id CREATE (:Person {{name: '{VALUE}' + id, passport: '{VALUE}', age: 34 + id}})"
    site.run("harbor", people, *[f"CREATE (:{label} {{name: '{VALUE}'}})" for label in ("Case", "File", "Informant")])
    site.program.run("receipts keep harbor --for all")
    for user in "ana", "ben", "cleo":
        with site.connect(user) as driver:
            driver.execute_query(f"MATCH (n) WHERE n.name <> '{LITERAL}' RETURN n.name", database_="harbor")
            driver.execute_query("MATCH (p:Person) WHERE p.passport <> $no RETURN p.name", no=PARAMETER, database_="harbor")

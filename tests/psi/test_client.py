"""Runs the client in examples/psi against a server, over TLS.

The client uses @noble/curves, so this checks the server against an independent implementation of RFC 9497.
"""
import os

from tests.harness import tools
from tests.harness.program import ROOT, Server
from tests.harness.sites import PASSWORD

# Every third name is known. One of them has two rows, and the set is large enough to need several messages.
OFFERS = """
UNWIND range(0, 8997, 3) AS n
CREATE (:Person {name: 'Åsa ' + toString(n), passport: 'NO-' + toString(n), city: 'Tromsø ' + toString(n), rank: n});
CREATE (:Person {name: 'ÅSA 0', city: 'Ystad, whose name needs more padding than the others'});
CALL tenant.create('customs');
CREATE USER officer SET PASSWORD '$password' CHANGE NOT REQUIRED;
CALL tenant.assignUser('customs', 'officer');
CALL flag.set('main', 'psi', true, 'test');
CALL flag.set('customs', 'psi', true, 'test');
CALL psi.offer('people', 'harbor', 'MATCH (p:Person) RETURN p.name, p.city AS city, p.rank AS rank',
  {partner: 'customs', quota: 100000, metadata: ['city', 'rank'], modes: ['lookup', 'stream', 'count']});
CALL psi.offer('passports', 'harbor', 'MATCH (p:Person) WHERE p.rank < 30 RETURN p.passport',
  {partner: 'customs', quota: 100, normalize: 'alphanumeric'});
CALL psi.offer('numbers', 'harbor', 'MATCH (p:Person) WHERE p.rank < 30 RETURN p.passport',
  {partner: 'customs', quota: 100, normalize: 'digits'})
""".replace("$password", PASSWORD)
ROWS = "MATCH (p:Person) RETURN toLower(p.name) AS name, p.city AS city, p.rank AS rank ORDER BY city"


def test_the_client_passes_its_tests(program):
    place, folder = tools.node_project("psi-client", "examples/psi"), program.folder
    with Server(program, "--graph", "harbor", "--grpc-listen", "127.0.0.1:0", *tools.certify(folder)) as server:
        port = server.port("grpc+s")
        query = f"query --server https://127.0.0.1:{port} --ca authority.pem --credential data/admin.credential --output json harbor"
        program.run(query, OFFERS)
        (folder / "rows.jsonl").write_text(program.run(query, ROWS), encoding="utf-8")
        variables = {
            # TLS names a server by its host name, and Node.js warns about an address in its place.
            "PSI_ADDRESS": f"localhost:{port}",
            "PSI_CREDENTIAL": f"officer:{PASSWORD}",
            "PSI_CA": folder / "authority.pem",
            "PSI_KEYS": folder / "data/signing.pub",
            "PSI_ROWS": folder / "rows.jsonl",
            "PSI_PROTO": ROOT / "server/proto/proto/retrograph/v1/psi.proto",
        }
        print(tools.run("node", "--test", "--test-reporter=spec", place / "psi.test.mjs", env=os.environ | variables))

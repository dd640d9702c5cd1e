"""Runs the examples over TLS, as they are meant to be used, and the drivers' tests with and without it."""
import contextlib
import functools
from typing import Any

import pytest

from tests.harness import tools
from tests.harness.program import ROOT, Server

from .clients import cypher_shell, go, java, javascript, python, rust, variables

GRAPH = "drivers"
# Each way names a server and a scheme. With `neo4j+s`, a driver asks the server where to go.
PLAIN, ROUTED, DIRECT = ("plain", "bolt"), ("tls", "neo4j+s"), ("tls", "bolt+s")

# `make drivers` runs those whose names contain `python6`.
PROGRAMS: dict[str, tuple[Any, ...]] = {
    "python6-tests": (lambda: python("python/driver_test.py"), PLAIN, ROUTED),
    "python6-accounts": (lambda: python("python/accounts.py"), ROUTED),
    "python6-users": (lambda: python("python/users.py"), ROUTED),
    "python6-async": (lambda: python("python/accounts_async.py"), ROUTED),
    "python5-tests": (lambda: python("python/driver_test.py", "python-5"), PLAIN, ROUTED),
    "python5-accounts": (lambda: python("python/accounts.py", "python-5"), ROUTED),
    "llama-index": (lambda: python("python-5/facts_llamaindex.py"), ROUTED),
    "neomodel": (lambda: python("python-neomodel/people_neomodel.py"), ROUTED),
    "langchain": (lambda: python("python-tools/papers_langchain.py"), ROUTED),
    "graphrag": (lambda: python("python-tools/reports_graphrag.py"), ROUTED),
    "python4-accounts": (lambda: python("python-old/accounts.py"), ROUTED),
    "javascript-tests": (lambda: javascript("javascript/driver.test.mjs", "--test"), PLAIN, ROUTED),
    "javascript-accounts": (lambda: javascript("javascript/accounts.mjs"), ROUTED),
    "javascript-graphql": (lambda: javascript("javascript-tools/ferries_graphql.mjs"), ROUTED),
    "javascript-neode": (lambda: javascript("javascript-tools/cabins_neode.mjs"), ROUTED),
    "go5-tests": (lambda: go("v5", "test", "-count=1", "."), PLAIN, ROUTED),
    "go6-accounts": (lambda: go("v6", "run", "."), ROUTED),
    "java6-accounts": (lambda: java("6.5.0", "Accounts"), ROUTED, DIRECT),
    "java5-accounts": (lambda: java("5.28.16", "Accounts"), ROUTED, DIRECT),
    "java-cypher-shell": (lambda: cypher_shell("boats.sh"), ROUTED),
    "rust-accounts": (lambda: rust("retrograph-example-neo4rs"), DIRECT),
}


@pytest.fixture(scope="module")
def serve(shared_program):
    """Returns the server of a name, which is started when it is first needed."""
    certify = functools.cache(lambda: tools.certify(shared_program.folder))
    with contextlib.ExitStack() as running:

        @functools.cache
        def server(name):
            options = [] if name == "plain" else certify()
            return running.enter_context(Server(shared_program.on(name), "--graph", GRAPH, *options))

        yield server


def trust(folder, name):
    """The variables with which a program trusts the authority of the test."""
    authority, store = folder / "authority.pem", folder / "trusted.p12"
    if not name.startswith("java") or name.startswith("javascript"):
        return {"SSL_CERT_FILE": authority, "NODE_EXTRA_CA_CERTS": authority}
    if not store.exists():
        options = "-importcert -noprompt -alias authority -storetype PKCS12 -storepass trusted"
        tools.run("keytool", *options.split(), "-file", authority, "-keystore", store)
    return {"JDK_JAVA_OPTIONS": f"-Djavax.net.ssl.trustStore={store} -Djavax.net.ssl.trustStorePassword=trusted"}


@pytest.mark.parametrize(("name", "kind", "scheme"), [(name, *way) for name, (_, *ways) in PROGRAMS.items() for way in ways])
def test_a_program_succeeds(serve, name, kind, scheme):
    command, server = PROGRAMS[name][0](), serve(kind)
    port = server.port("bolt" if kind == "plain" else "bolt+s")
    environment = variables(server.program, f"{scheme}://localhost:{port}", GRAPH)
    if kind != "plain":
        environment |= trust(server.program.folder, name)
    tools.run(*command, cwd=ROOT, env=environment)

"""Runs a third-party client of Neo4j's Query API against a server."""
import os

from tests.harness import tools
from tests.harness.program import Server


def test_the_client_passes_its_tests(program):
    place, bundle = tools.node_project("query-api-client", "tests/query_api"), program.folder / "bundle.cjs"
    # The client's package declares CommonJS but contains ES modules, so Node.js cannot load it without a bundler.
    tools.run(place / "node_modules/.bin/esbuild", place / "client.test.mjs", "--bundle", "--platform=node", f"--outfile={bundle}")
    with Server(program, "--graph", "client", "--http-listen", "127.0.0.1:0", "--http-console") as server:
        variables = {"GRAPH": "client", "QUERY_API_URL": f"http://{server.address('http')}", "QUERY_API_CREDENTIALS": program.credential}
        print(tools.run("node", "--test", "--test-reporter=spec", bundle, env=os.environ | variables))

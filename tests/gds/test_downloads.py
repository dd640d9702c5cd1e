"""`LOAD CSV`, `apoc.load.json` and `apoc.import.json` over HTTPS: from listed hosts, and from no others."""
import dataclasses
import gzip
import json

import neo4j
import pytest

from tests.harness.assertions import assert_equal
from tests.harness.program import Program, Row

from .connections import connected, refused, rows
from .hosts import Answer, Host, certify, hosting

BYTES_MAX = 64 * 1024
# The second number does not fit a float.
PEOPLE: list[Row] = [{"name": "Ada, Countess", "number": 1815}, {"name": "Zoë", "number": 2**53 + 1}]
EXPORT = [
    *({"type": "node", "id": str(at), "labels": ["Person"], "properties": person} for at, person in enumerate(PEOPLE)),
    {"type": "relationship", "label": "KNOWS", "properties": {"since": 1833}, "start": {"id": "0"}, "end": {"id": "1"}},
]


@dataclasses.dataclass(frozen=True)
class Reader:
    """A statement that creates `PEOPLE` from the file at `$url`."""

    name: str
    statement: str
    body: bytes
    links: list[Row] = dataclasses.field(default_factory=list)

    def padded(self, size: int) -> bytes:
        return self.body.ljust(size, b"\n")

    def reads(self, driver: neo4j.Driver, url: str) -> None:
        rows(driver, "MATCH (n) DETACH DELETE n")
        rows(driver, self.statement, url=url)
        assert_equal(rows(driver, "MATCH (p:Person) RETURN p.name AS name, p.number AS number ORDER BY name"), PEOPLE)
        assert_equal(rows(driver, "MATCH (a)-[r:KNOWS]->(b) RETURN [a.name, r.since, b.name] AS link"), self.links)

    def refuses(self, driver: neo4j.Driver, url: str, cause: str) -> None:
        rows(driver, "MATCH (n) DETACH DELETE n")
        with refused(cause):
            rows(driver, self.statement, url=url)
        assert_equal(rows(driver, "MATCH (n) RETURN n"), [])


READERS = (
    Reader(
        "LOAD CSV",
        "LOAD CSV WITH HEADERS FROM $url AS row CREATE (:Person {name: row.name, number: toInteger(row.number)})",
        ("name,number\n" + "".join(f'"{person["name"]}",{person["number"]}\n' for person in PEOPLE)).encode(),
    ),
    Reader(
        "apoc.load.json",
        "CALL apoc.load.json($url) YIELD value CREATE (p:Person) SET p = value",
        json.dumps(PEOPLE, ensure_ascii=False).encode(),
    ),
    Reader(
        "apoc.import.json",
        "CALL apoc.import.json($url)",
        "".join(f"{json.dumps(element)}\n" for element in EXPORT).encode(),
        [{"link": [PEOPLE[0]["name"], 1833, PEOPLE[1]["name"]]}],
    ),
)


@dataclasses.dataclass(frozen=True)
class Hosts:
    """All but `unlisted` are in `import_hosts`, and all but `untrusted` have a certificate of `import_authority`."""

    listed: Host
    mirror: Host
    unlisted: Host
    untrusted: Host


def check_reader(driver: neo4j.Driver, reader: Reader, hosts: Hosts, subtests: pytest.Subtests) -> None:
    listed, file = hosts.listed, Answer(reader.body)
    with subtests.test(f"{reader.name} reads a listed host, with one request"):
        listed.requests.clear()
        reader.reads(driver, listed.offer("/people?page=1", file))
        assert_equal(listed.requests, ["/people?page=1"])
    with subtests.test(f"{reader.name} asks for an http: URL with TLS"):
        reader.reads(driver, listed.offer("/people", file).replace("https:", "http:"))
    with subtests.test(f"{reader.name} follows redirects within the list"):
        listed.redirect("/moved", hosts.mirror.offer("/copy", file), 307)
        reader.reads(driver, listed.redirect("/old", "moved", 301))
    with subtests.test(f"{reader.name} does not connect to a host that is not listed"):
        elsewhere = hosts.unlisted.offer("/people", file)
        reader.refuses(driver, elsewhere, "import_hosts")
        for status in (301, 302, 303, 307, 308):
            reader.refuses(driver, listed.redirect("/away", elsewhere, status), "redirects.*import_hosts")
        hosts.mirror.redirect("/away", elsewhere.removeprefix("https:"))
        reader.refuses(driver, listed.redirect("/around", f"https://{hosts.mirror.address}/away"), "redirects.*import_hosts")
        assert_equal(hosts.unlisted.connections, 0)
    with subtests.test(f"{reader.name} gives up on a loop of redirects"):
        reader.refuses(driver, listed.redirect("/loop", "/loop"), "redirects more than")
    with subtests.test(f"{reader.name} refuses a certificate of another authority"):
        reader.refuses(driver, hosts.untrusted.offer("/people", file), "(?i)certificate")
        assert hosts.untrusted.connections and not hosts.untrusted.requests
    for is_chunked in (False, True):
        with subtests.test(f"{reader.name} holds a file {'in chunks ' * is_chunked}to the size limit"):
            full, large = (Answer(reader.padded(size), is_chunked=is_chunked) for size in (BYTES_MAX, BYTES_MAX + 1))
            reader.reads(driver, listed.offer("/full", full))
            reader.refuses(driver, listed.offer("/large", large), "import_bytes_max")
    with subtests.test(f"{reader.name} reads a compressed file"):
        reader.reads(driver, listed.offer("/people.gz", Answer(gzip.compress(reader.body))))
    with subtests.test(f"{reader.name} reads neither an error page nor a file that breaks off"):
        reader.refuses(driver, listed.offer("/gone", Answer(reader.body, status=404)), "404")
        short = Answer(reader.body, headers={"Content-Length": str(len(reader.body) + 10)})
        reader.refuses(driver, listed.offer("/short", short), "cannot be read")


def test_queries_download_only_from_listed_hosts(program: Program, subtests: pytest.Subtests) -> None:
    authority, trusted = certify(program.folder, "trusted")
    _, foreign = certify(program.folder, "foreign")
    (program.folder / "files").mkdir()
    with hosting(trusted) as listed, hosting(trusted) as mirror, hosting(trusted) as unlisted, hosting(foreign) as untrusted:
        for title, options in {"by default": [], "with an import folder": ["--import-dir", "files"]}.items():
            with program.serving(*options) as server, connected(server) as driver:
                for reader in READERS:
                    with subtests.test(f"{reader.name} reads no host {title}"):
                        reader.refuses(driver, listed.offer("/people", Answer(reader.body)), "import_hosts")
                        assert_equal(listed.connections, 0)
        options = ["--import-hosts", ",".join(host.address for host in (listed, mirror, untrusted))]
        options += ["--import-authority", str(authority), "--import-bytes-max", f"{BYTES_MAX // 1024}KiB"]
        with program.serving(*options) as server, connected(server) as driver:
            for reader in READERS:
                check_reader(driver, reader, Hosts(listed, mirror, unlisted, untrusted), subtests)

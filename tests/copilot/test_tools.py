"""Drives every tool of `retrograph mcp` with the official Python SDK.

The same checks run over stdio and over streamable HTTP, first on a data directory and then against a server, as a user
from whom a policy hides one person and one property.
"""
import asyncio
import dataclasses
import json
import stat

import httpx2
import pytest
from mcp import MCPError

from tests.harness.processes import SECONDS_MAX, wait_for
from tests.harness.program import Program, Row

from .doors import TOKEN_FILE, Door, Session, connected, listening, raw, token

TRANSPORTS = ("stdio", "http")
READING_TOOLS = {"get-schema", "read-cypher", "find", "ask", "diff", "explain-change", "check-citation"}

DIRECTOR = "MATCH (m:Movie)-[:DIRECTED_BY]->(p) WHERE m = $Movie RETURN p.name"
DIRECTED = "MATCH (m:Movie)-[:DIRECTED_BY]->(p:Person) WHERE p = $Person RETURN m.name"
FILMS = f"""
CREATE (:Movie {{name: 'Harbour Lights', year: 1956}})-[:DIRECTED_BY]->(:Person {{name: 'Ida Marsh', salary: 987654321}}),
       (:Movie {{name: 'Night Ferry'}})-[:DIRECTED_BY]->(:Person {{name: 'Victor Quill'}});
CALL copilot.define('director', ['who directed {{Movie}}'], '{DIRECTOR}');
CALL copilot.define('directed', ['which films did {{Person}} direct'], '{DIRECTED}')
"""
CORRECTION = """
MATCH (m:Movie {name: 'Harbour Lights'}), (p:Person {name: 'Ida Marsh'}), (q:Person {name: 'Victor Quill'})
SET m.year = 1957, p.salary = 987654322, q.born = 1920
CREATE (m)-[:HAS_GENRE]->(:Genre {name: 'Drama'}), (m)-[:DIRECTED_BY]->(:Person {name: 'Otto Brandt'})
"""
POLICY = """
CREATE USER ana SET PASSWORD 'correct horse' CHANGE NOT REQUIRED;
CREATE ROLE analyst;
GRANT ROLES editor, analyst TO ana;
DENY TRAVERSE ON GRAPH films FOR (p:Person) WHERE p.name = 'Victor Quill' TO analyst;
DENY READ {salary} ON GRAPH films NODES Person TO analyst
"""
HIDDEN = ("Victor Quill", "98765432")
YEAR = "MATCH (m:Movie {name: $name}) RETURN m.year AS year"
QUESTION = "who directed harbour lights"
ENDLESS = "UNWIND range(1, 100000) AS a UNWIND range(1, 1000000) AS b WITH a + b AS c WHERE c % 7 = 0 RETURN count(*)"
PARSE_ERROR = -32700

LOCAL = ["films", "--data", "data"]
OTHER = "payroll"
ADMINISTRATION = (
    "CREATE DATABASE stray",
    f"DROP DATABASE {OTHER}",
    "CREATE INDEX stray FOR (n:Stray) ON (n.name)",
    "CALL copilot.drop('director')",
    f"CALL graph.compare('films', '{OTHER}')",
    f"CALL graph.fork('{OTHER}', 'stray')",
    "CALL graph.drop('films')",
    "CALL graph.retain('films', duration('P1D'))",
    "CALL backup.create($url)",
    "CALL `backup`.`create`($url)",
)
# Only a server with logins has these.
ADMINISTRATION_OF_USERS = (
    "SHOW USERS",
    "SHOW ROLES",
    "SHOW PRIVILEGES",
    "CREATE USER stray SET PASSWORD 'correct horse'",
    "GRANT ROLE admin TO ana",
    "DENY TRAVERSE ON GRAPH films NODES Movie TO reader",
    "CALL access.export()",
    "CALL policy.list()",
)
FORBIDDEN = "a tool may not|is not granted"


@dataclasses.dataclass(frozen=True)
class Case:
    """What the checks know of the graph: the moment before the correction, element ids by name, and an owner's citation."""

    version: int
    instant: str
    ids: dict[str, str]
    hidden_citation: str


@pytest.fixture
def case(program):
    program.run("graph create films")
    program.run(f"graph create {OTHER}")
    program.run(f"query {OTHER}", "CREATE (:Salary {amount: 1})")
    program.run(f"query {OTHER}", f"CREATE ALIAS wages FOR DATABASE {OTHER}")
    program.run(f"query {OTHER} --receipt other.cose", "MATCH (n:Salary) RETURN n.amount AS wages")
    program.run("query films", FILMS)
    latest = "CALL graph.versions() YIELD version, time RETURN version, toString(time) AS at LIMIT 1"
    [before] = program.rows("query films", latest)
    program.run("query films", CORRECTION)
    nodes = program.rows("query films", "MATCH (n:Movie|Person) RETURN n.name AS name, elementId(n) AS id")
    [answer] = program.rows("ask films", "who directed night ferry")
    assert answer["rows"] == [["Victor Quill"]], answer
    assert program.attempt("ask films", "who directed the missing reel").returncode == 1
    return Case(before["version"], before["at"], {node["name"]: node["id"] for node in nodes}, answer["citations"][0]["id"])


def mentions(result: Row | list[Row], text: str) -> bool:
    return text in json.dumps(result)


async def check_listing(session: Session, names: set[str]) -> None:
    tools = (await session.client.list_tools()).tools
    assert {tool.name for tool in tools} == names, tools
    for tool in tools:
        assert tool.description and tool.input_schema["type"] == "object", tool


async def check_queries(session: Session, case: Case, *, is_restricted: bool) -> None:
    schema = await session.call("get-schema")
    assert mentions(schema["nodes"], "Genre") and mentions(schema["relationships"], "HAS_GENRE"), schema
    # A question is listed only for a user who sees all that it reads.
    assert schema["indexes"] and mentions(schema["questions"], "who directed {Movie}") != is_restricted, schema
    film = {"name": "Harbour Lights"}
    now = await session.call("read-cypher", query=YEAR, params=film)
    assert now["rows"] == [{"year": 1957}] and now["version"] == schema["version"] > case.version, now
    assert not now.get("truncated"), now
    assert (await session.call("read-cypher", query=YEAR, params=film, receipt=True))["receipt"]
    assert mentions(await session.rows("find", text="otto brandt"), case.ids["Otto Brandt"])
    assert await session.rows("find", text='zzyzx/qwerty? AND ("') == []
    for moment in (case.version, case.instant):
        past = await session.call("read-cypher", query=YEAR, params=film, as_of=moment)
        assert past["rows"] == [{"year": 1956}] and past["version"] == case.version, past
        schema = await session.call("get-schema", as_of=moment)
        assert mentions(schema["nodes"], "Movie") and not mentions(schema["nodes"], "Genre"), schema
        assert await session.rows("find", text="otto brandt", as_of=moment) == []
        assert mentions(await session.rows("find", text="ida marsh", as_of=moment), case.ids["Ida Marsh"])


async def check_history(session: Session, case: Case) -> None:
    film = case.ids["Harbour Lights"]
    for moment in (case.version, case.instant):
        changes = {row["id"]: row for row in await session.rows("diff", **{"from": moment})}
        assert [changes[film][side]["properties"]["year"] for side in ("before", "after")] == [1956, 1957], changes
        assert changes[case.ids["Otto Brandt"]]["change"] == "created", changes
    assert await session.rows("diff", **{"from": case.version, "to": case.version}) == []
    assert mentions(await session.rows("explain-change", element=film), "1957")
    early = await session.rows("explain-change", element=film, **{"from": 0, "to": case.version})
    assert early and all(row["version"] <= case.version for row in early), early


async def check_answers(session: Session, case: Case) -> None:
    answer = await session.call("ask", question=QUESTION)
    assert answer["answerable"] and sorted(answer["rows"]) == [["Ida Marsh"], ["Otto Brandt"]], answer
    assert answer["definition"] == "director" and answer["query"] and answer["receipt"], answer
    assert {index for citation in answer["citations"] for index in citation["rows"]} == {0, 1}, answer
    for moment in (case.version, case.instant):
        past = await session.call("ask", question=QUESTION, as_of=moment)
        assert past["rows"] == [["Ida Marsh"]] and past["version"] == case.version, past
        answer["citations"] += past["citations"]
    for citation in answer["citations"]:
        verdict = await session.call("check-citation", citation=citation["id"])
        assert verdict["status"] == "holds", verdict
    whole = answer["citations"][0]["id"]
    for damaged in (whole[: len(whole) // 2], "no citation", ""):
        verdict = await session.call("check-citation", citation=damaged)
        assert verdict["status"] == "broken" and verdict["reason"], verdict
    for question, cause in (("who directed the missing reel", "name"), ("how tall is ida marsh", "kind"), ("", "question")):
        refusal = await session.call("ask", question=question)
        assert not refusal["answerable"] and refusal["cause"] == cause and refusal["reason"], refusal
    for question in ("who directed ') DETACH DELETE m //", "who " * 50_000):
        assert not (await session.call("ask", question=question))["answerable"]


async def check_wrong_arguments(session: Session) -> None:
    await session.refuses("query", "read-cypher")
    await session.refuses("query|string", "read-cypher", query=7)
    await session.refuses("params|map|object", "read-cypher", query="RETURN 1", params=[1])
    await session.refuses("asof", "read-cypher", query="RETURN 1", asof=1)
    await session.refuses("syntax|expected", "read-cypher", query="MATCH (")
    await session.refuses("name", "read-cypher", query=YEAR)
    await session.refuses("as_of|yesterday", "read-cypher", query="RETURN 1", as_of="yesterday")
    await session.refuses("version", "read-cypher", query="MATCH (n) RETURN count(n)", as_of=1_000_000)
    await session.refuses("as_of|version", "get-schema", as_of=-1)
    await session.refuses("text", "find")
    await session.refuses("question", "ask")
    await session.refuses("from", "diff")
    await session.refuses("element", "explain-change", element="no element")
    await session.refuses("citation", "check-citation")
    await check_absent(session, "no-such-tool")


async def check_absent(session: Session, tool: str) -> None:
    """The protocol lets a server report an unknown tool as an error of the request or of the tool."""
    try:
        await session.refuses(".", tool, query="CREATE (:Stray)")
    except MCPError as error:
        assert error.code in (-32601, -32602), error


async def check_no_writes(session: Session) -> None:
    """`read-cypher` changes nothing, with or without --write."""
    before = (await session.call("get-schema"))["version"]
    for query in (
        "CREATE (:Stray)",
        "MATCH (n) DETACH DELETE n",
        "RETURN 1; CREATE (:Stray)",
        "CALL { CREATE (:Stray) } IN TRANSACTIONS",
        "CREATE INDEX stray FOR (n:Stray) ON (n.name)",
        "CALL copilot.drop('director')",
        "CREATE USER stray SET PASSWORD 'correct horse'",
        "DROP DATABASE films",
    ):
        await session.refuses(".", "read-cypher", query=query)
    assert (await session.call("get-schema"))["version"] == before


async def check_policy(session: Session, case: Case, *, is_restricted: bool) -> None:
    """The owner makes the same calls and must see what is hidden, which shows that each call could reveal it."""
    person, salaried = case.ids["Victor Quill"], case.ids["Ida Marsh"]
    for result in (
        await session.call("read-cypher", query="MATCH (p:Person) RETURN p"),
        await session.call("read-cypher", query="MATCH (p:Person) RETURN p", as_of=case.version),
        await session.call("find", text="quill"),
        await session.call("ask", question="who directed night ferry"),
        await session.call("diff", **{"from": case.version}),
        await session.call("explain-change", element=person),
        await session.call("explain-change", element=salaried),
    ):
        assert any(mentions(result, text) for text in HIDDEN) != is_restricted, result
    assert mentions(await session.call("get-schema"), "salary") != is_restricted
    verdict = await session.call("check-citation", citation=case.hidden_citation)
    assert (verdict["status"] == "holds") != is_restricted, verdict
    if is_restricted:
        for question, cause in (("which films did victor quill direct", "name"), ("how tall is ida marsh", "kind")):
            refusal = await session.call("ask", question=question)
            assert refusal["cause"] == cause and not any(mentions(refusal, text) for text in (person, *HIDDEN)), refusal


async def check_writes(session: Session) -> None:
    """A citation outlives the fact that it cites."""
    create = "CREATE (:Movie {name: $name})-[:DIRECTED_BY]->(:Person {name: 'Nora Finch'})"
    written = await session.call("write-cypher", query=create, params={"name": "Salt Road"})
    assert written["changes"], written
    answer = await session.call("ask", question="who directed salt road")
    assert answer["rows"] == [["Nora Finch"]] and answer["version"] == written["version"], (answer, written)
    await session.call("write-cypher", query="MATCH (m:Movie {name: 'Salt Road'})-->(p) DETACH DELETE m, p")
    verdict = await session.call("check-citation", citation=answer["citations"][0]["id"])
    assert (verdict["status"], verdict["held"], verdict["holds"]) == ("changed", True, False) and verdict["missing"], verdict
    await session.refuses("zero", "write-cypher", query="UNWIND [1, 0] AS n CREATE (:Stray {n: 1 / n})")
    assert await session.rows("read-cypher", query="MATCH (n:Stray) RETURN n") == []


async def check_limits(session: Session) -> None:
    """The limits are 3 rows, 4,096 bytes and 2 seconds."""
    numbers = "UNWIND range(1, $count) AS n RETURN n"
    assert not (await session.call("read-cypher", query=numbers, params={"count": 3})).get("truncated")
    cut = await session.call("read-cypher", query=numbers, params={"count": 4})
    assert cut["rows"] == [{"n": 1}, {"n": 2}, {"n": 3}] and "3" in cut["truncated"], cut
    cut = await session.call("diff", **{"from": 0})
    assert len(cut["rows"]) == 3 and cut["truncated"], cut
    for size, count in ((1500, 2), (5000, 0)):
        cut = await session.call("read-cypher", query="UNWIND [1, 2, 3] AS n RETURN $text AS text", params={"text": "x" * size})
        assert len(cut["rows"]) == count and "bytes" in cut["truncated"], cut
    await session.refuses("time", "read-cypher", query=ENDLESS)
    assert await session.rows("read-cypher", query="RETURN 1 AS n") == [{"n": 1}]


async def check_truncated_write(session: Session) -> None:
    """A write whose rows are cut still reports its commit. The limit is 3 rows."""
    cut = await session.call("write-cypher", query="UNWIND range(1, 500) AS n CREATE (:Bulk) RETURN n")
    assert len(cut["rows"]) == 3 and cut["truncated"] and cut.get("changes"), cut
    count = await session.call("read-cypher", query="MATCH (n:Bulk) RETURN count(n) AS n")
    assert count["rows"] == [{"n": 500}] and count["version"] == cut.get("version"), (count, cut)
    await session.call("write-cypher", query="MATCH (n:Bulk) DELETE n")


async def check_no_administration(door: Door, statements: tuple[str, ...]) -> None:
    """The command is started by the owner or an administrator, but its tools only read or edit their own graph."""
    program = door.program
    parameters = {"url": program.url("backups")}
    # A server makes one commit by itself, when it first records its usage.
    state = "CALL graph.commits() YIELD version, activity WHERE coalesce(activity, '') <> 'begin the usage record' RETURN max(version) AS version"
    before = program.rows("query system", state)
    for options, tool in (((), "read-cypher"), (("--write",), "read-cypher"), (("--write",), "write-cypher")):
        async with door.open(*options) as session:
            for query in statements:
                await session.refuses(FORBIDDEN, tool, query=query, params=parameters)
            for query in (it for it in statements if it.startswith("CALL")):
                nested = "CALL apoc.cypher.run($call, {url: $url})"
                await session.refuses(f"{FORBIDDEN}|no procedure", tool, query=nested, params=parameters | {"call": query})
            for query in (f"USE {OTHER} MATCH (n) RETURN n", "USE system MATCH (n) RETURN n"):
                await session.refuses("does not exist", tool, query=query)
            assert [row["name"] for row in await session.rows(tool, query="SHOW DATABASES YIELD name")] == ["films"]
            for query in ("SHOW RECEIPTS", "SHOW ALIASES FOR DATABASES"):
                result = await session.call(tool, query=query)
                assert not mentions(result, "wages"), f"{query} tells of another graph: {result}"
            assert await session.rows(tool, query="RETURN 'call backup.create' AS text")
    assert program.rows("query system", state) == before and not any((program.folder / "backups").iterdir())
    refusal = program.attempt("mcp system")
    assert refusal.returncode == 2 and "not offered to tools" in refusal.stderr, refusal


async def check_cancellation(door: Door) -> None:
    """A write that is given up ends. It would run for hours, and the server shows it until then."""
    running = "SHOW TRANSACTIONS YIELD currentQuery WHERE currentQuery STARTS WITH 'CREATE (:Stray)' RETURN currentQuery"

    async def wait_until(what: str, count: int) -> None:
        await asyncio.to_thread(wait_for, what, lambda: len(door.program.rows("query films", running)) == count)

    async with door.open("--write", "--timeout", "1h") as session:
        call = asyncio.create_task(session.call("write-cypher", query=f"CREATE (:Stray) WITH 1 AS one {ENDLESS}"))
        await wait_until("the write to begin", 1)
        call.cancel()
        await wait_until("the cancelled write to end", 0)
        assert await session.rows("read-cypher", query="MATCH (n:Stray) RETURN n") == []


@pytest.mark.usefixtures("case")
def test_a_line_that_is_no_json_gets_an_error_and_a_cancelled_write_leaves_nothing(program):
    """The SDK sends only JSON, and hides when a cancelled call ends, so these lines are written directly."""

    def call(number: int, query: str, value: str = "1") -> str:
        request = {"name": "write-cypher", "arguments": {"query": query, "params": {"value": "VALUE"}}}
        return json.dumps({"jsonrpc": "2.0", "id": number, "method": "tools/call", "params": request}).replace('"VALUE"', value)

    with raw(program, [*LOCAL, "--write", "--timeout", "1h"]) as lines:
        for line, number in (
            (call(1, "RETURN 1")[:-9].encode(), 1),
            (call(2, "RETURN $value", "[" * 200 + "]" * 200).encode(), 2),
            (call(3, "RETURN 'Xl'").encode().replace(b"X", b"\xd6"), 3),
            (b'{"id": "four", "method": tools/list}', "four"),
            (b"hello", None),
        ):
            answer = lines.ask(line)
            assert (answer["id"], answer["error"]["code"]) == (number, PARSE_ERROR), (line, answer)
        lines.send(call(5, f"CREATE (:Stray) WITH 1 AS one {ENDLESS}").encode())
        assert lines.ask(call(6, "RETURN 1 AS n").encode())["result"]["structuredContent"]["rows"] == [{"n": 1}]
        lines.send(b'{"jsonrpc": "2.0", "method": "notifications/cancelled", "params": {"requestId": 5}}')
    assert program.rows("query films", "MATCH (n:Stray) RETURN n") == []


async def check_door(door: Door, case: Case, *, is_restricted: bool) -> None:
    async with door.open() as session:
        await check_listing(session, READING_TOOLS)
        await check_queries(session, case, is_restricted=is_restricted)
        await check_history(session, case)
        await check_answers(session, case)
        await check_wrong_arguments(session)
        await check_absent(session, "write-cypher")
        await check_no_writes(session)
        await check_policy(session, case, is_restricted=is_restricted)
    async with door.open("--write", mode="legacy") as session:
        await check_listing(session, READING_TOOLS | {"write-cypher"})
        await check_no_writes(session)
        await check_writes(session)
    async with door.open("--write", "--rows", "3", "--bytes", "4096", "--timeout", "2s") as session:
        await check_limits(session)
        await check_truncated_write(session)


async def check_token(program: Program, arguments: list[str]) -> None:
    """The file that an earlier run has created stays private and in force, and nothing else is accepted."""
    right = token(program)
    assert len(right) >= 22 and stat.S_IMODE((program.folder / TOKEN_FILE).stat().st_mode) == 0o600
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
    with listening(program, arguments) as url:
        async with httpx2.AsyncClient(timeout=SECONDS_MAX, trust_env=False) as http:
            for wrong in (None, "Bearer", f"Bearer {right[:-1]}", f"Bearer {right}0", f"Bearer {right[::-1]}", f"Basic {right}"):
                for method in ("POST", "GET", "DELETE"):
                    response = await http.request(method, url, json=request, headers={"Authorization": wrong} if wrong else {})
                    assert response.status_code == 401, f"{method} with {wrong} gets {response.status_code}"
        async with connected(url, right) as session:
            await check_listing(session, READING_TOOLS)


def test_the_tools_on_a_data_directory(program, case):
    for transport in TRANSPORTS:
        asyncio.run(check_door(Door(program, transport, LOCAL), case, is_restricted=False))
    asyncio.run(check_token(program, LOCAL))
    asyncio.run(check_no_administration(Door(program, "stdio", LOCAL), ADMINISTRATION))


def test_the_tools_beside_a_server_and_under_a_policy(program, case, server):
    program.run("query films", POLICY)
    (program.folder / "ana.credential").write_text("ana:correct horse\n")
    remote = ["films", "--server", f"http://{server.address('grpc')}", "--credential", "ana.credential"]
    for transport in TRANSPORTS:
        asyncio.run(check_door(Door(program, transport, remote), case, is_restricted=True))
        asyncio.run(check_cancellation(Door(program, transport, LOCAL)))
    asyncio.run(check_no_administration(Door(program, "stdio", LOCAL), ADMINISTRATION + ADMINISTRATION_OF_USERS))

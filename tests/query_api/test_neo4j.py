"""Sends the same requests to the Query APIs of Retrograph and a real Neo4j, and compares statuses, content types and bodies.

    -m tests.query_api.test_neo4j target/debug/retrograph

It needs Maven 3.10 and Java 25 or newer. Identifiers, times, the wording of messages and the operators of plans are not
compared (exchange.py). Any other difference fails the check unless DELIBERATE lists it, and so does a listed difference
that no longer exists.
"""
import dataclasses
import difflib
import json

from tests.harness.program import Server

from . import launch
from .cases import FORMATS, requests
from .exchange import GRAPH, Answer, Client

DIFFERENCE_LINES_MAX = 30

# Each reason has the names of its requests, with the status and error code that Retrograph must answer.
DELIBERATE: dict[str, dict[str, str]] = {
    "A response of up to 64 KiB is buffered, so a runtime error has its own status. Neo4j sends 202 and the rows so far.": {
        "error before the first row, plain": "400 Statement.ArithmeticError",
        "error before the first row, typed": "400 Statement.ArithmeticError",
        "error after one row, plain": "400 Statement.ArithmeticError",
        "error after one row, typed": "400 Statement.ArithmeticError",
        "transaction: runtime error": "400 Statement.ArithmeticError",
        "timeout": "400 Transaction.TransactionTimedOutClientConfiguration",
    },
    "A stream starts before the statement runs, so a failed write is an event. Neo4j runs a write first, and sends 400.": {
        "constraint violation, plain stream": "202 Schema.ConstraintValidationFailed",
        "constraint violation, typed stream": "202 Schema.ConstraintValidationFailed",
    },
    "A vector is sent as a list of floats. Neo4j has a type for it from version 1.1 of the format, and fails before that.": {
        "vector, typed": "202",
        "vector, typed 1.1": "202",
    },
    "A float has the fewest digits that identify it. Java writes the smallest float as 4.9E-324, which is the same number.": {
        f"5e-324, {name}": "202" for name in FORMATS
    },
    "A malformed request is refused. Neo4j converts the value or ignores the mistake.": {
        "parameter 1e999": "400 Request.Invalid",
        "parameter String 1": "400 Request.Invalid",
        "option includeCounters 'true'": "400 Request.Invalid",
        "option maxExecutionTime -1": "400 Request.Invalid",
        """body b'{"statement": "RETURN 1"} x'""": "400 Request.Invalid",
    },
    "A statement that is blank or not a string is an invalid request. Neo4j reports a syntax error.": {
        """body b'{"statement": " "}'""": "400 Request.Invalid",
        """body b'{"statement": 1}'""": "400 Request.Invalid",
    },
    "A client's mistake has the status 400. Neo4j answers these with 500.": {
        "body b'null'": "400 Request.Invalid",
        "option bookmarks ['x']": "400 Transaction.InvalidBookmark",
        "transaction: batches": "400 Transaction.TransactionStartFailed",
    },
    "A malformed Authorization header is a failed login. Neo4j sends 400.": {
        f"authorization: {name}": "401 Security.Unauthorized" for name in ("bad Base64", "no colon", "unknown scheme")
    },
    "Retrograph also accepts typed streams without a version, and plain metadata in a typed request.": {
        "accept application/vnd.neo4j.query+jsonl": "202",
        "metadata without a type": "202",
    },
    "EXPLAIN returns no column names and no bookmark.": {f"EXPLAIN, {name}": "202" for name in FORMATS},
    "The JSON number -0 is the float -0.0. Neo4j reads the integer 0.": {"parameter -0": "202"},
    "An unknown notification category is ignored. Neo4j refuses it.": {"filter disabledCategories ['x']": "202"},
    "OPTIONS is not supported.": {"method OPTIONS": "405 Request.Invalid"},
    "Graph names are case-sensitive.": {"path /db/NEO4J/query/v2": "404 Database.DatabaseNotFound"},
    "Neo4j's community edition has no impersonation.": {"option impersonatedUser 'nobody'": "400 Security.Forbidden"},
}


def lines(answer: Answer) -> list[str]:
    return json.dumps(dataclasses.asdict(answer), indent=1, sort_keys=True, ensure_ascii=False).splitlines()


def fault(theirs: Answer, ours: Answer, expected: str | None) -> str | None:
    """Describes what is wrong with our answer. `expected` is its outline if it is meant to differ."""
    difference = list(difflib.unified_diff(lines(theirs), lines(ours), "Neo4j", "Retrograph", lineterm="", n=1))
    if expected is None:
        if len(difference) > DIFFERENCE_LINES_MAX:
            difference[DIFFERENCE_LINES_MAX:] = [f"({len(difference) - DIFFERENCE_LINES_MAX} more lines)"]
        return "\n".join(difference) or None
    if not difference:
        return "The answers are equal. Remove the request from DELIBERATE."
    if ours.outline() != expected:
        return f"Retrograph answered {ours.outline()}, but DELIBERATE expects {expected}."
    return None


EXPECTED = {name: outline for group in DELIBERATE.values() for name, outline in group.items()}


def test_each_deliberate_difference_names_a_request():
    assert EXPECTED.keys() <= {case.name for case in requests()}


def test_the_answers_differ_only_deliberately(program, subtests):
    options = ["--graph", GRAPH, "--http-listen", "127.0.0.1:0", "--http-console"]
    with launch.neo4j(program.folder) as neo4j, Server(program, *options) as server:
        retrograph = Client(server.port("http"), program.credential)
        for case in requests():
            with subtests.test(case.name):
                found = fault(neo4j.send(case), retrograph.send(case), EXPECTED.get(case.name))
                assert not found, found

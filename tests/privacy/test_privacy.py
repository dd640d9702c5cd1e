"""Compares the noise of private queries with SciPy's distribution, and their composition with dp-accounting.

The server's noise has no seed. Each of the six statistical tests fails a correct server once in a million runs.
"""
import base64
import contextlib
import functools
import http.client
import json
import math
from typing import Any

import numpy
import pytest
from dp_accounting.pld import privacy_loss_distribution
from scipy import stats

from tests.harness.program import Server

P_MIN = 1e-6
BINS = 10_000
QUERIES = 5
CELLS = 40
WRONG_FACTORS = (0.9, 1.1)
DISCRETISATION = 1e-4

# One person has at most two accounts in one group, each with a balance of at most 5.
ROWS_PER_UNIT, BALANCE_MAX, AGE_MAX = 2, 5, 10
DATA = "CREATE (:Person {age: 7})-[:OWNS]->(:Account {balance: 3})"
MODEL = {
    "unit": "Person",
    "owns": ["(:Person)-[:OWNS]->(:Account)"],
    "rowsPerUnit": ROWS_PER_UNIT,
    "groupsPerUnit": 1,
    "bounds": {"Person.age": [0, AGE_MAX], "Account.balance": [0, BALANCE_MAX]},
}
PEOPLE, ACCOUNTS = "(p:Person)", "(p:Person)-[:OWNS]->(a:Account)"


class Api:
    """The administrator's connection to the Query API."""

    def __init__(self, port: int, credential: str) -> None:
        self.port = port
        self.headers = {
            "Authorization": f"Basic {base64.b64encode(credential.encode()).decode()}",
            "Content-Type": "application/json",
        }

    def rows(self, graph: str, statement: str, /, **parameters: object) -> list[dict[str, Any]]:
        body = json.dumps({"statement": statement, "parameters": parameters})
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=120)) as connection:
            connection.request("POST", f"/db/{graph}/query/v2", body, self.headers)
            answer = json.load(connection.getresponse())
        assert "errors" not in answer, (statement, answer["errors"])
        return [dict(zip(answer["data"]["fields"], row, strict=True)) for row in answer["data"]["values"]]

    def release(self, graph: str) -> None:
        """Creates a graph with a release and an unspent budget."""
        self.rows("system", f"CREATE DATABASE {graph}")
        self.rows(graph, DATA)
        self.rows(graph, "CALL privacy.declare($graph, $model)", graph=graph, model=MODEL)
        self.rows(graph, "CALL privacy.release($graph, 'first')", graph=graph)
        self.rows(graph, "CALL privacy.setBudget($graph, 'tenant', 'main', {epsilon: 100})", graph=graph)


@pytest.fixture
def api(program):
    with Server(program, "--http-listen", "127.0.0.1:0", "--http-console") as server:
        yield Api(server.port("http"), program.credential)


def empty_bins(api: Api, epsilon: float, pattern: str, aggregates: str) -> list[dict[str, Any]]:
    """Sums over bins without rows are pure noise. Each query has other bins, so that it gets no stored answer."""
    statement = f"PRIVATE EPSILON {epsilon} MATCH {pattern} RETURN bin(p.age, $edges) AS bin, {aggregates}"
    edges = [list(range(first, first + BINS + 1)) for first in range(100, 100 + QUERIES)]
    rows = [row for own in edges for row in api.rows("noise", statement, edges=own)]
    assert len(rows) == QUERIES * BINS, len(rows)
    return rows


def fit(draws: list[int], scale: float) -> float:
    """The p-value of the chi-square test, over cells of about equal probability and one for each far tail."""
    distribution = stats.dlaplace(1 / scale)
    uppers = numpy.unique(distribution.ppf([0.001, *numpy.arange(1, CELLS) / CELLS, 0.999]))
    observed = numpy.bincount(numpy.searchsorted(uppers, draws), minlength=len(uppers) + 1)
    expected = numpy.diff([0, *distribution.cdf(uppers), 1]) * len(draws)
    return float(stats.chisquare(observed, expected).pvalue)


def check_noise(rows: list[dict[str, Any]], column: str, scale: float) -> None:
    draws = [row[column] for row in rows]
    p_value = fit(draws, scale)
    assert p_value >= P_MIN, f"{column} does not fit the scale {scale}: p = {p_value}"
    for factor in WRONG_FACTORS:
        assert fit(draws, scale * factor) < P_MIN, f"{column} also fits the wrong scale {scale * factor}"

    # The interval is the narrowest one of integers that covers with at least 95 %.
    distribution = stats.dlaplace(1 / scale)
    margin = int(distribution.ppf(0.975))
    intervals = [row[f"{column}_interval"] for row in rows]
    assert intervals == [[draw - margin, draw + margin] for draw in draws], (margin, draws[0], intervals[0])
    covering = sum(low <= 0 <= high for low, high in intervals)
    share = covering / len(draws)
    assert stats.binomtest(covering, len(draws), 1 - 2 * distribution.sf(margin)).pvalue >= P_MIN, share
    print(f"{column}: {len(draws)} draws fit the scale {scale:g} (p = {p_value:.3f}), and {share:.1%} of the intervals cover")


def test_the_noise_has_the_scale_of_its_query(api):
    # The scale is the most that one unit can change an aggregate, divided by the aggregate's share of ε.
    api.release("noise")
    check_noise(empty_bins(api, 2, PEOPLE, "sum(p.age) AS alone"), "alone", AGE_MAX / 2)
    rows = empty_bins(api, 1, ACCOUNTS, "sum(p.age) AS ages, sum(a.balance) AS balances")
    check_noise(rows, "ages", ROWS_PER_UNIT * AGE_MAX / 0.5)
    check_noise(rows, "balances", ROWS_PER_UNIT * BALANCE_MAX / 0.5)


def test_budgets_compose_as_in_dp_accounting(api):
    api.release("composition")
    # Each query has its ε, and the sensitivities of the measurements that share it. An average is a count and a sum.
    series = [
        (0.5, f"{PEOPLE} RETURN count(*)", [1]),
        (0.25, f"{PEOPLE} RETURN sum(p.age)", [AGE_MAX]),
        (1.0, f"{ACCOUNTS} RETURN count(*), sum(a.balance)", [ROWS_PER_UNIT, ROWS_PER_UNIT * BALANCE_MAX]),
        (0.3, f"{PEOPLE} RETURN avg(p.age)", [1, AGE_MAX]),
        (0.123, f"{PEOPLE} RETURN bin(p.age, [0, 5, 10]), count(*)", [1]),
    ]
    # A repeated query gets the stored answer, which is no further measurement.
    for epsilon, query, _ in [*series, series[0]]:
        api.rows("composition", f"PRIVATE EPSILON {epsilon} MATCH {query}")
    [budget] = [row for row in api.rows("system", "SHOW BUDGETS") if row["graph"] == "composition"]
    total = budget["totalEpsilon"]
    assert (budget["spent"], budget["totalDelta"]) == (total, 0), budget

    def loss(is_pessimistic: bool) -> Any:
        parts = [
            privacy_loss_distribution.from_discrete_laplace_mechanism(
                epsilon / len(sensitivities) / sensitivity,
                sensitivity=sensitivity,
                pessimistic_estimate=is_pessimistic,
                value_discretization_interval=DISCRETISATION,
                use_connect_dots=False,
            )
            for epsilon, _, sensitivities in series
            for sensitivity in sensitivities
        ]
        return functools.reduce(lambda one, other: one.compose(other), parts)

    # The two estimates enclose the true loss. Each measurement adds at most one step of rounding.
    lower, upper = loss(is_pessimistic=False), loss(is_pessimistic=True)
    for delta in (1e-1, 1e-3, 1e-6, 1e-9, 1e-12):
        assert total >= lower.get_epsilon_for_delta(delta), (delta, total, lower.get_epsilon_for_delta(delta))
    limit = upper.get_epsilon_for_delta(1e-12)
    rounding = DISCRETISATION * sum(len(sensitivities) for _, _, sensitivities in series)
    assert math.isclose(total, limit, abs_tol=rounding), (total, limit)
    print(f"composition: SHOW BUDGETS has epsilon {total}, and dp-accounting {limit:.4f} at delta 1e-12")

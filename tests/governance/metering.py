"""Metering and revenue agree with the planted history."""
import csv
import io
import math

from cloudevents.core.formats.json import JSONFormat
from cloudevents.core.v1.event import CloudEvent

from tests.harness.assertions import assert_equal
from tests.harness.sites import Site

from .history import History, micros

TENANTS = "acme", "globex", "initech", "hooli"
BASE, MILLION_UNITS = 50, 2.5
PRICES = f'currency = "EUR"\n[prices]\nbase = {BASE}\nmillionUnits = {MILLION_UNITS}\n'


def amount(history: History, tenant: str, weeks_earlier: int = 0) -> float:
    milliunits = history.total(tenant, "milliunits", weeks_earlier)
    return BASE + MILLION_UNITS * milliunits / 1e9 if milliunits else 0


def net_retention(history: History) -> float:
    earlier = [tenant for tenant in TENANTS if amount(history, tenant, 1)]
    return sum(amount(history, tenant) for tenant in earlier) / sum(amount(history, tenant, 1) for tenant in earlier)


def csv_has_the_planted_totals(site: Site, history: History) -> None:
    rows = list(csv.DictReader(io.StringIO(site.program.run(f"usage --week {history.week} --output csv"))))
    assert_equal([row["tenant"] for row in rows], ["acme", "globex", "hooli"])
    for row in rows:
        for figure in "queries", "rejected", "errors", "psiRuns", "verified":
            assert_equal(int(row[figure]), history.total(row["tenant"], figure))
        assert_equal(round(float(row["units"]) * 1000), history.total(row["tenant"], "milliunits"))
    days = site.program.rows(f"usage --week {history.week} --by day --tenant acme")
    assert_equal((len(days), sum(day["queries"] for day in days)), (7, history.total("acme", "queries")))


def cloud_events_parse_and_keep_their_ids(site: Site, history: History) -> None:
    command = f"usage --week {history.week} --output cloudevents"
    lines = site.program.run(command)
    events = [JSONFormat().read(CloudEvent, line) for line in lines.splitlines()]
    found = [(event.get_subject(), micros(event.get_time()), event.get_data()["queries"]) for event in events]
    planted = [(tenant, row["hour"], row["figures"]["queries"]) for tenant in TENANTS for row in history.rows(tenant)]
    assert_equal(sorted(found), sorted(planted))
    assert_equal(len({(event.get_source(), event.get_id()) for event in events}), len(events))
    assert_equal(site.program.run(command), lines)


def movements_follow_from_the_prices(site: Site, history: History) -> None:
    command = f"usage movements --week {history.week} --by week --prices prices.toml"
    movements = {row["tenant"]: row["movement"] for row in site.program.rows(f"{command} --tenants")}
    assert_equal(movements, {"acme": "expansion", "globex": "contraction", "initech": "churn", "hooli": "new"})
    [week] = site.program.rows(command)
    assert math.isclose(week["netRetention"], net_retention(history), abs_tol=1e-4), week
    assert math.isclose(week["end"], sum(amount(history, tenant) for tenant in TENANTS), abs_tol=0.05), week


CHECKS = [csv_has_the_planted_totals, cloud_events_parse_and_keep_their_ids, movements_follow_from_the_prices]

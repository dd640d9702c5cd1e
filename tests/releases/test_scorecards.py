"""The verdicts of `release check`, and its test of times compared with SciPy's."""
import json
import math
import statistics

import scipy.stats

from tests.harness.assertions import assert_equal
from tests.harness.program import Row
from tests.harness.sites import Site

from .tenant import ENOUGH_REQUESTS, FAIL, PASS, Tenant, failing, measures_of

TRIALS = 20
# At the test's level of 2 %, chance explains more failures in fewer than one of a thousand runs.
FALSE_ALARMS_MAX = 3


def test_equal_forks_pass(site: Site) -> None:
    tenant, passed = Tenant(site, "equal").create(), 0
    tenant.send_traffic()
    for change in ("", "MATCH (n:Nothing) SET n.at = 'all';"):
        tenant.take(tenant.start_command(change))
        for _ in range(TRIALS // 2):
            done = tenant.attempt("check --times times.json")
            assert done.returncode in (PASS, FAIL) and done.stdout, done
            measures = measures_of(done)
            assert failing(measures) <= {"latency"}, measures
            assert_equal(measures["rows scanned"]["value"], 1)
            assert_as_scipy(site, measures["latency"])
            passed += done.returncode == PASS
        tenant.take("remove")
    assert passed >= TRIALS - FALSE_ALARMS_MAX, f"only {passed} of {TRIALS} checks pass"
    print(f"{passed} of {TRIALS} checks pass, and each p-value is SciPy's")


def test_a_dropped_index_is_caught(site: Site) -> None:
    tenant = Tenant(site, "scanning").create()
    tenant.send_traffic()
    tenant.take(tenant.start_command("DROP INDEX account_id;"))
    measures = tenant.scorecard(FAIL, "--times times.json")
    assert_equal(failing(measures) - {"latency"}, {"rows scanned"})
    assert_as_scipy(site, measures["latency"])
    print(f"{measures['rows scanned']['details']}; {measures['latency']['details']}")


def assert_as_scipy(site: Site, latency: Row) -> None:
    """The p-value, the ratio and the verdict follow from the times of the last check."""
    times = json.loads((site.program.folder / "times.json").read_text())
    candidate, baseline = times["candidate"], times["baseline"]
    assert_equal((len(candidate), len(baseline)), (ENOUGH_REQUESTS, ENOUGH_REQUESTS))
    p = scipy.stats.mannwhitneyu(candidate, baseline, alternative="greater", method="asymptotic").pvalue
    assert math.isclose(times["p"], p, rel_tol=1e-9), f"p is {times['p']}, and SciPy's is {p}"
    ratio = statistics.median(candidate) / statistics.median(baseline)
    assert math.isclose(latency["value"], ratio, abs_tol=1e-6), f"{latency}, but the medians have the ratio {ratio}"
    assert_equal(latency["verdict"], "fail" if p < 0.02 and ratio > latency["limit"] else "pass")

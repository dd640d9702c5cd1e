"""What can be known of the shipped files without a server."""
import re

from tests.harness import tools
from tests.harness.assertions import assert_equal
from tests.harness.program import ROOT

RULES = ROOT / "deploy/prometheus/alerts.yml"
ROUTES = ROOT / "deploy/prometheus/alertmanager.yml"


def alerts(rules: str) -> list[tuple[str, str, str]]:
    """The name, the severity and the text of each alerting rule."""
    found = re.finditer(r"- alert: (\w+)\n.*?severity: (\w+)", rules, re.DOTALL)
    return [(rule[1], rule[2], rule[0]) for rule in found]


def test_the_rules_pass_their_unit_tests() -> None:
    tools.require(tools.TEST_TOOLS, "promtool")
    tools.run("promtool", "test", "rules", RULES.with_name("alerts.test.yml"))


def test_each_severity_has_its_receiver() -> None:
    tools.require(tools.TEST_TOOLS, "amtool")
    for severity, receiver in {"page": "page", "ticket": "ticket", "none": "nobody"}.items():
        for cause in (["cause=none"], ["cause=build"], []):
            routed = tools.run("amtool", "config", "routes", "test", f"--config.file={ROUTES}", f"severity={severity}", *cause)
            assert_equal(routed.strip(), receiver)


def test_each_alert_holds_its_own_cause_and_has_a_runbook() -> None:
    runbook = (ROOT / "docs/operations/runbook.md").read_text(encoding="utf-8")
    for name, severity, text in alerts(RULES.read_text()):
        if severity != "none":
            assert f'retrograph:held_cause{{alertname="{name}"}}' in text, f"{name} does not hold its cause"
            section = runbook.partition(f"\n## {name}\n")[2].partition("\n## ")[0]
            assert f"**{severity.title()}.**" in section, f"the runbook does not describe {name} as a {severity}"

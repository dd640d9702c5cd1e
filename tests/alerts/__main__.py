"""Runs the suite.

    scripts/python.sh -m tests.alerts target/debug/retrograph
"""
import argparse
import pathlib
import shutil
import sys

from tests.harness.skips import skip
from tests.releases.report import Report

from . import delivery, files, workplace

parser = argparse.ArgumentParser(prog="python -m tests.alerts", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
parser.add_argument("--matching", default="", metavar="TEXT", help="run only the checks whose names contain this")
options = parser.parse_args()

if missing := [tool for tool in ("prometheus", "promtool", "prometheus-alertmanager", "amtool") if not shutil.which(tool)]:
    skip("alerts", f"These are missing: {', '.join(missing)}.", "Run scripts/test_tools.sh as root.")
    sys.exit()

report = Report(options.matching)
files.check(report)
with workplace.opened(options.program) as program:
    delivery.check(program, report)
print(f"alerts: {report.passed} checks pass, {report.failed} fail")
if not report.passed + report.failed:
    sys.exit(f"No check has `{options.matching}` in its name.")
sys.exit(1 if report.failed else 0)

"""Runs all parts of the suite, or some of them.

    tests/governance/install_tools.sh target/governance-tools
    REQUIREMENTS=tests/governance/requirements.txt scripts/python.sh -m tests.governance \\
        target/debug/retrograph --plant target/debug/examples/plant --tools target/governance-tools --only proposals
"""
import argparse
import logging
import os
import pathlib
import sys
import time

from tests.alerts import workplace
from tests.harness.program import ENVIRONMENT
from tests.releases.report import Report

from . import deployment, forges, proposals, record, reports, rights
from .tools import Tools

PARTS = {
    "proposals": proposals.check,
    "forges": forges.check,
    "reports": reports.check,
    "record": record.check,
    "rights": rights.check,
    "deployment": deployment.check,
}

parser = argparse.ArgumentParser(prog="python -m tests.governance", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
parser.add_argument("--plant", type=pathlib.Path, required=True, metavar="FILE", help="the example `plant` of server/usage")
parser.add_argument("--tools", type=pathlib.Path, metavar="DIR", help="the folder of install_tools.sh [default: use PATH]")
parser.add_argument("--pages", type=pathlib.Path, metavar="DIR", help="keep the planted report here as HTML, PDF and PNG")
parser.add_argument("--only", choices=list(PARTS), action="append", help="run this part; may be repeated")
parser.add_argument("--matching", default="", metavar="TEXT", help="run only the checks whose names contain this")
options = parser.parse_args()

# The caller's git could sign with another key, and a proxy would get the requests that are meant for loopback.
for environment in os.environ, ENVIRONMENT:
    environment.update(GIT_CONFIG_GLOBAL=os.devnull, GIT_CONFIG_NOSYSTEM="1", no_proxy="127.0.0.1", NO_PROXY="127.0.0.1")
# The driver logs everything that it tries again, which is expected here.
logging.getLogger("neo4j").setLevel(logging.CRITICAL)

tools, passed, failed = Tools(options.plant.resolve(), options.tools, options.pages), 0, 0
for part, check in PARTS.items():
    if part in (options.only or PARTS):
        report, began = Report(options.matching), time.monotonic()
        with workplace.opened(options.program) as program:
            # Servers inherit the environment, and commands do not.
            os.environ["RETROGRAPH_USAGE_INTERVAL"] = "200ms"
            check(program, report, tools)
        print(f"{part}: {report.passed} checks pass, {report.failed} fail, in {time.monotonic() - began:.0f} s", flush=True)
        passed, failed = passed + report.passed, failed + report.failed
if options.matching and not passed + failed:
    sys.exit(f"No check has `{options.matching}` in its name.")
sys.exit(1 if failed else 0)

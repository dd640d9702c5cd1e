"""Runs all parts of the suite, or some of them.

    REQUIREMENTS=tests/releases/requirements.txt scripts/python.sh \\
        -m tests.releases target/debug/retrograph --only tenants --matching race
"""
import argparse
import logging
import os
import pathlib
import signal
import sys
import tempfile
import time

from tests.harness.program import Program

from . import bad_input, drill, flags, scorecards, tenants, upgrade
from .report import Report

PARTS = {
    "tenants": tenants.check,
    "bad-input": bad_input.check,
    "statistics": scorecards.check,
    "flags": flags.check,
    "upgrade": upgrade.check,
    "drill": drill.check,
}

parser = argparse.ArgumentParser(prog="python -m tests.releases", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
parser.add_argument("--only", choices=list(PARTS), action="append", help="run this part; may be repeated")
parser.add_argument("--matching", default="", metavar="TEXT", help="run only the checks whose names contain this")
options = parser.parse_args()

# The caller's settings could name another server or a collector of traces.
for name in [name for name in os.environ if name.startswith("RETROGRAPH_")]:
    del os.environ[name]
# The driver logs everything that it tries again, which is expected here.
logging.getLogger("neo4j").setLevel(logging.CRITICAL)
# Unwinding stops the servers and removes the directories.
signal.signal(signal.SIGTERM, lambda *_: sys.exit("The check was terminated."))

passed = failed = 0
for part, check in PARTS.items():
    if part in (options.only or PARTS):
        report, began = Report(options.matching), time.monotonic()
        with tempfile.TemporaryDirectory() as folder:
            check(Program(options.program.resolve(), pathlib.Path(folder)), report)
        print(f"{part}: {report.passed} checks pass, {report.failed} fail, in {time.monotonic() - began:.0f} s", flush=True)
        passed, failed = passed + report.passed, failed + report.failed
if options.matching and not passed + failed:
    sys.exit(f"No check has `{options.matching}` in its name.")
sys.exit(1 if failed else 0)

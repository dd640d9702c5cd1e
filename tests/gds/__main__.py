"""Runs all parts of the suite, or one of them.

    REQUIREMENTS=tests/gds/requirements.txt scripts/python.sh \\
        -m tests.gds target/debug/retrograph --only algorithms
"""
import argparse
import pathlib
import sys
import tempfile

from tests.harness.program import Program

from . import algorithms, downloads, projections
from .harness import Report

PARTS = {"algorithms": algorithms.check, "projections": projections.check, "downloads": downloads.check}

parser = argparse.ArgumentParser(prog="python -m tests.gds", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
parser.add_argument("--only", choices=list(PARTS), help="run this part alone")
options = parser.parse_args()

failed = 0
for part, check in PARTS.items():
    if options.only in (None, part):
        report = Report()
        with tempfile.TemporaryDirectory() as folder:
            check(Program(options.program.resolve(), pathlib.Path(folder)), report)
        print(f"{part}: {report.passed} checks pass, {report.failed} fail")
        failed += report.failed
sys.exit(1 if failed else 0)

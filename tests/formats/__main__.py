"""Runs all checks, or measures Parquet against CSV.

    REQUIREMENTS=tests/formats/requirements.txt scripts/python.sh -m tests.formats target/debug/retrograph
"""
import argparse
import concurrent.futures
import pathlib
import sys
import tempfile
import traceback

from tests.harness.program import Program

from . import archives, columnar, delimited, graphml, measure, records, texts, workbooks
from .importer import Importer

parser = argparse.ArgumentParser(prog="python -m tests.formats", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
parser.add_argument("--only", default="", metavar="TEXT", help="run the checks whose names contain this")
parser.add_argument("--measure", action="store_true", help="time loading Parquet and CSV instead; use a release build")
parser.add_argument("--nodes", type=int, default=1_000_000, metavar="N", help="measure N nodes and 2N relationships")
parser.add_argument("--runs", type=int, default=3, metavar="N", help="measure each format N times (default: 3)")
options = parser.parse_args()
if min(options.nodes, options.runs) < 1:
    parser.error("--nodes and --runs must be at least 1")
path = options.program.resolve()

if options.measure:
    with tempfile.TemporaryDirectory() as folder:
        measure.compare(Program(path, pathlib.Path(folder)), options.nodes, options.runs)
    sys.exit()

checks = {
    f"{module.__name__.rpartition('.')[2]}.{name}": check
    for module in (columnar, workbooks, graphml, records, delimited, texts, archives)
    for name, check in vars(module).items()
    if name.startswith("check_")
}
chosen = {name: check for name, check in checks.items() if options.only in name}
if not chosen:
    parser.error(f"no check has `{options.only}` in its name")


def passes(name: str) -> bool:
    with tempfile.TemporaryDirectory() as folder:
        try:
            chosen[name](Importer(Program(path, pathlib.Path(folder))))
        except (AssertionError, ValueError):
            print(f"FAILED {name}\n{traceback.format_exc()}", flush=True)
            return False
    return True


# An import spends most of its time waiting for the disk.
with concurrent.futures.ThreadPoolExecutor(3) as pool:
    passed = sum(pool.map(passes, chosen))
print(f"formats: {passed} of {len(chosen)} checks pass")
sys.exit(passed < len(chosen))

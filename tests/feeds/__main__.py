"""Runs all parts of the suite, or one of them.

To measure the speed and memory of an adapter instead:

    REQUIREMENTS=tests/feeds/requirements.txt scripts/python.sh \\
        -m tests.feeds target/release/retrograph --measure
"""
import argparse
import contextlib
import os
import pathlib
import signal
import sys
import tempfile
import time
from collections.abc import Iterator

from tests.harness.program import Program
from tests.harness.skips import skip

from . import contract, gleif, measure, postgres, ror, singer

parser = argparse.ArgumentParser(prog="python -m tests.feeds", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
choice = parser.add_mutually_exclusive_group()
choice.add_argument("--only", choices=["contract", "ror", "gleif", "singer"], help="run this part alone")
choice.add_argument("--measure", action="store_true", help="measure an adapter, and check nothing else")
parser.add_argument("--records", type=int, default=100_000, metavar="N", help="measure N and 10 N records (default: 100000)")
options = parser.parse_args()
if options.records < 1:
    parser.error("--records must be at least 1")
data = pathlib.Path(os.environ.get("DATA_DIR", "../shared/data")).resolve()
# Unwinding stops PostgreSQL and removes the directories.
signal.signal(signal.SIGTERM, lambda *_: sys.exit("The check was terminated."))


def runs(name: str, files: tuple[str, ...] = ()) -> bool:
    """Whether a part is wanted and has its files. If it lacks them, it is reported as skipped."""
    if options.measure or options.only not in (None, name):
        return False
    if missing := [file for file in files if not (data / name / file).is_file()]:
        reason = f"{data / name} lacks {', '.join(missing)}."
        skip(f"feeds/{name}", reason, "Set DATA_DIR to the folder with the public data sets.")
    return not missing


@contextlib.contextmanager
def part(name: str) -> Iterator[Program]:
    began = time.monotonic()
    with tempfile.TemporaryDirectory() as folder:
        yield Program(options.program.resolve(), pathlib.Path(folder))
    print(f"{name}: passed in {time.monotonic() - began:.1f} s", flush=True)


if options.measure:
    with part("measure") as program:
        measure.report(program, (options.records, 10 * options.records))
if runs("contract"):
    with part("contract") as program:
        contract.check(program)
if runs("ror", ror.FILES):
    with part("ror") as program:
        ror.check(program, data / "ror")
if runs("gleif", gleif.FILES):
    with part("gleif") as program:
        gleif.check(program, data / "gleif")
if runs("singer"):
    if programs := postgres.find():
        with part("singer") as program, postgres.serving(programs) as database:
            singer.check(program, database)
    else:
        skip("feeds/singer", "PostgreSQL is missing.", "Install postgresql, or run scripts/test_tools.sh as root.")

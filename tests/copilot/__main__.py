"""Runs all parts of the suite, or one of them.

To score all questions and list the misses:

    REQUIREMENTS=tests/copilot/requirements.txt scripts/python.sh \\
        -m tests.copilot target/debug/retrograph --only films --misses
"""
import argparse
import os
import pathlib
import tempfile

from tests.harness.program import Program
from tests.harness.skips import skip

from . import films, tools, views

parser = argparse.ArgumentParser(prog="python -m tests.copilot", description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
parser.add_argument("program", type=pathlib.Path, help="the retrograph command")
parser.add_argument("--only", choices=["films", "views", "mcp"], help="run this part alone")
parser.add_argument("--every", type=int, default=1, metavar="N", help="ask every Nth question (default: all)")
parser.add_argument("--misses", action="store_true", help="list the questions that were answered wrongly or refused wrongly")
options = parser.parse_args()
if options.every < 1:
    parser.error("--every must be at least 1")
path = options.program.resolve()
source = pathlib.Path(os.environ.get("DATA_DIR", "../shared/data")).resolve() / "film-questions"


def runs(part: str, files: tuple[str, ...] = ()) -> bool:
    """Whether a part is wanted and has its files. If it lacks them, it is reported as skipped."""
    if options.only not in (None, part):
        return False
    if missing := [name for name in files if not (source / name).is_file()]:
        skip(f"copilot/{part}", f"{source} lacks {', '.join(missing)}.", "Set DATA_DIR to the folder with the public data sets.")
    return not missing


if runs("films", films.FILES):
    with tempfile.TemporaryDirectory() as folder:
        films.check(Program(path, pathlib.Path(folder)), source, every=options.every, lists_misses=options.misses)
if runs("views", views.FILES):
    with tempfile.TemporaryDirectory() as folder:
        views.check(Program(path, pathlib.Path(folder)), source)
if runs("mcp"):
    with tempfile.TemporaryDirectory() as folder:
        tools.check(Program(path, pathlib.Path(folder)))
